package postgres

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// outboxSQL reads the oldest events, each with the endpoints that were created after its
// commit, and with the registered node that polls quickly. It has no parameters besides
// those of filter, which is usually empty, so that PostgreSQL plans it only once.
func outboxSQL(limit int, filter string) string {
	return fmt.Sprintf(`SELECT b.id, b.tenant, b.event_id, b.type, b.identity, b.owner, b.subjects, b.occurred_at, b.trace, b.about, b.partner, b.data, b.refused, b.hash, b.deliver_at, b.headers, b.webhook_ids,
	b.platform, b.unchecked, %s,
	ARRAY(SELECT e.key FROM surehook.endpoints e WHERE e.made_at >= b.created_at AND pg_visible_in_snapshot(b.xid, e.made_in)),
	coalesce((SELECT n.epoch FROM surehook.nodes n WHERE n.epoch = (SELECT -value FROM surehook.counters WHERE name = 'asleep')), 0)
	FROM (SELECT *, sum(length(data) + octet_length(headers)) OVER (ORDER BY id) - length(data) - octet_length(headers) AS before
		FROM (SELECT * FROM surehook.outbox b WHERE retry_at <= (SELECT surehook.clock())%s ORDER BY id LIMIT %d) x) b
	WHERE b.before < %d ORDER BY b.id`, admin.OutboxTenantSQL, filter, limit, row.OutboxBytes)
}

// ReadOutbox implements storage.Outbox. It also arranges the next read; see outboxPacer.
func (s *Store) ReadOutbox(ctx context.Context, limit int) ([]storage.OutboxEvent, error) {
	s.windows.Sweep(ctx, adminDB{s}, s.log)
	read, err := s.readOutbox(ctx, limit)
	if err != nil {
		return nil, err
	}
	step := s.watch.pacer.next(read, s.Lease().Epoch)
	if step.mark != keepMark {
		if err := s.markOutbox(ctx, step.mark); err != nil {
			return nil, err
		}
	}
	if step.mark == markAsleep {
		return s.ReadOutbox(ctx, limit) // events that were enqueued before the mark notified nobody
	}
	if step.wait > 0 {
		s.watch.wakeOutboxAt(read.at.Add(step.wait))
	}
	return read.events, nil
}

// readOutbox takes one round trip.
func (s *Store) readOutbox(ctx context.Context, limit int) (outboxRead, error) {
	if s.closed.Load() {
		return outboxRead{}, errClosed
	}
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	s.append.locked.refresh()
	filter, args := s.append.locked.outboxFilter()
	read := outboxRead{at: time.Now()}
	err := s.again(ctx, func() error {
		batch := &pgx.Batch{}
		batch.Queue(s.q(outboxSQL(limit, filter)), args...).Query(func(rows pgx.Rows) (err error) {
			read.events, err = pgx.CollectRows(rows, read.scan)
			return err
		})
		return s.terse(ctx, func(tx *terseTx) error { return tx.last(ctx, batch) })
	})
	return read, wrap(err)
}

// outboxRead is the result of outboxSQL.
type outboxRead struct {
	at     time.Time // when the read began
	events []storage.OutboxEvent
	poller int64 // the epoch of the node that polls quickly; 0 if there is none, or no event
}

func (read *outboxRead) scan(r pgx.CollectableRow) (storage.OutboxEvent, error) {
	e := &surehook.Event{}
	o := storage.OutboxEvent{Event: e}
	var hash []byte
	var tenantID string
	err := r.Scan(&o.ID, &e.Tenant, &e.ID, &e.Type, &e.Identity, &e.Owner, intoSubjects{e}, intoTime{&e.OccurredAt}, &e.Trace, &e.About, &e.Partner, &e.Data,
		&o.Refused, &hash, intoTime{&e.DeliverAt}, intoHeaders{e}, intoWebhookIDs{e}, &e.Platform, &o.Unchecked, &tenantID, &o.NotFor, &read.poller)
	if err == nil {
		restoreHash(e, hash) // the stored hash covers the name that the caller gave
		e.Tenant = tenantID
	}
	return o, err
}

// restoreHash sets e.Given if long texts were cut before the event joined its
// sequence in the outbox.
func restoreHash(e *surehook.Event, stored []byte) {
	if row.SequenceOwner(e) == "" {
		return
	}
	if hash := e.ContentHash(); !bytes.Equal(hash[:], stored) {
		copy(e.Given[:], stored)
	}
}

// DeferOutbox implements storage.Outbox.
func (s *Store) DeferOutbox(ctx context.Context, events []storage.Deferral) error {
	ids, refused, waits := make([]int64, len(events)), make([]int32, len(events)), make([]int64, len(events))
	for i, p := range events {
		ids[i], refused[i], waits[i] = p.ID, int32(p.Refused), p.Wait.Milliseconds()
	}
	return wrap(s.do(ctx, s.q(`UPDATE surehook.outbox b SET refused = b.refused + 1, refused_at = CASE WHEN b.refused = 0 THEN c.now ELSE b.refused_at END,
		retry_at = c.now + x.wait
		FROM unnest($1::bigint[], $2::int[], $3::bigint[]) x(id, refused, wait), surehook.clock() c(now)
		WHERE b.id = ANY(ARRAY[x.id]) AND b.refused = x.refused`), ids, refused, waits))
}

