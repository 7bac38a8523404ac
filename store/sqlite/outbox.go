package sqlite

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

const outboxColumns = `id, tenant, event_id, type, identity, owner, subjects, occurred_at, trace, about, partner, data, refused, hash, deliver_at, headers, webhook_ids,
	platform, unchecked FROM outbox`

func scanOutbox(st *sqlite3.Stmt) storage.OutboxEvent {
	e := &surehook.Event{
		Tenant: st.ColumnText(1), ID: st.ColumnText(2), Type: st.ColumnText(3), Identity: st.ColumnText(4),
		Owner: st.ColumnText(5), OccurredAt: at(st.ColumnInt64(7)),
		Trace: st.ColumnText(8), About: st.ColumnText(9), Partner: st.ColumnText(10), Data: st.ColumnBlob(11, nil),
		DeliverAt: at(st.ColumnInt64(14)), WebhookIDs: row.ParseWebhookIDs(st.ColumnText(16)), Platform: st.ColumnBool(17),
	}
	copy(e.Given[:], st.ColumnRawBlob(13))
	row.DecodeSubjects(e, st.ColumnRawText(6))
	row.DecodeHeaders(e, st.ColumnRawText(15))
	return storage.OutboxEvent{ID: st.ColumnInt64(0), Event: e, Refused: st.ColumnInt(12), Unchecked: st.ColumnBool(18)}
}

// ReadOutbox implements storage.Outbox. One writer gives out all keys, so that an
// endpoint with a higher one than the row is younger than the row's commit.
func (s *Store) ReadOutbox(ctx context.Context, limit int) ([]storage.OutboxEvent, error) {
	s.windows.Sweep(ctx, adminDB{s}, s.log)
	var out []storage.OutboxEvent
	err := s.read(ctx, func(c *conn) error {
		out = out[:0]
		size := 0
		err := c.each(`SELECT `+outboxColumns+` WHERE retry_at <= ? ORDER BY id LIMIT ?`, []any{s.now(), limit}, func(st *sqlite3.Stmt) error {
			if size >= row.OutboxBytes {
				return errEnough
			}
			o := scanOutbox(st)
			out = append(out, o)
			size += o.Event.Size()
			return nil
		})
		if (err != nil && !errors.Is(err, errEnough)) || len(out) == 0 {
			return err
		}
		return c.each(`SELECT key FROM endpoints WHERE key > ?`, []any{out[0].ID}, func(st *sqlite3.Stmt) error {
			key := st.ColumnInt64(0)
			for i := 0; i < len(out) && out[i].ID < key; i++ {
				out[i].NotFor = append(out[i].NotFor, key)
			}
			return nil
		})
	})
	return out, err
}

// DeferOutbox implements storage.Outbox.
func (s *Store) DeferOutbox(_ context.Context, events []storage.Deferral) error {
	return s.write(len(events), func(c *conn) error {
		now := s.now()
		for _, p := range events {
			if _, err := c.exec(`UPDATE outbox SET refused = refused + 1, refused_at = iif(refused = 0, ?, refused_at), retry_at = ? WHERE id = ? AND refused = ?`,
				now, now.Add(p.Wait), p.ID, p.Refused); err != nil {
				return err
			}
		}
		return nil
	})
}

// putOutbox leaves an event for the fan-out. A repeat changes nothing.
func (s *Store) putOutbox(c *conn, o storage.OutboxEvent) error {
	e := o.Event
	data := e.Data
	if data == nil {
		data = []byte{}
	}
	_, err := c.exec(`INSERT INTO outbox (id, tenant, event_id, type, identity, owner, subjects, occurred_at, trace, about, partner, data, hash, deliver_at, headers, webhook_ids,
		platform, unchecked) VALUES (?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?) ON CONFLICT DO NOTHING`,
		s.keys.take(1), e.Tenant, e.ID, e.Type, e.Identity, e.Owner, e.Subjects, e.OccurredAt, e.Trace, e.About, e.Partner, data, e.Given[:], e.DeliverAt, row.EventHeaders(e),
		row.WebhookIDs(e), e.Platform, o.Unchecked)
	return err
}

