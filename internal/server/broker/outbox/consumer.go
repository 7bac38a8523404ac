// Package outbox drains a table in an application's own PostgreSQL, MySQL or SQLite database.
//
// A row is deleted only after its event is stored, and the event's ID comes from the row,
// so reading a row twice is harmless. A refused row stays, with its reason in the column error.
//
// Polls look past the rows that have been read but still wait: see heldRows, deferredRows and
// table.skipped. All of that is only in memory, and a new reader finds it out again.
package outbox

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/surehook/surehook/internal/server/broker"
	"github.com/surehook/surehook/internal/server/eventjson"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/source"
)

// probeAfter is the time without a row after which a poll first asks whether there is any.
const probeAfter = time.Second

// Options configure a reader. All are required.
type Options struct {
	Source       *source.Config
	Intake       *sources.Intake
	Lease        *source.Lease
	Tables       *Tables // of all sources of this process
	Logger       *slog.Logger
	MaxBytes     int           // of a row's event
	IdleInterval time.Duration // between the polls of an empty table
	Reconnect    time.Duration // ReconnectInterval, except in tests
	// StorePlace says where Surehook's store is now. A copy of the store has another place.
	StorePlace func() string
}

// Opener returns a function that connects to a source's table. Only a node that has
// verified the table asks for the lease, so one that cannot reach it keeps no other from reading.
func Opener(opt Options) broker.Open {
	arrivals := &arrivals{}
	rivals := newRivals()
	startedAt := time.Now()
	return func(ctx context.Context) (broker.Consumer, error) {
		c := &consumer{opt: opt, arrivals: arrivals, rivals: rivals, startedAt: startedAt, bypass: opt.Intake.NewBypass(opt.Source.Tenant)}
		if err := c.forbidden(); err != nil {
			return nil, err
		}
		if !rivals.admitted {
			if _, err := c.role(ctx); err != nil { // an excluded store does not even connect
				return nil, err
			}
		}
		if err := c.connect(ctx); err != nil {
			return nil, err
		}
		opt.Tables.awaitOthers(ctx)
		if err := c.prepare(ctx); err != nil {
			c.Close()
			return nil, err
		}
		return c, nil
	}
}

// consumer reads the table while this node has the lease. Otherwise it has no connection.
type consumer struct {
	opt      Options
	arrivals *arrivals
	rivals   *rivals
	bypass   *sources.Bypass

	startedAt time.Time // of the source

	mu         sync.Mutex // Inspect shares the connection
	savedPlace string     // see placeName
	reader
}

// reader is the state of reading one table. It outlasts the replacement of a connection.
type reader struct {
	table       *table // nil on a node that stands by
	identity    identity
	warnings    []string // about the setup
	connectedAt time.Time
	asleep      bool // the connection is closed until the next poll

	reading bool
	awaits  string    // why the store is not admitted yet
	rivalAt time.Time // when it last saw a marker meanwhile

	batcher batcher
	held    heldRows
	gauges  gauges
	batches []batch // that are not settled, oldest first

	proven bool  // the source has no transform, or it has produced an event
	paused error // why refused rows are not marked

	more      bool // the last poll left rows unread
	empty     bool // the last poll found no waiting row
	retried   bool // the last batch had deferred rows
	next      time.Time
	pause     time.Duration // between the last poll and next
	settledAt time.Time
}

// batch is rows whose events are being stored.
type batch struct {
	rows  []row
	retry bool      // of deferred rows
	at    time.Time // just before they were read
}

func newReader(maxBytes int) reader {
	return reader{
		batcher: batcher{maxBytes: maxBytes, limit: batchRows},
		held:    heldRows{locked: map[string]row{}, unmarked: map[string]row{}},
	}
}

// forbidden returns why the source must not read until the process restarts.
func (c *consumer) forbidden() error {
	return c.opt.Tables.conflict(c.opt.Source.Name)
}

// prepare decides whether this node reads now, and gives it a current connection if a poll is due.
func (c *consumer) prepare(ctx context.Context) error {
	if c.table != nil && !time.Now().Before(c.next) {
		if err := c.reconnect(ctx); err != nil {
			return err
		}
	}
	if err := c.forbidden(); err != nil {
		return err
	}
	return c.followLease(ctx)
}

// Next implements broker.Consumer. During a long pause it returns empty batches, to keep the lease.
func (c *consumer) Next(ctx context.Context) ([]broker.Message, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(c.untilDue()):
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	pollDue := !time.Now().Before(c.next)
	if err := c.prepare(ctx); err != nil || !c.reading {
		return nil, err
	}
	if c.retryDue(pollDue) {
		return c.retryDeferred(ctx)
	}
	if !pollDue {
		c.sleep()
		return nil, nil
	}
	if err := c.retryHeld(ctx); err != nil {
		return nil, err
	}
	if found, err := c.probe(ctx); err != nil || !found {
		return nil, err
	}
	c.retried = false
	c.bypass.WaitFor(c.held.deferred.owners())
	if c.held.deferred.count() == 0 {
		c.bypass.Forget()
	}
	return c.poll(ctx, nil)
}

