package postgres

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// suspectRetry is the time until an endpoint whose suspects wait for another
// one to come back should look again.
const suspectRetry = time.Second

const (
	// claimLease keeps the node's row alive until the commit. Without a lease, nothing is claimed.
	claimLease = `SELECT 1 FROM surehook.nodes WHERE epoch = $1 FOR KEY SHARE`
	claimGate  = `SELECT surehook.clock(), coalesce((SELECT version FROM surehook.endpoints WHERE key = $1 AND enabled AND ` + notDeleted + `), 0),
		coalesce((SELECT ordered FROM surehook.endpoints WHERE key = $1), false), ` + holdsSuspect
	holdsSuspect = `EXISTS (SELECT 1 FROM surehook.pending WHERE lost >= 3 AND owner = $2 AND lost >= $3)`
	claimTake    = `UPDATE surehook.pending p SET owner = $1, due = least(p.due, $4)
		FROM (SELECT unnest($3::bigint[]) AS event_key, $2::bigint AS endpoint_key) x WHERE ` + pendingKey
	claimEvents = `SELECT ` + eventColumns + `, ` + eventData + ` FROM surehook.events e WHERE e.key = ANY($1)`
)

// claimRows locks due rows of endpoint $1 for epoch $2. $3 and $4 are the crash policy,
// $5 is the lowest due time or the selected event, and $6 the number of rows.
func claimRows(sel storage.ClaimSelection) string {
	selected := row.ClassCondition(sel.Class) + ` AND due >= $5`
	if sel.Event != 0 {
		selected = `event_key = $5 AND coalesce(owner, 0) = 0` // leaves the planner only the primary key
	}
	return `SELECT event_key, id, attempt, first_attempt, due, lost, size, coalesce(order_key, 0), sequence,
		manual_attempt > attempt, last_attempt > attempt FROM surehook.pending WHERE endpoint_key = $1 AND ` + selected + `
		AND (lost < (SELECT CASE WHEN ` + holdsSuspect + ` THEN $3::int ELSE $4::int END) OR lost >= 8)
		AND ` + endpointLive + `
		AND due <= (SELECT surehook.clock())` + row.ClaimOrder(sel) + ` LIMIT $6 FOR UPDATE SKIP LOCKED`
}

// claimNext finds the first due time from $3 on among the rows of endpoint $1 that have
// fewer than $2 crashes or are to be given up, and the first among the other rows.
func claimNext(class storage.Class) string {
	return `SELECT coalesce((SELECT due FROM surehook.pending WHERE endpoint_key = $1 AND ` + row.ClassCondition(class) + `
			AND (lost < $2 OR lost >= 8) AND due >= $3 AND due < $4 ORDER BY due LIMIT 1), 0),
		CASE WHEN $2 < 8 THEN coalesce((SELECT min(due) FROM (SELECT due FROM surehook.pending
			WHERE lost >= 3 AND lost >= $2 AND coalesce(owner, 0) = 0 AND endpoint_key + 0 = $1 OFFSET 0) suspects WHERE due < $4), 0) ELSE 0 END`
}

// candidate is a row that may be claimed.
type candidate struct {
	storage.Delivery
	size            int
	order, sequence int64
	follows         bool // see storage.Claimed
}

// claimTx is one claim. It takes two round trips: the first locks due rows, and the
// second takes them and commits. An ordered endpoint needs a third between them,
// and a fourth for a batch, but most of its claims are direct; see runDirect.
type claimTx struct {
	s       *Store
	tx      *terseTx
	epoch   int64
	request storage.ClaimRequest
	parts   []claimPart
	corrupt []int64 // the keys of events whose data PostgreSQL cannot read

	now        int64
	version    int64 // of the endpoint; 0 if it takes no rows
	leased     bool
	ordered    bool
	exclusive  bool // other claims of the endpoint wait until the commit
	held       bool // the epoch holds an isolated delivery
	committing bool
}

// claimPart is the state of one selection.
type claimPart struct {
	storage.ClaimSelection
	bound      dueBound
	candidates []candidate
	found      int           // due rows, including those that must wait
	parked     row.Sequences // of each row that a direct claim has parked
	result     storage.Claim
	next       int64 // the first due time of the remaining rows; 0 if there is none
	suspect    int64 // the same for the rows that the crash policy skipped
}

// Claim implements storage.Queue.
func (s *Store) Claim(ctx context.Context, r storage.ClaimRequest) ([]storage.Claim, error) {
	if s.closed.Load() {
		return nil, errClosed
	}
	ctx, cancel := context.WithTimeout(noWait(context.WithoutCancel(ctx)), writeLimit)
	defer cancel()
	c, err := s.claim(ctx, r)
	if err == nil {
		return c.results(), nil
	}
	if c.committing && commitUnknown(err) {
		s.doubt(c.epoch) // an error must mean that nothing is held
	}
	return nil, wrap(err)
}

