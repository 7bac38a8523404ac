package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
)

// Erase implements storage.Eraser. What is held is its node's to end: it hears of
// the erasure, and reads from the counter that there was one. The table's dead row
// versions go with the next vacuum.
func (s *Store) Erase(ctx context.Context, sel storage.Erasure, limit int, a *surehook.AuditEntry) (out storage.Erased, err error) {
	err = s.reserve.spend(ctx, func() error {
		return s.change(ctx, func(ctx context.Context, tx pgx.Tx) (err error) {
			if err := s.reserve.excludeRefills(ctx, tx); err != nil {
				return err
			}
			out, err = admin.Erase(s.adminTx(ctx, tx), sel, limit, a)
			return err
		})
	})
	return out, err
}

// EraseEvents implements admin.Tx.
func (t *adminTx) EraseEvents(keys []int64, out *storage.Erased) error {
	if err := t.Lock(admin.ResponsesLock); err != nil {
		return err
	}
	if err := t.noteErased(keys); err != nil {
		return err
	}
	// The trigger erase_headers clears the headers.
	cleared, err := t.Exec(`UPDATE surehook.events SET data = NULL, original_size = 0, padding = '' WHERE key = ANY($1) AND data IS NOT NULL`, keys)
	if err != nil {
		return err
	}
	if _, err := t.Exec(`UPDATE surehook.attempts SET response = NULL, response_record = NULL, error = `+attemptlog.ErrorWithoutTargetSQL+`
		WHERE event_key = ANY($1) AND key >= $2 AND (coalesce(response, response_record) IS NOT NULL OR code = 'redirect')`,
		keys, keys[0]-hourOfKeys); err != nil {
		return err
	}
	// Whoever has a row locked takes it, and then finds out, or frees it for a claim
	// that does.
	rows, err := admin.PendingDeliveries(t, `WHERE event_key = ANY($1) AND owner IS NULL ORDER BY event_key, endpoint_key FOR UPDATE SKIP LOCKED`, keys)
	if err != nil {
		return err
	}
	// Only each sequence's first row is unparked. Claims would lock any others, and the erasure's next part would skip them.
	if err := t.endByEndpoint(rows, surehook.EventUnavailable, true, 1); err != nil {
		return err
	}
	out.Events, out.Deliveries = int(cleared), len(rows)
	return t.requestRecall()
}

// requestRecall makes every node check the rows in its lanes against erasures and cancellations.
func (t *adminTx) requestRecall() error {
	_, err := t.Exec(`WITH n AS (SELECT pg_notify($1, 'erased')) UPDATE surehook.counters SET value = value + 1 FROM n WHERE name = 'erased'`, t.s.opt.Schema)
	return err
}

// ErasedAmong implements storage.Eraser.
func (s *Store) ErasedAmong(ctx context.Context, events []int64) ([]int64, error) {
	return listByIndex(ctx, s, pgx.RowTo[int64], erasedAmong, events)
}

const erasedAmong = `SELECT x.key FROM unnest($1::bigint[]) x(key)
	WHERE NOT EXISTS (SELECT 1 FROM surehook.events e WHERE e.key = x.key AND e.data IS NOT NULL OFFSET 0)`

// ErasureCount implements storage.Eraser.
func (s *Store) ErasureCount(ctx context.Context) (int64, error) {
	return find(ctx, s, "counter", pgx.RowTo[int64], `SELECT value FROM surehook.counters WHERE name = 'erased'`)
}

// Scrub implements storage.Eraser: what vacuum leaves to do is the database's.
func (s *Store) Scrub(context.Context) error { return nil }
