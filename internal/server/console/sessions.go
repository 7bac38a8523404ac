package console

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/surehook/surehook/internal/service"
)

// reader is a session that pulls.
type reader service.PullSessionView

// State is how the session does, in one word.
func (r reader) State() string {
	if r.Alive {
		return "alive"
	}
	return string(r.EndReason)
}

// Link is the session's page.
func (r reader) Link() string { return sessionLink(r.ID, string(r.TenantID), string(r.PartnerID)) }

func sessionLink(id, tenant, partner string) string {
	q := url.Values{}
	if tenant != "" {
		q.Set("tenant_id", tenant)
	} else if partner != "" {
		q.Set("partner_id", partner)
	}
	if len(q) == 0 {
		return "/sessions/" + seg(id)
	}
	return "/sessions/" + seg(id) + "?" + q.Encode()
}

func (s *site) sessionRoutes() {
	s.page("GET", "/sessions", (*visit).sessions)
	s.page("GET", "/sessions/{id}", func(v *visit) error { return v.showSession(http.StatusOK, "") })
	s.page("POST", "/sessions/{id}/close", (*visit).closeSession)
}

// sessionsPage lists sessions.
type sessionsPage struct {
	service.List[reader]
	Query url.Values
	More  string
}

func (v *visit) sessions() error {
	shown := only(v.r.URL.Query(), "tenant_id")
	l, err := call(v, v.svc.ListSessions, service.ListSessionsRequest{Listing: v.listing(rows), TenantID: shown.Get("tenant_id")})
	if err != nil {
		return err
	}
	readers := mapItems(l, func(s service.PullSessionView) reader { return reader(s) })
	return v.show("sessions.html", sessionsPage{readers, shown, more(shown, l.Next)})
}

func (v *visit) bySession() service.BySession {
	return service.BySession{ID: v.r.PathValue("id"), TenantID: v.query("tenant_id"), PartnerID: v.query("partner_id")}
}

// sessionPage is one session with what feeds it.
type sessionPage struct {
	Reader  reader
	Hooks   []endpoint
	Watches []watch
	Command string // to pull with
	Query   string
	Problem string
}

func (v *visit) showSession(status int, problem string) error {
	by := v.bySession()
	session, err := call(v, v.svc.GetSession, by)
	if err != nil {
		return err
	}
	p := sessionPage{Reader: reader(session), Problem: problem}
	q := only(v.r.URL.Query(), "tenant_id", "partner_id")
	if len(q) > 0 {
		p.Query = "?" + q.Encode()
	}
	p.Command = v.pullCommand("sessions", by.ID, q)
	page := service.Listing{Limit: rows}
	hooks, err := v.listEndpoints(service.ListWebhooksRequest{Listing: page, SessionID: by.ID, TenantID: by.TenantID, PartnerID: by.PartnerID})
	if err != nil {
		return err
	}
	p.Hooks = hooks.Items
	watches, err := v.listWatches(service.ListSentinelsRequest{Listing: page, Session: by.ID, TenantID: by.TenantID})
	if err != nil {
		return err
	}
	for _, w := range watches.Items { // sessions of other scopes may have the same name
		if w.TenantID == string(session.TenantID) && w.PartnerID == string(session.PartnerID) {
			p.Watches = append(p.Watches, w)
		}
	}
	return v.showAs(status, "session.html", p)
}

func (v *visit) closeSession() error {
	q := only(v.r.URL.Query(), "tenant_id", "partner_id")
	if !v.sure() {
		return v.showSession(http.StatusBadRequest, "Select the checkbox to confirm.")
	}
	if err := callNoResult(v, v.svc.CloseSession, v.bySession()); err != nil {
		return err
	}
	q.Set("done", "closed")
	return v.redirect("/sessions/" + seg(v.r.PathValue("id")) + "?" + q.Encode())
}

// pullCommand is how to pull, for a shell: nothing in a name means anything there. A
// tenant is told the request alone: it has neither the key nor the address from here.
func (v *visit) pullCommand(collection, id string, q url.Values) string {
	path := "/v1/" + collection + "/" + seg(id) + "/events"
	q = only(q, "tenant_id", "partner_id")
	q.Set("wait", "60")
	if v.portal() {
		return "GET " + path + "?" + q.Encode()
	}
	return `curl -H "Authorization: Bearer $SUREHOOK_KEY" "$SUREHOOK_URL` + strings.ReplaceAll(path, "$", "%24") + "?" + q.Encode() + `"`
}
