package postgres

import (
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

const (
	// boundMargin covers rows that are committed a little after their due time.
	boundMargin = 3 * time.Second
	// boundLife is the time between claims without a bound, which find any row below it.
	boundLife = 10 * time.Second
)

// dueBounds remembers the due time below which each busy endpoint had no rows.
//
// While any transaction keeps an old snapshot, as pg_dump does, vacuum must leave the
// index entries of delivered rows. A claim that started at the endpoint's first entry
// would read them all.
type dueBounds struct {
	mu     sync.Mutex
	bounds map[boundKey]*dueBound
}

type boundKey struct {
	endpoint int64
	class    storage.Class
}

// dueBound is the lowest due time that a claim reads. The zero value is no bound.
type dueBound struct {
	from    int64
	expires time.Time
	stored  *dueBound // in a copy, the original; it leaves the map when it is reset
}

// get returns a copy of the bound for the next claim.
func (b *dueBounds) get(endpoint int64, class storage.Class, now time.Time) dueBound {
	b.mu.Lock()
	defer b.mu.Unlock()
	key := boundKey{endpoint, class}
	stored := b.bounds[key]
	if stored == nil || !now.Before(stored.expires) {
		if b.bounds == nil {
			b.bounds = make(map[boundKey]*dueBound)
		}
		stored = &dueBound{expires: now.Add(boundLife)}
		b.bounds[key] = stored
	}
	return dueBound{from: stored.from, expires: stored.expires, stored: stored}
}

// advance moves a bound to the database's time, or to the earliest due time of the rows
// that its claim left. Zero stands for no row. A bound that was reset meanwhile stays so.
func (b *dueBounds) advance(used dueBound, now int64, remaining ...int64) {
	if used.stored == nil {
		return
	}
	from := now
	for _, due := range remaining {
		if due != 0 {
			from = min(from, due)
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	used.stored.from = from - boundMargin.Milliseconds()
}

// released resets the bounds of endpoints whose rows became available with their old due times.
func (b *dueBounds) released(outcomes []storage.Outcome) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range outcomes {
		if outcomes[i].Decision == surehook.DecisionRelease {
			b.reset(outcomes[i].Delivery.EndpointKey)
		}
	}
}

// scanned resets the bounds of endpoints at which a scan found overdue rows, such as those
// of a node that has left. It also forgets expired bounds.
func (b *dueBounds) scanned(found []storage.EndpointDue, databaseNow, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range found {
		if e.Due.Before(databaseNow) {
			b.reset(e.EndpointKey)
		}
	}
	for key, bound := range b.bounds {
		if !now.Before(bound.expires) {
			delete(b.bounds, key)
		}
	}
}

// forget resets all bounds.
func (b *dueBounds) forget() {
	b.mu.Lock()
	defer b.mu.Unlock()
	clear(b.bounds)
}

func (b *dueBounds) reset(endpoint int64) {
	for _, class := range []storage.Class{storage.FirstAttempts, storage.Retries, storage.AnyClass} {
		delete(b.bounds, boundKey{endpoint, class})
	}
}
