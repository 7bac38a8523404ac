package schedule

import (
	"slices"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

const (
	queueMin   = 8   // rows that a lane may hold unless memory is far over its limit
	queueStart = 32  // until the endpoint's throughput is known
	queueMax   = 512 // for an endpoint that keeps emptying its queue
)

// passFor is how long new rows may overtake due rows in the store. Without this
// allowance, a busy lane would have to claim every row after a single overflow.
const passFor = 25 * time.Millisecond

// storeState is what a backlog knows about its due rows in the store.
type storeState int

const (
	storeEmpty storeState = iota // there are none, or a claim is fetching them
	storeDue                     // there may be some
	storeDeep                    // the last claim left some behind
)

// backlog is one class of a lane's deliveries: the rows in memory, and what is
// known about the rows in the store.
type backlog struct {
	class     storage.Class
	items     []Item
	reserved  int // places promised to appends that are being committed
	running   int // requests in flight
	lastStart time.Time
	gathered  gathered // zero unless the endpoint has batches

	stored   storeState
	dueSince time.Time // when overdue first saw due rows
	nextDue  time.Time // when the next row becomes due; zero if unknown
}

func (b *backlog) retry() bool { return b.class == storage.Retries }

func (b *backlog) in(class storage.Class) bool { return class == storage.AnyClass || class == b.class }

func (b *backlog) rows() int { return len(b.items) + b.gathered.followers }

// occupied returns the number of places that are filled or promised.
func (b *backlog) occupied() int { return b.rows() + b.reserved }

// due reports whether the store may have due rows.
func (b *backlog) due() bool { return b.stored != storeEmpty }

func (b *backlog) markDue() { b.stored = max(b.stored, storeDue) }

// idle reports whether no delivery is waiting.
func (b *backlog) idle() bool { return len(b.items) == 0 && !b.due() }

// overdue reports whether due rows have been in the store for longer than d.
func (b *backlog) overdue(now time.Time, d time.Duration) bool {
	if !b.due() {
		return false
	}
	if b.dueSince.IsZero() {
		b.dueSince = now
	}
	return now.Sub(b.dueSince) > d
}

// add appends a row. An isolated row goes first, because all others wait for it.
func (b *backlog) add(it Item) {
	if it.isolated {
		b.addFirst(it)
	} else {
		b.items = append(b.items, it)
	}
}

// addFirst inserts a row before all others, except those that have priority.
func (b *backlog) addFirst(it Item) {
	i := 0
	for i < len(b.items) && b.items[i].priority {
		i++
	}
	b.items = slices.Insert(b.items, i, it)
}

func (b *backlog) hasPriority() bool { return len(b.items) > 0 && b.items[0].priority }

// next returns the index of the row to attempt next. There must be one.
func (b *backlog) next(newest bool) int {
	best := 0
	if newest && !b.items[0].isolated && !b.hasPriority() {
		for i := range b.items {
			if b.items[i].EventKey > b.items[best].EventKey {
				best = i
			}
		}
	}
	return best
}

func (b *backlog) remove(i int) Item {
	it := b.items[i]
	if i > 0 || len(b.items) == 1 { // an emptied queue keeps its capacity
		b.items = slices.Delete(b.items, i, i+1)
	} else {
		b.items[0] = Item{}
		b.items = b.items[1:]
	}
	return it
}

// prefetch adapts how many rows a lane keeps in memory to how many it delivers.
type prefetch struct {
	rows      int
	succeeded int // since rows changed
	eventSize int // estimated size of the next row in the store
}

// drained doubles the depth if the endpoint has used the current one.
func (p *prefetch) drained() {
	if p.succeeded >= p.rows/2 && p.rows < queueMax {
		p.rows, p.succeeded = 2*p.rows, 0
	}
}

func (p *prefetch) done(succeeded bool) {
	if succeeded {
		p.succeeded++
	} else {
		p.rows, p.succeeded = max(p.rows/2, queueMin), 0
	}
}
