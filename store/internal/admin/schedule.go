package admin

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// schedule implements storage.Schedule.
type schedule struct{ db DB }

func (s schedule) CancelEvent(ctx context.Context, event int64, a *surehook.AuditEntry) (canceledAt time.Time, err error) {
	return writeValue(ctx, s.db, func(tx Tx) (time.Time, error) { return cancelEvent(tx, event, a) })
}

// cancelEvent reads the clock after it has locked the deliveries. A claim takes only due
// rows, so if the time has not come by then, no attempt has started or can start.
func cancelEvent(tx Tx, event int64, a *surehook.AuditEntry) (time.Time, error) {
	var e surehook.Event
	found := false
	err := tx.Query(`SELECT deliver_at, canceled_at FROM surehook.events WHERE key = $1 FOR UPDATE`,
		[]any{event}, []any{&e.DeliverAt, &e.CanceledAt}, func() { found = true })
	if err != nil {
		return time.Time{}, err
	}
	switch {
	case !found:
		return time.Time{}, notFound("event")
	case !e.CanceledAt.IsZero():
		return e.CanceledAt, nil
	case e.DeliverAt.IsZero():
		return time.Time{}, surehook.Errorf(surehook.Conflict, "the event cannot be canceled, because it was not scheduled for a later time")
	}
	rows, err := PendingDeliveries(tx, `WHERE event_key = $1 ORDER BY endpoint_key FOR UPDATE`, event)
	if err != nil {
		return time.Time{}, err
	}
	now, err := tx.Now()
	if err != nil {
		return time.Time{}, err
	}
	if e.ScheduleStatus(now) != surehook.Scheduled {
		return time.Time{}, surehook.Errorf(surehook.Conflict, "the event cannot be canceled, because its delivery time has come")
	}
	if err := NoteEnded(tx, rows, surehook.CanceledDelivery, false); err != nil {
		return time.Time{}, err
	}
	if _, err := tx.Exec(`DELETE FROM surehook.pending WHERE event_key = $1`, event); err != nil {
		return time.Time{}, err
	}
	if _, err := tx.Exec(`UPDATE surehook.events SET canceled_at = $2 WHERE key = $1`, event, now); err != nil {
		return time.Time{}, err
	}
	return now, Audit(tx, a)
}

func (s schedule) NextArrival(ctx context.Context, inbox int64) (next time.Time, err error) {
	err = s.db.ReadOnce(ctx, func(tx Tx) error {
		return tx.Query(`SELECT min((SELECT p.due FROM surehook.pending p WHERE p.endpoint_key = e.key AND p.owner IS NULL AND p.due < $2 ORDER BY p.due LIMIT 1))
			FROM surehook.endpoints e WHERE e.inbox = $1 AND e.inbox <> 0 AND e.deleted = false`, []any{inbox, row.Parked}, []any{&next}, func() {})
	})
	return next, err
}

func (s schedule) ScheduledTimes(ctx context.Context, events []int64) (map[int64]surehook.Event, error) {
	found := map[int64]surehook.Event{}
	err := s.db.ReadOnce(ctx, func(tx Tx) error {
		var key int64
		var e surehook.Event
		return tx.Query(`SELECT key, deliver_at, canceled_at FROM surehook.events WHERE key = ANY($1::bigint[]) AND deliver_at <> 0`,
			[]any{events}, []any{&key, &e.DeliverAt, &e.CanceledAt}, func() { found[key] = e })
	})
	return found, err
}

func (s schedule) DueWhileDisabled(ctx context.Context) (endpoints []int64, err error) {
	err = s.db.ReadOnce(ctx, func(tx Tx) error {
		endpoints = nil
		var key int64
		return tx.Query(`SELECT e.key FROM surehook.endpoints e WHERE e.inbox <> 0 AND e.deleted = false AND e.disabled_reason = $1
			AND (SELECT p.due FROM surehook.pending p WHERE p.endpoint_key = e.key AND p.owner IS NULL AND p.due > e.updated_at ORDER BY p.due LIMIT 1)
				<= (SELECT surehook.clock())`, []any{surehook.ReasonManual}, []any{&key}, func() { endpoints = append(endpoints, key) })
	})
	return endpoints, err
}

func (s schedule) Arrivals(ctx context.Context, endpoint int64, after, until time.Time, limit int) (rows []storage.Delivery, err error) {
	err = s.db.ReadOnce(ctx, func(tx Tx) error {
		rows = nil
		d := storage.Delivery{EndpointKey: endpoint}
		return tx.Query(`SELECT p.event_key, p.id, p.attempt, p.first_attempt FROM surehook.pending p WHERE p.endpoint_key = $1 AND p.inbox IS NOT NULL
			AND (SELECT e.deliver_at > $2 AND e.deliver_at <= $3 FROM surehook.events e WHERE e.key = p.event_key) LIMIT $4`,
			[]any{endpoint, after, until, limit}, []any{&d.EventKey, &d.ID, &d.Attempt, &d.FirstAttempt}, func() { rows = append(rows, d) })
	})
	return rows, err
}

// hasRowIn holds for an event e that has a row in a table of deliveries.
func hasRowIn(table string) string {
	return `EXISTS (SELECT 1 FROM surehook.` + table + ` y WHERE y.event_key = e.key OFFSET 0)`
}

// inSchedule selects events e by a filter's Schedule. An empty status selects all. An event
// whose deliveries have all ended before its time is not among the scheduled ones.
func (q *Query) inSchedule(f surehook.EventFilter) {
	switch f.Schedule {
	case surehook.Scheduled:
		q.Add(`e.canceled_at = 0 AND e.deliver_at > (SELECT surehook.clock()) AND (` + hasRowIn(`pending`) +
			` OR NOT (` + hasRowIn(`cancellations`) + ` OR ` + hasRowIn(`dead_letters`) + `))`)
	case surehook.Canceled:
		q.canceledAmong(f.For, f.Endpoint)
	}
}
