package sqlite

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ncruces/go-sqlite3"
	"github.com/oklog/ulid/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

var attemptInsert = newBulkInsert(`attempts (event_key, endpoint_key, number, key, id, status, code, http_status, error,
	response, created_at, duration_us, resolve_us, connect_us, tls_us, write_us, wait_us, read_us, next_due, flags, request_record, response_record)`,
	`(?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?)`)

// The guard: the row is still ours, and at the attempt that we made.
const guard = ` WHERE event_key = ? AND endpoint_key = ? AND id = ? AND owner = ? AND attempt = ?`

// Record implements storage.Queue.
func (s *Store) Record(ctx context.Context, outcomes []storage.Outcome, rules map[int64]storage.HealthRule) (storage.Recorded, error) {
	repeat := false
	// Keys are fixed before the first try, so that a repeat is seen as one.
	for i := range outcomes {
		if a := outcomes[i].Attempt; a != nil && a.Key == 0 {
			a.Key = s.keys.take(1)
		} else if a != nil {
			repeat = true
		}
	}
	var out storage.Recorded
	err := s.write(2*len(outcomes), func(c *conn) error {
		out = storage.Recorded{}
		now := s.now()
		for i := range outcomes {
			outcomes[i].Arrived = false
		}
		health := make(map[int64]*admin.Tally)
		if repeat {
			for i := range outcomes {
				if err := s.record(c, &outcomes[i], now, health, &out); err != nil {
					return err
				}
			}
		} else if err := s.recordNew(c, outcomes, s.sequences, now, health, &out); err != nil {
			return err
		}
		return s.settleHealth(c, health, admin.NewJudge(ctx, rules, now), &out)
	})
	return out, err
}

// recordNew records outcomes whose attempts cannot have been stored before. It
// handles each run of plain successes in bulk, and the other outcomes in order. A success
// unparks the next row of its sequence only at the endpoints in sequenced.
func (s *Store) recordNew(c *conn, outcomes []storage.Outcome, sequenced map[int64]bool, now time.Time, health map[int64]*admin.Tally, out *storage.Recorded) error {
	start := 0
	for i := range outcomes {
		o := &outcomes[i]
		if o.Decision == surehook.DecisionComplete && o.Delivery.FirstAttempt == 1 && !sequenced[o.Delivery.EndpointKey] {
			continue
		}
		if err := s.recordSuccesses(c, outcomes[start:i], health); err != nil {
			return err
		}
		if err := s.record(c, o, now, health, out); err != nil {
			return err
		}
		start = i + 1
	}
	return s.recordSuccesses(c, outcomes[start:], health)
}

// recordSuccesses finishes deliveries that are not replayed, and unparks nothing.
func (s *Store) recordSuccesses(c *conn, outcomes []storage.Outcome, health map[int64]*admin.Tally) error {
	attempts := make([]*surehook.Attempt, len(outcomes))
	for i := range outcomes {
		o := &outcomes[i]
		removed, err := s.finish(c, &o.Delivery)
		if err == nil && removed == 0 {
			err = s.settleCancellation(c, o)
		}
		if err != nil {
			return err
		}
		o.Arrived, o.Attempt.Late, o.Attempt.NextDue = removed == 1, false, time.Time{}
		attempts[i] = o.Attempt
		tally(health, o)
	}
	// Inserting in primary key order avoids most B-tree searches.
	slices.SortFunc(attempts, func(a, b *surehook.Attempt) int {
		return cmp.Or(cmp.Compare(a.EventKey, b.EventKey), cmp.Compare(a.EndpointKey, b.EndpointKey))
	})
	_, err := attemptInsert.run(c, len(attempts), func(h *hot, i int) { bindAttempt(h, attempts[i]) })
	return err
}

func newAttemptID(now time.Time) string {
	return "dlv_" + ulid.MustNew(ulid.Timestamp(now), ulid.DefaultEntropy()).String()
}

