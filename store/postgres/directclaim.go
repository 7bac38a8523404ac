package postgres

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// A direct claim takes the first rows of an ordered endpoint's sequences in one round trip. It
// therefore never holds the endpoint's lock while it waits for the network, which would delay steps.

// directAllowed is true if epoch $2 may claim from endpoint $1, the endpoint is ordered, and none
// of its rows has $3 crashes.
const directAllowed = `(EXISTS (SELECT FROM surehook.nodes WHERE epoch = $2)
	AND coalesce((SELECT ordered AND enabled AND NOT deleted FROM surehook.endpoints WHERE key = $1), false)
	AND NOT EXISTS (SELECT FROM surehook.pending WHERE lost >= 3 AND lost >= $3 AND endpoint_key + 0 = $1))`

// directClaimSQL examines up to $5 rows that are due from $4 on. It parks those that must wait,
// and takes the others until their event data reaches $6 bytes.
func directClaimSQL(sel storage.ClaimSelection) string {
	return `WITH candidate AS MATERIALIZED (
		SELECT p.event_key, p.endpoint_key, p.size, p.order_key IS NOT NULL AND ` + blockedInSequence + ` AS blocked
		FROM (SELECT event_key, endpoint_key, size, order_key, sequence FROM surehook.pending
			WHERE endpoint_key = $1 AND ` + row.ClassCondition(sel.Class) + ` AND due >= $4 AND due <= (SELECT surehook.clock())
			AND ` + directAllowed + row.ClaimOrder(sel) + ` LIMIT $5 FOR UPDATE SKIP LOCKED) p
	), changed AS (
		UPDATE surehook.pending p SET owner = CASE WHEN NOT x.blocked THEN $2 END, due = CASE WHEN x.blocked THEN ` + row.ParkedSQL + ` ELSE p.due END
		FROM (SELECT *, sum(size) FILTER (WHERE NOT blocked) OVER (ROWS UNBOUNDED PRECEDING) - size AS earlier_bytes FROM candidate) x
		WHERE ` + pendingKey + ` AND (x.blocked OR x.earlier_bytes < $6) RETURNING p.*
	)
	SELECT coalesce(p.order_key, 0), ` + claimedColumns + ` FROM changed p`
}

// suitsDirectClaim reports whether a request needs no decision between locking rows and taking them.
func suitsDirectClaim(r storage.ClaimRequest) bool {
	return r.Ordered && !slices.ContainsFunc(r.Selections, func(sel storage.ClaimSelection) bool { return sel.Followers > 0 || sel.Event != 0 })
}

var errNotDirect = errors.New("the endpoint's state does not allow a direct claim")

// runDirect returns errNotDirect if it has changed nothing because of directAllowed.
func (c *claimTx) runDirect(ctx context.Context) error {
	s, r := c.s, c.request
	sent := time.Now()
	c.prepareParts(sent)
	b := &pgx.Batch{}
	b.Queue(genericPlans)
	c.queueLease(b)
	s.queueExcludeClaims(b, []int64{r.Endpoint})
	// The endpoint is read before its rows, because it can be disabled without the lock, but not enabled.
	var allowed bool
	b.Queue(s.q(claimGate+`, `+directAllowed), r.Endpoint, c.epoch, r.Crashes.IsolateFrom).QueryRow(func(r pgx.Row) error {
		return r.Scan(&c.now, &c.version, &c.ordered, &c.held, &allowed)
	})
	events := claimedEvents{}
	for i := range c.parts {
		p := &c.parts[i]
		args := []any{r.Endpoint, c.epoch, r.Crashes.IsolateFrom, p.bound.from, p.Limit, max(p.MaxBytes, 1)}
		b.Queue(s.q(directClaimSQL(p.ClaimSelection)), args...).Query(func(rows pgx.Rows) error { return p.scanChanged(rows, r.Endpoint, events) })
	}
	b.Queue(s.q(claimedEventsSQL)).Query(events.scanEvents)
	c.queueNext(b)
	c.committing = true
	if err := c.tx.last(ctx, b); err != nil {
		return err
	}
	s.clock.observe(c.now, sent)
	found := slices.ContainsFunc(c.parts, func(p claimPart) bool { return p.found > 0 })
	if !allowed && !found {
		return errNotDirect
	}
	return nil
}

// scanChanged reads the rows that a direct claim has taken or parked.
func (p *claimPart) scanChanged(rows pgx.Rows, endpoint int64, events claimedEvents) error {
	var order int64
	return events.scan(rows, []any{&order}, func(claimed *storage.Claimed) {
		p.found++
		if claimed == nil {
			p.parked.Add(endpoint, order)
			return
		}
		p.result.Rows = append(p.result.Rows, *claimed)
	})
}
