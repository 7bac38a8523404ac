package postgres

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/surehook/surehook/internal/core/storage"
)

const notifyMost = 400 // endpoints that one notice names

// watchers are who wants to hear of changes.
type watchers struct {
	mu    sync.Mutex
	f     func(storage.Change)
	timer *time.Timer // of wakeOutboxAt
	pacer outboxPacer

	priority atomic.Pointer[func()] // see storage.Cluster.WatchPriority
}

const priorityNotice = "priority"

func (w *watchers) tell(c storage.Change) {
	w.mu.Lock()
	f := w.f
	w.mu.Unlock()
	if f != nil {
		f(c)
	}
}

// wakeOutboxAt has the outbox read at a time, instead of the time of the previous call.
func (w *watchers) wakeOutboxAt(t time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer != nil {
		w.timer.Stop()
	}
	w.timer = time.AfterFunc(time.Until(t), func() { w.tell(storage.Change{Outbox: true}) })
}

// Watch implements storage.Runtime.
func (s *Store) Watch(f func(storage.Change)) {
	s.watch.mu.Lock()
	defer s.watch.mu.Unlock()
	s.watch.f = f
}

// calls gathers the endpoints that other nodes are to look at: one notice for
// all that came within callEvery.
type calls struct {
	mu   sync.Mutex
	keys map[int64]bool
	ring chan struct{}
}

const (
	callEvery = 20 * time.Millisecond
	anyone    = 0 // stands for every endpoint
)

func (c *calls) add(endpoint int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.keys == nil {
		c.keys = make(map[int64]bool)
	}
	c.keys[endpoint] = true
	select {
	case c.ring <- struct{}{}:
	default:
	}
}

func (c *calls) take() map[int64]bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	keys := c.keys
	c.keys = nil
	return keys
}

// callLoop tells other nodes of rows that this one won't send. What it can't
// tell they find by themselves, within a minute.
func (s *Store) callLoop() {
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-s.calls.ring:
		}
		keys := s.calls.take()
		if len(keys) == 0 {
			continue
		}
		if err := s.do(s.ctx, `SELECT pg_notify($1, unnest($2::text[]))`, s.opt.Schema, rowsNotices(keys)); err != nil && s.ctx.Err() == nil {
			s.log.Warn("cannot notify other nodes of new deliveries; they will find them within a minute", "error", wrap(err))
		}
		s.pause(callEvery)
	}
}

// rowsNotices returns the payloads that name the endpoints. A payload without names makes
// every node scan all pending deliveries, so it is used only when the endpoints are unknown.
func rowsNotices(keys map[int64]bool) []string {
	if keys[anyone] {
		return []string{"rows"}
	}
	var notices []string
	for chunk := range slices.Chunk(slices.Collect(maps.Keys(keys)), notifyMost) {
		var b strings.Builder
		b.WriteString("rows")
		for _, k := range chunk {
			b.WriteString(" " + strconv.FormatInt(k, 36))
		}
		notices = append(notices, b.String())
	}
	return notices
}

// heard takes a notice: "config", "erased", "outbox", "nodes", "orphans", "reserve", "priority", "flush" with a ticket, or "rows" with the endpoints whose
// rows are due. An echo says nothing.
func (s *Store) heard(n *pgconn.Notification) {
	what, rest, _ := strings.Cut(n.Payload, " ")
	switch what {
	case "config":
		s.watch.tell(storage.Change{Config: true})
	case "erased":
		s.watch.tell(storage.Change{Erased: true})
	case "outbox":
		s.watch.tell(storage.Change{Outbox: true})
	case reserveNotice:
		s.reserve.releasedElsewhere()
	case priorityNotice:
		if f := s.watch.priority.Load(); f != nil {
			(*f)()
		}
	case flushNotice:
		s.flusher.heard(rest)
	case orphansNotice:
		s.jobs.orphans.WakeIn(orphansRetry)
	case "nodes":
		s.renewSoon()
	case "rows":
		c := storage.Change{Rows: rest == ""}
		for f := range strings.FieldsSeq(rest) {
			if key, err := strconv.ParseInt(f, 36, 64); err == nil {
				c.Endpoints = append(c.Endpoints, key)
			}
		}
		s.watch.tell(c)
	}
}
