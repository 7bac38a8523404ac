package console

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/credential"
	"github.com/surehook/surehook/internal/service"
)

// endpoint is an endpoint, with the methods that pages need. Pages never show the values
// of its Headers.
type endpoint service.WebhookView

func (e endpoint) ref() service.ByWebhook { return service.ByWebhook{ID: e.ID} }

func (v *visit) getEndpoint(id string) (endpoint, error) {
	e, err := call(v, v.svc.GetWebhook, service.ByWebhook{ID: id})
	return endpoint(e), err
}

func (v *visit) listEndpoints(in service.ListWebhooksRequest) (service.List[endpoint], error) {
	l, err := call(v, v.svc.ListWebhooks, in)
	return mapItems(l, func(e service.WebhookView) endpoint { return endpoint(e) }), err
}

// State is how the endpoint does, in one word.
func (e endpoint) State() string {
	switch {
	case !e.Enabled:
		return "disabled"
	case e.Paused:
		return "paused"
	case e.Failures() > 0:
		return "failing"
	}
	return "healthy"
}

// Failures counts the failed requests and expressions since the last success.
func (e endpoint) Failures() int64 { return int64(e.ConsecutiveFailures + e.ExpressionFailures) }

// Pulled tells an endpoint whose events wait in an inbox: it has no URL.
func (e endpoint) Pulled() bool { return e.Target == "pull" }

// Host is the URL without what is long in it.
func (e endpoint) Host() string {
	switch {
	case e.SessionID != "":
		return "Inbox of session " + string(e.SessionID)
	case e.Pulled():
		return "Inbox " + e.ID
	}
	u, err := url.Parse(e.URL)
	if err != nil {
		return e.URL
	}
	return u.Host
}

// Path is the URL's path without tokens.
func (e endpoint) Path() string {
	u, err := url.Parse(credential.MaskURL(e.URL))
	if err != nil {
		return ""
	}
	return u.EscapedPath()
}

// Address is the URL without the receiver's credentials.
func (e endpoint) Address() string {
	return strings.ReplaceAll(credential.MaskURL(e.URL), credential.Hidden, "…")
}

// Subscription lists the event types that the endpoint receives.
func (e endpoint) Subscription() string {
	if types := joined(e.EventTypes); types != "*" {
		return types
	}
	return "All events"
}

// Session is the page of the session whose inbox it feeds.
func (e endpoint) Session() string {
	return sessionLink(string(e.SessionID), string(e.TenantID), string(e.PartnerID))
}

// Because says why it is disabled, and what ends that.
func (e endpoint) Because() said {
	why := disabledBecause[string(e.DisabledReason)]
	if e.DisabledReason == surehook.ReasonURLChanged && e.Destination != nil {
		why.what = "The endpoint’s destination was changed."
	}
	if e.NeedsTest() {
		why.then = "Send a test to enable it. Pending deliveries are held, but new events are skipped: you can replay them after the test."
	}
	return why
}

// NeedsTest reports that only a passing test can enable the endpoint.
func (e endpoint) NeedsTest() bool { return e.DisabledReason == "url_changed" && e.Profile == "pylota" }

// What and Then are the two halves of it, for templates.
func (s said) What() string { return s.what }

// Then says what to do.
func (s said) Then() string { return s.then }

func (s *site) endpointRoutes() {
	s.page("GET", "/endpoints", (*visit).endpoints)
	s.page("GET", "/endpoints/new", (*visit).newEndpoint)
	s.page("POST", "/endpoints", (*visit).createEndpoint)
	s.page("POST", "/endpoints/new", (*visit).switchTarget)
	s.page("POST", "/destination-policies", (*visit).showPolicies)
	s.page("POST", "/check-url", (*visit).checkURL)
	s.page("GET", "/endpoints/{id}", (*visit).endpoint)
	s.page("GET", "/endpoints/{id}/history", (*visit).history)
	s.page("GET", "/endpoints/{id}/edit", (*visit).editEndpoint)
	s.page("POST", "/endpoints/{id}", (*visit).saveEndpoint)
	s.page("GET", "/endpoints/{id}/events/{event}/attempts/{attempt}", (*visit).showAttempt)
	s.page("GET", "/endpoints/{id}/events/{event}/attempts/{attempt}/curl", (*visit).downloadCurl)
	s.page("GET", "/endpoints/{id}/expressions", (*visit).editExpressions)
	s.page("POST", "/endpoints/{id}/expressions", (*visit).submitExpressions)
	s.page("GET", "/endpoints/{id}/authentication", (*visit).editAuthentication)
	s.page("POST", "/endpoints/{id}/authentication", (*visit).saveAuthentication)
	s.page("GET", "/endpoints/{id}/test", (*visit).testForm)
	s.page("POST", "/endpoints/{id}/test", (*visit).testEndpoint)
	s.page("POST", "/endpoints/{id}/secret", (*visit).revealSecret)
	s.page("POST", "/endpoints/{id}/rotate", (*visit).rotate)
	s.page("POST", "/endpoints/{id}/revoke-previous", (*visit).revokePrevious)
	s.page("POST", "/endpoints/{id}/pause", func(v *visit) error { return v.patch(service.WebhookPatch{Paused: new(true)}, "paused") })
	s.page("POST", "/endpoints/{id}/resume", func(v *visit) error { return v.patch(service.WebhookPatch{Paused: new(false)}, "resumed") })
	s.page("POST", "/endpoints/{id}/enable", func(v *visit) error { return v.patch(service.WebhookPatch{Enabled: new(true)}, "enabled") })
	s.page("POST", "/endpoints/{id}/disable", func(v *visit) error { return v.patch(service.WebhookPatch{Enabled: new(false)}, "disabled") })
	s.page("POST", "/endpoints/{id}/delete", (*visit).deleteEndpoint)
}

