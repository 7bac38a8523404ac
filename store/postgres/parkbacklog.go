package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

const (
	// backlogFrom is how many rows a claim must park behind others that it has parked, for the
	// remaining due rows to count as the backlog of a few owners.
	backlogFrom = 7
	backlogRows = 8192 // examined by one transaction
)

// parkBacklogSQL locks up to $3 rows of endpoint $1 that are due from $2 on, and parks all but
// the first of each sequence. Nobody can remove that first row before the commit, so it needs no other lock.
func parkBacklogSQL(class storage.Class) string {
	return `UPDATE surehook.pending SET due = ` + row.ParkedSQL + ` WHERE ctid = ANY(ARRAY(
		SELECT ctid FROM (SELECT ctid, sequence > min(sequence) OVER (PARTITION BY order_key) AS behind
			FROM (SELECT ctid, order_key, sequence FROM surehook.pending WHERE endpoint_key = $1 AND ` + row.ClassCondition(class) + `
				AND due >= $2 AND due <= (SELECT surehook.clock()) ORDER BY due, event_key LIMIT $3 FOR UPDATE SKIP LOCKED) locked
			WHERE order_key IS NOT NULL) x WHERE behind))`
}

// unparkIfUnordered undoes parkBacklogSQL if ordering was turned off meanwhile.
var unparkIfUnordered = `UPDATE surehook.pending SET due = (SELECT surehook.clock()) WHERE endpoint_key = $1 AND owner IS NULL AND due = ` + row.ParkedSQL + `
	AND inbox IS NULL AND (SELECT NOT ordered FROM surehook.endpoints WHERE key = $1)`

// parkBacklog follows a direct claim. Claims would park a long backlog too, but steps would wait for each of them.
// It locks the endpoint only for its commit. That is out of the usual order, so it hardly waits.
func (c *claimTx) parkBacklog(ctx context.Context) {
	s := c.s
	endpoint := c.request.Endpoint
	p := c.backlog()
	if p == nil {
		return
	}
	b := &pgx.Batch{}
	b.Queue(s.q(parkBacklogSQL(p.Class)), endpoint, p.next, backlogRows)
	b.Queue(yieldToLocks)
	b.Queue(s.q(`SELECT FROM surehook.endpoints WHERE key = $1 FOR SHARE`), endpoint)
	b.Queue(s.q(unparkIfUnordered), endpoint)
	if err := s.terse(ctx, func(tx *terseTx) error { return tx.last(ctx, b) }); err != nil {
		s.log.Debug("cannot park an ordered backlog; claims will do it", "error", wrap(err))
	}
}

// backlog returns the part that has met a backlog, or nil. It is nil if any row was claimed, which must not wait.
func (c *claimTx) backlog() (met *claimPart) {
	for i := range c.parts {
		p := &c.parts[i]
		if len(p.result.Rows) > 0 {
			return nil
		}
		moreDue := p.next != 0 && p.next <= c.now
		if moreDue && p.found-len(p.parked.Once()) >= backlogFrom {
			met = p
		}
	}
	return met
}
