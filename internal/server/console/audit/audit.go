package audit

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/history"
)

type page struct{ tables.Page[entry] }

// entry is one change.
type entry history.AuditView

// Said describes an entry's details, such as "changed: url, paused · paused: true".
func (a entry) Said() string {
	var x map[string]json.RawMessage
	if json.Unmarshal(a.Details, &x) != nil {
		return string(a.Details)
	}
	out := make([]string, 0, len(x))
	for _, name := range slices.Sorted(maps.Keys(x)) {
		value, many := string(x[name]), []string(nil)
		if json.Unmarshal(x[name], &many) == nil {
			value = strings.Join(many, ", ")
		} else if one := ""; json.Unmarshal(x[name], &one) == nil {
			value = one
		}
		out = append(out, strings.ReplaceAll(name, "_", " ")+": "+value)
	}
	return strings.Join(out, " · ")
}

// Link returns the page of the changed resource, or "" if it has none.
func (a entry) Link() string {
	prefix, _, _ := strings.Cut(a.Target, "_")
	if prefix == "evt" {
		return display.EventLink(a.Target, string(a.TenantID))
	}
	if page, ok := map[string]string{"whk": "/endpoints/", "sen": "/sentinels/", "rpl": "/replays/"}[prefix]; ok {
		return page + format.Segment(a.Target)
	}
	return ""
}

func list(v *session.Visit) error {
	shown := forms.Only(v.R.URL.Query(), "tenant_id")
	l, err := session.Call(v, v.Service.History.ListAudit, history.ListAuditRequest{Listing: v.Listing(tables.Rows), TenantID: shown.Get("tenant_id")})
	if err != nil {
		return err
	}
	entries := tables.MapItems(l, func(a history.AuditView) entry { return entry(a) })
	return v.Show("audit.html", page{tables.Page[entry]{List: entries, Query: shown, More: tables.More(shown, l.Next)}})
}

// TenantIDs lists the tenants that the page names.
func (p page) TenantIDs() []string {
	return tables.TenantIDs(p.Items, func(a entry) apitypes.NullString { return a.TenantID })
}
