package intake

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

const recountEvery = 2 * time.Second

// Refused keeps count of the refused events in the outbox, for the node's status. It reads the
// store at the start, after a refusal and while such events remain, so it costs a healthy node nothing.
type Refused struct {
	Store     storage.Outbox
	Monotonic func() time.Time

	current atomic.Pointer[storage.RefusedEvents]

	// Only Drain uses these.
	valid     bool
	countedAt time.Time
}

// Current returns the latest count.
func (r *Refused) Current() storage.RefusedEvents {
	if counted := r.current.Load(); counted != nil {
		return *counted
	}
	return storage.RefusedEvents{}
}

func (r *Refused) invalidate() { r.valid = false }

func (r *Refused) recount(ctx context.Context) error {
	due := r.Current().Count > 0 && r.Monotonic().Sub(r.countedAt) >= recountEvery
	if r.valid && !due {
		return nil
	}
	counted, err := r.Store.CountRefusedEvents(ctx)
	if err != nil {
		return err
	}
	r.current.Store(&counted)
	r.valid = true
	r.countedAt = r.Monotonic()
	return nil
}
