package display

import (
	"fmt"
	"html/template"
	"strings"

	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/paging"
)

// Link returns the path of the attempt's page.
func (a Attempt) Link() string { return a.path() + tenantQuery(a.TenantID) }

// CurlLink returns the path of the curl script.
func (a Attempt) CurlLink() string { return a.path() + "/curl" + tenantQuery(a.TenantID) }

// EventLink returns the path of the event's page.
func (a Attempt) EventLink() string { return EventLink(a.EventID, a.TenantID) }

func (a Attempt) path() string {
	return "/endpoints/" + format.Segment(a.WebhookID) + "/events/" + format.Segment(a.EventID) + "/attempts/" + format.Segment(a.ID)
}

// AttemptRows is how many attempts a page lists.
const AttemptRows = 25

// ListAttempts reads a page of an endpoint's attempts.
func ListAttempts(v *session.Visit, in history.ListWebhookAttemptsRequest) (paging.List[Attempt], error) {
	l, err := session.Call(v, v.Service.History.ListWebhookAttempts, in)
	return tables.MapItems(l, AsAttempt), err
}

// AsAttempt converts the service's view.
func AsAttempt(a history.AttemptView) Attempt { return Attempt(a) }

// phases are the parts of an attempt's duration, in milliseconds.
type phases struct {
	history.Phases
	Mute bool // there was no response
}

// phase is one part of an attempt's duration.
type phase struct {
	Name  string
	Class string
	MS    float64
}

// Said describes the phase.
func (p phase) Said() string {
	if p.Name == "" {
		return "no response after " + format.Millis(p.MS)
	}
	return p.Name + " " + format.Millis(p.MS)
}

// shortest is the shortest time that is shown, in milliseconds.
const shortest = 0.05

// Each lists the phases that took any time.
func (p phases) Each() []phase {
	var out []phase
	first := "first byte"
	if p.Mute {
		first = ""
	}
	for _, x := range []phase{{"DNS", "ph1", p.ResolveMS}, {"connect", "ph2", p.ConnectMS}, {"TLS", "ph3", p.TLSMS}, {"send", "ph4", p.WriteMS}, {first, "ph5", p.WaitMS}, {"body", "ph6", p.ReadMS}} {
		if x.MS >= shortest {
			out = append(out, x)
		}
	}
	return out
}

// Bar draws each phase in proportion to the attempt's duration.
func (p phases) Bar() template.HTML {
	sum := 0.0
	for _, x := range p.Each() {
		sum += x.MS
	}
	if sum == 0 {
		return ""
	}
	var s strings.Builder
	s.WriteString(`<svg class="phases" viewBox="0 0 200 8" preserveAspectRatio="none" aria-hidden="true" focusable="false">`)
	at := 0.0
	for _, x := range p.Each() {
		w := x.MS / sum * 200
		fmt.Fprintf(&s, `<rect class="%s" x="%.2f" y="0" width="%.2f" height="8"/>`, x.Class, at, w)
		at += w
	}
	s.WriteString(`</svg>`)
	return template.HTML(s.String()) //nolint:gosec // it contains only numbers
}

// ReplayLink returns the path of the form that delivers the attempt's event again.
func (a Attempt) ReplayLink() string {
	return "/events/" + format.Segment(a.EventID) + "/replay" + tenantQuery(a.TenantID)
}

// Attempt is one request and its outcome.
type Attempt history.AttemptView

// Unsent reports whether the delivery ended without a request.
func (a Attempt) Unsent() bool { return a.Status == "dead" && a.DurationMS == 0 }

// Where returns a redirect's target, which it reads from a message such as "answered 301 to
// https://new.example/hook; redirects aren't followed". It returns "" if there was no redirect, or the
// message has no URL.
func (a Attempt) Where() string {
	if a.Error != "redirect" || a.hasDestinationMessage() {
		return ""
	}
	says, _, _ := strings.Cut(string(a.Message), "; ")
	_, where, _ := strings.Cut(says, " to ")
	return where
}

// Spent returns the attempt's phases.
func (a Attempt) Spent() phases {
	return phases{Phases: a.Phases, Mute: a.HTTPStatus == 0}
}

// Replayable reports whether the attempt failed, and its event can be sent to the endpoint again.
func (a Attempt) Replayable(e Endpoint) bool {
	if a.Test || a.Status == "succeeded" {
		return false
	}
	return e.Enabled && a.Error != "event_unavailable"
}