func (s *Store) markOutbox(ctx context.Context, mark int64) error {
	err := s.do(ctx, s.q(`UPDATE surehook.counters SET value = $1 WHERE name = 'asleep'`), mark)
	if err != nil {
		s.watch.pacer.markFailed()
	}
	return wrap(err)
}

// putOutbox leaves an event for the fan-out, unless one with its id is there or
// was, and tells whether it did.
func (s *Store) putOutbox(ctx context.Context, tx pgx.Tx, e *surehook.Event) (bool, error) {
	h := e.ContentHash()
	tag, err := tx.Exec(ctx, s.q(`INSERT INTO surehook.outbox (tenant, event_id, type, identity, owner, subjects, occurred_at, trace, about, partner, hash, data, headers, webhook_ids)
		SELECT $1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $14, $15
		WHERE NOT EXISTS (SELECT FROM surehook.event_keys k WHERE k.id IN ($2, $13) AND k.tenant = $1)
		AND NOT EXISTS (SELECT FROM surehook.outbox b WHERE b.event_id = $2 AND b.tenant = $1)`),
		e.Tenant, e.ID, e.Type, e.Identity, e.Owner, row.List(e.Subjects), millis(e.OccurredAt), e.Trace, e.About, e.Partner, h[:], orEmpty(e.Data), sharedID(e.ID, e.Tenant),
		row.EventHeaders(e), row.WebhookIDs(e))
	return tag.RowsAffected() == 1, err
}

// joinOutbox puts an event behind others of its owner. One whose id is taken is
// answered as it would be without them.
func (s *Store) joinOutbox(ctx context.Context, tx pgx.Tx, r *ref) error {
	put, err := s.putOutbox(ctx, tx, r.item.Event)
	if err != nil || put {
		return err
	}
	var hash []byte
	err = tx.QueryRow(ctx, s.q(`SELECT x.key, x.hash FROM (
		SELECT k.key, k.hash, 0 AS place FROM surehook.event_keys k WHERE k.id IN ($1, $3) AND k.tenant = $2
		UNION ALL SELECT 0, b.hash, b.id FROM surehook.outbox b WHERE b.event_id = $1 AND b.tenant = $2) x ORDER BY x.place LIMIT 1`),
		r.item.Event.ID, r.item.Event.Tenant, sharedID(r.item.Event.ID, r.item.Event.Tenant)).Scan(&r.key, &hash)
	r.state = taken
	if bytes.Equal(hash, r.hash) {
		r.state = repeated
	}
	return err
}

// refuse keeps outbox events whose IDs are taken as dead letters, because they were accepted
// and no caller is waiting for the refusal. It first gives them new IDs and has the transaction
// run again, which stores them without pending rows.
func (s *Store) refuse(ctx context.Context, tx pgx.Tx, b *appendBatch) error {
	var n []int32
	var ids, tenants []string
	var hashes [][]byte
	for i := range b.refs {
		if r := &b.refs[i]; r.state == twin && r.item.Outbox != 0 && r.kept == nil {
			n, ids, tenants, hashes = append(n, int32(i)), append(ids, r.item.Event.ID), append(tenants, r.item.Event.Tenant), append(hashes, r.hash)
		}
	}
	if n == nil {
		return s.buryKept(ctx, tx, b)
	}
	// A statement of its own, which sees what the one before has waited for.
	rows, err := tx.Query(ctx, s.q(`SELECT x.n FROM unnest($1::int[], $2::text[], $3::text[], $4::bytea[]) x(n, id, tenant, hash)
		JOIN surehook.event_keys k ON k.id = ANY(ARRAY[x.id, x.id || ' ' || x.tenant]) AND k.tenant = x.tenant WHERE k.hash <> x.hash ORDER BY x.n`), n, ids, tenants, hashes)
	if err != nil {
		return err
	}
	refused, err := pgx.CollectRows(rows, pgx.RowTo[int32])
	if err != nil {
		return err
	}
	if len(refused) == 0 {
		return s.buryKept(ctx, tx, b)
	}
	for _, i := range refused {
		r := &b.refs[i]
		r.kept = &keptEvent{Append: row.Kept(r.item), originalID: r.item.Event.ID}
		r.item = &storage.Append{Event: r.kept.Event, Outbox: r.item.Outbox, Check: r.item.Check, Generation: r.item.Generation}
	}
	return errInTheWay
}

// keptEvent is an outbox event that is stored under a new ID; see row.Kept.
type keptEvent struct {
	*storage.Append
	originalID  string
	deadLetters int
}

// buryKept writes the dead letters and audit entries of a batch's kept events.
func (s *Store) buryKept(ctx context.Context, tx pgx.Tx, b *appendBatch) error {
	for i := range b.refs {
		r := &b.refs[i]
		if r.kept == nil || r.state == left {
			continue
		}
		var rows []storage.Delivery
		if r.state == stored {
			rows = row.KeptDeliveries(r.kept.Append, r.key)
		}
		r.kept.deadLetters = len(rows)
		if err := s.adminTx(ctx, tx).EndDeliveries(rows, surehook.EventIDConflict, true); err != nil {
			return err
		}
		if err := s.putAudit(ctx, tx, b.ms, row.RefusedEvent(r.kept.originalID, r.kept.Event)); err != nil {
			return err
		}
	}
	return nil
}
