package pullsessions

import (
	"net/http"
	"net/url"

	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/agents"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/service/pull"
)

// pullSession is a session that pulls.
type pullSession pull.SessionView

// State returns the session's state in one word.
func (r pullSession) State() string {
	if r.Alive {
		return "alive"
	}
	return string(r.EndReason)
}

// Link is the session's page.
func (r pullSession) Link() string {
	return display.SessionLink(r.ID, string(r.TenantID), string(r.PartnerID))
}

// sessionsPage lists sessions.
type sessionsPage struct {
	paging.List[pullSession]
	Query url.Values
	More  string
}

func list(v *session.Visit) error {
	shown := forms.Only(v.R.URL.Query(), "tenant_id")
	l, err := session.Call(v, v.Service.Pull.ListSessions, pull.ListSessionsRequest{Listing: v.Listing(tables.Rows), TenantID: shown.Get("tenant_id")})
	if err != nil {
		return err
	}
	readers := tables.MapItems(l, func(s pull.SessionView) pullSession { return pullSession(s) })
	return v.Show("sessions.html", sessionsPage{readers, shown, tables.More(shown, l.Next)})
}

func bySession(v *session.Visit) pull.BySession {
	return pull.BySession{ID: v.R.PathValue("id"), TenantID: v.Query("tenant_id"), PartnerID: v.Query("partner_id")}
}

// sessionPage shows one session and the sources of its events.
type sessionPage struct {
	Reader  pullSession
	Hooks   []display.Endpoint
	Watches []display.Sentinel
	Command string // a command that pulls the events
	Query   string
	Problem string
}

func showSession(v *session.Visit, status int, problem string) error {
	by := bySession(v)
	session, err := session.Call(v, v.Service.Pull.GetSession, by)
	if err != nil {
		return err
	}
	p := sessionPage{Reader: pullSession(session), Problem: problem}
	q := forms.Only(v.R.URL.Query(), "tenant_id", "partner_id")
	if len(q) > 0 {
		p.Query = "?" + q.Encode()
	}
	p.Command = display.PullCommand(v, "sessions", by.ID, q)
	page := paging.Listing{Limit: tables.Rows}
	hooks, err := display.ListEndpoints(v, endpoints.ListWebhooksRequest{Listing: page, SessionID: by.ID, TenantID: by.TenantID, PartnerID: by.PartnerID})
	if err != nil {
		return err
	}
	p.Hooks = hooks.Items
	watches, err := display.ListSentinels(v, agents.ListSentinelsRequest{Listing: page, Session: by.ID, TenantID: by.TenantID})
	if err != nil {
		return err
	}
	for _, w := range watches.Items { // sessions of other scopes may have the same name
		if w.TenantID == string(session.TenantID) && w.PartnerID == string(session.PartnerID) {
			p.Watches = append(p.Watches, w)
		}
	}
	return v.ShowAs(status, "session.html", p)
}

func closeSession(v *session.Visit) error {
	q := forms.Only(v.R.URL.Query(), "tenant_id", "partner_id")
	if !v.Confirmed() {
		return showSession(v, http.StatusBadRequest, "Select the checkbox to confirm.")
	}
	if err := session.CallNoResult(v, v.Service.Pull.CloseSession, bySession(v)); err != nil {
		return err
	}
	q.Set("done", "closed")
	return v.Redirect("/sessions/" + format.Segment(v.R.PathValue("id")) + "?" + q.Encode())
}

// TenantIDs lists the tenants that the page names.
func (p sessionsPage) TenantIDs() []string {
	return tables.TenantIDs(p.Items, func(r pullSession) apitypes.NullString { return r.TenantID })
}

// TenantIDs lists the tenants that the page names.
func (p sessionPage) TenantIDs() []string {
	return []string{string(p.Reader.TenantID)}
}
