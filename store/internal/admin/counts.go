package admin

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// FailingSQL selects the endpoints e that storage.Counts counts as failing.
var FailingSQL = row.HasFailuresSQL + ` AND e.deleted = false AND ` + row.StateSQL + ` = 'failing' AND ` + notASentinel

// unprovenSQL holds for an endpoint e with a URL that has never had a successful attempt.
const unprovenSQL = `(e.last_success_at = 0 AND e.inbox = 0)`

func (x activity) CountEndpoints(ctx context.Context, v surehook.Viewer) (out storage.EndpointCounts, err error) {
	err = x.db.Read(ctx, func(tx Tx) error {
		set, err := visibleWithHistory(tx, v, 0)
		if err != nil {
			return err
		}
		var args []any
		ofPending, ofDead, ofEndpoints := ``, ``, ``
		if !set.All {
			// With the keys as constants, PostgreSQL can tell a small tenant from a large one.
			args = []any{set.Keys}
			ofDead = ` WHERE endpoint_key = ANY($1::bigint[])`
			ofPending = ofDead + ` AND ` + usePendingEndpoint
			ofEndpoints = ` AND e.key = ANY($1::bigint[])`
		}
		// The state is costly to compute for many endpoints, so cheap conditions come first, and the healthy ones are the rest.
		var all int64
		err = tx.Query(`SELECT count(*), count(*) FILTER (WHERE `+row.HasFailuresSQL+` AND `+row.StateSQL+` = 'failing'),
			count(*) FILTER (WHERE `+row.HasFailuresSQL+` AND `+row.StateSQL+` = 'degraded'),
			count(*) FILTER (WHERE `+row.StateSQL+` = 'paused'), count(*) FILTER (WHERE `+row.StateSQL+` = 'held'), count(*) FILTER (WHERE NOT e.enabled),
			count(*) FILTER (WHERE `+unprovenSQL+` AND `+row.StateSQL+` = 'healthy'),
			(SELECT count(*) FROM surehook.pending`+ofPending+`), (SELECT count(*) FROM surehook.dead_letters`+ofDead+`)
			FROM surehook.endpoints e WHERE e.deleted = false`+ofEndpoints+` AND NOT EXISTS (SELECT 1 FROM surehook.sentinels n WHERE n.endpoint_key = e.key)`,
			args, []any{&all, &out.Failing, &out.Degraded, &out.Paused, &out.Held, &out.Disabled, &out.Unproven, &out.Pending, &out.DeadLetters}, func() {})
		out.Healthy = all - out.Failing - out.Degraded - out.Paused - out.Held - out.Disabled
		return err
	})
	if err != nil {
		return out, err
	}
	if !v.HideScheduled {
		return out, nil
	}
	if out.Pending > 0 {
		scheduled, err := scheduledFor(ctx, x.db, v)
		if err != nil {
			return out, err
		}
		out.Pending = max(out.Pending-scheduled, 0) // the two counts are from different snapshots
	}
	if out.DeadLetters == 0 {
		return out, nil
	}
	early, err := failedEarlyFor(ctx, x.db, v)
	out.DeadLetters = max(out.DeadLetters-early, 0)
	return out, err
}

// InboxStates describes some inboxes or, without any, all that are not empty.
func (s Store) InboxStates(ctx context.Context, inboxes ...int64) ([]surehook.InboxState, error) {
	const ofInbox = ` FROM surehook.pending p WHERE p.inbox = i.key`
	var q Query
	if len(inboxes) > 0 {
		q.anyOf(`i.key`, inboxes)
	} else {
		q.Add(`EXISTS (SELECT 1` + ofInbox + `)`)
	}
	return readHistory(ctx, s.db, func(tx HistoryTx) ([]surehook.InboxState, error) {
		var states []surehook.InboxState
		var state surehook.InboxState
		var oldest []int64
		var event int64
		err := tx.Query(`SELECT i.key, i.dropped, (SELECT count(*)`+ofInbox+`), (SELECT coalesce(sum(p.size), 0)`+ofInbox+`),
			coalesce((SELECT p.event_key`+ofInbox+` ORDER BY p.number LIMIT 1), 0) FROM surehook.inboxes i`+q.Where()+` ORDER BY i.key`,
			q.Args, []any{&state.Inbox, &state.Dropped, &state.Events, &state.Bytes, &event}, func() {
				states = append(states, state)
				oldest = append(oldest, event)
			})
		if err != nil {
			return nil, err
		}
		found, err := eventsByKey(tx, oldest, Query{})
		for i, key := range oldest {
			if e := found[key]; e != nil {
				states[i].Oldest = e.Start()
			}
		}
		return states, err
	})
}

// SentinelDeliveries sums up the deliveries of each sentinel that has had an event. Sentinels have no
// status for canceled deliveries, so those count as dead.
func (s Store) SentinelDeliveries(ctx context.Context, endpoints []int64) (map[int64]storage.SentinelDelivery, error) {
	return readHistory(ctx, s.db, func(tx HistoryTx) (map[int64]storage.SentinelDelivery, error) {
		out := make(map[int64]storage.SentinelDelivery)
		var active []int64
		var key int64
		d := storage.SentinelDelivery{Any: true}
		err := tx.Query(`SELECT w.key,
			(SELECT count(*) FROM surehook.sentinel_events x JOIN surehook.pending p ON p.event_key = x.event_key AND p.endpoint_key = x.endpoint_key
				WHERE x.endpoint_key = w.key),
			(SELECT count(*) FROM surehook.dead_letters d WHERE d.endpoint_key = w.key) +
				(SELECT count(*) FROM surehook.cancellations c WHERE c.endpoint_key = w.key)
			FROM surehook.endpoints w WHERE w.key = ANY($1::bigint[]) AND EXISTS (SELECT 1 FROM surehook.sentinel_events x WHERE x.endpoint_key = w.key)`,
			[]any{endpoints}, []any{&key, &d.Pending, &d.Dead}, func() {
				out[key] = d
				active = append(active, key)
			})
		if err != nil {
			return nil, err
		}
		latest, err := latestAttempts(tx, active, Query{Conds: `a.` + row.NotTest})
		for _, a := range latest {
			d := out[a.EndpointKey]
			d.Last = a
			out[a.EndpointKey] = d
		}
		return out, err
	})
}

// WaitingDeliveries implements storage.Backlog. Counting in due order keeps PostgreSQL on the
// endpoint's index; otherwise it may scan the pending deliveries of all endpoints.
func (s Store) WaitingDeliveries(ctx context.Context, endpoint int64, most int) (storage.Waiting, error) {
	var waiting storage.Waiting
	err := s.db.Read(ctx, func(tx Tx) error {
		return tx.Query(waitingSQL(``), []any{endpoint, most, row.Parked}, []any{&waiting.Deliveries, &waiting.Next}, func() {})
	})
	return waiting, err
}

// waitingSQL counts up to $2 free rows of the endpoint $1 that meet a further condition, and
// finds their earliest due time before $3.
func waitingSQL(condition string) string {
	free := ` FROM surehook.pending WHERE endpoint_key = $1 AND owner IS NULL` + condition
	return `SELECT (SELECT count(*) FROM (SELECT 1` + free + ` ORDER BY due LIMIT $2) counted), (SELECT due` + free + ` AND due < $3 ORDER BY due LIMIT 1)`
}
