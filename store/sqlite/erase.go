package sqlite

import (
	"context"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
)

const (
	scrubTries = 60                     // a reader stays for readLimit at most
	scrubWait  = 100 * time.Millisecond // between two
)

// Erase implements storage.Eraser.
func (s *Store) Erase(_ context.Context, sel storage.Erasure, limit int, a *surehook.AuditEntry) (out storage.Erased, err error) {
	err = s.write(limit, func(c *conn) (err error) {
		out, err = admin.Erase(s.adminTx(c), sel, limit, a)
		return err
	})
	return out, err
}

// EraseEvents implements admin.Tx.
func (t *adminTx) EraseEvents(keys []int64, out *storage.Erased) error {
	for _, key := range keys {
		n, err := t.c.exec(`UPDATE events SET data = NULL, original_size = 0, headers = '' WHERE key = ? AND data IS NOT NULL`, key)
		if err != nil {
			return err
		}
		if _, err := t.c.exec(`UPDATE attempts SET response = NULL, response_record = NULL, error = `+attemptlog.ErrorWithoutTargetSQL+`
				WHERE event_key = ? AND (coalesce(response, response_record) IS NOT NULL OR code = 'redirect')`, key); err != nil {
			return err
		}
		rows, _, err := pendingOf(t.c, key)
		if err != nil {
			return err
		}
		if err := t.EndDeliveries(rows, surehook.EventUnavailable, true); err != nil {
			return err
		}
		out.Events, out.Deliveries = out.Events+int(n), out.Deliveries+len(rows)
	}
	return nil
}

// pendingOf gives the free rows of an event, and tells whether others are held, even if they are canceled.
func pendingOf(c *conn, event int64) (free []storage.Delivery, held bool, err error) {
	err = c.each(`SELECT endpoint_key, id, attempt, first_attempt, owner IS NOT NULL FROM pending WHERE event_key = ?1
		UNION ALL SELECT 0, 0, 0, 0, 1 FROM cancellations WHERE event_key = ?1 AND owner IS NOT NULL`, []any{event}, func(st *sqlite3.Stmt) error {
		if st.ColumnBool(4) {
			held = true
			return nil
		}
		free = append(free, storage.Delivery{EventKey: event, EndpointKey: st.ColumnInt64(0), ID: st.ColumnInt64(1), Attempt: st.ColumnInt(2), FirstAttempt: st.ColumnInt(3)})
		return nil
	})
	return free, held, err
}

// ErasedAmong implements storage.Eraser.
func (s *Store) ErasedAmong(ctx context.Context, events []int64) ([]int64, error) {
	var out []int64
	err := s.read(ctx, func(c *conn) error {
		for _, key := range events {
			there, err := c.int64(`SELECT count(*) FROM events WHERE key = ? AND data IS NOT NULL`, key)
			if err != nil {
				return err
			}
			if there == 0 {
				out = append(out, key)
			}
		}
		return nil
	})
	return out, err
}

// ErasureCount implements storage.Eraser: nobody else has the file.
func (s *Store) ErasureCount(context.Context) (int64, error) { return 0, nil }

// Scrub implements storage.Eraser. Pages that are freed, and what is deleted in
// others, are overwritten always (secure_delete); what is left is the write-ahead
// log, which holds the pages as they were. It is written back and cut to nothing,
// as soon as no reader needs it.
func (s *Store) Scrub(ctx context.Context) error {
	var err error
	for range scrubTries {
		err = s.bare(truncateLog)
		if surehook.CodeOf(err) != surehook.Unavailable {
			return err
		}
		select {
		case <-ctx.Done():
			return unavailable("erased data may remain in the write-ahead log; repeat the erasure", ctx.Err())
		case <-time.After(scrubWait):
		}
	}
	return unavailable("erased data may remain in the write-ahead log, which a reader has open; repeat the erasure", err)
}

func truncateLog(c *conn) error {
	if err := c.BusyTimeout(checkpointWait); err != nil {
		return err
	}
	_, _, err := c.WALCheckpoint("main", sqlite3.CHECKPOINT_TRUNCATE)
	if e := c.BusyTimeout(busyTimeout); err == nil {
		err = e
	}
	return err
}
