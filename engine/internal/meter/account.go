package meter

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// limits has one value for each of quotaNames. As a limit, 0 means none.
type limits [3]int64

var quotaNames = [...]string{"events_per_day", "bytes_per_day", "deliveries_per_day"}

func limited(c storage.UsageCounts) limits { return limits{c.Events, c.Bytes, c.Deliveries} }

// with replaces the limits that a quota sets.
func (l limits) with(q *surehook.Quota) limits {
	for i, limit := range []*int64{q.EventsPerDay, q.BytesPerDay, q.DeliveriesPerDay} {
		if limit != nil {
			l[i] = *limit
		}
	}
	return l
}

func (l limits) plus(other limits) limits {
	for i := range l {
		l[i] += other[i]
	}
	return l
}

func (l limits) minus(other limits) limits {
	for i := range l {
		l[i] -= other[i]
	}
	return l
}

// exceeded returns the index of a limit that a cost would exceed. An event
// without deliveries fits even if that limit is used up.
func (l limits) exceeded(used, cost limits) (index int, found bool) {
	for i, limit := range l {
		if limit == 0 || cost[i] == 0 {
			continue
		}
		if used[i]+cost[i] > limit {
			return i, true
		}
	}
	return 0, false
}

// The percentages of a limit that are reported.
const (
	warningPercent = 80
	reachedPercent = 100
)

// queuedLife bounds how long an event in the outbox keeps its part of a quota here. Another
// node may take it out, and its count then arrives with the stored totals.
const queuedLife = 10 * time.Second

// maxUndecided bounds the deliveries of an account that await their filters without using
// its quota. That bounds the account's memory, and how far such deliveries can exceed a limit.
const maxUndecided = 10_000

type deliveryKey struct{ event, endpoint int64 }

// account is the state of a tenant's quota on one day.
type account struct {
	used     limits // by all nodes as of the last save or load, and by this one since
	reserved limits // for events that are being stored
	queued   map[string]queuedEvent
	reported []threshold

	undecided map[deliveryKey]struct{} // deliveries in used that their filters may still reject
}

// queuedEvent was accepted into the outbox, and has not been counted yet.
type queuedEvent struct {
	cost    limits
	expires time.Time
}

type threshold struct {
	index, percent int
	limit          int64
}

func (a *account) accept(c Charge, now func() time.Time) {
	if !c.Queued {
		delete(a.queued, c.Event.ID)
		a.used = a.used.plus(limited(c.counts()))
		a.awaitVerdicts(c)
		return
	}
	if a.queued == nil {
		a.queued = map[string]queuedEvent{}
	}
	a.queued[strings.Clone(c.Event.ID)] = queuedEvent{cost: c.certain(), expires: now().Add(queuedLife)}
}

func (a *account) awaitVerdicts(c Charge) {
	for _, ep := range c.Undecided {
		if len(a.undecided) == maxUndecided {
			return
		}
		if a.undecided == nil {
			a.undecided = map[deliveryKey]struct{}{}
		}
		a.undecided[deliveryKey{event: c.Event.Key, endpoint: ep.Key}] = struct{}{}
	}
}

// certain returns the counted usage without the deliveries that await their filters.
func (a *account) certain() limits {
	return a.used.minus(limited(storage.UsageCounts{Deliveries: int64(len(a.undecided))}))
}

// accepted returns the usage of all events that have been accepted.
func (a *account) accepted(now time.Time) limits {
	maps.DeleteFunc(a.queued, func(_ string, q queuedEvent) bool { return now.After(q.expires) })
	total := a.certain()
	for _, q := range a.queued {
		total = total.plus(q.cost)
	}
	return total
}

// firstReport reports whether a threshold is new, and remembers it.
func (a *account) firstReport(t threshold) bool {
	if slices.Contains(a.reported, t) {
		return false
	}
	a.reported = append(a.reported, t)
	return true
}

// owned copies a key's tenant, which may point into a large request.
func owned(key storage.TenantDay) storage.TenantDay {
	key.Tenant = strings.Clone(key.Tenant)
	return key
}