// endpointsPage lists endpoints.
type endpointsPage struct {
	service.List[endpoint]
	Query url.Values
	More  string
}

func (v *visit) endpoints() error {
	shown := only(v.r.URL.Query(), "search", "state", "tenant_id", "partner_id", "scope")
	l, err := v.listEndpoints(service.ListWebhooksRequest{Listing: v.listing(rows), Search: shown.Get("search"), State: choice(shown.Get("state")),
		TenantID: shown.Get("tenant_id"), PartnerID: shown.Get("partner_id"), Scope: choice(shown.Get("scope"))})
	if err != nil {
		return err
	}
	return v.show("endpoints.html", endpointsPage{l, shown, more(shown, l.Next)})
}

// more is the query of a listing's next page; empty: this is the last.
func more(q url.Values, next string) string {
	if next == "" {
		return ""
	}
	n := url.Values{"cursor": {next}}
	for name, x := range q {
		n[name] = x
	}
	return "?" + n.Encode()
}

// endpointPage is one endpoint with what happens there.
type endpointPage struct {
	Endpoint endpoint
	Attempts service.List[attempt]
	More     string
	Chart    *chartPart
	History  historyPart
	Tab      string
	Tabs     []endpointTab
	Tested   *attempt // just now
	Secret   string   // just made: shown this once
	Again    bool     // it was made before, and shown then
	Rotated  bool
	Saved    bool // by this request
	Policies *policies
	Warnings []string // about the settings that were just saved
	Latest   *attempt // while it failed
	Lane     service.WebhookQueue
	Pending  service.PendingCount
	Skipped  skipped
	Inbox    *service.InboxView // of an endpoint that has one of its own
	Since    string             // from when on events may be missing there
	Pulled   stamp              // when events were acknowledged last
	Command  string             // to pull with

	Filter        url.Values // of the attempts
	FilterProblem string

	now time.Time

	Problem  string            // of the whole form that was sent
	Problems map[string]string // by its field
	Typed    url.Values        // as it was sent
}

// In gives what was typed into a field, or else what stands there at first.
func (p endpointPage) In(name, first string) string {
	if p.Typed.Has(name) {
		return p.Typed.Get(name)
	}
	return first
}

// refused shows the endpoint's page with a form of it as it was sent, and what is wrong.
func (v *visit) refused(err error) error {
	p, ok := errors.AsType[*problem](err)
	if !ok || p.Status >= 500 || p.Status == http.StatusUnauthorized || p.Status == http.StatusForbidden || p.Status == http.StatusNotFound {
		return err
	}
	return v.showEndpoint(p.Status, endpointPage{Problem: p.words(), Problems: fields(p), Typed: v.r.PostForm})
}

// Next is when the next request goes out; zero: at once, or nobody knows.
func (p endpointPage) Next() stamp {
	next := p.Pending.NextAt
	if p.Lane.Until.Time().After(next.Time()) { // nothing goes past its breaker
		next = p.Lane.Until
	}
	if !p.Endpoint.Enabled || p.Endpoint.Paused || p.Lane.Held || !next.Time().After(p.now) {
		return stamp{}
	}
	return next
}

func (v *visit) endpointOf() (endpoint, error) {
	return v.getEndpoint(v.r.PathValue("id"))
}

func (v *visit) endpoint() error {
	if id := v.r.PathValue("id"); strings.HasPrefix(id, "sen_") {
		return v.redirect("/sentinels/" + seg(id)) // its deliveries are listed as an endpoint's
	}
	return v.showEndpoint(http.StatusOK, endpointPage{})
}

// pulled adds how full the endpoint's inbox is, and how to read it.
func (p *endpointPage) pulled(v *visit) error {
	if !p.Endpoint.Pulled() || p.Endpoint.SessionID != "" || len(p.Filter) > 0 || v.r.URL.Query().Get("cursor") != "" {
		return nil
	}
	inbox, err := call(v, v.svc.GetInbox, p.Endpoint.ref())
	p.Inbox = &inbox
	p.Command = v.pullCommand("webhooks", p.Endpoint.ID, url.Values{})
	for _, a := range p.Attempts.Items {
		if !a.Test && a.Status == "succeeded" {
			p.Pulled = a.CreatedAt
			break
		}
	}
	return err
}

