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

	"github.com/surehook/surehook/internal/core/credential"
	"github.com/surehook/surehook/internal/service"
)

// limits are an endpoint's, as the API shows them.
type limits struct {
	WaitsMS     []int64 `json:"waits_ms,omitempty"`
	Attempts    int     `json:"attempts,omitempty"`
	TimeoutMS   int64   `json:"timeout_ms,omitempty"`
	Rate        float64 `json:"rate_per_second,omitempty"`
	Concurrency int     `json:"concurrency,omitempty"`
}

// endpoint is an endpoint as the API shows it.
type endpoint struct {
	UID                 word              `json:"uid"`
	ID                  word              `json:"id"`
	Scope               word              `json:"scope"`
	TenantID            word              `json:"tenant_id"`
	PartnerID           word              `json:"partner_id"`
	Target              string            `json:"target"`
	SessionID           word              `json:"session_id"`
	Urgency             word              `json:"urgency"`
	Inbox               *inbox            `json:"inbox"` // in lists
	URL                 word              `json:"url"`
	Description         word              `json:"description"`
	EventTypes          []word            `json:"event_types"`
	Subjects            []word            `json:"subjects"`
	IdentityIDs         []word            `json:"identity_ids"`
	Profile             word              `json:"profile"`
	Envelope            word              `json:"envelope"`
	Signature           word              `json:"signature"`
	Headers             map[string]string `json:"headers"` // verbatim, for updates; values are never shown
	Limits              limits            `json:"limits"`
	Effective           limits            `json:"effective_limits"`
	Adaptive            bool              `json:"adaptive_concurrency"`
	Legacy              bool              `json:"legacy_concurrency"`
	Ordering            word              `json:"ordering"`
	Enabled             bool              `json:"enabled"`
	Paused              bool              `json:"paused"`
	DisabledReason      string            `json:"disabled_reason"`
	ConsecutiveFailures int               `json:"consecutive_failures"`
	ExpressionFailures  int               `json:"expression_failures"`
	FirstFailureAt      stamp             `json:"first_failure_at"`
	LastFailureAt       stamp             `json:"last_failure_at"`
	LastSuccessAt       stamp             `json:"last_success_at"`
	LastError           word              `json:"last_error"` // in lists, while it fails
	LastStatus          int               `json:"last_http_status"`
	PreviousSecretUntil stamp             `json:"previous_secret_until"`
	CreatedAt           stamp             `json:"created_at"`
	UpdatedAt           stamp             `json:"updated_at"`
	Secret              string            `json:"secret"`

	Filter          string            `json:"filter"`
	Transform       string            `json:"transform"`
	SuccessStatuses []int             `json:"success_statuses"`
	Metadata        map[string]string `json:"metadata"`
	service.CredentialsView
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
		return "Inbox " + string(e.ID)
	}
	u, err := url.Parse(string(e.URL))
	if err != nil {
		return string(e.URL)
	}
	return u.Host
}

// Path is the URL's path without tokens.
func (e endpoint) Path() string {
	u, err := url.Parse(credential.MaskURL(string(e.URL)))
	if err != nil {
		return ""
	}
	return u.EscapedPath()
}

// Address is the URL without the receiver's credentials.
func (e endpoint) Address() string {
	return strings.ReplaceAll(credential.MaskURL(string(e.URL)), credential.Hidden, "…")
}

// Subscription lists the event types that the endpoint receives.
func (e endpoint) Subscription() string {
	if types := joined(e.EventTypes); types != "*" {
		return types
	}
	return "All events"
}

// Session is the page of the session whose inbox it feeds.
func (e endpoint) Session() string { return sessionLink(e.SessionID, e.TenantID, e.PartnerID) }

