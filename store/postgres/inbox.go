package postgres

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// A row that is to be pulled is due from its commit on, as any other, until it has
// its number in an inbox; then it is due never, as parked ones are. Numbers are given
// out under the lock of the inbox's row, to rows that are committed: what comes late
// gets a higher one. Who has that lock waits for no row: one that somebody else is at
// gets its number the next time.

// newRows are those of an inbox that have no number yet: inbox, limit.
const newRows = `SELECT p.event_key, p.endpoint_key, p.due, p.sequence FROM surehook.endpoints e
	CROSS JOIN LATERAL (SELECT event_key, endpoint_key, due, sequence FROM surehook.pending WHERE endpoint_key = e.key AND owner IS NULL
		AND due <= (SELECT surehook.clock()) ORDER BY due, sequence, event_key LIMIT $2 FOR UPDATE SKIP LOCKED) p
	WHERE e.inbox = $1 AND e.inbox <> 0 AND NOT e.deleted ORDER BY p.due, p.sequence, p.event_key, p.endpoint_key LIMIT $2`

// numbering has rows sorted as far as they are read, and not all that wait each time.
const numbering = genericPlans + `, ` + indexSettings + `, set_config('enable_incremental_sort', 'on', true)`

// numberBase is the number after which an inbox continues. An inbox from before the
// incarnation jumps to $4, which grows with time: a reader may hold a cursor with a number
// that the database has lost, and that cursor must not acknowledge other events.
const numberBase = `CASE WHEN key < $4 AND EXISTS (SELECT FROM n) THEN greatest(last, $4) ELSE last END`

const (
	lockInbox  = `SELECT last FROM surehook.inboxes WHERE key = $1 FOR NO KEY UPDATE`
	numberRows = `WITH c AS MATERIALIZED (` + newRows + `), n AS (
		SELECT event_key, endpoint_key, row_number() OVER (ORDER BY due, sequence, event_key, endpoint_key) AS place FROM c
	), i AS (
		UPDATE surehook.inboxes SET last = ` + numberBase + ` + (SELECT count(*) FROM n) WHERE key = $1 RETURNING last
	) UPDATE surehook.pending p SET inbox = $1, number = i.last - (SELECT count(*) FROM n) + x.place, due = $3
		FROM n x, i WHERE ` + pendingKey

	// inboxPage gives rows after a number with their events: inbox, number, limit, bytes,
	// and the lowest and highest event key, which rule out the other partitions.
	inboxPage = `SELECT p.number, p.id, p.endpoint_key, p.attempt, p.first_attempt, ` + eventColumns + `, ` + eventData + ` FROM (
			SELECT *, sum(size) OVER (ORDER BY number) - size AS before FROM (
				SELECT event_key, endpoint_key, id, attempt, first_attempt, number, size FROM surehook.pending
				WHERE inbox = $1 AND number > $2 ORDER BY number LIMIT $3) f
		) p CROSS JOIN LATERAL (SELECT * FROM surehook.events WHERE key = p.event_key AND key BETWEEN $5 AND $6 OFFSET 0) e
		WHERE p.before < $4 ORDER BY p.number`

	// unread tells of rows without a number.
	unread = `EXISTS (SELECT 1 FROM surehook.endpoints e CROSS JOIN LATERAL (SELECT 1 FROM surehook.pending
		WHERE endpoint_key = e.key AND owner IS NULL AND due <= (SELECT surehook.clock()) ORDER BY due LIMIT 1) p WHERE e.inbox = $1 AND e.inbox <> 0 AND NOT e.deleted)`
)

// Pull implements storage.Inboxes. Where enough has its number already, nothing is
// written.
func (s *Store) Pull(ctx context.Context, inbox, after int64, limit, maxBytes int) (storage.InboxPage, error) {
	var out storage.InboxPage
	fresh := false
	err := s.readByIndex(ctx, func(tx pgx.Tx) (err error) {
		if out, err = s.page(ctx, tx, inbox, after, limit, maxBytes); err != nil || out.More {
			return err
		}
		return tx.QueryRow(ctx, s.q(`SELECT `+unread), inbox).Scan(&fresh)
	})
	if err != nil {
		return storage.InboxPage{}, err
	}
	if !fresh {
		return s.withoutErased(ctx, out)
	}
	if _, err := s.number(ctx, inbox, max(limit, row.NumberStep)); err != nil {
		return storage.InboxPage{}, err
	}
	if err := s.readByIndex(ctx, func(tx pgx.Tx) (err error) {
		out, err = s.page(ctx, tx, inbox, after, limit, maxBytes)
		return err
	}); err != nil {
		return storage.InboxPage{}, err
	}
	return s.withoutErased(ctx, out)
}

