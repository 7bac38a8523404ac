package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// Cancellations implements storage.Cancellations.
type Cancellations struct {
	DB DB // for reads
	// Write is DB.Write.
	Write func(ctx context.Context, f func(Tx) error) error
}

// CanceledRow is a pending row that Tx.CancelDeliveries has removed.
type CanceledRow struct {
	storage.DeliveryKey
	Attempts int
	Claimed  bool
	Order    int64 // of its sequence; 0: none
}

// Sequences divides the sequences of canceled rows. One that had a claimed row must wait for that
// row's outcome, because its request may be in flight. The others continue at once.
func Sequences(rows []CanceledRow) (waiting, continuing row.Sequences) {
	for _, r := range rows {
		if r.Claimed {
			waiting.Add(r.Endpoint, r.Order)
		}
	}
	for _, r := range rows {
		if !slices.Contains(waiting, row.Sequence{Endpoint: r.Endpoint, Order: r.Order}) {
			continuing.Add(r.Endpoint, r.Order)
		}
	}
	return waiting.Once(), continuing.Once()
}

// CancelDeliveries implements storage.Cancellations.
func (c Cancellations) CancelDeliveries(ctx context.Context, deliveries []storage.CancelTarget, a *surehook.AuditEntry) (out []storage.Cancellation, err error) {
	keys := make([]storage.DeliveryKey, len(deliveries))
	deadAttempt := make(map[storage.DeliveryKey]bool)
	for i, d := range deliveries {
		keys[i] = d.DeliveryKey
		deadAttempt[d.DeliveryKey] = d.DeadAttempt
	}
	slices.SortFunc(keys, func(a, b storage.DeliveryKey) int {
		return cmp.Or(cmp.Compare(a.Event, b.Event), cmp.Compare(a.Endpoint, b.Endpoint))
	})
	err = c.Write(ctx, func(tx Tx) error {
		out = nil
		if err := tx.RequireFormat(endpointsettings.FormatOperatorControls, "the cancellation of deliveries"); err != nil {
			return err
		}
		rows, err := tx.CancelDeliveries(keys)
		if err != nil || len(rows) == 0 {
			return err
		}
		now, err := tx.Now()
		if err != nil {
			return err
		}
		var attempts []*surehook.Attempt
		for _, r := range rows {
			out = append(out, storage.Cancellation{DeliveryKey: r.DeliveryKey, At: now, Claimed: r.Claimed})
			if deadAttempt[r.DeliveryKey] {
				attempts = append(attempts, &surehook.Attempt{EventKey: r.Event, EndpointKey: r.Endpoint, Number: r.Attempts + 1,
					Status: surehook.AttemptDead, Code: surehook.CanceledDelivery, CreatedAt: now})
			}
		}
		if err := tx.AddAttempts(attempts); err != nil {
			return err
		}
		if err := noteCanceled(tx, rows); err != nil {
			return err
		}
		return Audit(tx, a)
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// CancellationsOf implements storage.Cancellations.
func (c Cancellations) CancellationsOf(ctx context.Context, events []int64) ([]storage.Cancellation, error) {
	return readHistory(ctx, c.DB, func(tx HistoryTx) (out []storage.Cancellation, err error) {
		var found storage.Cancellation
		l := Lookup{Table: "cancellations", Events: events, Columns: `x.event_key, x.endpoint_key, x.canceled_at, x.owner IS NOT NULL`}
		err = tx.QueryByEvent(l, []any{&found.Event, &found.Endpoint, &found.At, &found.Claimed}, func() { out = append(out, found) })
		return out, err
	})
}

// SettleCancellations must follow outcomes that found no pending row. If such a delivery was
// canceled while it was claimed, a success deletes the cancellation, and any other outcome confirms
// it. The caller must unpark the returned sequences.
func SettleCancellations(tx Tx, outcomes ...*storage.Outcome) (freed row.Sequences, err error) {
	sent, unsent := map[int64][]int64{}, map[int64][]int64{}
	for _, o := range outcomes {
		d := &o.Delivery
		if o.Decision == surehook.DecisionComplete {
			sent[d.EndpointKey] = append(sent[d.EndpointKey], d.EventKey)
		} else {
			unsent[d.EndpointKey] = append(unsent[d.EndpointKey], d.EventKey)
		}
	}
	change := func(statement string, events map[int64][]int64) error {
		for _, endpoint := range slices.Sorted(maps.Keys(events)) {
			var order int64
			err := tx.Query(statement+` WHERE endpoint_key = $1 AND event_key = ANY($2::bigint[]) RETURNING order_key`,
				[]any{endpoint, events[endpoint]}, []any{&order}, func() { freed.Add(endpoint, order) })
			if err != nil {
				return err
			}
		}
		return nil
	}
	if err := change(`DELETE FROM surehook.cancellations`, sent); err != nil {
		return nil, err
	}
	err = change(`UPDATE surehook.cancellations SET owner = NULL`, unsent)
	return freed, err
}

// canceledAmong selects events e that were canceled, or have a canceled delivery to an endpoint
// that v may see. If endpoint is not 0, no other endpoint counts.
func (q *Query) canceledAmong(v surehook.Viewer, endpoint int64) {
	inner := Query{Args: q.Args, Conds: `c.event_key = e.key`}
	inner.VisibleTo(v, `c.endpoint_key`)
	if endpoint != 0 {
		inner.Add(`c.endpoint_key = ?`, endpoint)
	}
	q.Args = inner.Args
	q.Add(`(e.canceled_at > 0 OR EXISTS (SELECT 1 FROM surehook.cancellations c` + inner.Where() + ` OFFSET 0))`)
}
