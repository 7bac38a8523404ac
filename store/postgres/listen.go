package postgres

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage/pgdsn"
)

const (
	listenRetry = time.Second
	listenCheck = 30 * time.Second // a silent connection is asked whether it is still there
	listenReply = 5 * time.Second  // and has this long to answer
	deafPoll    = 2 * time.Second  // between looks while notices don't arrive
	notifyMost  = 400              // endpoints that one notice names
)

// watchers are who wants to hear of changes.
type watchers struct {
	mu    sync.Mutex
	f     func(surehook.Change)
	timer *time.Timer // of wakeOutboxAt
	pacer outboxPacer
	deaf  atomic.Bool // it was said that notices don't arrive

	priority atomic.Pointer[func()] // see storage.Cluster.WatchPriority
}

const priorityNotice = "priority"

func (w *watchers) tell(c surehook.Change) {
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
	w.timer = time.AfterFunc(time.Until(t), func() { w.tell(surehook.Change{Outbox: true}) })
}

// Watch implements surehook.Store.
func (s *Store) Watch(f func(surehook.Change)) {
	s.watch.mu.Lock()
	defer s.watch.mu.Unlock()
	s.watch.f = f
}

// listenLoop hears what other nodes and callers' transactions say. Notices may
// be lost with a connection, so after each new one everything is looked at; and
// the engine's own slow polls stand behind.
func (s *Store) listenLoop() {
	for s.ctx.Err() == nil {
		ctx, stop := context.WithCancel(s.ctx)
		s.stopListener.Store(&stop)
		err := s.listen(ctx)
		stopped := ctx.Err() != nil
		stop()
		if stopped {
			continue
		}
		s.log.Warn("cannot listen for database notifications; polling instead", "error", wrap(err))
		s.pause(listenRetry)
	}
}

func (s *Store) connectListener(ctx context.Context) (*pgx.Conn, error) {
	if s.opt.ListenDSN == "" {
		return s.hosts.connect(ctx, s.base, s.sockets.Load())
	}
	direct, err := pgdsn.Parse(s.opt.ListenDSN)
	if err != nil {
		return nil, unavailable("the database-listen address is invalid", err)
	}
	if direct.ConnConfig.ConnectTimeout == 0 {
		direct.ConnConfig.ConnectTimeout = connectTimeout
	}
	return s.listenHosts.connect(ctx, direct.ConnConfig, s.sockets.Load())
}

func (s *Store) listen(ctx context.Context) error {
	conn, err := s.connectListener(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }() // it only listens
	if err := prepareSession(ctx, conn); err != nil {
		return err
	}
	if _, err := conn.Exec(ctx, `LISTEN `+s.schema); err != nil {
		return err
	}
	if err := s.echo(ctx, conn); err != nil {
		return err
	}
	hears := false
	s.watch.tell(surehook.Change{Config: true, Outbox: true, Rows: true, Erased: true})
	for {
		quiet := s.opt.listenCheck
		if !hears {
			quiet = deafPoll
		}
		wait, cancel := context.WithTimeout(ctx, quiet)
		n, err := conn.WaitForNotification(wait)
		cancel()
		switch {
		case err == nil:
			hears = true
			s.flusher.hears.Store(true)
			s.heard(n)
		case ctx.Err() != nil:
			return ctx.Err()
		case wait.Err() != nil && !conn.IsClosed():
			if err := ping(ctx, conn); err != nil {
				return err
			}
			if !hears {
				s.poll()
			}
		default:
			return err
		}
	}
}

// ping asks whether the server is still there. One that was cut off says nothing
// at all, and the system would wait for it for a quarter of an hour.
func ping(ctx context.Context, conn *pgx.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, listenReply)
	defer cancel()
	return conn.Ping(ctx)
}

// echo has a notice sent to this connection alone, by way of the pool. A pooler in
// transaction mode takes the LISTEN and passes nothing on: without a notice that
// must come, nobody would find out.
func (s *Store) echo(ctx context.Context, conn *pgx.Conn) error {
	channel := "surehook.echo." + strconv.FormatInt(s.Lease().Epoch, 36)
	if _, err := conn.Exec(ctx, `LISTEN `+pgx.Identifier{channel}.Sanitize()); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	return s.do(ctx, `SELECT pg_notify($1, '')`, channel)
}

// poll stands in for notices that don't arrive.
func (s *Store) poll() {
	if !s.watch.deaf.Swap(true) {
		s.log.Warn("database notifications are not arriving, probably because of a pooler in transaction mode; polling every "+deafPoll.String()+
			" instead; set --database-listen to a direct address", "setting", "database-listen")
		s.renewSoon() // so that other nodes stop waiting for this one to confirm flush requests
	}
	s.watch.tell(surehook.Change{Config: true, Outbox: true, Rows: true, Erased: true})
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

// heard takes a notice: "config", "erased", "outbox", "nodes", "reserve", "priority", "flush" with a ticket, or "rows" with the endpoints whose
// rows are due. An echo says nothing.
func (s *Store) heard(n *pgconn.Notification) {
	what, rest, _ := strings.Cut(n.Payload, " ")
	switch what {
	case "config":
		s.watch.tell(surehook.Change{Config: true})
	case "erased":
		s.watch.tell(surehook.Change{Erased: true})
	case "outbox":
		s.watch.tell(surehook.Change{Outbox: true})
	case reserveNotice:
		s.reserve.releasedElsewhere()
	case priorityNotice:
		if f := s.watch.priority.Load(); f != nil {
			(*f)()
		}
	case flushNotice:
		s.flusher.heard(rest)
	case "nodes":
		s.renewSoon()
	case "rows":
		c := surehook.Change{Rows: rest == ""}
		for f := range strings.FieldsSeq(rest) {
			if key, err := strconv.ParseInt(f, 36, 64); err == nil {
				c.Endpoints = append(c.Endpoints, key)
			}
		}
		s.watch.tell(c)
	}
}
