package outbox

import (
	"slices"
	"time"
)

// maxArrivals bounds the memory of a source that is blocked for days.
const maxArrivals = 10_000

// arrivals remembers when waiting rows were first counted. That gives their age on MySQL,
// where created_at has an unknown time zone.
type arrivals struct{ counts []arrival }

// arrival says that the rows up to a number existed at a time.
type arrival struct {
	last int64
	at   time.Time
}

func (a *arrivals) clear() { a.counts = nil }

func (a *arrivals) add(last int64, at time.Time) {
	if len(a.counts) < maxArrivals {
		a.counts = append(a.counts, arrival{last: last, at: at})
	}
}

// since returns when the first waiting row was first counted, or now if it has not been.
func (a *arrivals) since(first int64, now time.Time) time.Time {
	a.counts = slices.DeleteFunc(a.counts, func(c arrival) bool { return c.last < first })
	if len(a.counts) == 0 {
		return now
	}
	return a.counts[0].at
}
