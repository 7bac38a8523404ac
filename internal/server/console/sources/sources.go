package sources

import (
	"errors"
	"net/url"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/source"
)

// sourcePage is one source with a page of its refused messages.
type sourcePage struct {
	sources.SourceView
	Refusals []sources.SourceRefusalView
	More     string
	Unlisted string // why an outbox table's refused rows cannot be listed
	Retries  bool   // the session may retry an outbox table's refused rows
	Retried  bool   // the page refreshes itself, because a retried row can be refused again
}

func list(v *session.Visit) error {
	l, err := session.Call(v, v.Service.Sources.ListSources, apitypes.NoInput{})
	if err != nil {
		return err
	}
	return v.Show("sources.html", l)
}

// find returns the source in the request's path.
func find(v *session.Visit) (sources.SourceView, error) {
	l, err := session.Call(v, v.Service.Sources.ListSources, apitypes.NoInput{})
	if err != nil {
		return sources.SourceView{}, err
	}
	name := v.R.PathValue("name")
	i := slices.IndexFunc(l.Items, func(s sources.SourceView) bool { return s.Name == name })
	if i < 0 {
		return sources.SourceView{}, session.ErrNoPage
	}
	return l.Items[i], nil
}

func show(v *session.Visit) error {
	found, err := find(v)
	if err != nil {
		return err
	}
	refusals, err := session.Call(v, v.Service.Sources.ListSourceRefusals, sources.ListSourceRefusalsRequest{Listing: v.Listing(tables.Rows), Name: found.Name})
	page := sourcePage{SourceView: found, Refusals: refusals.Items, More: tables.More(url.Values{}, refusals.Next)}
	page.Retries = found.Type == source.TypeOutbox && v.Allowed(operation.ReprocessRefusals)
	page.Retried = v.Query("done") == "retried"
	if found.Type == source.TypeOutbox && err == nil && page.More == "" && v.Query("cursor") == "" {
		page.RefusedRows = new(int64(len(page.Refusals))) // the source's own count is some seconds old
	}
	if p, ok := errors.AsType[*forms.Problem](err); ok && p.Code == surehook.Unavailable {
		page.Unlisted = p.Detail // the page is needed most while the application's database fails
	} else if err != nil {
		return err
	}
	return v.Show("source.html", page)
}

// LagAge is how long the first row of an outbox table has waited, or "" if none waits.
func (p sourcePage) LagAge() string {
	if format.ValueOrZero(p.Lag) == 0 || p.LagSeconds == nil {
		return ""
	}
	return format.Delay(max(*p.LagSeconds, 1) * 1000)
}

// TenantIDs lists the tenants that the page names.
func (p sourcePage) TenantIDs() []string {
	return []string{string(p.TenantID)}
}
