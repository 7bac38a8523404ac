package events

import (
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/session"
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

// explainNotSent lists the endpoints in the event's scope that have no delivery of it.
func (p *page) explainNotSent(v *session.Visit) error {
	if p.Event.Type == surehook.TypeTest {
		p.NotSent = "no attempt is recorded for this test event."
		return nil
	}
	l, err := session.Call(v, v.Service.History.ListEventEndpoints, history.EventPage{ByEvent: byEvent(v), Listing: v.Listing(scopeRows)})
	if err != nil {
		return err
	}
	switch {
	case len(l.Items) > 0:
		p.NotSent = "no endpoint got this event."
	case v.Key.Tenant != "":
		p.NotSent = "you have no endpoints."
	default:
		p.NotSent = "this event has no endpoint in its scope."
	}
	p.NextExclusions = l.Next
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
	return nil
}

// noteDelivery adds an endpoint's message to its delivery. It also adds the delivery to a deleted
// endpoint, which the list of deliveries has only for the platform.
func (p *page) noteDelivery(e history.EventEndpoint) {
	i := slices.IndexFunc(p.Deliveries, func(d delivery) bool { return d.WebhookID == e.WebhookID })
	switch {
	case i >= 0:
		p.Deliveries[i].Note = string(e.Message)
	case !p.More:
		p.Deliveries = append(p.Deliveries, delivery{DeliveryView: *e.Delivery, Note: string(e.Message)})
	}
}
