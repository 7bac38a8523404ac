package row

import (
	"cmp"
	"hash/fnv"
	"slices"
	"strconv"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// Parked is the due time of a row at an ordered endpoint that can't go yet: one
// before it in its owner's sequence is pending, or one of the sequence is out.
// Whatever removes or frees a row of a sequence makes the first one due.
const Parked = int64(1) << 60

// ParkedSQL is Parked as a literal.
var ParkedSQL = strconv.FormatInt(Parked, 10)

// AwaitsTurn is the SQL condition for a pending row that is parked in a sequence, and not in an inbox.
var AwaitsTurn = `(due = ` + ParkedSQL + ` AND inbox IS NULL)`

// Owner returns an event's Owner, or else its Identity.
// Stored events carry the result. The outbox and the content hash keep
// Owner as it was published, so that repeats compare equal across versions.
func Owner(e *surehook.Event) string { return cmp.Or(e.Owner, e.Identity) }

// SequenceOwner returns the owner of an event's sequence. A scheduled event is in none,
// so that it neither delays its owner's later events nor leaves a gap when it is canceled.
func SequenceOwner(e *surehook.Event) string {
	if !e.DeliverAt.IsZero() {
		return ""
	}
	return Owner(e)
}

// OrderKey names the sequence of an event's owner; 0: it has none. Two owners
// with one key wait for each other, which is harmless.
func OrderKey(tenant, owner string) int64 {
	if owner == "" {
		return 0
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(tenant + "\x00" + owner)) // never fails
	return int64(h.Sum64()) | 1
}

// Sequence names an owner's sequence at an endpoint.
type Sequence struct{ Endpoint, Order int64 }

// SequenceOf returns the sequence of an event's delivery to a target. Its Order is 0 if there is none.
func SequenceOf(e *surehook.Event, t storage.Target) Sequence {
	if !t.Ordered {
		return Sequence{Endpoint: t.EndpointKey}
	}
	return Sequence{Endpoint: t.EndpointKey, Order: OrderKey(e.Tenant, SequenceOwner(e))}
}

// Sequences gathers sequences that rows were removed from or came free in.
type Sequences []Sequence

// Add notes one; an order of 0 is none.
func (q *Sequences) Add(endpoint, order int64) {
	if order != 0 {
		*q = append(*q, Sequence{endpoint, order})
	}
}

// Once sorts the sequences and gives each once.
func (q Sequences) Once() Sequences {
	slices.SortFunc(q, func(a, b Sequence) int {
		return cmp.Or(cmp.Compare(a.Endpoint, b.Endpoint), cmp.Compare(a.Order, b.Order))
	})
	return slices.Compact(q)
}
