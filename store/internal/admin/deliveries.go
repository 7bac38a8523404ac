package admin

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/row"
)

// EventDeliveries lists an event's deliveries by EndpointKey, which is also the cursor.
// A delivery is anything that has a pending row, a dead letter, a cancellation or an attempt.
func (s Store) EventDeliveries(ctx context.Context, event int64, p surehook.Page) ([]surehook.DeliveryView, error) {
	return readHistory(ctx, s.db, func(tx HistoryTx) ([]surehook.DeliveryView, error) {
		var endpoints []int64
		err := tx.Walk(KeyRange{tx.EarliestAttempt(event), AllKeys.High}, true, func(part KeyRange) (bool, error) {
			found, err := queryKeys(tx, `SELECT endpoint_key FROM surehook.pending WHERE event_key = $1 AND endpoint_key > $2
				UNION SELECT endpoint_key FROM surehook.dead_letters WHERE event_key = $1 AND endpoint_key > $2
				UNION SELECT endpoint_key FROM surehook.cancellations WHERE event_key = $1 AND endpoint_key > $2
				UNION SELECT endpoint_key FROM surehook.attempts x WHERE event_key = $1 AND endpoint_key > $2 AND key >= $3 AND key < $4 AND `+notATest+`
				ORDER BY 1 LIMIT $5`, event, p.Cursor, part.Low, part.High, row.PageSize(p))
			endpoints = append(endpoints, found...)
			return false, err
		})
		if err != nil {
			return nil, err
		}
		slices.Sort(endpoints)
		endpoints = slices.Compact(endpoints)
		return viewDeliveries(tx, []int64{event}, endpoints[:min(len(endpoints), row.PageSize(p))])
	})
}

// ListDeliveries lists an endpoint's deliveries, newest event first. The cursor is the EventKey.
func (s Store) ListDeliveries(ctx context.Context, f surehook.DeliveryFilter, p surehook.Page) ([]surehook.DeliveryView, error) {
	if _, ok := deliveryIndexes[f.Status]; !ok {
		return nil, surehook.Invalid("status", "must be pending, succeeded, dead or canceled")
	}
	set := EndpointSet{Keys: []int64{f.Endpoint}}
	return readHistory(ctx, s.db, func(tx HistoryTx) ([]surehook.DeliveryView, error) {
		return fill(row.PageSize(p), AllKeys.below(p.Cursor).High, func(below int64, n int) ([]surehook.DeliveryView, int64, error) {
			keys, err := deliveredEvents(tx, set, f.Status, AllKeys.below(below), n)
			if err != nil {
				return nil, 0, err
			}
			views, err := viewDeliveries(tx, keys, set.Keys)
			// Attempts can outlast their event, but the delivery is deleted with it.
			return slices.DeleteFunc(views, func(v surehook.DeliveryView) bool { return v.EventID == "" }), lastOf(keys, n), err
		})
	})
}

// viewDeliveries describes the deliveries of one event to some endpoints, in ascending
// order, or those of some events to one endpoint.
func viewDeliveries(tx HistoryTx, eventKeys, endpointKeys []int64) ([]surehook.DeliveryView, error) {
	if len(eventKeys) == 0 || len(endpointKeys) == 0 {
		return nil, nil
	}
	where := atEndpoints(endpointKeys[0], endpointKeys[len(endpointKeys)-1])
	records, err := readDeliveries(tx, eventKeys, where)
	if err != nil {
		return nil, err
	}
	found, err := eventsByKey(tx, eventKeys, Query{})
	if err != nil {
		return nil, err
	}
	statuses, err := scheduleStatuses(tx, found)
	if err != nil {
		return nil, err
	}
	var at surehook.DeliveryView
	blanks := make(map[int64]surehook.DeliveryView) // have only what concerns the endpoint
	if err := tx.Query(`SELECT key, id, deleted FROM surehook.endpoints WHERE key = ANY($1::bigint[])`, []any{endpointKeys},
		[]any{&at.EndpointKey, &at.EndpointID, &at.EndpointDeleted}, func() { blanks[at.EndpointKey] = at }); err != nil {
		return nil, err
	}
	var out []surehook.DeliveryView
	for _, event := range eventKeys {
		for _, endpoint := range endpointKeys {
			key := deliveryKey{event, endpoint}
			v := records[key].view()
			v.EventKey = event
			v.EndpointKey = endpoint
			v.EndpointID = blanks[endpoint].EndpointID
			v.EndpointDeleted = blanks[endpoint].EndpointDeleted
			if e := found[event]; e != nil {
				v.EventID = e.ID
				v.EventType = e.Type
				v.EventSchedule = statuses[event]
			}
			out = append(out, v)
		}
	}
	return out, nil
}

