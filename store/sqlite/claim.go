package sqlite

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// suspectRetry is the time until an endpoint whose suspects wait for another
// one to come back should look again.
const suspectRetry = time.Second

const (
	nextSuspect = `SELECT due FROM pending WHERE lost >= 3 AND owner IS NULL AND endpoint_key = ?1 AND lost >= ?2 ORDER BY due LIMIT 1`
	heldSuspect = `SELECT EXISTS (SELECT 1 FROM pending WHERE lost >= 3 AND owner = ? AND lost >= ?)`
)

var classIndexes = [...]string{storage.FirstAttempts: "pending_first", storage.Retries: "pending_retry", storage.AnyClass: "pending_due"}

// eligibleRows returns the FROM and WHERE clauses for the rows of a class at endpoint
// ?1, except those with ?2 or more crashes that are not yet to be given up.
func eligibleRows(class storage.Class, join string) string {
	return ` FROM pending p INDEXED BY ` + classIndexes[class] + join +
		` WHERE endpoint_key = ?1 AND p.` + row.ClassCondition(class) + ` AND (lost < ?2 OR lost >= 8)`
}

// dueRows returns the clauses from FROM to LIMIT, and their arguments, for the rows that a
// selection would take. The caller's own parameters start at ?6.
func dueRows(q *claimScope, sel storage.ClaimSelection, join string) (string, []any) {
	from := eligibleRows(sel.Class, join) + ` AND ?5 = 0`
	if sel.Event != 0 {
		from = ` FROM pending p` + join + ` WHERE p.event_key = ?5 AND endpoint_key = ?1 AND +p.owner IS NULL AND (lost < ?2 OR lost >= 8)`
	}
	return from + ` AND due <= ?3` + row.ClaimOrder(sel) + ` LIMIT ?4`, []any{q.endpoint, q.skipFrom(), q.now, sel.Limit, sel.Event}
}

// claimScope is the state that the selections of one claim share.
type claimScope struct {
	endpoint int64
	now      time.Time
	crashes  storage.CrashPolicy
	held     bool // this epoch holds an isolated delivery
}

func (q *claimScope) skipFrom() int { return q.crashes.SkipFrom(q.held) }

// errEnough ends a query that has given what was wanted.
var errEnough = errors.New("enough")

// Claim implements storage.Queue.
func (s *Store) Claim(_ context.Context, r storage.ClaimRequest) ([]storage.Claim, error) {
	out, rows := make([]storage.Claim, len(r.Selections)), 0
	for _, sel := range r.Selections {
		rows += sel.Limit
	}
	err := s.write(rows, func(c *conn) error {
		clear(out)
		version, ordered := int64(0), false
		if _, err := c.one(`SELECT version, ordered FROM endpoints WHERE key = ? AND enabled = 1 AND deleted = 0`, []any{r.Endpoint}, func(st *sqlite3.Stmt) error {
			version, ordered = st.ColumnInt64(0), st.ColumnBool(1)
			return nil
		}); err != nil || version == 0 {
			return err
		}
		held, err := c.int64(heldSuspect, s.epoch.Load(), r.Crashes.IsolateFrom)
		if err != nil {
			return err
		}
		q := &claimScope{endpoint: r.Endpoint, now: s.now(), crashes: r.Crashes, held: held == 1}
		for i, sel := range r.Selections {
			out[i].Version = version
			take := s.claim
			if ordered {
				take = s.claimOrdered
			}
			if err := take(c, q, sel, &out[i]); err != nil {
				return err
			}
		}
		for i, sel := range r.Selections {
			if err := claimNext(c, q, sel.Class, &out[i]); err != nil {
				return err
			}
		}
		return nil
	})
	return out, err
}

// claimNext says when the endpoint should ask again. While a suspect is held,
// the others that are due count as due in a moment: only they wait for it.
func claimNext(c *conn, q *claimScope, class storage.Class, out *storage.Claim) error {
	now := q.now
	first := func(sql string) (due time.Time, err error) {
		_, err = c.one(sql, []any{q.endpoint, q.skipFrom()}, func(st *sqlite3.Stmt) error {
			if ms := st.ColumnInt64(0); ms < row.Parked {
				due = at(ms)
			}
			return nil
		})
		return due, err
	}
	var err error
	if out.Next, err = first(`SELECT due` + eligibleRows(class, "") + ` ORDER BY due LIMIT 1`); err != nil {
		return err
	}
	out.More = !out.Next.IsZero() && !out.Next.After(now)
	if q.skipFrom() == storage.MaxCrashes || out.More {
		return nil
	}
	suspect, err := first(nextSuspect)
	if err != nil || suspect.IsZero() {
		return err
	}
	if !suspect.After(now) {
		suspect = now.Add(suspectRetry)
	}
	if out.Next.IsZero() || suspect.Before(out.Next) {
		out.Next = suspect
	}
	return nil
}

