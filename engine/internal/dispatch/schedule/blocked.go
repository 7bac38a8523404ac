package schedule

import "time"

// dueClockSlack covers the error in this node's estimate of the store's clock.
const dueClockSlack = time.Second

// LastBlock is when a lane last found that it may not send, for a reason of its endpoint.
// It separates such delays from those that Surehook causes.
type LastBlock struct{ at time.Time }

// Since reports whether the lane was blocked after a delivery became due.
func (b LastBlock) Since(due time.Time) bool { return !b.at.Before(due.Add(-dueClockSlack)) }
