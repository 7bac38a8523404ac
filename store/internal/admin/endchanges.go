package admin

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// EndWatcher holds the function of storage.Usage.WatchEnds.
type EndWatcher struct {
	f atomic.Pointer[func([]storage.EndChange)]
}

// Set sets the function.
func (w *EndWatcher) Set(f func([]storage.EndChange)) { w.f.Store(&f) }

// Committed passes on the changes of a transaction that has committed.
func (w *EndWatcher) Committed(changes []storage.EndChange) {
	if f := w.f.Load(); f != nil && len(changes) > 0 {
		(*f)(changes)
	}
}

// FillOrigins reads the origins that outcomes lack, such as those of acknowledgments.
// Call it before the transaction that records them.
func (w *EndWatcher) FillOrigins(ctx context.Context, db DB, outcomes []storage.Outcome) error {
	if w.f.Load() == nil {
		return nil
	}
	var lacking []*storage.Outcome
	var deliveries []storage.DeliveryKey
	for i := range outcomes {
		if o := &outcomes[i]; lacksOrigin(o) {
			lacking = append(lacking, o)
			deliveries = append(deliveries, storage.DeliveryKey{Event: o.Delivery.EventKey, Endpoint: o.Delivery.EndpointKey})
		}
	}
	if lacking == nil {
		return nil
	}
	origins, err := readHistory(ctx, db, func(tx HistoryTx) ([]storage.Origin, error) {
		return readOrigins(tx, deliveries, func(events []int64, dest []any, visit func()) error {
			return tx.QueryByEvent(Lookup{Table: "events", Events: events, Columns: originColumns}, dest, visit)
		})
	})
	for i, origin := range origins {
		lacking[i].Origin = origin
	}
	return err
}

func lacksOrigin(o *storage.Outcome) bool {
	ends := o.Decision == surehook.DecisionComplete || o.Decision == surehook.DecisionFail
	return ends && o.Origin.Start.IsZero()
}

const originColumns = `e.key, e.tenant, e.partner, e.type, e.about, e.message, e.created_at, e.deliver_at`

// readOrigins returns the origin of each delivery. query selects originColumns of some events.
func readOrigins(tx Tx, deliveries []storage.DeliveryKey, query func(events []int64, dest []any, visit func()) error) ([]storage.Origin, error) {
	ofEvent := map[int64]storage.Origin{}
	var e surehook.Event
	var message string
	events := keysOf(deliveries, func(d storage.DeliveryKey) int64 { return d.Event })
	err := query(events, []any{&e.Key, &e.Tenant, &e.Partner, &e.Type, &e.About, &message, &e.CreatedAt, &e.DeliverAt}, func() {
		e.Message, _ = row.ParseMessage(message) // a damaged message is not an example
		ofEvent[e.Key] = storage.OriginOf(&e)
	})
	if err != nil {
		return nil, err
	}
	owners := map[int64]surehook.Viewer{}
	var key int64
	var owner surehook.Viewer
	endpoints := slices.Compact(slices.Sorted(slices.Values(keysOf(deliveries, func(d storage.DeliveryKey) int64 { return d.Endpoint }))))
	err = tx.Query(`SELECT key, tenant, partner FROM surehook.endpoints WHERE key = ANY($1::bigint[])`, []any{endpoints},
		[]any{&key, &owner.Tenant, &owner.Partner}, func() { owners[key] = owner })
	if err != nil {
		return nil, err
	}
	origins := make([]storage.Origin, len(deliveries))
	for i, d := range deliveries {
		origins[i] = ofEvent[d.Event].At(owners[d.Endpoint].Tenant, owners[d.Endpoint].Partner)
	}
	return origins, nil
}

// NoteEnded notes for the delivery report that pending rows end without a request. It must precede
// the storing of their attempts. Rows that leave no dead letter count as canceled.
func NoteEnded(tx Tx, rows []storage.Delivery, code surehook.Code, letters bool) error {
	change := storage.EndChange{To: storage.EndCanceled}
	if letters {
		change.To = storage.EndingOf(code)
	}
	var first, replayed []storage.DeliveryKey
	for _, d := range rows {
		if key := (storage.DeliveryKey{Event: d.EventKey, Endpoint: d.EndpointKey}); d.FirstAttempt > 1 {
			replayed = append(replayed, key)
		} else {
			first = append(first, key)
		}
	}
	more, err := countingAs(tx, replayed, storage.NotEnded)
	if err != nil {
		return err
	}
	return noteChange(tx, append(first, more...), change)
}

// noteCanceled must follow the storing of cancellations.
func noteCanceled(tx Tx, rows []CanceledRow) error {
	deliveries := make([]storage.DeliveryKey, len(rows))
	for i, r := range rows {
		deliveries[i] = r.DeliveryKey
	}
	counted, err := countingAs(tx, deliveries, storage.EndCanceled)
	if err != nil {
		return err
	}
	return noteChange(tx, counted, storage.EndChange{To: storage.EndCanceled})
}

// WithdrawCancellations deletes the cancellations of some events at an endpoint, for a replay that names them.
func WithdrawCancellations(tx Tx, endpoint int64, events []int64) error {
	const ofDeliveries = ` FROM surehook.cancellations WHERE endpoint_key = $1 AND event_key = ANY($2::bigint[])`
	var canceled []storage.DeliveryKey
	d := storage.DeliveryKey{Endpoint: endpoint}
	err := tx.Query(`SELECT event_key`+ofDeliveries+` ORDER BY event_key FOR UPDATE`, []any{endpoint, events}, []any{&d.Event},
		func() { canceled = append(canceled, d) })
	if err != nil || canceled == nil {
		return err
	}
	counted, err := countingAs(tx, canceled, storage.EndCanceled)
	if err != nil {
		return err
	}
	if _, err := tx.Exec(`DELETE`+ofDeliveries, endpoint, events); err != nil {
		return err
	}
	return noteChange(tx, counted, storage.EndChange{From: storage.EndCanceled})
}

// countingAs returns the deliveries that count as an ending.
func countingAs(tx Tx, deliveries []storage.DeliveryKey, want storage.Ending) (matching []storage.DeliveryKey, err error) {
	if len(deliveries) == 0 {
		return nil, nil
	}
	endings, err := tx.CountedAs(deliveries)
	for i, ending := range endings {
		if ending == want {
			matching = append(matching, deliveries[i])
		}
	}
	return matching, err
}

// noteChange notes the same change for some deliveries.
func noteChange(tx Tx, deliveries []storage.DeliveryKey, change storage.EndChange) error {
	if len(deliveries) == 0 {
		return nil
	}
	origins, err := readOrigins(tx, deliveries, func(events []int64, dest []any, visit func()) error {
		// The range lets PostgreSQL skip partitions.
		return tx.Query(`SELECT `+originColumns+` FROM surehook.events e WHERE e.key = ANY($1::bigint[]) AND `+unindexed+`e.key BETWEEN $2 AND $3`,
			[]any{events, slices.Min(events), slices.Max(events)}, dest, visit)
	})
	if err != nil {
		return err
	}
	changes := make([]storage.EndChange, 0, len(origins))
	for _, change.Origin = range origins {
		if change.Metered {
			changes = append(changes, change)
		}
	}
	tx.NoteEnds(changes)
	return nil
}
