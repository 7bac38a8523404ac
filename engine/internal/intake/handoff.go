package intake

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/lifecycle"
)

const (
	handoffEvents = 1024             // in the queue; later events are dropped
	handoffBytes  = 8 << 20          // of the queued events' data
	handoffLimit  = 10 * time.Second // of one call, by its context
)

// Handoff passes events to a function of the embedding program, one at a time, in the order
// of their fan-out. It never delays a delivery: if its queue is full, it drops the event.
// A nil Handoff discards all events.
type Handoff struct {
	f   func(context.Context, surehook.Event) error
	log *slog.Logger

	bytes atomic.Int64
	lost  atomic.Int64

	start  sync.Once
	mu     sync.RWMutex
	closed bool
	queue  chan surehook.Event

	ctx    context.Context // ends the call that runs
	cancel context.CancelFunc
	done   chan struct{}
}

// NewHandoff returns nil if f is nil.
func NewHandoff(f func(context.Context, surehook.Event) error, log *slog.Logger) *Handoff {
	if f == nil {
		return nil
	}
	h := &Handoff{f: f, log: log, queue: make(chan surehook.Event, handoffEvents), done: make(chan struct{})}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	return h
}

// put queues an event whose deliveries are queued.
func (h *Handoff) put(ev *surehook.Event) {
	if h == nil || ev.Type == surehook.TypeTest || surehook.IsOperational(ev.Type) {
		return
	}
	h.start.Do(func() { go h.run() })
	h.mu.RLock()
	defer h.mu.RUnlock()
	size := int64(ev.Size())
	if h.closed {
		h.fail(ev, lifecycle.ErrStopping)
		return
	}
	if n := h.bytes.Add(size); n > handoffBytes && n > size {
		h.bytes.Add(-size)
		h.fail(ev, "the queue has reached its size limit")
		return
	}
	select {
	case h.queue <- *ev:
	default:
		h.bytes.Add(-size)
		h.fail(ev, "the queue has too many events")
	}
}

// fail counts and logs an event that the function did not process.
func (h *Handoff) fail(ev *surehook.Event, why any) {
	h.lost.Add(1)
	h.log.Warn("notifier_handoff_failed", "event_id", ev.ID, "tenant_id", ev.Tenant, "error", why)
}

func (h *Handoff) run() {
	defer close(h.done)
	for ev := range h.queue {
		h.bytes.Add(-int64(ev.Size()))
		var err error = lifecycle.ErrStopping
		if h.ctx.Err() == nil {
			err = h.call(ev)
		}
		if err != nil {
			h.fail(&ev, err)
		}
	}
}

func (h *Handoff) call(ev surehook.Event) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("panic: %v", v)
		}
	}()
	ctx, cancel := context.WithTimeout(h.ctx, handoffLimit)
	defer cancel()
	return h.f(ctx, ev)
}

// Stop passes on the queued events until ctx ends. It abandons a call that is still running then.
func (h *Handoff) Stop(ctx context.Context) {
	if h == nil {
		return
	}
	h.mu.Lock()
	if !h.closed {
		h.closed = true
		close(h.queue)
	}
	h.mu.Unlock()
	h.start.Do(func() { close(h.done) }) // run was never started
	defer h.cancel()
	select {
	case <-h.done:
		return
	case <-ctx.Done():
	}
	h.cancel()
	for ev := range h.queue {
		h.fail(&ev, lifecycle.ErrStopping)
	}
}

// Lost returns the number of events that were dropped, or on which the function failed.
func (h *Handoff) Lost() int64 {
	if h == nil {
		return 0
	}
	return h.lost.Load()
}