// withoutErased ends what an erasure has left because the row was just being given its
// number.
func (s *Store) withoutErased(ctx context.Context, out storage.InboxPage) (storage.InboxPage, error) {
	for i := 0; i < len(out.Items); {
		it := out.Items[i]
		if !it.Event.Erased {
			i++
			continue
		}
		if _, err := s.endEvents(ctx, it.Delivery.EndpointKey, []int64{it.Event.Key}, false); err != nil {
			return storage.InboxPage{}, err
		}
		out.Items = slices.Delete(out.Items, i, i+1)
		out.Dropped++
	}
	return out, nil
}

// number gives numbers to what has arrived, and tells to how many.
func (s *Store) number(ctx context.Context, inbox int64, limit int) (n int64, err error) {
	err = s.change(ctx, func(ctx context.Context, tx pgx.Tx) (err error) {
		n, err = s.numberIn(ctx, tx, inbox, limit)
		return err
	})
	return n, err
}

// numberIn is number in a transaction, which has the inbox's lock from then on. What
// numbers is a statement of its own: it sees all that was committed before the lock
// was had.
func (s *Store) numberIn(ctx context.Context, tx pgx.Tx, inbox int64, limit int) (n int64, err error) {
	b := &pgx.Batch{}
	b.Queue(numbering)
	there := false
	b.Queue(s.q(lockInbox), inbox).Query(func(rows pgx.Rows) error {
		there = rows.Next()
		rows.Close()
		return rows.Err()
	})
	b.Queue(s.q(numberRows), inbox, limit, row.Parked, keyAt(s.incarnation.Load().joinedAt)).Exec(func(tag pgconn.CommandTag) error {
		n = tag.RowsAffected()
		return nil
	})
	if err := tx.SendBatch(ctx, b).Close(); err != nil {
		return 0, err
	}
	if !there {
		return 0, notFound("inbox")
	}
	return n, nil
}

func (s *Store) page(ctx context.Context, tx pgx.Tx, inbox, after int64, limit, maxBytes int) (storage.InboxPage, error) {
	var out storage.InboxPage
	var last, lowest, highest int64
	err := tx.QueryRow(ctx, s.q(`SELECT dropped, last, coalesce((SELECT number FROM surehook.pending WHERE inbox = $1 ORDER BY number DESC LIMIT 1), 0), lowest, highest
		FROM surehook.inboxes, (SELECT coalesce(min(event_key), 0) AS lowest, coalesce(max(event_key), 0) AS highest FROM (
			SELECT event_key FROM surehook.pending WHERE inbox = $1 AND number > $2 ORDER BY number LIMIT $3) p) page
		WHERE key = $1`), inbox, after, limit).
		Scan(&out.Dropped, &out.Last, &last, &lowest, &highest)
	if err == pgx.ErrNoRows { //nolint:errorlint // pgx gives it as it is
		return out, notFound("inbox")
	}
	if err != nil || last <= after {
		return out, err
	}
	out.Items, err = collect(ctx, tx, scanItem, s.q(inboxPage), inbox, after, limit, max(maxBytes, 1), lowest, highest)
	if n := len(out.Items); err == nil && n > 0 {
		out.More = out.Items[n-1].Number < last
	}
	return out, err
}

func scanItem(r pgx.CollectableRow) (storage.InboxItem, error) {
	e := &surehook.Event{}
	it := storage.InboxItem{Event: e}
	d := &it.Delivery
	err := r.Scan(slices.Concat([]any{&it.Number, &d.ID, &d.EndpointKey, &d.Attempt, &d.FirstAttempt}, eventTargets(e), dataTargets(e))...)
	d.EventKey = e.Key
	return it, err
}

// NumberedDeliveries implements storage.Inboxes.
func (s *Store) NumberedDeliveries(ctx context.Context, inbox, upTo int64, limit int) (rows []storage.Delivery, err error) {
	err = s.readByIndex(ctx, func(tx pgx.Tx) (err error) {
		rows, err = admin.Numbered(s.adminTx(ctx, tx), inbox, upTo, limit)
		return err
	})
	return rows, err
}

// TrimInbox implements storage.Inboxes.
func (s *Store) TrimInbox(ctx context.Context, r storage.TrimRequest) (ended int, more bool, err error) {
	err = s.change(noWaitIf(ctx, r.NoWait), func(ctx context.Context, tx pgx.Tx) error {
		ended, more = 0, false
		n, err := s.numberIn(ctx, tx, r.Inbox, r.Limit)
		if err != nil {
			return err
		}
		t := s.adminTx(ctx, tx)
		var rows []storage.Delivery
		if rows, more, err = admin.InboxExcess(t, r.Inbox, r.Bound, n == int64(r.Limit), r.Limit); err != nil {
			return err
		}
		ended = len(rows)
		return t.EndDeliveries(rows, r.Code, true)
	})
	return ended, more, err
}

// dropped counts rows that left an inbox unfinished.
func (s *Store) dropped(ctx context.Context, tx pgx.Tx, inbox int64, n int) error {
	if n == 0 {
		return nil
	}
	_, err := tx.Exec(ctx, s.q(`UPDATE surehook.inboxes SET dropped = dropped + $2 WHERE key = $1`), inbox, n)
	return err
}
