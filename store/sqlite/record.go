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
func (s *Store) Record(ctx context.Context, req storage.RecordRequest) (storage.Recorded, error) {
	if err := s.ends.FillOrigins(context.WithoutCancel(ctx), adminDB{s}, req.Outcomes); err != nil {
		return storage.Recorded{}, err
	}
	var out storage.Recorded
	err := s.write(2*len(req.Outcomes), func(c *conn) error {
		repeat, err := s.giveKeys(c, req.Outcomes)
		if err != nil {
			return err
		}
		r := s.newRecording(c, req.Outcomes)
		if repeat {
			for i := range req.Outcomes {
				if err := r.record(i); err != nil {
					return err
				}
			}
		} else if err := r.recordNew(s.sequences); err != nil {
			return err
		}
		out = r.out
		return s.settleHealth(c, r.health, admin.NewJudge(req, r.now), &out)
	})
	return out, err
}

// giveKeys gives a new key to each attempt that is not stored yet, and reports whether any is stored.
// Keys are taken inside the transaction, so that FollowAttempts sees them commit in order.
func (s *Store) giveKeys(c *conn, outcomes []storage.Outcome) (repeat bool, err error) {
	for i := range outcomes {
		a := outcomes[i].Attempt
		if a == nil {
			continue
		}
		var stored int64
		if a.Key != 0 {
			stored, err = c.int64(`SELECT count(*) FROM attempts WHERE event_key = ? AND endpoint_key = ? AND number = ? AND key = ?`,
				a.EventKey, a.EndpointKey, a.Number, a.Key)
			if err != nil {
				return false, err
			}
		}
		if stored == 0 {
			a.Key = s.keys.take(1)
		}
		repeat = repeat || stored > 0
	}
	return repeat, nil
}

// recording is one transaction's work on a batch of outcomes.
type recording struct {
	s        *Store
	c        *conn
	now      time.Time
	outcomes []storage.Outcome
	health   admin.Tallies
	out      storage.Recorded
}

func (s *Store) newRecording(c *conn, outcomes []storage.Outcome) *recording {
	return &recording{s: s, c: c, now: s.now(), outcomes: outcomes, health: make(admin.Tallies),
		out: storage.Recorded{Effects: make([]storage.Effect, len(outcomes))}}
}

// recordNew records outcomes whose attempts cannot have been stored before. It
// handles each run of plain successes in bulk, and the other outcomes in order. A success
// unparks the next row of its sequence only at the endpoints in sequenced.
func (r *recording) recordNew(sequenced map[int64]bool) error {
	start := 0
	for i := range r.outcomes {
		o := &r.outcomes[i]
		if o.Decision == surehook.DecisionComplete && o.Delivery.FirstAttempt == 1 && !sequenced[o.Delivery.EndpointKey] {
			continue
		}
		if err := r.recordSuccesses(start, i); err != nil {
			return err
		}
		if err := r.record(i); err != nil {
			return err
		}
		start = i + 1
	}
	return r.recordSuccesses(start, len(r.outcomes))
}

// recordSuccesses finishes the deliveries from start up to end, which are not replayed. It unparks nothing.
func (r *recording) recordSuccesses(start, end int) error {
	attempts := make([]*surehook.Attempt, 0, end-start)
	for i := start; i < end; i++ {
		o := &r.outcomes[i]
		removed, err := finish(r.c, &o.Delivery)
		if err != nil {
			return err
		}
		if _, err := r.apply(i, removed == 1, time.Time{}); err != nil {
			return err
		}
		attempts = append(attempts, o.Attempt)
		r.health.Count(o, &r.out)
	}
	// Inserting in primary key order avoids most B-tree searches.
	slices.SortFunc(attempts, func(a, b *surehook.Attempt) int {
		return cmp.Or(cmp.Compare(a.EventKey, b.EventKey), cmp.Compare(a.EndpointKey, b.EndpointKey))
	})
	_, err := attemptInsert.run(r.c, len(attempts), func(h *hot, i int) { bindAttempt(h, attempts[i]) })
	return err
}

func newAttemptID(now time.Time) string {
	return "dlv_" + ulid.MustNew(ulid.Timestamp(now), ulid.DefaultEntropy()).String()
}