// record moves one row and keeps its attempt.
func (s *Store) record(c *conn, o *storage.Outcome, now time.Time, health map[int64]*admin.Tally, out *storage.Recorded) error {
	d, a := &o.Delivery, o.Attempt
	order, err := s.orderOf(c, d.EventKey, d.EndpointKey)
	if err != nil {
		return err
	}
	var due time.Time
	var hit int64 // rows that moved
	switch o.Decision {
	case surehook.DecisionRelease:
		hit, err = c.exec(`UPDATE pending SET owner = NULL`+guard, d.EventKey, d.EndpointKey, d.ID, d.Epoch, d.Attempt)
	case surehook.DecisionComplete:
		hit, err = s.finish(c, d)
		if o.Arrived = hit == 1; err == nil && o.Arrived && d.FirstAttempt > 1 {
			o.Arrived, err = neverSucceeded(c, d)
		}
	case surehook.DecisionRetry:
		due = now.Add(o.Wait)
		hit, err = c.exec(`UPDATE pending SET owner = NULL, attempt = attempt + 1, first_attempt = first_attempt + ?, lost = 0, due = ?`+guard,
			o.Extra, due, d.EventKey, d.EndpointKey, d.ID, d.Epoch, d.Attempt)
	case surehook.DecisionFail, surehook.DecisionSkip: // rows in an inbox have no owner
		hit, err = c.exec(`DELETE FROM pending WHERE event_key = ? AND endpoint_key = ? AND id = ? AND (owner = ? OR inbox IS NOT NULL) AND attempt = ?`,
			d.EventKey, d.EndpointKey, d.ID, d.Epoch, d.Attempt)
		o.Skipped = hit == 1 && o.Decision == surehook.DecisionSkip
		if err == nil && hit == 1 && o.Decision == surehook.DecisionFail {
			err = s.bury(c, d, a.Code, a.HTTPStatus, a.Number, now)
		}
	case surehook.DecisionRecordOnly:
	default:
		err = fmt.Errorf("unknown decision %d", o.Decision)
	}
	if err == nil && hit == 0 && o.Decision != surehook.DecisionRecordOnly {
		err = s.settleCancellation(c, o)
	}
	if err == nil && hit == 1 && order != 0 {
		err = unpark(c, row.Sequences{{Endpoint: d.EndpointKey, Order: order}}, now, 1)
	}
	if err != nil || o.Decision == surehook.DecisionRelease || o.Decision == surehook.DecisionSkip {
		return err
	}
	late := hit == 0 && (o.Decision == surehook.DecisionRetry || o.Decision == surehook.DecisionFail)
	return s.keep(c, o, late, due, health, out)
}

// finish removes the row by its id alone: a success counts whoever holds the
// lease. A dead letter of the delivery goes too.
func (s *Store) finish(c *conn, d *storage.Delivery) (int64, error) {
	h, err := c.hot(`DELETE FROM pending WHERE event_key = ? AND endpoint_key = ? AND id = ?`)
	if err != nil {
		return 0, err
	}
	h.num(1, d.EventKey)
	h.num(2, d.EndpointKey)
	h.num(3, d.ID)
	n, err := h.run()
	if err != nil || (n == 1 && d.FirstAttempt == 1) {
		return n, err
	}
	_, err = c.exec(`DELETE FROM dead_letters WHERE event_key = ? AND endpoint_key = ? AND pending_id = ?`, d.EventKey, d.EndpointKey, d.ID)
	return n, err
}

// neverSucceeded tells whether a delivery that was replayed has no success yet.
func neverSucceeded(c *conn, d *storage.Delivery) (bool, error) {
	n, err := c.int64(`SELECT EXISTS (SELECT 1 FROM attempts WHERE event_key = ? AND endpoint_key = ? AND status = 1 AND flags & 2 = 0)`, d.EventKey, d.EndpointKey)
	return n == 0, err
}

func (s *Store) bury(c *conn, d *storage.Delivery, code surehook.Code, status, attempts int, now time.Time) error {
	_, err := c.exec(`INSERT INTO dead_letters (key, event_key, endpoint_key, pending_id, code, http_status, attempts, created_at)
		VALUES (?,?,?,?,?,?,?,?) ON CONFLICT DO NOTHING`,
		s.keys.take(1), d.EventKey, d.EndpointKey, d.ID, string(code), status, attempts, now)
	return err
}

// keep stores the attempt. Only one that wasn't there yet counts for health.
func (s *Store) keep(c *conn, o *storage.Outcome, late bool, due time.Time, health map[int64]*admin.Tally, out *storage.Recorded) error {
	a := o.Attempt
	a.Late, a.NextDue = late, due
	if late {
		a.NextDue = time.Time{}
	}
	n, err := s.insertAttempt(c, a)
	if err != nil || n == 0 {
		return err
	}
	if late {
		out.Late++
	}
	tally(health, o)
	return nil
}

