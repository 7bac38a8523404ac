package dispatch

import (
	"slices"
	"time"

	"github.com/surehook/surehook/internal/core/claim"
)

const (
	queueMin   = 8   // rows that a lane may hold while memory isn't far over its limit
	queueStart = 32  // before the endpoint has shown what it takes
	queueMax   = 512 // for an endpoint that empties its queue again and again
)

// passFor is how long new rows may overtake due rows in the store. Without this
// allowance, a busy lane would have to claim every row after a single overflow.
const passFor = 25 * time.Millisecond

// backlog is one class of a lane's deliveries: the rows in memory, and what is
// known about the rows in the store. The lane's lock guards it.
type backlog struct {
	class     claim.Class
	items     []item
	reserved  int // places promised to appends that are being committed
	running   int // attempts in flight
	lastStart time.Time

	followers int       // of the items
	bytes     int       // of the event data of the items and their followers
	readyAt   time.Time // no item has an earlier one

	due      bool      // the store may have due rows
	dueSince time.Time // when overdue first saw them
	deep     bool      // the last claim left due rows behind
	nextDue  time.Time // when the next row becomes due; zero if unknown
}

func (b *backlog) retry() bool { return b.class == claim.Retry }

func (b *backlog) rows() int { return len(b.items) + b.followers }

// occupied returns the number of places that are filled or promised.
func (b *backlog) occupied() int { return b.rows() + b.reserved }

// overdue reports whether due rows have been in the store for longer than d.
func (b *backlog) overdue(now time.Time, d time.Duration) bool {
	if b.due && b.dueSince.IsZero() {
		b.dueSince = now
	}
	return b.due && now.Sub(b.dueSince) > d
}

// add appends a row. An isolated row goes first, because all others wait for it.
func (b *backlog) add(it item) {
	if it.isolated {
		b.insert(0, it)
	} else {
		b.insert(len(b.items), it)
	}
}

func (b *backlog) insert(i int, items ...item) {
	for k := range items {
		if b.rows()+k == 0 || items[k].readyAt.Before(b.readyAt) {
			b.readyAt = items[k].readyAt
		}
		b.followers += len(items[k].followers)
		b.bytes += items[k].dataSize()
	}
	b.items = slices.Insert(b.items, i, items...)
}

// next returns the index of the row to attempt next. There must be one.
func (b *backlog) next(newest bool) int {
	best := 0
	if newest && !b.items[0].isolated {
		for i := range b.items {
			if b.items[i].EventKey > b.items[best].EventKey {
				best = i
			}
		}
	}
	return best
}

func (b *backlog) remove(i int) item {
	it := b.items[i]
	b.followers -= len(it.followers)
	b.bytes -= it.dataSize()
	if i > 0 || len(b.items) == 1 { // an emptied queue keeps its capacity
		b.items = slices.Delete(b.items, i, i+1)
	} else {
		b.items[0], b.items = item{}, b.items[1:]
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
