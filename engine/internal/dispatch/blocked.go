package dispatch

import (
	"sync/atomic"
	"time"
)

// dueClockSlack covers the difference between the store's clock, which sets due times, and this node's.
const dueClockSlack = time.Second

// lastBlock is when a lane last found that it may not send, for a reason of its endpoint.
// It separates such delays from those that Surehook causes.
type lastBlock struct{ unixMilli atomic.Int64 }

func (b *lastBlock) note(now time.Time) { b.unixMilli.Store(now.UnixMilli()) }

func (b *lastBlock) since(due time.Time) bool {
	return b.unixMilli.Load() >= due.Add(-dueClockSlack).UnixMilli()
}

// blockedByReceiver reports whether the receiver's responses or its rate limit keep first
// attempts waiting. Callers hold mu.
func (l *lane) blockedByReceiver(paused bool) bool {
	if l.breaker.Restricts(false) {
		return true
	}
	return paused && l.pauseReason != WaitStore
}
