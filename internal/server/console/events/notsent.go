package events

import (
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/accept"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service"
)

// exclusion explains why an endpoint has no delivery of an event.
type exclusion struct {
	Endpoint display.Endpoint
	Reason   string
}

// Sendable reports whether only the time or a disabling kept the event from the endpoint.
func (x exclusion) Sendable() bool {
	if x.Reason == isDisabled {
		return x.Endpoint.CanEnable()
	}
	return x.Reason == matchesNow
}

const maxExclusions = 50

// explainNotSent compares an event with the current settings of the endpoints in its own
// scope that have no delivery of it. Routing decisions are not recorded.
func (p *page) explainNotSent(v *session.Visit) {
	if p.Event.Type == surehook.TypeTest {
		p.NotSent = "no attempt is recorded for this test event."
		return
	}
	if p.More {
		return // the page has only some of the deliveries, and reading all would make it slow
	}
	in := service.ListWebhooksRequest{Listing: service.Listing{Limit: 200}, TenantID: string(p.Event.TenantID)}
	if in.TenantID == "" {
		in.Scope = "platform"
	}
	l, err := display.ListEndpoints(v, in) // on an error, the page omits the details
	p.NotSent = "no enabled endpoint matched this event."
	if err == nil && len(l.Items) == 0 && v.Key.Tenant != "" {
		p.NotSent = "you have no endpoints."
	}
	p.MoreExclusions = l.Next != ""
	for _, e := range l.Items {
		if slices.ContainsFunc(p.Deliveries, func(d delivery) bool { return d.WebhookID == e.ID }) {
			continue
		}
		if len(p.Exclusions) == maxExclusions {
			p.MoreExclusions = true
			return
		}
		p.Exclusions = append(p.Exclusions, exclusion{e, exclusionReason(v, e, p.Event)})
	}
}

// exclusionReason applies the engine's matcher to one filter at a time.
func exclusionReason(v *session.Visit, e display.Endpoint, ev display.Event) string {
	switch {
	case e.CreatedAt.Time().After(ev.CreatedAt.Time()):
		return "Created after this event."
	case !accept.MatchesType(e.EventTypes, ev.Type):
		return "Not subscribed to " + ev.Type + "."
	case !accept.MatchesSubjects(e.Subjects, ev.Subjects):
		return "The subject filter does not match."
	case !accept.MatchesIdentity(e.IdentityIDs, string(ev.IdentityID)):
		return "The identity filter does not match."
	case !e.Delivery(false).Queues:
		return isDisabled
	case e.Filter != "":
		return filterVerdict(v, e, ev)
	}
	return matchesNow
}

const isDisabled = "The endpoint is disabled."

const matchesNow = "Matches now. The endpoint may have been disabled or had different filters at the time, or the event is still being routed."

func filterVerdict(v *session.Visit, e display.Endpoint, ev display.Event) string {
	result, err := session.Call(v, v.Service.Preview, service.PreviewInput{WebhookID: e.ID, EventID: ev.ID, Transform: forms.Null[string](), RequestTransform: forms.Null[string]()})
	switch {
	case err != nil || result.FilterError != "":
		return "The current filter cannot be evaluated for this event."
	case result.MissingField != "":
		return "The filter does not match: the event has no field " + result.MissingField + ", or it is null."
	case !result.Matched:
		return "The filter does not match."
	}
	return matchesNow
}
