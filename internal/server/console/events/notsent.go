package events

import (
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/history"
)

// exclusion is an endpoint without a delivery of the event.
type exclusion struct {
	history.EventEndpoint
	Endpoint *display.Endpoint // nil if it was deleted, or if the page has too many endpoints to look up
}

// CanSend reports whether a replay would reach the endpoint, after enabling it if necessary.
func (x exclusion) CanSend() bool {
	if !x.Sendable || x.Endpoint == nil {
		return false
	}
	return x.Endpoint.Enabled || x.Endpoint.CanEnable()
}

// scopeRows is how many endpoints of the event's scope one page examines.
const scopeRows = 200

// extraDeliveries is how many unsuccessful deliveries a full page adds.
const extraDeliveries = 10

// explainNotSent lists the endpoints in the event's scope that have no delivery of it.
func (p *page) explainNotSent(v *session.Visit) error {
	if p.Event.Type == surehook.TypeTest {
		p.NotSent = "no attempt is recorded for this test event"
		return nil
	}
	l, err := session.Call(v, v.Service.History.ListEventEndpoints, history.EventPage{ByEvent: byEvent(v), Listing: v.Listing(scopeRows)})
	if err != nil {
		return err
	}
	p.NextExclusions = l.Next
	p.Continued = v.Query("cursor") != ""
	var sendable, others []string
	for _, e := range l.Items {
		if e.Delivery != nil {
			p.noteDelivery(e)
			continue
		}
		p.Exclusions = append(p.Exclusions, exclusion{EventEndpoint: e})
		if e.Sendable {
			sendable = append(sendable, e.WebhookID)
		} else {
			others = append(others, e.WebhookID)
		}
	}
	endpoints := display.EndpointsByID(v, append(sendable, others...)...) // it looks up only the first few
	for i := range p.Exclusions {
		p.Exclusions[i].Endpoint = endpoints[p.Exclusions[i].WebhookID]
	}
	p.NotSent = p.whyNotSent(v)
	return nil
}

// whyNotSent sums up the exclusions of an event without deliveries, as a clause.
func (p page) whyNotSent(v *session.Visit) string {
	switch {
	case p.Skipped() == 1:
		return "the endpoint was disabled"
	case p.Skipped() > 1:
		return "the endpoints were disabled"
	case len(p.Exclusions) > 0:
		return p.sharedReason()
	case v.Key.Tenant != "":
		return "you have no endpoints"
	case p.LacksTenant():
		return "no tenant was given"
	case p.Event.TenantID != "":
		return "the tenant has no endpoints"
	}
	return "no endpoint is subscribed to it"
}

// sharedReason returns the reason that all exclusions have, or a general one.
func (p page) sharedReason() string {
	const general = "no endpoint got this event"
	reason := p.Exclusions[0].Reason
	if p.NextExclusions != "" || slices.ContainsFunc(p.Exclusions, func(x exclusion) bool { return x.Reason != reason }) {
		return general
	}
	switch reason {
	case "not_subscribed":
		return "no endpoint is subscribed to " + p.Event.Type
	case "filtered":
		return "no endpoint’s filter matches"
	case "created_later":
		return "no endpoint existed yet"
	}
	return general
}

// noteDelivery adds an endpoint's message to its delivery. It also adds a few unsuccessful
// deliveries beyond the list's first page.
func (p *page) noteDelivery(e history.EventEndpoint) {
	i := slices.IndexFunc(p.Deliveries, func(d delivery) bool { return d.WebhookID == e.WebhookID })
	switch {
	case i >= 0:
		p.Deliveries[i].Note = string(e.Message)
	case !p.More, e.Status != "succeeded" && len(p.Deliveries) < tables.Rows+extraDeliveries:
		p.Deliveries = append(p.Deliveries, delivery{DeliveryView: *e.Delivery, Note: string(e.Message)})
	}
}