// claim tries the kinds of claim, from the cheapest, until one applies.
func (s *Store) claim(ctx context.Context, r storage.ClaimRequest) (*claimTx, error) {
	if suitsDirectClaim(r) {
		c, err := s.tryClaim(ctx, r, nil, (*claimTx).runDirect)
		if err == nil {
			c.parkBacklog(ctx)
		}
		if !errors.Is(err, errNotDirect) && sqlState(err) != dataCorrupted {
			return c, err
		}
	}
	c, err := s.tryClaim(ctx, r, nil, (*claimTx).run)
	if sqlState(err) == dataCorrupted {
		return s.tryClaim(ctx, r, c.corruptAmong(ctx), (*claimTx).run)
	}
	return c, err
}

// tryClaim runs one claim. It does not read the data of the corrupt events.
func (s *Store) tryClaim(ctx context.Context, r storage.ClaimRequest, corrupt []int64, run func(*claimTx, context.Context) error) (*claimTx, error) {
	c := &claimTx{}
	err := s.again(ctx, func() error {
		return s.terse(ctx, func(tx *terseTx) error {
			c = &claimTx{s: s, tx: tx, epoch: s.Lease().Epoch, request: r, corrupt: corrupt}
			return run(c, ctx)
		})
	})
	return c, err
}

func (c *claimTx) run(ctx context.Context) error {
	if err := c.lockCandidates(ctx); err != nil {
		return err
	}
	if !c.live() {
		return nil
	}
	last := &pgx.Batch{}
	for i := range c.parts {
		if err := c.selectRows(ctx, &c.parts[i], last); err != nil {
			return err
		}
	}
	c.queueNext(last)
	c.queueEvents(last)
	c.committing = true
	return c.tx.last(ctx, last)
}

// queueNext adds the statements that find the first due time of each selection's remaining rows.
func (c *claimTx) queueNext(b *pgx.Batch) {
	for i := range c.parts {
		p := &c.parts[i]
		b.Queue(c.s.q(claimNext(p.Class)), c.request.Endpoint, c.skipFrom(), p.bound.from, row.Parked).QueryRow(func(r pgx.Row) error {
			return r.Scan(&p.next, &p.suspect)
		})
	}
}

func (c *claimTx) queueLease(b *pgx.Batch) {
	b.Queue(c.s.q(claimLease), c.epoch).Exec(func(tag pgconn.CommandTag) error {
		c.leased = tag.RowsAffected() > 0
		return nil
	})
}

func (c *claimTx) prepareParts(now time.Time) {
	c.parts = make([]claimPart, len(c.request.Selections))
	for i, sel := range c.request.Selections {
		c.parts[i].ClaimSelection = sel
		if c.request.MayPostpone {
			c.parts[i].bound = c.s.bounds.get(c.request.Endpoint, sel.Class, now)
		}
	}
}

func (c *claimTx) live() bool { return c.leased && c.version != 0 }

func (c *claimTx) skipFrom() int { return c.request.Crashes.SkipFrom(c.held) }

// lockCandidates reads the endpoint after its rows, so that it also sees ordering
// that was turned on after the endpoint's lock was skipped.
func (c *claimTx) lockCandidates(ctx context.Context) error {
	s, r := c.s, c.request
	sent := time.Now()
	b := &pgx.Batch{}
	b.Queue(genericPlans)
	c.queueLease(b)
	b.Queue(s.q(excludeAll), []int64{r.Endpoint}, s.opt.Schema+claimsOf).Exec(func(tag pgconn.CommandTag) error {
		c.exclusive = tag.RowsAffected() > 0
		return nil
	})
	c.prepareParts(sent)
	for i, sel := range r.Selections {
		p := &c.parts[i]
		args := []any{r.Endpoint, c.epoch, r.Crashes.IsolateFrom, r.Crashes.DeferFrom, cmp.Or(sel.Event, p.bound.from), sel.Limit}
		b.Queue(s.q(claimRows(sel)), args...).Query(func(rows pgx.Rows) (err error) {
			p.candidates, err = pgx.CollectRows(rows, c.scanCandidate)
			p.found = len(p.candidates)
			return err
		})
	}
	b.Queue(s.q(claimGate), r.Endpoint, c.epoch, r.Crashes.IsolateFrom).QueryRow(func(r pgx.Row) error {
		return r.Scan(&c.now, &c.version, &c.ordered, &c.held)
	})
	if err := c.tx.SendBatch(ctx, b).Close(); err != nil {
		return err
	}
	s.clock.observe(c.now, sent)
	return nil
}

func (c *claimTx) scanCandidate(r pgx.CollectableRow) (candidate, error) {
	d := candidate{Delivery: storage.Delivery{EndpointKey: c.request.Endpoint, Epoch: c.epoch}}
	err := r.Scan(&d.EventKey, &d.ID, &d.Attempt, &d.FirstAttempt, intoTime{&d.Due}, &d.Lost, &d.size, &d.order, &d.sequence, &d.Manual, &d.Last)
	return d, err
}

