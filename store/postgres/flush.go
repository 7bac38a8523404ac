package postgres

import (
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	flushNotice = "flush"

	flushWait      = 2 * time.Second // for a node that does not confirm
	flushFirstPoll = 4 * time.Millisecond
	flushLastPoll  = 250 * time.Millisecond
)

// flusher implements storage.Flusher; ADR 0036 describes the design.
//
// A node delays only while its row in nodes says so. A request carries a ticket, which is a
// transaction ID, so tickets ascend. A node that receives a ticket records its successes, and
// then stores the ticket in its row. That also confirms all lower tickets, which are older.
type flusher struct {
	s *Store

	local     atomic.Pointer[func(context.Context)] // records this node's successes
	hears     atomic.Bool                           // the listener's latest echo has arrived
	announced atomic.Int64                          // the epoch that may delay; 0: none
	requests  chan int64                            // the highest ticket that is waiting
}

func newFlusher(s *Store) *flusher { return &flusher{s: s, requests: make(chan int64, 1)} }

func (f *flusher) WatchFlush(local func(context.Context)) { f.local.Store(&local) }

func (f *flusher) MayDelay() bool {
	lease := f.s.lease.Load()
	return f.announced.Load() == lease.Epoch && f.wanted(lease.Shared)
}

// wanted reports whether this node wants to delay. Without notifications, it can do so only alone.
func (f *flusher) wanted(shared bool) bool {
	if f.s.opt.APIOnly || f.s.ceding.Load() { // nobody waits for a silent node's flush
		return false
	}
	return !shared || f.hears.Load()
}

// renewed follows a renewal that stored delays in the node's row.
func (f *flusher) renewed(epoch int64, delays bool) {
	if delays {
		f.announced.Store(epoch)
		return
	}
	if f.announced.Swap(0) != 0 {
		f.request(0) // the others no longer ask this node
	}
}

// requestFlush asks again for the ticket $3, or for a new one if that is 0. It returns no row
// once all have confirmed. A silent node is not waited for.
const requestFlush = `SELECT ticket, pg_notify($1, '` + flushNotice + ` ' || ticket)::text
	FROM (SELECT coalesce(nullif($3::bigint, 0), txid_current()) AS ticket, surehook.clock() AS ms) request
	WHERE EXISTS (SELECT FROM surehook.nodes WHERE epoch <> $2 AND delays AND flushed < ticket AND silent_at > ms)`

func (f *flusher) FlushOthers(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, flushWait)
	defer cancel()
	var ticket int64
	for pause := flushFirstPoll; ; pause = min(2*pause, flushLastPoll) {
		waiting, err := f.ask(ctx, &ticket)
		if err != nil {
			return wrap(err)
		}
		if !waiting {
			return nil
		}
		if !sleep(ctx, pause) {
			return unavailable("a node did not respond within "+flushWait.String(), ctx.Err())
		}
	}
}

// ask runs requestFlush. Repeating the notification reaches a node whose listener was reconnecting.
func (f *flusher) ask(ctx context.Context, ticket *int64) (waiting bool, err error) {
	s := f.s
	err = s.again(ctx, func() error {
		b := &pgx.Batch{}
		b.Queue(s.q(requestFlush), s.opt.Schema, s.Lease().Epoch, *ticket).QueryRow(func(row pgx.Row) error {
			err := row.Scan(ticket, nil)
			waiting = err == nil
			if errors.Is(err, pgx.ErrNoRows) {
				return nil
			}
			return err
		})
		return s.terse(ctx, func(tx *terseTx) error { return tx.last(ctx, b) })
	})
	return waiting, err
}

// heard takes the ticket of a notification.
func (f *flusher) heard(text string) {
	if ticket, err := strconv.ParseInt(text, 10, 64); err == nil && !f.s.opt.APIOnly {
		f.request(ticket)
	}
}

// request wakes run. It merges the ticket with one that is waiting, so it never blocks.
func (f *flusher) request(ticket int64) {
	for {
		select {
		case f.requests <- ticket:
			return
		case waiting := <-f.requests:
			ticket = max(ticket, waiting)
		}
	}
}

// run serves requests until the store closes.
func (f *flusher) run() {
	for {
		select {
		case <-f.s.ctx.Done():
			return
		case ticket := <-f.requests:
			f.confirm(ticket)
		}
	}
}

func (f *flusher) confirm(ticket int64) {
	s := f.s
	ctx, cancel := context.WithTimeout(s.ctx, writeLimit)
	defer cancel()
	epoch := s.Lease().Epoch
	if local := f.local.Load(); local != nil {
		(*local)(ctx)
	}
	err := s.do(ctx, s.q(`UPDATE surehook.nodes SET flushed = $2 WHERE epoch = $1 AND flushed < $2`), epoch, ticket)
	if err != nil && s.ctx.Err() == nil {
		s.log.Warn("cannot confirm another node's flush request", "error", wrap(err))
	}
}
