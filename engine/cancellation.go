package engine

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// MaxCancelEvents is the limit of CancelRequest.EventKeys.
const MaxCancelEvents = 100

// CancelRequest selects the pending deliveries that match all of its filters. It needs at least
// one of EventKeys, Tenant, WebhookID, Type, Since and Until.
type CancelRequest struct {
	EventKeys    []int64   // each a surehook.Event.Key; refused if empty but not nil
	Tenant       string    // of the events
	WebhookID    string    // of the endpoint
	Type         string    // a name, or a prefix such as "order.*"
	Since, Until time.Time // when the events were accepted

	// Unsubscribed selects only the deliveries that the subscription or the filter of WebhookID no longer matches.
	Unsubscribed bool
	// For leaves out the deliveries that a viewer cannot see.
	For surehook.Viewer
	// DryRun counts the deliveries, and changes nothing.
	DryRun bool
	// After is the Next of an earlier receipt.
	After string
}

// CancelReceipt is the result of one call of CancelDeliveries. Add up the counts of all calls.
type CancelReceipt struct {
	Canceled int
	// InFlight counts other deliveries, whose request had started and has no result yet. Each
	// is delivered if that request succeeds, and canceled otherwise.
	InFlight int
	// AlreadySent counts the selected deliveries that have succeeded. With Unsubscribed, it has
	// only those that were in flight.
	AlreadySent int
	// MoreSent means that AlreadySent is a lower bound, because the selection has too many events to examine.
	MoreSent bool
	// Next, unless it is empty, means that more deliveries may match: repeat the request with it as After.
	Next string
}

// CancelDeliveries ends pending deliveries without sending them. They keep their events and
// attempts, and get the status surehook.DeliveryCanceled. They do not count as failed, and only a
// replay that names their events sends them.
//
// One call works for a few seconds. Events that are accepted meanwhile may be missed. With an
// error, the receipt counts the deliveries that were canceled before it.
func (e *Engine) CancelDeliveries(ctx context.Context, req CancelRequest, by Actor) (CancelReceipt, error) {
	return e.canceler.CancelDeliveries(ctx, req, by)
}
