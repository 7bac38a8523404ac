package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// A sequence is stranded if its first row is parked and none of its rows is held:
// nothing will ever make that row due. Earlier versions cause this on a database that
// defaults to REPEATABLE READ, also while they run next to this version. So does a
// node that stops before its call of resumeSequences, or before it records the outcome of a
// delivery that was canceled while the node held it.
const (
	strandedPage      = 1000 // sequences examined by one query
	strandedPagePause = 250 * time.Millisecond
	strandedScanPause = 15 * time.Second
)

// sequenceHeads visits the first row of up to $3 sequences after ($1, $2). It costs
// one index probe per sequence, however long the sequence is.
const sequenceHeads = `WITH RECURSIVE head(endpoint_key, order_key, due, n) AS (
		SELECT $1::bigint, $2::bigint, 0::bigint, 0
		UNION ALL SELECT x.*, h.n + 1 FROM head h CROSS JOIN LATERAL (SELECT p.endpoint_key, p.order_key, p.due FROM surehook.pending p
			WHERE p.order_key IS NOT NULL AND (p.endpoint_key, p.order_key) > (h.endpoint_key, h.order_key)
			ORDER BY p.endpoint_key, p.order_key, p.sequence LIMIT 1) x WHERE h.n < $3
	) SELECT endpoint_key, order_key, due = $4 AND NOT EXISTS (SELECT FROM surehook.pending p
		WHERE p.endpoint_key = h.endpoint_key AND p.order_key = h.order_key AND p.owner IS NOT NULL)
		AND NOT EXISTS (SELECT FROM surehook.cancellations c WHERE c.order_key = h.order_key AND c.owner IS NOT NULL
			AND c.endpoint_key + 0 = h.endpoint_key AND EXISTS (SELECT FROM surehook.nodes WHERE epoch = c.owner OFFSET 0))
	FROM head h WHERE n > 0 ORDER BY n`

type sequenceHead struct {
	row.Sequence
	Stranded bool
}

// releaseStranded makes the first row of every stranded sequence due.
func (s *Store) releaseStranded(ctx context.Context, pageSize int) error {
	for after := (row.Sequence{}); ; {
		heads, err := listByIndex(ctx, s, pgx.RowToStructByPos[sequenceHead], sequenceHeads, after.Endpoint, after.Order, pageSize, row.Parked)
		if err != nil {
			return err
		}
		stranded := make(map[int64]row.Sequences)
		for _, h := range heads {
			if after = h.Sequence; h.Stranded {
				stranded[h.Endpoint] = append(stranded[h.Endpoint], h.Sequence)
			}
		}
		for endpoint, sequences := range stranded {
			if err := s.releaseSequences(ctx, endpoint, sequences); err != nil {
				return err
			}
			s.log.Warn("released ordered deliveries that were waiting for a delivery that had already finished", "sequences", len(sequences))
		}
		if len(heads) < pageSize || !s.pause(strandedPagePause) {
			return nil
		}
	}
}

// parkedSequences finds the sequences in which the events $2 are parked at endpoint $1.
const parkedSequences = `SELECT DISTINCT p.endpoint_key, p.order_key FROM unnest($2::bigint[]) x(event_key) CROSS JOIN LATERAL (
	SELECT endpoint_key, order_key, due FROM surehook.pending WHERE event_key = x.event_key AND endpoint_key = $1 OFFSET 0) p
	WHERE p.order_key IS NOT NULL AND p.due = $3`

// resumeSequences must follow a transaction that has locked the deliveries of some events
// and may have left them parked. If the turn of one came meanwhile, unpark has skipped it.
// A failure only delays the sequence until releaseStranded finds it.
func (s *Store) resumeSequences(ctx context.Context, endpoint int64, events []int64) {
	sequences, err := listByIndex(ctx, s, pgx.RowToStructByPos[row.Sequence], parkedSequences, endpoint, events, row.Parked)
	if err == nil && len(sequences) > 0 {
		err = s.releaseSequences(ctx, endpoint, sequences)
	}
	if err != nil && ctx.Err() == nil {
		s.log.Warn("cannot check for ordered deliveries whose turn has come; trying again later", "error", err)
	}
}

// releaseSequences is harmless if a sequence has advanced since the scan, because
// the next claim parks a row that still has to wait.
func (s *Store) releaseSequences(ctx context.Context, endpoint int64, sequences row.Sequences) error {
	err := s.change(ctx, func(ctx context.Context, tx pgx.Tx) error {
		if err := s.excludeClaims(ctx, tx, endpoint); err != nil {
			return err
		}
		now, err := s.now(ctx, tx)
		if err != nil {
			return err
		}
		return s.unpark(ctx, tx, sequences, now, 1)
	})
	if err != nil {
		return err
	}
	s.watch.tell(storage.Change{Endpoints: []int64{endpoint}})
	s.calls.add(endpoint)
	return nil
}