var tenantIDSQL = `SELECT ` + admin.TenantIDSQL(`$1`)

// resolveTenant replaces an application's uid with its ID. The writer sees every commit,
// so this can happen before the event enters the outbox.
func (s *Store) resolveTenant(c *conn, e *surehook.Event) error {
	if e.Tenant == "" {
		return nil
	}
	return s.adminTx(c).Query(tenantIDSQL, []any{e.Tenant}, []any{&e.Tenant}, func() {})
}

// enqueue leaves an event for the fan-out, unless its id is there or waits: then
// the answer is as that of an append.
func (s *Store) enqueue(c *conn, o storage.OutboxEvent, hash []byte, out *storage.Appended) error {
	e := o.Event
	if found, err := duplicate(c, e, hash, out); found || err != nil {
		return err
	}
	waits, err := c.one(`SELECT `+outboxColumns+` WHERE tenant = ? AND event_id = ?`, []any{e.Tenant, e.ID}, func(st *sqlite3.Stmt) error {
		h := scanOutbox(st).Event.ContentHash()
		if out.Duplicate = bytes.Equal(h[:], hash); !out.Duplicate {
			out.Err = errTaken()
		}
		return nil
	})
	if waits || err != nil {
		return err
	}
	out.Queued = true
	return s.putOutbox(c, o)
}

// ownerWaits tells whether events of this one's owner wait for their fan-out.
//
// Without the +, SQLite would compare the bound owner with the condition of outbox_identity,
// and therefore compile the statement again for every event.
func ownerWaits(c *conn, e *surehook.Event) (bool, error) {
	return c.one(`SELECT 1 FROM outbox WHERE tenant = ?1 AND owner = +?2 AND owner <> ''
		UNION ALL SELECT 1 FROM outbox WHERE tenant = ?1 AND identity = ?2 AND owner = '' AND identity <> '' LIMIT 1`, []any{e.Tenant, row.SequenceOwner(e)},
		func(*sqlite3.Stmt) error { return nil })
}

// nextSequence is the place of the owner's next event.
func nextSequence(c *conn, e *surehook.Event) (int64, error) {
	last, err := c.int64(`SELECT last FROM owners WHERE tenant = ? AND owner = ?`, e.Tenant, row.SequenceOwner(e))
	return last + 1, err
}

// keepSequence notes the place that the event has taken.
func keepSequence(c *conn, e *surehook.Event) error {
	_, err := c.exec(`INSERT INTO owners (tenant, owner, last) VALUES (?,?,?) ON CONFLICT (tenant, owner) DO UPDATE SET last = excluded.last`,
		e.Tenant, row.SequenceOwner(e), e.Sequence)
	return err
}

// keepRefused keeps an outbox event whose ID is taken as dead letters, because it was
// accepted and no caller is waiting for the refusal.
func (s *Store) keepRefused(c *conn, a *storage.Append, enc *encodedEvent, now time.Time, out *storage.Appended) error {
	kept := row.Kept(a)
	e := kept.Event
	e.Key = s.keys.take(1)
	e.Sequence = 0
	e.Alias = ""
	inserted, err := s.insertOnce(c, e, enc)
	if err != nil {
		return err
	}
	var rows []storage.Delivery
	if inserted {
		rows = row.KeptDeliveries(kept, e.Key)
	}
	// end needs no pending rows, so an inbox does not report the event as dropped.
	if err := s.end(c, rows, surehook.EventIDConflict, now, true, 0); err != nil {
		return err
	}
	out.Err = row.KeptError(kept, len(rows))
	return admin.Audit(s.adminTx(c), row.RefusedEvent(a.Event.ID, e))
}
