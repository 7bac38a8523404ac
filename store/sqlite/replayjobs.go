package sqlite

import (
	"context"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
)

// estimate counts the events that were accepted about when a window was, up to a bound past which it takes
// them for evenly spread over the keys.
func (s *Store) estimate(ctx context.Context, r *surehook.Replay) (int64, error) {
	const bound = 50_000
	low, high, _, err := s.replayRange(ctx, surehook.ReplayFilter{Since: r.Since, Until: r.Until})
	if err != nil || low > high {
		return 0, err
	}
	var n, last int64
	err = s.read(ctx, func(c *conn) error {
		_, err := c.one(`SELECT count(*), ifnull(max(key), 0) FROM (SELECT key FROM events WHERE key >= ? AND key <= ? ORDER BY key LIMIT ?)`,
			[]any{low, high, bound}, func(st *sqlite3.Stmt) error {
				n, last = st.ColumnInt64(0), st.ColumnInt64(1)
				return nil
			})
		return err
	})
	if n == bound {
		n = int64(float64(n) * float64(high-low+1) / float64(last-low+1))
	}
	return n, err
}

// Requeue implements admin.Tx.
func (t *adminTx) Requeue(endpoint int64, events []int64, manual bool) (n int64, err error) {
	now := t.s.now()
	for _, event := range events {
		state, due, err := replayState(t.c, event, now)
		if err != nil {
			return 0, err
		}
		if state != eventThere {
			continue
		}
		queued, err := t.s.requeue(t.c, event, endpoint, due, manual)
		if err != nil {
			return 0, err
		}
		if queued {
			n++
		}
	}
	return n, nil
}
