package admin

import (
	"cmp"
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// PendingDeliveries implements storage.Cancellations.
func (c Cancellations) PendingDeliveries(ctx context.Context, sel storage.DeliverySelection, after storage.DeliveryKey, limit int) ([]storage.PendingDelivery, storage.DeliveryKey, error) {
	var next storage.DeliveryKey
	rows, err := readHistory(ctx, c.DB, func(tx HistoryTx) ([]storage.PendingDelivery, error) {
		next = storage.DeliveryKey{}
		rows, err := pendingCandidates(tx, sel, after, limit)
		if err != nil {
			return nil, err
		}
		if len(rows) == limit {
			next = rows[limit-1].DeliveryKey
		}
		found, err := eventsByKey(tx, keysOf(rows, func(d storage.PendingDelivery) int64 { return d.Event }), selectedEvents(sel))
		for i := range rows {
			rows[i].Stored = found[rows[i].Event]
		}
		return slices.DeleteFunc(rows, func(d storage.PendingDelivery) bool { return d.Stored == nil }), err
	})
	return rows, next, err
}

// pendingCandidates reads the pending rows that may be in a selection, without their events.
func pendingCandidates(tx HistoryTx, sel storage.DeliverySelection, after storage.DeliveryKey, limit int) ([]storage.PendingDelivery, error) {
	set, err := receivers(tx, sel.For, sel.Endpoint, sel.Tenant)
	if err != nil || !set.All && len(set.Keys) == 0 {
		return nil, err
	}
	keys, err := keysAround(tx, sel.Since, sel.Until, clockSlack)
	if err != nil {
		return nil, err
	}
	var rows []storage.PendingDelivery
	read := func(endpoints EndpointSet, below int64, events KeyRange) error {
		var q Query
		endpoint := `endpoint_key`
		if len(sel.Events) > 0 { // the primary key finds them
			q.anyOf(`event_key`, sel.Events)
			endpoint = unindexed + endpoint
		} else {
			q.Add(usePendingEndpoint)
		}
		q.Among(endpoint, endpoints)
		q.Before(endpoint, below)
		q.InRange(`event_key`, events)
		sql := `SELECT event_key, endpoint_key, attempt >= first_attempt FROM surehook.pending` + q.Where() +
			` ORDER BY ` + endpoint + ` DESC, event_key DESC LIMIT ` + q.Arg(limit-len(rows))
		var d storage.PendingDelivery
		return tx.Query(sql, q.Args, []any{&d.Event, &d.Endpoint, &d.Retry}, func() { rows = append(rows, d) })
	}
	// Two index ranges: the rest of the position's endpoint, and then the following endpoints.
	if after.Endpoint != 0 && (set.All || slices.Contains(set.Keys, after.Endpoint)) {
		if err := read(EndpointSet{Keys: []int64{after.Endpoint}}, 0, keys.below(after.Event)); err != nil || len(rows) == limit {
			return rows, err
		}
	}
	err = read(set, cmp.Or(after.Endpoint, AllKeys.High), keys)
	return rows, err
}

// selectedEvents returns the conditions of a selection on the event e, except its keys.
func selectedEvents(sel storage.DeliverySelection) (q Query) {
	q.filter(`e.tenant = ?`, sel.Tenant)
	q.ofType(sel.Type)
	q.Within(`e.created_at`, sel.Since, sel.Until)
	q.hideScheduled(sel.For.HideScheduled)
	return q
}

// CountSent implements storage.Cancellations.
func (c Cancellations) CountSent(ctx context.Context, sel storage.DeliverySelection, below int64, limit int) (sent int, next int64, err error) {
	sent, err = readHistory(ctx, c.DB, func(tx HistoryTx) (int, error) {
		keys := sel.Events
		if len(keys) == 0 {
			t, err := eventTimeline(tx, surehook.EventFilter{Tenant: sel.Tenant, Partner: sel.For.Partner, Since: sel.Since, Until: sel.Until}, below)
			if err != nil {
				return 0, err
			}
			from := source[int64]{from: t.table, columns: func(key *int64) columns { return columns{{t.key, key}} }}
			if keys, err = values(from.along(tx, t, limit)); err != nil {
				return 0, err
			}
			next = lastOf(keys, limit)
		}
		return countSent(tx, sel, keys)
	})
	return sent, next, err
}

// countSent counts the selected deliveries of some events that have succeeded.
func countSent(tx HistoryTx, sel storage.DeliverySelection, events []int64) (int, error) {
	if len(events) == 0 {
		return 0, nil
	}
	var key storage.DeliveryKey
	var selected []int64
	l := Lookup{Table: "events", Events: events, Where: selectedEvents(sel), Columns: `e.key`}
	if err := tx.QueryByEvent(l, []any{&key.Event}, func() { selected = append(selected, key.Event) }); err != nil || len(selected) == 0 {
		return 0, err
	}
	l = Lookup{Table: "attempts", Events: selected, Where: Query{Conds: succeeded}, Columns: `x.event_key, x.endpoint_key`}
	l.Where.VisibleTo(sel.For, `x.endpoint_key`)
	if sel.Endpoint != 0 {
		l.Where.Add(`x.endpoint_key = ?`, sel.Endpoint)
	}
	sent := make(map[storage.DeliveryKey]bool)
	err := tx.QueryByEvent(l, []any{&key.Event, &key.Endpoint}, func() { sent[key] = true })
	return len(sent), err
}