// tally counts a newly stored attempt towards its endpoint's health.
func tally(health map[int64]*admin.Tally, o *storage.Outcome) {
	a := o.Attempt
	if a.Test {
		return
	}
	t := health[a.EndpointKey]
	if t == nil {
		t = &admin.Tally{}
		health[a.EndpointKey] = t
	}
	t.Add(o)
}

func (s *Store) insertAttempt(c *conn, a *surehook.Attempt) (int64, error) {
	return attemptInsert.run(c, 1, func(h *hot, _ int) { bindAttempt(h, a) })
}

func bindAttempt(h *hot, a *surehook.Attempt) {
	id, err := ulid.ParseStrict(strings.TrimPrefix(a.ID, "dlv_"))
	if err != nil {
		h.err = fmt.Errorf("attempt id: %w", err)
		return
	}
	flags := 0
	if a.Late {
		flags |= row.Late
	}
	if a.Test {
		flags |= row.Test
	}
	h.num(1, a.EventKey)
	h.num(2, a.EndpointKey)
	h.num(3, int64(a.Number))
	h.num(4, a.Key)
	h.blob(5, id[:])
	h.num(6, int64(slices.Index(row.Statuses, a.Status)))
	h.text(7, string(a.Code))
	h.num(8, int64(a.HTTPStatus))
	h.text(9, a.Error)
	h.blob(10, a.Response)
	h.time(11, a.CreatedAt)
	h.micros(12, a.Duration)
	h.micros(13, a.Phases.Resolve)
	h.micros(14, a.Phases.Connect)
	h.micros(15, a.Phases.TLS)
	h.micros(16, a.Phases.Write)
	h.micros(17, a.Phases.Wait)
	h.micros(18, a.Phases.Read)
	h.time(19, a.NextDue)
	h.num(20, int64(flags))
	h.blob(21, a.RequestRecord)
	h.blob(22, a.ResponseRecord)
}

// settleHealth updates each endpoint once, in key order, and only on change.
func (s *Store) settleHealth(c *conn, health map[int64]*admin.Tally, judge admin.Judge, out *storage.Recorded) error {
	keys := make([]int64, 0, len(health))
	for k := range health {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	for _, k := range keys {
		if err := s.settleOne(c, k, health[k], judge, out); err != nil {
			return err
		}
	}
	return admin.EmitOutcomes(s.adminTx(c), health)
}

func (s *Store) settleOne(c *conn, key int64, t *admin.Tally, judge admin.Judge, out *storage.Recorded) error {
	st := admin.Standing{Key: key}
	found, err := c.one(`SELECT version, enabled, consecutive_failures, first_failure_at, last_failure_at, last_success_at, reported_failing, expression_failures,
		excluded_failure_ms, `+admin.TracksSuccessesSQL+` FROM endpoints WHERE key = ? AND deleted = 0`, []any{key}, func(r *sqlite3.Stmt) error {
		st.Version = r.ColumnInt64(0)
		st.Enabled = r.ColumnBool(1)
		st.Failing = r.ColumnBool(6)
		st.ExcludedMS = r.ColumnInt64(8)
		st.TracksSuccesses = r.ColumnBool(9)
		st.Health = surehook.Health{ConsecutiveFailures: r.ColumnInt(2), FirstFailureAt: at(r.ColumnInt64(3)),
			LastFailureAt: at(r.ColumnInt64(4)), LastSuccessAt: at(r.ColumnInt64(5)), ExpressionFailures: r.ColumnInt(7)}
		return nil
	})
	if err != nil || !found {
		return err
	}
	v, err := judge.Decide(s.adminTx(c), st, t)
	if err != nil {
		return err
	}
	if v.Changed {
		h := v.Health
		if _, err := c.exec(`UPDATE endpoints SET consecutive_failures = ?, first_failure_at = ?, last_failure_at = ?, last_success_at = ?, reported_failing = ?,
			expression_failures = ?, excluded_failure_ms = ? WHERE key = ?`,
			h.ConsecutiveFailures, h.FirstFailureAt, h.LastFailureAt, h.LastSuccessAt, v.Failing, h.ExpressionFailures, v.ExcludedMS, key); err != nil {
			return err
		}
	}
	return v.Apply(s.adminTx(c), out)
}