// Because says why it is disabled, and what ends that.
func (e endpoint) Because() said {
	why := disabledBecause[e.DisabledReason]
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
	s.page("POST", "/endpoints/{id}/rotate", (*visit).rotate)
	s.page("POST", "/endpoints/{id}/revoke-previous", func(v *visit) error {
		if !v.sure() {
			return v.refused(refusedForm(map[string]string{"old": "Select the checkbox to confirm."}))
		}
		return v.change(http.MethodDelete, "/previous-secret", nil, "revoked")
	})
	s.page("POST", "/endpoints/{id}/pause", func(v *visit) error { return v.patch("paused", true, "paused") })
	s.page("POST", "/endpoints/{id}/resume", func(v *visit) error { return v.patch("paused", false, "resumed") })
	s.page("POST", "/endpoints/{id}/enable", func(v *visit) error { return v.patch("enabled", true, "enabled") })
	s.page("POST", "/endpoints/{id}/disable", func(v *visit) error { return v.patch("enabled", false, "disabled") })
	s.page("POST", "/endpoints/{id}/delete", (*visit).deleteEndpoint)
}

// endpointsPage lists endpoints.
type endpointsPage struct {
	list[endpoint]
	Query url.Values
	More  string
}

func (v *visit) endpoints() error {
	shown := only(v.r.URL.Query(), "search", "state", "tenant_id", "partner_id", "scope")
	q := only(v.r.URL.Query(), "search", "state", "tenant_id", "partner_id", "scope", "cursor")
	q.Set("limit", rows)
	l, err := get[list[endpoint]](v, "/v1/webhooks", q)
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
	Attempts list[attempt]
	More     string
	Chart    *chartPart
	History  *historyPart
	Tested   *attempt // just now
	Secret   string   // just made: shown this once
	Again    bool     // it was made before, and shown then
	Rotated  bool
	Warnings []string // about the settings that were just saved
	Latest   *attempt // while it failed
	Lane     lane
	Pending  pending
	Skipped  skipped
	Inbox    *inbox // of an endpoint that has one of its own
	Since    string // from when on events may be missing there
	Pulled   stamp  // when events were acknowledged last
	Command  string // to pull with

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

// lane is where the endpoint's lane stands on the node that serves the page.
type lane struct {
	WebhookID word       `json:"webhook_id"`
	Here      bool       `json:"here"`
	Held      bool       `json:"held"` // its partner is suspended
	Queued    int        `json:"queued"`
	InFlight  int        `json:"in_flight"`
	Breaker   string     `json:"breaker"`
	Since     stamp      `json:"open_since"`
	Until     stamp      `json:"open_until"`
	Limit     int        `json:"concurrency_limit"`
	Waiting   waitReason `json:"waiting_reason"`

	Endpoint *endpoint `json:"-"` // nil: it isn't there any more
}

// pending is how much waits for an endpoint.
type pending struct {
	Deliveries int   `json:"deliveries"`
	More       bool  `json:"more"`
	NextAt     stamp `json:"next_attempt_at"`
}

// Next is when the next request goes out; zero: at once, or nobody knows.
func (p endpointPage) Next() stamp {
	next := p.Pending.NextAt
	if p.Lane.Until.After(next.Time) { // nothing goes past its breaker
		next = p.Lane.Until
	}
	if !p.Endpoint.Enabled || p.Endpoint.Paused || p.Lane.Held || !next.After(p.now) {
		return stamp{}
	}
	return next
}

func (v *visit) endpointOf() (endpoint, error) {
	return get[endpoint](v, "/v1/webhooks/"+seg(v.r.PathValue("id")), nil)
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
	path := "/v1/webhooks/" + seg(p.Endpoint.ID)
	in, err := get[inbox](v, path+"/inbox", nil)
	p.Inbox, p.Command = &in, v.pullCommand(path+"/events", url.Values{})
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
	if status == http.StatusCreated || v.r.URL.Query().Get("done") == "saved" {
		p.Warnings = v.spellingWarnings(p.Endpoint)
	}
	if p.Lane, err = get[lane](v, "/v1/webhooks/"+seg(p.Endpoint.ID)+"/lane", nil); err != nil {
		return err
	}
	if p.Pending, err = get[pending](v, "/v1/webhooks/"+seg(p.Endpoint.ID)+"/pending", nil); err != nil {
		return err
	}
	p.now = v.now()
	if err := p.filterAttempts(v); err != nil {
		return err
	}
	if p.FilterProblem != "" {
		status = http.StatusBadRequest
	}
	if err := p.pulled(v); err != nil {
		return err
	}
	if err := p.loadSkipped(v); err != nil {
		return err
	}
	p.latest(v)
	if p.Since, err = v.missingSince(p.Endpoint); err != nil {
		return err
	}
	if v.r.URL.Query().Get("chart") != "" {
		c, err := v.sums(string(p.Endpoint.ID), windowOf(v.r.URL.Query().Get("window")))
		if err != nil {
			return err
		}
		h, err := v.historyOf(string(p.Endpoint.ID))
		if err != nil {
			return err
		}
		p.Chart, p.History = &c, &h
	}
	return v.showAs(status, "endpoint.html", p)
}

// rotate shows the new secret in its own answer: no URL and no other page has it.
func (v *visit) rotate() error {
	hours, ok := number(v.r.PostForm.Get("overlap_hours"))
	if !ok {
		return v.refused(refusedForm(map[string]string{"overlap_hours": "must be between 0 and 168 hours"}))
	}
	in, supplied := map[string]any{"overlap_hours": hours}, strings.TrimSpace(v.r.PostForm.Get("new_secret"))
	if supplied != "" {
		in["secret"] = supplied
	}
	var out struct {
		Secret string `json:"secret"`
	}
	if err := v.ask(http.MethodPost, "/v1/webhooks/"+seg(v.r.PathValue("id"))+"/rotate-secret", in, &out, v.once()...); err != nil {
		return v.refused(err)
	}
	if supplied != "" {
		return v.redirect("/endpoints/" + seg(v.r.PathValue("id")) + "?done=rotated")
	}
	return v.showEndpoint(http.StatusOK, endpointPage{Secret: v.first(out.Secret), Again: v.again, Rotated: true})
}

// once makes a form that is sent twice, by a reload, count once. Whoever goes back,
// changes something and sends it again means another request.
func (v *visit) once() []string {
	if v.r.PostForm.Get("once") == "" {
		return nil
	}
	typed := maps.Clone(v.r.PostForm)
	typed.Del("form") // after signing in anew it is still the same request
	sum := sha256.Sum256([]byte(typed.Encode()))
	return []string{"Idempotency-Key", base64.RawURLEncoding.EncodeToString(sum[:])}
}

// first gives a secret when it is first shown. A page that is reloaded sends its form
// again, and gets the same answer from the API: by then somebody else may be looking.
func (v *visit) first(secret string) string {
	if v.again {
		return ""
	}
	return secret
}

func (v *visit) change(method, action string, body any, note string) error {
	id := v.r.PathValue("id")
	if err := v.ask(method, "/v1/webhooks/"+seg(id)+action, body, nil); err != nil {
		return err
	}
	return v.redirect("/endpoints/" + seg(id) + "?done=" + note)
}

func (v *visit) patch(field string, value any, note string) error {
	return v.change(http.MethodPatch, "", map[string]any{field: value}, note)
}

func (v *visit) deleteEndpoint() error {
	if !v.sure() {
		return v.refused(refusedForm(map[string]string{"sure": "Select the checkbox to confirm."}))
	}
	if err := v.ask(http.MethodDelete, "/v1/webhooks/"+seg(v.r.PathValue("id")), nil, nil); err != nil {
		return err
	}
	return v.redirect("/endpoints?done=deleted")
}

// checkedURL is what the guard says of a URL.
type checkedURL struct {
	URL     word   `json:"url"`
	Allowed bool   `json:"allowed"`
	Reason  string `json:"reason"`
}

// checkURL judges a URL as it is typed.
func (v *visit) checkURL() error {
	given := strings.TrimSpace(v.r.PostForm.Get("url"))
	if given == "" {
		return v.part("endpoint-form.html", "url-verdict", nil)
	}
	var out checkedURL
	err := v.ask(http.MethodPost, "/v1/check-url", map[string]string{"url": given}, &out)
	if p, ok := errors.AsType[*problem](err); ok && p.Status < 500 {
		out, err = checkedURL{Reason: p.Detail}, nil
	}
	if err != nil {
		return err
	}
	if v.portal() {
		out.Reason = ofOperators.Replace(out.Reason)
	}
	return v.part("endpoint-form.html", "url-verdict", out)
}
