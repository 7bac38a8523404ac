package schedule

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// Actions is what the caller of Lane.Step must do. A zero field asks for nothing.
type Actions struct {
	Start   []*Turn // make these requests
	Release []Item  // return these deliveries to the store, and then send Freed
	Discard []Item  // forget these deliveries, whose lease has ended

	WakeAt     time.Time              // move the lane's only timer to this time, and then send TimerFired
	QueueClaim *QueuedClaim           // wait in a ClaimQueue, and then send ClaimTurn
	EndRows    *Ending                // end a bounded number of deliveries in the store, and then send RowsEnded
	Expire     *storage.QueuePosition // expire a bounded number of deliveries from here, and then send Expired

	Announce    bool // tell the other nodes that the endpoint has due deliveries
	Scan        bool // scan the store, which finds the deliveries of a retired lane
	RefundProbe bool // a probe has succeeded; see ProbeBudget

	// The responses to single events.
	Reserved bool                  // to Reserve
	Claim    *storage.ClaimRequest // to ClaimTurn: make it, and then send Claimed or ClaimFailed
	Outcome  storage.Outcome       // to Responded: record it
	Settled  []Settlement          // to BatchResponded: record them
}

// reset keeps the array of Start, which most events use.
func (a *Actions) reset() {
	clear(a.Start)
	*a = Actions{Start: a.Start[:0]}
}

// Payload is a delivery's event, in whatever form the caller needs to send it.
type Payload interface {
	Event() *surehook.Event
	Size() int // bytes in memory
}

// Item is a delivery that this node has claimed.
type Item struct {
	storage.Delivery
	Payload Payload

	isolated bool // may be the cause of crashes; see crashPolicy
	priority bool // see Prioritized
	arrival
	batching
}

// Turn is the permission to make one request.
type Turn struct {
	Item           // the delivery, or the first one of Batch
	Batch   *Batch // nil unless the endpoint has batches
	Policy  *Policy
	Started time.Time
	Grant   Grant // the caller releases it when the request has ended
	MayHang bool  // the endpoint has other requests in flight, and no recent response

	backlog *backlog
	control *control // the lane replaces its own when the endpoint's URL changes
	ticket  ticket
}