// latest finds why the endpoint fails: once it has answered, what was before is no reason.
func (p *endpointPage) latest(v *visit) {
	if p.Endpoint.Failures() == 0 && p.Endpoint.Enabled || p.Tested != nil || len(p.Filter) > 0 || v.r.URL.Query().Get("cursor") != "" {
		return
	}
	for i, a := range p.Attempts.Items {
		if a.Error == "endpoint_disabled" { // nothing was sent
			continue
		}
		if a.Status != "succeeded" {
			p.Latest = &p.Attempts.Items[i]
		}
		return
	}
}

func (v *visit) showEndpoint(status int, p endpointPage) error {
	var err error
	if p.Endpoint, err = v.endpointOf(); err != nil {
		return err
	}
	if status == http.StatusCreated || p.Saved || v.r.URL.Query().Get("done") == "saved" {
		p.Warnings = v.spellingWarnings(p.Endpoint)
	}
	if p.Lane, err = call(v, v.svc.GetWebhookQueue, p.Endpoint.ref()); err != nil {
		return err
	}
	p.now = v.now()
	p.chooseTab(v)
	if err := p.loadTab(v); err != nil {
		return err
	}
	if p.FilterProblem != "" {
		status = http.StatusBadRequest
	}
	return v.showAs(status, "endpoint.html", p)
}

// rotate shows the new secret in its own answer: no URL and no other page has it.
func (v *visit) rotate() error {
	hours, ok := number(v.r.PostForm.Get("overlap_hours"))
	if !ok {
		return v.refused(refusedForm(map[string]string{"overlap_hours": "must be between 0 and 168 hours"}))
	}
	in := service.RotateSecretRequest{ByWebhook: v.byWebhook(), Idempotency: v.once()}
	in.Body.OverlapHours = hours
	in.Body.Secret = strings.TrimSpace(v.r.PostForm.Get("new_secret"))
	out, err := call(v, v.svc.RotateSecret, in)
	if err != nil {
		return v.refused(err)
	}
	if in.Body.Secret != "" {
		return v.redirect("/endpoints/" + seg(v.r.PathValue("id")) + "?done=rotated")
	}
	return v.showEndpoint(http.StatusOK, endpointPage{Secret: v.first(out.Secret), Again: v.again, Rotated: true})
}

// once makes a form that is sent twice, by a reload, count once. Whoever goes back,
// changes something and sends it again means another request.
func (v *visit) once() service.Idempotency {
	if v.r.PostForm.Get("once") == "" {
		return service.Idempotency{}
	}
	typed := maps.Clone(v.r.PostForm)
	typed.Del("form") // after signing in anew it is still the same request
	sum := sha256.Sum256([]byte(typed.Encode()))
	return service.Idempotency{IdempotencyKey: base64.RawURLEncoding.EncodeToString(sum[:])}
}

// first gives a secret when it is first shown. A page that is reloaded sends its form
// again, and gets the same answer from the service: by then somebody else may be looking.
func (v *visit) first(secret string) string {
	if v.again {
		return ""
	}
	return secret
}

func (v *visit) patch(patch service.WebhookPatch, note string) error {
	if _, err := call(v, v.svc.UpdateWebhook, service.UpdateWebhookRequest{ByWebhook: v.byWebhook(), Body: patch}); err != nil {
		return err
	}
	return v.redirect("/endpoints/" + seg(v.r.PathValue("id")) + "?done=" + note)
}

func (v *visit) revokePrevious() error {
	if !v.sure() {
		return v.refused(refusedForm(map[string]string{"old": "Select the checkbox to confirm."}))
	}
	if err := callNoResult(v, v.svc.RevokePreviousSecret, v.byWebhook()); err != nil {
		return err
	}
	return v.redirect("/endpoints/" + seg(v.r.PathValue("id")) + "?done=revoked")
}

func (v *visit) deleteEndpoint() error {
	if !v.sure() {
		return v.refused(refusedForm(map[string]string{"sure": "Select the checkbox to confirm."}))
	}
	if err := callNoResult(v, v.svc.DeleteWebhook, v.byWebhook()); err != nil {
		return err
	}
	return v.redirect("/endpoints?done=deleted")
}

// checkURL judges a URL as it is typed.
func (v *visit) checkURL() error {
	given := strings.TrimSpace(v.r.PostForm.Get("url"))
	if given == "" {
		return v.part("endpoint-form.html", "url-verdict", nil)
	}
	out, err := call(v, v.svc.CheckURL, service.CheckURLInput{URL: given})
	if p, ok := errors.AsType[*problem](err); ok && p.Status < 500 {
		out, err = service.URLCheck{Reason: p.Detail}, nil
	}
	if err != nil {
		return err
	}
	if v.portal() {
		out.Reason = ofOperators.Replace(out.Reason)
	}
	return v.part("endpoint-form.html", "url-verdict", out)
}
