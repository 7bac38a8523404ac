package inbox

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/internal/core/storage"
)

const (
	trimStep = 1000 // rows in one transaction
	// clockSlack allows for a store whose clock is a little ahead of StoreNow.
	clockSlack = 5 * time.Second
)

// Trimmer turns the events that may not stay in an inbox into dead letters.
type Trimmer struct {
	Store    trimmerStore
	Index    *fanout.Index
	Signals  *Signals
	Bound    func() storage.InboxBound
	Log      *slog.Logger
	StoreNow func() time.Time
	// NewAttempt returns a successful attempt of a delivery, with a new ID.
	NewAttempt func(storage.Delivery) *surehook.Attempt
	// Ended is told how many deliveries became dead letters, and why.
	Ended func(surehook.Code, int)

	dropped atomic.Int64
}

type trimmerStore interface {
	storage.Inboxes
	storage.Queue
	storage.Schedule
}

// Dropped returns the number of events that Trim has removed.
func (t *Trimmer) Dropped() int64 { return t.dropped.Load() }

// TrimChanged enforces Bound in the inboxes that were notified since its last success.
func (t *Trimmer) TrimChanged(ctx context.Context) (locked error) {
	keys := t.Signals.takeChanged()
	for i, key := range keys {
		err := t.trim(ctx, storage.TrimRequest{Inbox: key, Bound: new(t.Bound()), Code: surehook.InboxFull, NoWait: true})
		switch {
		case storage.IsLocked(err):
			t.Signals.Notify(key)
			locked = err
		case err != nil:
			for _, left := range keys[i:] {
				t.Signals.Notify(left)
			}
			return err
		}
	}
	return locked
}

// TrimAll enforces Bound in all inboxes, including those that a failed node filled.
func (t *Trimmer) TrimAll(ctx context.Context) error {
	states, err := t.Store.InboxStates(ctx)
	b := new(t.Bound())
	for _, st := range states {
		if (b.Events > 0 && st.Events > b.Events) || (b.Bytes > 0 && st.Bytes > b.Bytes) {
			err = cmp.Or(t.Trim(ctx, st.Inbox, b, surehook.InboxFull), err)
		}
	}
	return err
}

// Trim removes the oldest events beyond a bound, or all events if b is nil. It stops
// early without an error when ctx ends.
func (t *Trimmer) Trim(ctx context.Context, inbox int64, b *storage.InboxBound, why surehook.Code) error {
	return t.trim(ctx, storage.TrimRequest{Inbox: inbox, Bound: b, Code: why})
}

func (t *Trimmer) trim(ctx context.Context, r storage.TrimRequest) error {
	r.Limit = trimStep
	total := 0
	for more := true; more && ctx.Err() == nil; {
		var n int
		var err error
		if n, more, err = t.Store.TrimInbox(ctx, r); err != nil {
			if surehook.CodeOf(err) == surehook.NotFound {
				return nil // deleted
			}
			return err
		}
		total += n
		if t.dropped.Add(int64(n)); n > 0 {
			t.Ended(r.Code, n)
		}
	}
	if total > 0 {
		t.Log.Warn("unread inbox events became dead letters", "inbox", r.Inbox, "events", total, "reason", string(r.Code))
	}
	// Trim has numbered the rows that were due, which hides them from SweepDisabled.
	if ep := t.Index.Endpoint(r.Inbox); ep != nil {
		t.buryMissed(ctx, ep, t.StoreNow().Add(clockSlack), r.NoWait)
	}
	return nil
}