// claimedColumns are the columns of a claimed row p and its event e.
const claimedColumns = `p.event_key, p.id, p.attempt, p.first_attempt, p.due, p.lost, ` + eventColumns + `, ` + eventData +
	`, p.manual_attempt > p.attempt, p.last_attempt > p.attempt`

func scanClaimedDelivery(st *sqlite3.Stmt, endpoint, epoch int64) storage.Delivery {
	return storage.Delivery{EventKey: st.ColumnInt64(0), EndpointKey: endpoint, ID: st.ColumnInt64(1), Epoch: epoch,
		Attempt: st.ColumnInt(2), FirstAttempt: st.ColumnInt(3), Due: at(st.ColumnInt64(4)), Lost: st.ColumnInt(5),
		Manual: st.ColumnBool(eventColumnCount + 8), Last: st.ColumnBool(eventColumnCount + 9)}
}

// scanClaimedEvent returns an erased event if the event's row is missing.
func scanClaimedEvent(st *sqlite3.Stmt) *surehook.Event {
	e := scanEventData(st, 6)
	e.Key = st.ColumnInt64(0)
	return e
}

func (s *Store) claim(c *conn, q *claimScope, sel storage.ClaimSelection, out *storage.Claim) error {
	endpoint, now := q.endpoint, q.now
	var crashed []storage.Delivery
	epoch, size, full := s.epoch.Load(), 0, false
	rows, args := dueRows(q, sel, ` LEFT JOIN events e ON e.key = p.event_key`)
	err := c.each(`SELECT `+claimedColumns+rows, args, func(st *sqlite3.Stmt) error {
		d := scanClaimedDelivery(st, endpoint, epoch)
		switch {
		case full:
			return errEnough
		case d.Lost >= storage.MaxCrashes:
			crashed = append(crashed, d)
			return nil
		case d.Lost >= q.crashes.IsolateFrom && len(out.Rows) > 0:
			return errEnough
		}
		e := scanClaimedEvent(st)
		out.Rows = append(out.Rows, storage.Claimed{Delivery: d, Event: e})
		size += e.Size()
		isolated := d.Lost >= q.crashes.IsolateFrom
		full, q.held = size >= sel.MaxBytes || isolated, q.held || isolated
		return nil
	})
	if err != nil && !errors.Is(err, errEnough) {
		return err
	}
	for i := range out.Rows {
		d := &out.Rows[i].Delivery
		if _, err := c.exec(`UPDATE pending SET owner = ? WHERE event_key = ? AND endpoint_key = ?`, epoch, d.EventKey, endpoint); err != nil {
			return err
		}
	}
	return s.end(c, crashed, surehook.Crashed, now, true, 1)
}

// end removes free rows; with letters each leaves a dead letter, and an attempt
// that tells why no request was made. Of the rows that waited for them, about as
// many as more come due: of each sequence one at least.
func (s *Store) end(c *conn, rows []storage.Delivery, code surehook.Code, now time.Time, letters bool, more int) error {
	names, err := admin.ExpiredNames(s.adminTx(c), rows, code)
	if err != nil {
		return err
	}
	if err := admin.NoteEnded(s.adminTx(c), rows, code, letters); err != nil {
		return err
	}
	var orders row.Sequences
	for i := range rows {
		d := &rows[i]
		order, err := s.orderOf(c, d.EventKey, d.EndpointKey)
		if err != nil {
			return err
		}
		orders.Add(d.EndpointKey, order)
		if err := dropping(c, d); err != nil {
			return err
		}
		if _, err := c.exec(`DELETE FROM pending WHERE event_key = ? AND endpoint_key = ? AND owner IS NULL`, d.EventKey, d.EndpointKey); err != nil {
			return err
		}
		if !letters {
			continue
		}
		a := surehook.Attempt{Key: s.keys.take(1), ID: newAttemptID(now), EventKey: d.EventKey, EndpointKey: d.EndpointKey, Number: d.Attempt + 1,
			Status: surehook.AttemptDead, Code: code, CreatedAt: now, ResponseRecord: names[d.EventKey]}
		if _, err := s.insertAttempt(c, &a); err != nil {
			return err
		}
		if err := s.bury(c, d, code, 0, a.Number, now); err != nil {
			return err
		}
	}
	return unpark(c, orders, now, more)
}

