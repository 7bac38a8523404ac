package sentinels

import (
	"errors"
	"net/http"
	"net/url"

	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/agents"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/paging"
)

// sentinelsPage lists sentinels.
type sentinelsPage struct {
	paging.List[display.Sentinel]
	Query url.Values
	More  string
}

func list(v *session.Visit) error {
	shown := forms.Only(v.R.URL.Query(), "status", "provider", "group", "session", "tenant_id")
	l, err := display.ListSentinels(v, agents.ListSentinelsRequest{Listing: v.Listing(tables.Rows), Status: forms.Choice(shown.Get("status")), Provider: shown.Get("provider"),
		Group: shown.Get("group"), Session: shown.Get("session"), TenantID: shown.Get("tenant_id")})
	if err != nil {
		return err
	}
	return v.Show("sentinels.html", sentinelsPage{l, shown, tables.More(shown, l.Next)})
}

// sentinelPage shows one sentinel and the results of its deliveries.
type sentinelPage struct {
	Watch    display.Sentinel
	Attempts paging.List[display.Attempt]
	More     string
	Problem  string            // an error in the submitted form
	Problems map[string]string // by field
	Letters  bool              // it has dead letters
}

func showSentinel(v *session.Visit, status int, p sentinelPage) error {
	var err error
	if p.Watch, err = display.GetSentinel(v, v.R.PathValue("id")); err != nil {
		return err
	}
	p.Letters = format.ValueOrZero(p.Watch.DeliveryStatus).Dead > 0
	if p.Attempts, err = display.ListAttempts(v, history.ListWebhookAttemptsRequest{ByWebhook: v.ByWebhook(), Listing: v.Listing(display.AttemptRows)}); err != nil {
		return err
	}
	p.More = tables.More(nil, p.Attempts.Next)
	return v.ShowAs(status, "sentinel.html", p)
}

// patchSentinel changes a sentinel. A rejected secret is not shown again, so it is the only value that
// the user must retype.
func patchSentinel(v *session.Visit, patch agents.SentinelPatch, note string) error {
	id := format.Segment(v.R.PathValue("id"))
	_, err := session.Call(v, v.Service.Agents.UpdateSentinel, agents.UpdateSentinelRequest{ByID: v.ByID(), Body: patch})
	if refused, ok := errors.AsType[*forms.Problem](err); ok && refused.Status < 500 && patch.Secret != nil && refused.Status != http.StatusNotFound {
		return showSentinel(v, refused.Status, sentinelPage{Problem: refused.Detail, Problems: forms.FieldProblems(refused)})
	}
	if err != nil {
		return err
	}
	return v.Redirect("/sentinels/" + id + "?done=" + note)
}

func deleteSentinel(v *session.Visit) error {
	if !v.Confirmed() {
		return showSentinel(v, http.StatusBadRequest, sentinelPage{Problems: map[string]string{"sure": "Select the checkbox to confirm."}})
	}
	if _, err := session.Call(v, v.Service.Agents.DeleteSentinel, v.ByID()); err != nil {
		return err
	}
	return v.Redirect("/sentinels?done=unwatching")
}

// TenantIDs lists the tenants that the page names.
func (p sentinelsPage) TenantIDs() []string {
	return tables.TenantIDs(p.Items, func(w display.Sentinel) string { return w.TenantID })
}

// TenantIDs lists the tenants that the page names.
func (p sentinelPage) TenantIDs() []string {
	return []string{p.Watch.TenantID}
}
