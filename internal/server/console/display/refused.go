package display

import (
	"context"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/source"
)

const (
	// searchedRefusals is how many of each source's newest refused messages a search reads.
	searchedRefusals = 200
	// shownRefusals is how many matches of each source the page shows.
	shownRefusals = 5
	// refusalSearchTime keeps an application's unreachable database from holding up the page.
	refusalSearchTime = 2 * time.Second
)

// Refused is a source with refused messages, which a search in events cannot find.
type Refused struct {
	Source  string
	Outbox  bool
	Text    string
	Matches []sources.SourceRefusalView
	// Searched is the number of messages that were searched. It is 0 if the visitor may not
	// read them, or if they cannot be listed now.
	Searched int
	More     bool // older messages were not searched
}

// Noun names one of the source's messages.
func (r Refused) Noun() string {
	if r.Outbox {
		return "row"
	}
	return "message"
}

// SearchRefused looks for a text in the messages that sources have refused. It returns nothing
// if the visitor may not see sources.
func SearchRefused(v *session.Visit, text string) ([]Refused, error) {
	if !v.Allowed(operation.ListSources) {
		return nil, nil
	}
	l, err := session.Call(v, v.Service.Sources.ListSources, apitypes.NoInput{})
	if err != nil {
		return nil, err
	}
	deadline := time.Now().Add(refusalSearchTime)
	list := func(ctx context.Context, c *access.Principal, in sources.ListSourceRefusalsRequest) (*paging.List[sources.SourceRefusalView], error) {
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		return v.Service.Sources.ListSourceRefusals(ctx, c, in)
	}
	var out []Refused
	for _, s := range l.Items {
		counted := s.Refused > 0 || format.ValueOrZero(s.RefusedRows) > 0
		if !counted && s.Type != source.TypeOutbox { // an outbox table may have rows that no running reader has counted
			continue
		}
		refusals, err := session.Call(v, list, sources.ListSourceRefusalsRequest{Name: s.Name, Listing: paging.Listing{Limit: searchedRefusals}})
		unlisted := err != nil && counted // the source's page says why
		if unlisted || len(refusals.Items) > 0 {
			out = append(out, matchRefusals(s, refusals, text))
		}
	}
	return out, nil
}

func matchRefusals(s sources.SourceView, refusals paging.List[sources.SourceRefusalView], text string) Refused {
	r := Refused{Source: s.Name, Outbox: s.Type == source.TypeOutbox, Text: text, More: refusals.Next != ""}
	for _, refusal := range refusals.Items {
		if refusal.Body == nil {
			continue
		}
		r.Searched++
		if refusal.Base64 || len(r.Matches) == shownRefusals {
			continue
		}
		if strings.Contains(strings.ToLower(*refusal.Body), strings.ToLower(text)) {
			r.Matches = append(r.Matches, refusal)
		}
	}
	return r
}
