package storage

import "github.com/surehook/surehook"

// MaxEarlierSubscriptions is the number of replaced subscriptions that the store keeps for an endpoint.
const MaxEarlierSubscriptions = 32

// EarlierSubscription is what an endpoint subscribed to for the events with keys above After and up to Last.
type EarlierSubscription struct {
	Endpoint, After, Last            int64
	EventTypes, Subjects, Identities []string
}

// SubscriptionHistory is one endpoint's earlier subscriptions, in any order.
type SubscriptionHistory []EarlierSubscription

// At returns the endpoint with the subscription under which an event was accepted. It returns ep
// itself if no earlier subscription is known for the event.
func (h SubscriptionHistory) At(ep *surehook.Endpoint, event int64) *surehook.Endpoint {
	for _, s := range h {
		if event > s.After && event <= s.Last {
			then := *ep
			then.EventTypes = s.EventTypes
			then.Subjects = s.Subjects
			then.Identities = s.Identities
			return &then
		}
	}
	return ep
}
