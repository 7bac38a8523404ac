// Package outbox drains a table in an application's own PostgreSQL, MySQL or SQLite database.
//
// A row is deleted only after its event is stored, and the event's ID comes from the row,
// so reading a row twice is harmless. A refused row stays, with its reason in the column error.
package outbox

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/surehook/surehook/internal/server/broker"
	"github.com/surehook/surehook/internal/server/eventjson"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/source"
)

const (
	// standbyInterval is how often a node that does not read consults the lease.
	standbyInterval = 500 * time.Millisecond
	// checkInterval is how often the reader looks for changes of the setup.
	checkInterval = time.Minute
)

// Options configure a reader. All are required.
type Options struct {
	Source   *source.Config
	Service  *service.Service
	Lease    *source.Lease
	Logger   *slog.Logger
	MaxBytes int // of a row's event
}

// Opener returns a function that connects to a source's table. Only a node that has
// verified the table asks for the lease, so one that cannot reach it keeps no other from reading.
func Opener(opt Options) broker.Open {
	arrivals := &arrivals{}
	return func(ctx context.Context) (broker.Consumer, error) {
		c := &consumer{opt: opt, arrivals: arrivals}
		if err := c.connect(ctx); err != nil {
			return nil, err
		}
		if err := c.followLease(ctx); err != nil {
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

	mu      sync.Mutex // Inspect shares the connection
	reading bool
	reader
}

// reader is the state of one connection.
type reader struct {
	table    *table   // nil without a connection
	warnings []string // about the setup
	batcher  batcher
	held     heldRows
	gauges   gauges
	batches  [][]row // that are not settled, oldest first

	proven bool  // the source has no transform, or it has produced an event
	paused error // why refused rows are not marked

	more       bool // the last poll left rows unread
	empty      bool // the last poll found no waiting row
	next       time.Time
	checkedAt  time.Time
	settledAt  time.Time
	vanishedAt time.Time
}

func (c *consumer) connect(ctx context.Context) error {
	t, err := openTable(ctx, c.opt.Source.Outbox)
	if err != nil {
		return err
	}
	identity := ""
	warnings, err := t.verify(ctx)
	if err == nil {
		identity, err = t.identity(ctx)
	}
	if err != nil {
		t.conn.close()
		return err
	}
	c.opt.Lease.Cover(identity)
	c.reader = reader{
		table:     t,
		warnings:  warnings,
		checkedAt: time.Now(),
		batcher:   batcher{maxBytes: c.opt.MaxBytes, limit: batchRows},
		held:      heldRows{locked: map[string]row{}, unmarked: map[string]row{}},
	}
	return nil
}

func (c *consumer) disconnect() {
	if c.table != nil {
		c.table.conn.close()
	}
	c.reader = reader{}
	c.reading = false
}

// followLease starts or stops reading when the lease has moved.
func (c *consumer) followLease(ctx context.Context) error {
	takesOver := c.table == nil && c.opt.Lease.Hold(ctx)
	if takesOver {
		if err := c.connect(ctx); err != nil {
			return err
		}
	}
	if c.table == nil || !c.opt.Lease.Hold(ctx) { // connecting can change the lease
		if c.table != nil {
			c.opt.Logger.Info("another node reads the outbox table; standing by")
		}
		c.disconnect()
		c.next = time.Now().Add(standbyInterval)
		return nil
	}
	if c.reading {
		return nil
	}
	if takesOver {
		c.opt.Logger.Info("taking over the outbox table")
	}
	c.reading = true
	return c.loadProof(ctx)
}

// Next implements broker.Consumer.
func (c *consumer) Next(ctx context.Context) ([]broker.Message, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(time.Until(c.next)):
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.followLease(ctx); err != nil || !c.reading {
		return nil, err
	}
	if err := c.retryHeld(ctx); err != nil {
		return nil, err
	}
	if c.empty && c.table.conn.unchanged() {
		c.next = time.Now().Add(idleInterval)
		return nil, nil
	}
	if err := c.recheck(ctx); err != nil {
		return nil, err
	}
	return c.poll(ctx, nil)
}

func (c *consumer) recheck(ctx context.Context) (err error) {
	if time.Since(c.checkedAt) < checkInterval {
		return nil
	}
	c.checkedAt = time.Now()
	c.warnings, err = c.table.runChecks(ctx)
	return err
}

// ReadAhead implements broker.AheadReader. It applies only to a plain backlog, and leaves the rest to Next.
func (c *consumer) ReadAhead(ctx, _ context.Context) ([]broker.Message, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ctx.Err() != nil || !c.more || c.held.count() > 0 {
		return nil, nil
	}
	if !c.opt.Lease.Hold(ctx) {
		return nil, nil
	}
	return c.poll(ctx, c.batches[0])
}

func (c *consumer) poll(ctx context.Context, unsettled []row) ([]broker.Message, error) {
	started := time.Now()
	rows, more, err := c.batcher.read(ctx, c.table, &c.held, unsettled)
	if err != nil {
		return nil, err
	}
	c.more = more
	c.gauges.polled = true
	c.empty = !more && len(rows)+len(unsettled)+c.held.count() == 0
	if c.empty {
		c.paused = nil
	}
	active := c.settledAt
	if len(rows) > 0 && c.paused == nil {
		active = started
	}
	if !more {
		c.next = nextPoll(started, time.Now(), active)
	}
	if len(rows) == 0 {
		return nil, nil
	}
	c.batches = append(c.batches, rows)
	messages := make([]broker.Message, len(rows))
	for i := range rows {
		messages[i] = c.message(&rows[i])
	}
	return messages, nil
}

// message puts all rows into one partition, which keeps their order.
func (c *consumer) message(r *row) broker.Message {
	e := r.envelope()
	m := broker.Message{Identity: e.Identity, Time: e.Time, Block: e.Block, Position: r.position(c.opt.Source.Outbox.Table), Body: r.event}
	m.Refusal = eventjson.CheckMessageSize(r.size, c.opt.MaxBytes)
	return m
}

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