// atEndpoints selects rows x whose endpoint's key is from first to last.
func atEndpoints(first, last int64) (q Query) {
	if first == last {
		q.Add(`x.endpoint_key = ?`, first)
	} else {
		q.InRange(`x.endpoint_key`, KeyRange{first, last + 1})
	}
	return q
}

type deliveryKey struct{ event, endpoint int64 }

// deliveryRecord is the pending row, the cancellation and the attempts of a delivery.
type deliveryRecord struct {
	canceledAt time.Time
	pending    *pendingRow
	attempts   []attemptResult // in any order, including tests
}

type pendingRow struct {
	due, owner int64
	attempt    int
}

type attemptResult struct {
	key                               int64
	number, status, flags, httpStatus int
	code                              string
	createdAt                         time.Time
}

// readDeliveries reads the pending rows, cancellations and attempts x of some events that match where.
func readDeliveries(tx HistoryTx, events []int64, where Query) (map[deliveryKey]deliveryRecord, error) {
	records := make(map[deliveryKey]deliveryRecord, len(events))
	var key deliveryKey
	var p pendingRow
	l := Lookup{Table: "pending", Events: events, Where: where, Columns: `x.event_key, x.endpoint_key, x.due, coalesce(x.owner, 0), x.attempt`}
	if err := tx.QueryByEvent(l, []any{&key.event, &key.endpoint, &p.due, &p.owner, &p.attempt}, func() {
		records[key] = deliveryRecord{pending: new(p)}
	}); err != nil {
		return nil, err
	}
	var canceledAt time.Time
	l.Table = "cancellations"
	l.Columns = `x.event_key, x.endpoint_key, x.canceled_at`
	if err := tx.QueryByEvent(l, []any{&key.event, &key.endpoint, &canceledAt}, func() {
		records[key] = deliveryRecord{canceledAt: canceledAt}
	}); err != nil {
		return nil, err
	}
	var a attemptResult
	l.Table = "attempts"
	l.Columns = `x.event_key, x.endpoint_key, x.key, x.number, x.status, x.flags, x.http_status, x.code, x.created_at`
	err := tx.QueryByEvent(l, []any{&key.event, &key.endpoint, &a.key, &a.number, &a.status, &a.flags, &a.httpStatus, &a.code, &a.createdAt}, func() {
		r := records[key]
		r.attempts = append(r.attempts, a)
		records[key] = r
	})
	return records, err
}

// view describes a delivery, without its tests.
func (r deliveryRecord) view() surehook.DeliveryView {
	r.attempts = slices.DeleteFunc(r.attempts, func(a attemptResult) bool { return a.flags&row.Test != 0 })
	v := surehook.DeliveryView{CanceledAt: r.canceledAt}
	v.Status, v.Replay = r.status()
	for _, a := range r.attempts {
		v.Attempts = max(v.Attempts, a.number)
	}
	if last := r.last(); last != nil {
		v.LastCode = surehook.Code(last.code)
		v.LastStatus = last.httpStatus
		v.LastAttemptAt = last.createdAt
	}
	if r.pending != nil {
		v.ClaimedBy = r.pending.owner
		if r.pending.due < row.Parked {
			v.NextAttemptAt = r.pending.dueAt()
		}
	}
	return v
}

func (r deliveryRecord) status() (status, replay surehook.DeliveryStatus) {
	latest := surehook.Dead
	switch last := r.last(); {
	case r.pending != nil:
		latest = surehook.Pending
	case !r.canceledAt.IsZero():
		latest = surehook.DeliveryCanceled
	case last != nil && last.succeeded():
		latest = surehook.Succeeded
	}
	return row.DeliveryStatus(slices.ContainsFunc(r.attempts, attemptResult.succeeded), latest)
}

// last returns the attempt that was recorded last, or nil. Late attempts count only if there are no others.
func (r deliveryRecord) last() *attemptResult {
	if len(r.attempts) == 0 {
		return nil
	}
	return new(slices.MaxFunc(r.attempts, func(a, b attemptResult) int {
		return cmp.Or(cmp.Compare(b.flags&row.Late, a.flags&row.Late), cmp.Compare(a.key, b.key))
	}))
}

func (a attemptResult) succeeded() bool { return row.Status(a.status) == surehook.AttemptSucceeded }

func (p *pendingRow) dueAt() time.Time {
	if p.due == 0 {
		return time.Time{}
	}
	return time.UnixMilli(p.due).UTC()
}
