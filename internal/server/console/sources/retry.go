package sources

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/source"
)

// retry hands one refused row of an outbox table, or all of them, back to its reader.
func retry(v *session.Visit) error {
	found, err := find(v)
	if err != nil {
		return err
	}
	if found.Type != source.TypeOutbox {
		return session.ErrNoPage
	}
	in := sources.ReprocessRefusalsRequest{Name: found.Name}
	if id := v.R.PostForm.Get("id"); id != "" {
		in.Body.IDs = []string{id}
	} else if v.R.PostForm.Get("all") != "yes" {
		return surehook.Invalid("id", "is required unless all rows are retried")
	}
	if _, err := session.Call(v, v.Service.Sources.ReprocessRefusals, in); err != nil {
		return err
	}
	return v.Redirect("/sources/" + format.Segment(found.Name) + "?done=retried")
}