// record changes one outcome's row, and stores its attempt. Only a new attempt counts for health.
func (r *recording) record(i int) error {
	o := &r.outcomes[i]
	order, err := r.s.orderOf(r.c, o.Delivery.EventKey, o.Delivery.EndpointKey)
	if err != nil {
		return err
	}
	changed, due, err := r.changeRow(o)
	if err != nil {
		return err
	}
	effects, err := r.apply(i, changed == 1, due)
	if err == nil && changed == 1 && order != 0 {
		err = unpark(r.c, row.Sequences{{Endpoint: o.Delivery.EndpointKey, Order: order}}, r.now, 1)
	}
	if err != nil || !effects.KeepAttempt {
		return err
	}
	inserted, err := r.s.insertAttempt(r.c, o.Attempt)
	if inserted == 1 {
		r.health.Count(o, &r.out)
	}
	return err
}

// changeRow updates or deletes an outcome's pending row. due is the time of a retry.
func (r *recording) changeRow(o *storage.Outcome) (changed int64, due time.Time, err error) {
	c, d := r.c, &o.Delivery
	switch o.Decision {
	case surehook.DecisionRelease:
		changed, err = c.exec(`UPDATE pending SET owner = NULL`+guard, d.EventKey, d.EndpointKey, d.ID, d.Epoch, d.Attempt)
	case surehook.DecisionComplete:
		changed, err = finish(c, d)
	case surehook.DecisionRetry:
		due = r.now.Add(o.Wait)
		changed, err = c.exec(`UPDATE pending SET owner = NULL, attempt = attempt + 1, first_attempt = first_attempt + ?, lost = 0, due = ?`+guard,
			o.Extra, due, d.EventKey, d.EndpointKey, d.ID, d.Epoch, d.Attempt)
	case surehook.DecisionFail, surehook.DecisionSkip: // rows in an inbox have no owner
		changed, err = c.exec(`DELETE FROM pending WHERE event_key = ? AND endpoint_key = ? AND id = ? AND (owner = ? OR inbox IS NOT NULL) AND attempt = ?`,
			d.EventKey, d.EndpointKey, d.ID, d.Epoch, d.Attempt)
	case surehook.DecisionRecordOnly:
	default:
		err = fmt.Errorf("unknown decision %d", o.Decision)
	}
	return changed, due, err
}

// apply carries out an outcome's effects, except that it leaves the attempt for the caller to store.
func (r *recording) apply(i int, found bool, due time.Time) (row.Effects, error) {
	o := &r.outcomes[i]
	d, a := &o.Delivery, o.Attempt
	effects := row.EffectsOf(o, found)
	if effects.MayHaveEnded {
		earlier, err := countedAs(r.c, d.EventKey, d.EndpointKey)
		if err != nil {
			return effects, err
		}
		effects = effects.After(earlier)
	}
	r.c.ends = effects.AppendChange(r.c.ends, o)
	var err error
	switch {
	case effects.AddDeadLetter:
		err = r.s.bury(r.c, d, a.Code, a.HTTPStatus, a.Number, r.now)
	case effects.DeleteDeadLetter:
		_, err = r.c.exec(`DELETE FROM dead_letters WHERE event_key = ? AND endpoint_key = ?`, d.EventKey, d.EndpointKey)
	}
	if err == nil && effects.Missed {
		err = r.s.settleCancellation(r.c, o)
	}
	if effects.KeepAttempt {
		a.Late, a.NextDue = effects.Late, due
		if effects.Late {
			a.NextDue = time.Time{}
		}
	}
	r.out.Effects[i] = effects.Effect
	return effects, err
}

// finish deletes a row by its ID alone, because a success counts whichever node has claimed the delivery.
func finish(c *conn, d *storage.Delivery) (int64, error) {
	h, err := c.hot(`DELETE FROM pending WHERE event_key = ? AND endpoint_key = ? AND id = ?`)
	if err != nil {
		return 0, err
	}
	h.num(1, d.EventKey)
	h.num(2, d.EndpointKey)
	h.num(3, d.ID)
	return h.run()
}

// bury adds a dead letter, unless the delivery has succeeded before it was replayed.
func (s *Store) bury(c *conn, d *storage.Delivery, code surehook.Code, status, attempts int, now time.Time) error {
	_, err := c.exec(`INSERT INTO dead_letters (key, event_key, endpoint_key, pending_id, code, http_status, attempts, created_at)
		SELECT ?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8 FROM (SELECT ?2 AS event_key, ?3 AS endpoint_key) d WHERE NOT (?9 > 1 AND `+delivered+`) ON CONFLICT DO NOTHING`,
		s.keys.take(1), d.EventKey, d.EndpointKey, d.ID, string(code), status, attempts, now, d.FirstAttempt)
	return err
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
func (s *Store) settleHealth(c *conn, health admin.Tallies, judge admin.Judge, out *storage.Recorded) error {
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
	v := judge.Decide(st, t)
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