// selectRows chooses among the candidates of one selection, and adds the statements that take them to last.
func (c *claimTx) selectRows(ctx context.Context, p *claimPart, last *pgx.Batch) error {
	rows := slices.DeleteFunc(p.candidates, func(d candidate) bool { // an earlier selection may have taken a suspect
		return d.Lost >= c.skipFrom() && d.Lost < storage.MaxCrashes
	})
	if c.ordered && slices.ContainsFunc(rows, func(d candidate) bool { return d.order != 0 }) {
		if !c.exclusive {
			p.result.More = true // the next claim will take the lock
			return nil
		}
		var err error
		if rows, err = c.s.heads(ctx, c.tx, c.request.Endpoint, rows); err != nil {
			return err
		}
	}
	take, crashed, suspect := choose(rows, p.MaxBytes, c.request.Crashes.IsolateFrom)
	c.held = c.held || suspect
	if c.ordered && p.Followers > 0 {
		var err error
		if take, err = c.addFollowers(ctx, p.ClaimSelection, take); err != nil {
			return err
		}
	}
	p.result.Rows = c.queueTake(last, take)
	return c.s.end(ctx, c.tx, c.request.Endpoint, crashed, surehook.Crashed, c.now, true, 1)
}

// results returns the claims after the commit, and advances the bounds.
func (c *claimTx) results() []storage.Claim {
	out := make([]storage.Claim, len(c.parts))
	if !c.live() {
		return out
	}
	for i := range c.parts {
		p := &c.parts[i]
		p.result.Version = c.version
		p.setNext(c.now)
		if p.lockedOut(c.now) {
			p.result.More = false // the caller would ask again at once, for as long as the lock lasts
			c.s.locks.noteWait()
		}
		c.s.bounds.advance(p.bound, c.now, p.next, p.suspect)
		if p.bound.from != 0 {
			p.askAgainBy(c.s.clock.now().Add(time.Until(p.bound.expires)))
		}
		out[i] = p.result
	}
	return out
}

// lockedOut reports whether the claim has found no row, although one has long been due.
func (p *claimPart) lockedOut(now int64) bool {
	if p.found > 0 || p.Limit == 0 || p.Event != 0 {
		return false
	}
	return p.next != 0 && p.next < now-lockCheckEvery.Milliseconds()
}

// setNext says when the endpoint should ask again. While a suspect is held,
// the others that are due count as due in a moment: only they wait for it.
func (p *claimPart) setNext(now int64) {
	if p.next != 0 {
		p.result.Next = at(p.next)
		p.result.More = p.result.More || p.next <= now
	}
	switch {
	case p.suspect == 0 || p.result.More:
	case p.suspect <= now:
		p.askAgainBy(at(now).Add(suspectRetry))
	default:
		p.askAgainBy(at(p.suspect))
	}
}

func (p *claimPart) askAgainBy(t time.Time) {
	if p.result.Next.IsZero() || t.Before(p.result.Next) {
		p.result.Next = t
	}
}

// choose picks what one claim gives: rows up to maxBytes, and a suspect alone.
// Rows that were lost too often are given up.
func choose(rows []candidate, maxBytes, isolateFrom int) (take []candidate, crashed []storage.Delivery, suspect bool) {
	size := 0
	for _, c := range rows {
		switch {
		case suspect || (size >= maxBytes && len(take) > 0):
			return take, crashed, suspect
		case c.Lost >= storage.MaxCrashes:
			crashed = append(crashed, c.Delivery)
			continue
		case c.Lost >= isolateFrom && len(take) > 0:
			return take, crashed, suspect
		}
		take = append(take, c)
		size += c.size
		suspect = c.Lost >= isolateFrom
	}
	return take, crashed, suspect
}

// queueTake adds the statement that makes the rows this node's. The result lacks their events; see queueEvents.
func (c *claimTx) queueTake(b *pgx.Batch, rows []candidate) []storage.Claimed {
	if len(rows) == 0 {
		return nil
	}
	keys := make([]int64, len(rows))
	out := make([]storage.Claimed, len(rows))
	for i, d := range rows {
		keys[i] = d.EventKey
		out[i].Delivery = d.Delivery
		out[i].Follows = d.follows
	}
	b.Queue(c.s.q(claimTake), c.epoch, c.request.Endpoint, keys, c.now) // a follower may have been parked
	return out
}

// queueEvents adds the statements that read the events of all rows taken. They are the claim's last
// statements, because they turn generic plans off. The rows are complete when the batch has run.
func (c *claimTx) queueEvents(b *pgx.Batch) {
	var keys []int64
	taken := make(map[int64]*storage.Claimed)
	for i := range c.parts {
		rows := c.parts[i].result.Rows
		for j := range rows {
			keys = append(keys, rows[j].Delivery.EventKey)
			taken[rows[j].Delivery.EventKey] = &rows[j]
		}
	}
	if len(keys) == 0 {
		return
	}
	b.Queue(customPlans)
	intact := c.queueCorrupt(b, keys, func(e *surehook.Event) { taken[e.Key].Event = e })
	b.Queue(c.s.q(claimEvents), intact).Query(func(rows pgx.Rows) error {
		events, err := pgx.CollectRows(rows, scanEventData)
		for _, e := range events {
			taken[e.Key].Event = e
		}
		for key, claimed := range taken {
			if claimed.Event == nil { // its partition is gone: the attempt says so
				claimed.Event = &surehook.Event{Key: key, Erased: true}
			}
		}
		return err
	})
}
