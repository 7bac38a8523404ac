package sqlite

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

const (
	insertEvent = `INSERT INTO events (key, tenant, id, type, identity, owner, sequence, subjects,
		occurred_at, created_at, trace, about, partner, alias, api_version, hash, data, message, request_key, original_size, deliver_at, headers, webhook_ids)
		VALUES (?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?) ON CONFLICT DO NOTHING`

	// A tenant's event with an id is in one of two indexes.
	eventKeyByID = `SELECT key FROM events WHERE id = ?1 AND tenant = ?2 AND alias = ''
		UNION ALL SELECT key FROM events WHERE id = ?1 AND tenant = ?2 AND alias <> ''`
)

var pendingInsert = newBulkInsert(`pending (event_key, endpoint_key, id, owner, attempt, first_attempt, due, order_key, sequence)`,
	`(?,?,?,?,0,1,?,?,?)`)

// Append implements storage.Appender.
func (s *Store) Append(_ context.Context, r storage.AppendRequest) ([]storage.Appended, error) {
	version, items := r.Version, r.Items
	if err := s.space.check(); err != nil {
		return nil, err
	}
	encoded := make([]encodedEvent, len(items))
	weight := 0
	for i := range items {
		var err error
		if encoded[i], err = encodeEvent(items[i].Event); err != nil {
			return nil, wrap(err)
		}
		weight += 1 + len(items[i].Targets) + items[i].Event.Size()/bytesPerWeight
	}
	out := make([]storage.Appended, len(items))
	changed := false
	run := func(careful bool) error {
		return s.writeEvents(weight, func(c *conn) error {
			// Outside a transaction of ours nobody changes it: the writer is one. It
			// is no error here, so that the others in the transaction don't suffer.
			var err error
			if changed, err = s.outdated(c, version, items); err != nil {
				return err
			}
			if changed {
				return nil
			}
			return s.appendAll(c, items, encoded, out, careful)
		})
	}
	err := run(false)
	if err != nil && !storeIsGone(err) {
		err = run(true)
	}
	switch {
	case err != nil:
		return nil, err
	case changed:
		return nil, storage.ErrConfigChanged
	}
	return out, nil
}

// appendAll stores the events. When careful, one that the store can't take is
// refused alone.
func (s *Store) appendAll(c *conn, items []storage.Append, encoded []encodedEvent, out []storage.Appended, careful bool) error {
	now := s.now()
	for i := range items {
		put := func() error {
			out[i] = storage.Appended{}
			return s.append(c, &items[i], &encoded[i], now, &out[i])
		}
		if !careful {
			if err := put(); err != nil {
				return err
			}
			continue
		}
		if err := s.insertStaged(c); err != nil {
			return err
		}
		refused, err := c.savepoint(func() error {
			defer c.discardStaged()
			if err := put(); err != nil {
				return err
			}
			return s.insertStaged(c)
		})
		if err != nil {
			return err
		}
		if refused != nil {
			s.log.Error("cannot store an event", "event_id", items[i].Event.ID, "error", refused)
			out[i] = storage.Appended{Err: wrap(refused)}
		}
	}
	return nil
}

// append stores one event. An event that is refused alone sets out.Err and
// leaves nothing behind.
func (s *Store) append(c *conn, a *storage.Append, enc *encodedEvent, now time.Time, out *storage.Appended) error {
	e := a.Event
	if e.Message != nil {
		return s.appendMessage(c, a, enc, now, out)
	}
	if a.Outbox != 0 {
		if n, err := c.exec(`DELETE FROM outbox WHERE id = ?`, a.Outbox); err != nil || n == 0 {
			out.Duplicate = true // another fan-out took it
			return err
		}
	}
	if row.SequenceOwner(e) != "" && a.Outbox == 0 && e.Failure == "" {
		switch waits, err := ownerWaits(c, e); {
		case err != nil:
			return err
		case waits:
			return s.enqueue(c, storage.OutboxEvent{Event: e}, enc.hash[:], out)
		}
	}
	inserted, err := s.insert(c, e, enc, now)
	if err != nil {
		return err
	}
	if !inserted {
		if _, err := duplicate(c, e, enc.hash[:], out); err != nil || out.Err == nil || a.Outbox == 0 {
			return err
		}
		return s.keepRefused(c, a, enc, now, out)
	}
	out.EventKey = e.Key
	if len(a.Failed) > 0 {
		return s.end(c, row.FailedDeliveries(a, e.Key), e.Failure, now, true, 0)
	}
	return s.stageTargets(c, e, a.Targets, now, out)
}

// putTargets makes the pending rows of an event, for those of the sentinels among
// the targets whose event it is.
func (s *Store) putTargets(c *conn, e *surehook.Event, targets []storage.Target, now time.Time, out *storage.Appended) error {
	defer c.discardStaged()
	if err := s.stageTargets(c, e, targets, now, out); err != nil {
		return err
	}
	return s.insertStaged(c)
}

