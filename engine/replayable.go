package engine

// SkipReason says why a delivery cannot be replayed.
type SkipReason string

// The reasons for which a replay leaves a dead letter in place.
const (
	SkipErased           SkipReason = "event_erased"
	SkipCanceled         SkipReason = "event_canceled"
	SkipExpired          SkipReason = "event_expired"
	SkipTest             SkipReason = "test_event"
	SkipUnsubscribed     SkipReason = "not_subscribed"
	SkipFiltered         SkipReason = "filtered"
	SkipForbidden        SkipReason = "forbidden"
	SkipEndpointDisabled SkipReason = "endpoint_disabled"
	SkipEndpointDeleted  SkipReason = "endpoint_deleted"
)

// SkipUnavailable is the reason for an ID that is unknown, or whose event is erased or past
// the replay window.
const SkipUnavailable SkipReason = "event_unavailable"