func (c *consumer) untilDue() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	wait := min(time.Until(c.next), standbyInterval)
	if c.held.deferred.count() > 0 {
		return min(wait, time.Until(c.held.deferred.next))
	}
	return wait
}

// retryDue lets polls and the retries of deferred rows take turns.
func (c *consumer) retryDue(pollDue bool) bool {
	if c.held.deferred.count() == 0 || time.Now().Before(c.held.deferred.next) {
		return false
	}
	return !pollDue || !c.retried
}

func (c *consumer) retryDeferred(ctx context.Context) ([]broker.Message, error) {
	started := time.Now()
	c.retried = true
	wanted := c.held.deferred.nextBatch()
	current, err := c.table.reread(ctx, wanted, c.opt.MaxBytes)
	if err != nil {
		return nil, err
	}
	var rows []row
	for _, r := range wanted {
		if found, waits := current[r.key]; waits {
			rows = append(rows, found)
		} else {
			c.held.deferred.remove(r)
		}
	}
	c.bypass.WaitFor(map[sources.OwnerKey]bool{}) // nextBatch has kept the order
	return c.start(ctx, batch{rows: rows, retry: true, at: started})
}

// probe reports whether a poll may find rows. For an idle table, it is much cheaper than a poll.
func (c *consumer) probe(ctx context.Context) (found bool, err error) {
	started := time.Now()
	if !c.empty || started.Sub(c.settledAt) < probeAfter {
		return true, nil
	}
	if c.table.conn.unchanged() {
		c.gauges.watched = true
		c.schedule(started, c.settledAt)
		return false, nil
	}
	if found, err = c.table.anyPending(ctx); err != nil || found {
		return found, err
	}
	c.gauges.noteQuery()
	c.schedule(started, c.settledAt)
	return false, nil
}

// schedule sets the time of the next poll. Held rows are not idle, so they never wait for long.
func (c *consumer) schedule(started, active time.Time) {
	interval := c.opt.IdleInterval
	if c.held.count() > 0 {
		interval = defaultIdleInterval
	}
	c.next = nextPoll(started, time.Now(), active, interval)
	c.pause = c.next.Sub(started)
}

// ReadAhead implements broker.AheadReader. It applies only to a plain backlog, and leaves the rest to Next.
func (c *consumer) ReadAhead(ctx, _ context.Context) ([]broker.Message, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ctx.Err() != nil || !c.more || c.held.count() > 0 {
		return nil, nil
	}
	if c.forbidden() != nil || !c.opt.Lease.Hold(ctx) {
		return nil, nil
	}
	return c.poll(ctx, c.batches[0].rows)
}

func (c *consumer) poll(ctx context.Context, unsettled []row) ([]broker.Message, error) {
	started := time.Now()
	rows, more, err := c.batcher.read(ctx, c.table, &c.held, unsettled)
	if err != nil {
		return nil, err
	}
	c.more = more
	c.gauges.noteQuery()
	c.empty = !more && len(rows)+len(unsettled)+c.held.count() == 0
	if c.empty {
		c.paused = nil
	}
	active := c.settledAt
	if len(rows) > 0 && c.paused == nil {
		active = started
	}
	c.pause = 0
	if !more {
		c.schedule(started, active)
	}
	return c.start(ctx, batch{rows: rows, at: started})
}

// start returns the messages of a batch, which is unsettled from then on. It checks the grants
// after the rows were read, because a grant is committed no later than the rows that it allows.
func (c *consumer) start(ctx context.Context, b batch) ([]broker.Message, error) {
	if len(b.rows) == 0 {
		return nil, nil
	}
	if err := c.table.checkExposure(ctx); err != nil {
		return nil, err
	}
	c.batches = append(c.batches, b)
	messages := make([]broker.Message, len(b.rows))
	for i := range b.rows {
		messages[i] = c.message(&b.rows[i])
	}
	return messages, nil
}

// message puts all rows into one partition, which keeps their order.
func (c *consumer) message(r *row) broker.Message {
	e := r.envelope()
	m := broker.Message{Identity: e.Identity, Time: e.Time, Block: e.Block, Position: r.position(c.opt.Source.Outbox.Table), Body: r.event}
	m.OccurredAt = r.occurredAt(c.opt.Source.Outbox.Database, time.Now())
	m.Refusal = eventjson.CheckMessageSize(r.size, c.opt.MaxBytes)
	return m
}

// Bypass implements broker.Deferrer.
func (c *consumer) Bypass() *sources.Bypass { return c.bypass }

// Paused implements broker.RefusalKeeper.
func (c *consumer) Paused() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.paused
}

// Close implements broker.Consumer.
func (c *consumer) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.disconnect()
	c.opt.Lease.Release()
}