// stageTargets is putTargets, but leaves the rows to a later insertStaged.
func (s *Store) stageTargets(c *conn, e *surehook.Event, targets []storage.Target, now time.Time, out *storage.Appended) error {
	if len(targets) == 0 {
		return nil
	}
	out.Deliveries = make([]storage.Delivery, len(targets))
	first := s.keys.take(len(targets))
	for i := range targets {
		t := &targets[i]
		if t.Match.Sentinel {
			if err := s.insertStaged(c); err != nil { // see reads the pending table
				return err
			}
			mine, ended, err := see(c, e, t, now)
			if err != nil {
				return err
			}
			if ended {
				out.Ended = append(out.Ended, t.EndpointKey)
			}
			if !mine {
				continue
			}
		}
		d := storage.Delivery{ID: first + int64(i), EventKey: e.Key, EndpointKey: t.EndpointKey, FirstAttempt: 1, Due: e.DueAt(now)}
		if t.Owned {
			d.Epoch = s.epoch.Load()
		}
		r := pendingRow{Delivery: d, order: row.SequenceOf(e, *t).Order}
		if r.order != 0 {
			r.sequence = e.Sequence
			if err := placeInSequence(c, &r); err != nil {
				return err
			}
		}
		c.staged = append(c.staged, r)
		out.Deliveries[i] = r.Delivery
	}
	return nil
}

// insert stores the event unless its id is taken.
func (s *Store) insert(c *conn, e *surehook.Event, enc *encodedEvent, now time.Time) (bool, error) {
	// Taken anew at each run: keys ascend in the order of acceptance.
	e.Key, e.CreatedAt, e.Sequence, e.Alias = s.keys.take(1), now, 0, ""
	if row.SequenceOwner(e) == "" {
		return s.insertOnce(c, e, enc)
	}
	next, err := nextSequence(c, e)
	if err != nil {
		return false, err
	}
	e.Sequence = next
	inserted, err := s.insertOnce(c, e, enc)
	if err != nil || !inserted {
		e.Sequence = 0 // an event that is there already takes none
		return false, err
	}
	return true, keepSequence(c, e)
}

// insertOnce stores the event unless its tenant has one with its id. Where another
// tenant has, it gets an alias.
func (s *Store) insertOnce(c *conn, e *surehook.Event, enc *encodedEvent) (bool, error) {
	// Where the event that had its id first is gone, its alias alone tells of it.
	if s.aliased.Load() {
		if mine, err := hasEvent(c, e); err != nil || mine {
			return false, err
		}
	}
	inserted, err := insertEventRow(c, e, enc)
	if err != nil || inserted {
		return inserted, err
	}
	if mine, err := hasEvent(c, e); err != nil || mine {
		return false, err
	}
	e.Alias = row.Alias(e.ID)
	s.aliased.Store(true)
	inserted, err = insertEventRow(c, e, enc)
	if err == nil && !inserted {
		err = fmt.Errorf("event %s was not inserted", e.ID)
	}
	return inserted, err
}

func hasEvent(c *conn, e *surehook.Event) (bool, error) {
	return c.one(eventKeyByID, []any{e.ID, e.Tenant}, func(*sqlite3.Stmt) error { return nil })
}

func insertEventRow(c *conn, e *surehook.Event, enc *encodedEvent) (bool, error) {
	h, err := c.hot(insertEvent)
	if err != nil {
		return false, err
	}
	h.num(1, e.Key)
	h.text(2, e.Tenant)
	h.text(3, e.ID)
	h.text(4, e.Type)
	h.text(5, e.Identity)
	h.text(6, row.Owner(e))
	h.num(7, e.Sequence)
	h.text(8, row.List(e.Subjects))
	h.time(9, e.OccurredAt)
	h.time(10, e.CreatedAt)
	h.text(11, e.Trace)
	h.text(12, e.About)
	h.text(13, e.Partner)
	h.text(14, e.Alias)
	h.text(15, e.APIVersion)
	h.blob(16, enc.hash[:])
	h.blob(17, enc.Data)
	message, requestKey := row.Message(e.Message)
	h.text(18, message)
	h.text(19, requestKey)
	h.num(20, int64(enc.OriginalSize))
	h.time(21, e.DeliverAt)
	h.text(22, enc.headers)
	h.text(23, row.WebhookIDs(e))
	n, err := h.run()
	return n == 1, err
}

func (s *Store) bindPending(h *hot, d *pendingRow) {
	h.num(1, d.EventKey)
	h.num(2, d.EndpointKey)
	h.num(3, d.ID)
	if d.Epoch != 0 {
		h.num(4, d.Epoch)
	} else {
		h.null(4)
	}
	if d.parked {
		h.num(5, row.Parked)
	} else {
		h.time(5, d.Due)
	}
	if d.order != 0 {
		s.sequenced(d.EndpointKey)
		h.num(6, d.order)
	} else {
		h.null(6)
	}
	h.num(7, d.sequence)
}

// duplicate looks for an event with this one's id, and answers: the same content
// is the same event, other content is refused.
func duplicate(c *conn, e *surehook.Event, hash []byte, out *storage.Appended) (found bool, err error) {
	return c.one(`SELECT key, hash FROM events WHERE key IN (`+eventKeyByID+`)`, []any{e.ID, e.Tenant}, func(st *sqlite3.Stmt) error {
		out.EventKey = st.ColumnInt64(0)
		if out.Duplicate = bytes.Equal(st.ColumnRawBlob(1), hash); !out.Duplicate {
			out.Err = errTaken()
		}
		return nil
	})
}

func errTaken() error {
	return surehook.Errorf(surehook.Conflict, "an event with this ID already exists with different content")
}
