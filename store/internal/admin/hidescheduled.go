package admin

import (
	"context"
	"maps"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// maxHiddenDeliveries limits the events that one count of pending deliveries looks up.
// Scheduled deliveries beyond it are counted.
const maxHiddenDeliveries = 10_000

// hideScheduled, if hide is set, leaves out events e that are scheduled or canceled.
func (q *Query) hideScheduled(hide bool) {
	if hide {
		q.Add(`e.canceled_at = 0 AND e.deliver_at <= (SELECT surehook.clock())`)
	}
}

// scheduleStatuses returns the status of the events that have one. It reads the clock
// only if an event was scheduled.
func scheduleStatuses(tx Tx, events map[int64]*surehook.Event) (map[int64]surehook.ScheduleStatus, error) {
	statuses := make(map[int64]surehook.ScheduleStatus)
	for key, e := range events {
		if e.DeliverAt.IsZero() {
			continue
		}
		now, err := tx.Now()
		if err != nil {
			return nil, err
		}
		statuses[key] = e.ScheduleStatus(now)
	}
	return statuses, nil
}

// scheduledAt returns the event of each scheduled delivery to some endpoints. A pending row
// alone does not identify them, because a circuit breaker also postpones first attempts.
func scheduledAt(tx HistoryTx, set EndpointSet) ([]int64, error) {
	now, err := tx.Now()
	if err != nil {
		return nil, err
	}
	var q Query
	q.Among(`endpoint_key`, set)
	q.Add(`owner IS NULL AND `+row.ScheduledAfter(`?`), now)
	sql := `SELECT event_key FROM surehook.pending` + q.Where() + ` LIMIT ` + q.Arg(maxHiddenDeliveries)
	postponed, err := queryKeys(tx, sql, q.Args...)
	if err != nil {
		return nil, err
	}
	var scheduled Query
	scheduled.Add(`e.deliver_at > ?`, now)
	found, err := eventsByKey(tx, postponed, scheduled)
	return slices.DeleteFunc(postponed, func(key int64) bool { return found[key] == nil }), err
}

// scheduledFor counts the deliveries of scheduled events to the endpoints that v may see.
func scheduledFor(ctx context.Context, db DB, v surehook.Viewer) (int64, error) {
	return readHistory(ctx, db, func(tx HistoryTx) (int64, error) {
		set, err := VisibleEndpoints(tx, v, 0)
		if err != nil {
			return 0, err
		}
		events, err := scheduledAt(tx, set)
		return int64(len(events)), err
	})
}

// maxHiddenFailures limits the events that one count of dead letters looks up, newest first.
const maxHiddenFailures = 500

// failedEarlyFor counts the dead letters that v may not see yet, because their events failed before
// their time, as in an erasure.
func failedEarlyFor(ctx context.Context, db DB, v surehook.Viewer) (int64, error) {
	return readHistory(ctx, db, func(tx HistoryTx) (n int64, err error) {
		set, err := visibleWithHistory(tx, v, 0)
		if err != nil {
			return 0, err
		}
		failed, err := set.highest(tx, deadEvents, AllKeys, maxHiddenFailures)
		if err != nil {
			return 0, err
		}
		hidden, err := eventsByKey(tx, failed, Query{Conds: `e.deliver_at > (SELECT surehook.clock())`})
		if err != nil || len(hidden) == 0 {
			return 0, err
		}
		l := Lookup{Table: "dead_letters", Events: slices.Sorted(maps.Keys(hidden)), Columns: `x.event_key`}
		l.Where.VisibleTo(v, `x.endpoint_key`)
		err = tx.QueryByEvent(l, []any{new(int64)}, func() { n++ })
		return n, err
	})
}

func (s schedule) WaitingUnscheduled(ctx context.Context, endpoint int64, most int) (storage.Waiting, error) {
	return readHistory(ctx, s.db, func(tx HistoryTx) (waiting storage.Waiting, err error) {
		events, err := scheduledAt(tx, EndpointSet{Keys: []int64{endpoint}})
		if err != nil {
			return waiting, err
		}
		events = append(events, 0) // no event has this key; a nil list would be NULL
		err = tx.Query(waitingSQL(` AND NOT (event_key = ANY($4::bigint[]))`),
			[]any{endpoint, most, row.Parked, events}, []any{&waiting.Deliveries, &waiting.Next}, func() {})
		return waiting, err
	})
}