// EndDeliveries implements storage.Queue.
func (s *Store) EndDeliveries(ctx context.Context, r storage.EndRequest) (storage.Ended, error) {
	var ended []storage.Delivery
	err := s.write(r.Limit, func(c *conn) error {
		ended = nil
		// It may have been enabled again since the caller looked.
		if live, err := c.int64(`SELECT count(*) FROM endpoints WHERE key = ? AND enabled = 1 AND deleted = 0`, r.Endpoint); err != nil || live > 0 {
			return err
		}
		now, before := s.now(), int64(math.MaxInt64)
		if r.DueOnly {
			before = millis(now)
		}
		var err error
		ended, err = admin.EndDue(s.adminTx(c), r.Endpoint, before, r.Limit, func(rows []storage.Delivery, more int) error {
			if err := s.end(c, rows, r.Code, now, !r.Discard, more); err != nil || !r.Discard {
				return err
			}
			return addCancellations(c, rows, now)
		})
		return err
	})
	if err != nil {
		return storage.Ended{}, err
	}
	return admin.CountEnded(ctx, adminDB{s}, ended, r.CountTypes), nil
}

// heldSQL finds the endpoints that are paused, whose tenants or partners are suspended, or whose new
// URLs have passed no test yet. While the installation is paused, it finds all.
const heldSQL = `SELECT e.key FROM partners p CROSS JOIN endpoints e ON e.tenant = '' AND e.partner = p.id AND e.deleted = 0 WHERE p.suspended = 1 AND e.enabled = 1
	UNION ALL SELECT e.key FROM partners p CROSS JOIN tenants t ON t.partner = p.id AND t.partner <> '' CROSS JOIN endpoints e ON e.tenant = t.id AND e.deleted = 0
	WHERE p.suspended = 1 AND e.enabled = 1
	UNION ALL SELECT e.key FROM tenants t CROSS JOIN endpoints e ON e.tenant = t.id AND e.deleted = 0 WHERE t.status = 'suspended' AND e.enabled = 1
	UNION ALL SELECT e.key FROM endpoints e WHERE e.limits LIKE '%"paused":true%' AND e.deleted = 0 AND e.enabled = 1
	UNION ALL SELECT e.key FROM endpoints e WHERE e.enabled = 0 AND e.disabled_reason = 'url_changed' AND e.deleted = 0
	UNION ALL SELECT e.key FROM settings s CROSS JOIN endpoints e WHERE s.name = '` + admin.PauseSetting + `'`

// PendingCount implements storage.Backlog.
func (s *Store) PendingCount(ctx context.Context) (storage.PendingCount, error) {
	const ready = `owner IS NULL AND due <= ?1`
	var n storage.PendingCount
	err := s.read(ctx, func(c *conn) error {
		// SQLite takes the snapshot at a transaction's first query, so this one runs before the clock is read.
		// Otherwise a row that became due between the reading and the snapshot would count as waiting.
		if _, err := c.int64(`SELECT 1 FROM counters LIMIT 1`); err != nil {
			return err
		}
		_, err := c.one(`SELECT count(*) FILTER (WHERE owner IS NULL), count(owner), count(*) FILTER (WHERE `+ready+` AND endpoint_key NOT IN (`+heldSQL+`)),
			count(*) FILTER (WHERE (`+ready+` OR `+row.AwaitsTurn+`) AND endpoint_key IN (`+heldSQL+`)),
			ifnull(min(due) FILTER (WHERE `+ready+` AND endpoint_key NOT IN (`+heldSQL+`)), 0) FROM pending`,
			[]any{s.now()}, func(st *sqlite3.Stmt) error {
				free, due, held := st.ColumnInt64(0), st.ColumnInt64(2), st.ColumnInt64(3)
				n = storage.PendingCount{Owned: st.ColumnInt64(1), Due: due, Waiting: free - due - held, Held: held, OldestDue: at(st.ColumnInt64(4))}
				return nil
			})
		return err
	})
	return n, err
}
