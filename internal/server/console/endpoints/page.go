package endpoints

import (
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/charts"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/typepage"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/service/pull"
	"github.com/surehook/surehook/internal/service/status"
)

// Page is one endpoint with what happens there.
type Page struct {
	Endpoint display.Endpoint
	Health   display.EndpointRow
	Attempts paging.List[display.Attempt]
	More     string
	Chart    *charts.Attempts
	History  historyPart
	Tab      string
	Tabs     []endpointTab
	Tested   *display.Attempt // the test that this request has sent
	Saved    bool             // by this request
	Policies *Policies
	Warnings []string         // about the settings that were just saved
	Latest   *display.Attempt // the latest attempt, if the endpoint is failing
	Lane     status.WebhookQueue
	Pending  status.PendingCount
	Inbox    *pull.InboxView // set if the endpoint has its own inbox
	Since    string          // the time from which the receiver may have missed events
	Pulled   format.Time     // when events were last acknowledged
	Command  string          // a command that pulls the events

	Result     result // of the form that led here
	Receipt    string // the query that shows Result again; empty if there is none
	SecretGone bool   // the URL asks for a secret that is no longer shown
	Created    bool   // the form that led here created the endpoint

	Format *typepage.Format // of a custom profile
	Sample *typepage.Sample // nil if a transform builds the body

	Unsubscribed *endpoints.Unsubscribed // by the change that led here

	Undelivered *history.Undelivered // nil: there is nothing to send

	Filter        url.Values // of the attempts
	FilterProblem string

	now time.Time

	Problem  string            // an error that concerns the whole submitted form
	Problems map[string]string // by field
	Typed    url.Values        // the submitted values
}

// In returns a field's submitted value, or else its initial value.
func (p Page) In(name, first string) string {
	if p.Typed.Has(name) {
		return p.Typed.Get(name)
	}
	return first
}

// ShowRefused shows the endpoint's page with a form of it as it was sent, and what is wrong.
func ShowRefused(v *session.Visit, err error) error {
	p, ok := errors.AsType[*forms.Problem](err)
	if !ok || p.Status >= 500 || p.Status == http.StatusUnauthorized || p.Status == http.StatusForbidden || p.Status == http.StatusNotFound {
		return err
	}
	return Render(v, p.Status, Page{Problem: p.Summary(), Problems: forms.FieldProblems(p), Typed: v.R.PostForm})
}

// Next returns the time of the next request. It is zero if that is now, or unknown.
func (p Page) Next() format.Time {
	next := p.Pending.NextAt
	if p.Lane.Until.Time().After(next.Time()) { // no request starts while the circuit breaker is open
		next = p.Lane.Until
	}
	if !p.Endpoint.Active() || !p.Endpoint.Sends(p.Lane.Held) || !next.Time().After(p.now) {
		return format.Time{}
	}
	return next
}

func show(v *session.Visit) error {
	if id := v.R.PathValue("id"); strings.HasPrefix(id, "sen_") {
		return v.Redirect("/sentinels/" + format.Segment(id)) // a sentinel's deliveries are listed like an endpoint's
	}
	tested, err := testResult(v)
	if err != nil {
		return err
	}
	p := Page{Tested: tested, Receipt: secretQuery(v).Encode(), Created: v.Query("done") == "created"}
	p.Unsubscribed = display.ReadUnsubscribed(v)
	p.SecretGone = v.ReadSecret(&p.Result)
	if tested == nil {
		p.Problem = p.Result.Unsent
	}
	return Render(v, http.StatusOK, p)
}

// pulled adds the state of the endpoint's inbox, and how to read it.
func (p *Page) pulled(v *session.Visit) error {
	if !p.Endpoint.Pulled() || p.Endpoint.SessionID != "" || len(p.Filter) > 0 || v.R.URL.Query().Get("cursor") != "" {
		return nil
	}
	inbox, err := session.Call(v, v.Service.Pull.GetInbox, p.Endpoint.Ref())
	p.Inbox = &inbox
	p.Command = display.PullCommand(v, "webhooks", p.Endpoint.ID, url.Values{})
	for _, a := range p.Attempts.Items {
		if !a.Test && a.Status == "succeeded" {
			p.Pulled = a.CreatedAt
			break
		}
	}
	return err
}

// explainFormat describes the requests of an endpoint with a custom profile.
func (p *Page) explainFormat(v *session.Visit) (err error) {
	if p.Endpoint.ProfileDefinition == nil {
		return nil
	}
	sender := p.Endpoint.Sender(v.Service.Profiles)
	p.Format = sender.Format()
	if !sender.Transformed {
		p.Sample, err = sender.Sample()
	}
	return err
}

// latest finds the attempt that explains why the endpoint is failing. It ignores failures before a success.
func (p *Page) latest(v *session.Visit) {
	if p.Endpoint.Failures() == 0 && p.Endpoint.Enabled || p.Tested != nil || len(p.Filter) > 0 || v.R.URL.Query().Get("cursor") != "" {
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

// Render responds with the page of the endpoint in the path. p has the result of a form, if any.
func Render(v *session.Visit, status int, p Page) error {
	var err error
	if p.Endpoint, err = display.EndpointInPath(v); err != nil {
		return err
	}
	if p.Created || p.Saved || v.R.URL.Query().Get("done") == "saved" {
		p.Warnings = spellingWarnings(v, p.Endpoint)
	}
	if p.Lane, err = session.Call(v, v.Service.Status.GetWebhookQueue, p.Endpoint.Ref()); err != nil {
		return err
	}
	if p.Health, err = display.WithActivity(v, p.Endpoint); err != nil {
		return err
	}
	p.now = v.Now()
	p.chooseTab(v)
	if err := p.loadTab(v); err != nil {
		return err
	}
	if p.FilterProblem != "" {
		status = http.StatusBadRequest
	}
	return v.ShowAs(status, "endpoint.html", p)
}

func remove(v *session.Visit) error {
	if !v.Confirmed() {
		return ShowRefused(v, forms.Refused(map[string]string{"sure": "Select the checkbox to confirm."}))
	}
	if err := session.CallNoResult(v, v.Service.Endpoints.DeleteWebhook, v.ByWebhook()); err != nil {
		return err
	}
	return v.Redirect("/endpoints?done=deleted")
}

// TenantIDs lists the tenants that the page names.
func (p Page) TenantIDs() []string {
	return []string{string(p.Endpoint.TenantID)}
}
