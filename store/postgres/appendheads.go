package postgres

import (
	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/store/internal/row"
)

// An append claims an ordered delivery if its sequence has no earlier row, which saves a
// transaction. It inserts such rows as claimed, and frees those that are not first before it commits.
//
// Only two kinds of transaction add rows to a sequence, so the append needs no lock that claims
// or records would wait for. It has locked the owner against other appends, and shares the
// endpoint's row.ReplayLock. It does not wait for that lock.
var (
	freeDuringReplay = freeHeadsSQL(`NOT pg_try_advisory_xact_lock_shared(hashtextextended($4 || h.endpoint_key, 0))`)
	freeUnlessFirst  = freeHeadsSQL(`h.id <> (SELECT id FROM surehook.pending
		WHERE endpoint_key = h.endpoint_key AND order_key = h.order_key ORDER BY sequence LIMIT 1)`)
)

// maxAppendHeads bounds the locks of an append, because the server's lock table has a fixed size.
const maxAppendHeads = 256

// freeHeadsSQL frees the listed rows h that meet a condition, and returns their positions in the list.
func freeHeadsSQL(condition string) string {
	return `UPDATE surehook.pending p SET owner = NULL FROM (SELECT h.n, h.endpoint_key, o.event_key
		FROM (SELECT * FROM unnest($1::bigint[], $2::bigint[], $3::bigint[]) WITH ORDINALITY h(endpoint_key, order_key, id, n) WHERE ` + condition + ` OFFSET 0) h
		CROSS JOIN LATERAL (SELECT event_key FROM surehook.pending WHERE endpoint_key = ANY(ARRAY[h.endpoint_key]) AND order_key = h.order_key
			AND owner IS NOT NULL AND id = h.id ORDER BY endpoint_key OFFSET 0) o OFFSET 0) x
		WHERE ` + pendingKey + ` RETURNING x.n`
}

// appendHeads lists the ordered deliveries that a batch tries to claim.
type appendHeads struct {
	endpoints, orders, ids []int64
	marks                  []*bool // in ref.heads
}

// markHeads selects each sequence's first row in the batch, if its lane has a place for it.
// It must precede pendingArgs, and queueHeadChecks must follow the insert.
func (b *appendBatch) markHeads() appendHeads {
	var heads appendHeads
	if len(b.owners) == 0 {
		return heads
	}
	seen := make(map[row.Sequence]bool)
	for i := range b.refs {
		r := &b.refs[i]
		r.heads = nil
		for t, target := range r.item.Targets {
			q := row.SequenceOf(r.item.Event, target)
			if q.Order == 0 || seen[q] {
				continue
			}
			seen[q] = true
			if target.Owned && len(heads.ids) < maxAppendHeads {
				heads.add(r, t, q)
			}
		}
	}
	return heads
}

func (h *appendHeads) add(r *ref, target int, q row.Sequence) {
	if r.heads == nil {
		r.heads = make([]bool, len(r.item.Targets))
	}
	r.heads[target] = true
	h.endpoints = append(h.endpoints, q.Endpoint)
	h.orders = append(h.orders, q.Order)
	h.ids = append(h.ids, r.ids[target])
	h.marks = append(h.marks, &r.heads[target])
}

// queueHeadChecks adds the statements that free the rows which must wait. They are two, so that
// the second sees the rows of a replay that has just released its lock.
func (s *Store) queueHeadChecks(batch *pgx.Batch, h appendHeads) {
	if len(h.ids) == 0 {
		return
	}
	unmark := func(rows pgx.Rows) error {
		var n int
		_, err := pgx.ForEachRow(rows, []any{&n}, func() error {
			*h.marks[n-1] = false
			return nil
		})
		return err
	}
	batch.Queue(s.q(freeDuringReplay), h.endpoints, h.orders, h.ids, s.opt.Schema+" "+row.ReplayLockPrefix).Query(unmark)
	batch.Queue(s.q(freeUnlessFirst), h.endpoints, h.orders, h.ids).Query(unmark)
}

// claims reports whether the append claims the event's delivery to a target.
func (r *ref) claims(target int) bool {
	t := r.item.Targets[target]
	if row.SequenceOf(r.item.Event, t).Order == 0 {
		return t.Owned
	}
	return r.heads != nil && r.heads[target]
}
