package admin

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/move"
)

// carryBatch is the number of events whose data one transaction copies or erases.
const carryBatch = 100

// historyTables say what has become of an event's deliveries.
var historyTables = []string{"attempts", "dead_letters", "cancellations"}

// Rows is some rows of a table exactly as they are stored. Only a store of the same kind and format can take them.
type Rows struct {
	Table   string
	Columns []string
	Values  []move.Row
}

// ErrRowRefused is wrapped by the error of Tx.InsertRows for a row that breaks a constraint.
var ErrRowRefused = errors.New("a row conflicts with the store")

// without drops the columns that a store fills in by itself.
func (r Rows) without(names ...string) Rows {
	for _, name := range names {
		i := slices.Index(r.Columns, name)
		if i < 0 {
			continue
		}
		r.Columns = slices.Delete(r.Columns, i, i+1)
		for j, row := range r.Values {
			r.Values[j] = slices.Delete(row, i, i+1)
		}
	}
	return r
}

// atEndpoints replaces the endpoints' keys, and drops the rows of other endpoints.
func (r Rows) atEndpoints(keys map[int64]int64) Rows {
	i := slices.Index(r.Columns, "endpoint_key") // r has no columns if it has no rows
	r.Values = slices.DeleteFunc(r.Values, func(row move.Row) bool {
		old, _ := row[i].(int64)
		key, found := keys[old]
		row[i] = key
		return !found
	})
	return r
}

// eventCopier is the state of Carrier.Events.
type eventCopier struct {
	*carrier
	endpoints, live map[int64]int64    // see endpointKeys
	all             bool               // see Carrier.Events
	enqueued        map[eventName]bool // the events in the target's outbox
	erased          erasures           // see laterErasures
	out             storage.CarriedEvents
}

type eventName struct{ tenant, id string }

func (c *carrier) Events(ctx context.Context, all bool) (storage.CarriedEvents, error) {
	ec := &eventCopier{carrier: c, all: all, enqueued: map[eventName]bool{}}
	err := ec.run(ctx)
	return ec.out, err
}

func (ec *eventCopier) run(ctx context.Context) error {
	enqueued, err := readValue(ctx, ec.target.DB, listEnqueued)
	if err != nil || !ec.all && len(enqueued) == 0 {
		return err
	}
	for _, e := range enqueued {
		ec.enqueued[e.eventName] = true
	}
	if ec.endpoints, err = ec.endpointKeys(ctx, false); err != nil {
		return err
	}
	if ec.live, err = ec.endpointKeys(ctx, true); err != nil {
		return err
	}
	if ec.erased, err = ec.laterErasures(ctx); err != nil {
		return err
	}
	keys, err := ec.keptRange(ctx)
	if err != nil {
		return err
	}
	if err := ec.makeRoom(ctx); err != nil {
		return err
	}
	if err := ec.eachSourcePage(ctx, keys, func(pairs []eventPair) error { return ec.copyMissing(ctx, pairs) }); err != nil || !ec.all {
		return err
	}
	ec.out.Newer = len(ec.newer)
	if err := ec.queueNewerLast(ctx); err != nil {
		return err
	}
	return ec.copyOutbox(ctx)
}

func (ec *eventCopier) copyMissing(ctx context.Context, pairs []eventPair) error {
	var missing []*surehook.Event
	shared := map[int64]int64{} // the target's keys, by the source's
	for _, p := range pairs {
		switch e := p.own; {
		case p.other != nil:
			shared[e.Key] = p.other.Key
			if p.other.Key != e.Key {
				ec.out.Existing++
			}
		case ec.erased.cover(e.Tenant, e.Identity, e.CreatedAt):
		case ec.all || ec.enqueued[eventName{e.Tenant, e.ID}]:
			missing = append(missing, e)
		}
	}
	if err := ec.queueAgain(ctx, shared); err != nil {
		return err
	}
	for batch := range slices.Chunk(missing, carryBatch) {
		if err := ec.copyOrSplit(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

// queueAgain adds the source's pending deliveries of events that the target has already. They are
// replays since the backup, and deliveries to endpoints that an earlier carry-over has left out.
func (ec *eventCopier) queueAgain(ctx context.Context, shared map[int64]int64) error {
	if !ec.all || len(shared) == 0 {
		return nil
	}
	wanted, err := pendingOf(ctx, ec.source.DB, slices.Collect(maps.Keys(shared)))
	if err != nil || len(wanted) == 0 {
		return err
	}
	pending, err := pendingOf(ctx, ec.target.DB, slices.Collect(maps.Values(shared)))
	if err != nil {
		return err
	}
	queued := map[storage.DeliveryKey]bool{}
	for _, d := range pending {
		queued[d] = true
	}
	var missing []storage.DeliveryKey
	for _, d := range wanted {
		if d.Event = shared[d.Event]; !queued[storage.DeliveryKey{Event: d.Event, Endpoint: ec.live[d.Endpoint]}] {
			missing = append(missing, d)
		}
	}
	if ec.opt.DryRun || len(missing) == 0 {
		ec.out.Pending += len(missing)
		return nil
	}
	n, err := writeValue(ctx, ec.target.DB, func(tx Tx) (int, error) { return ec.queue(tx, missing) })
	ec.out.Pending += n
	return err
}

// queue makes deliveries pending, and returns their number. They have the source's keys of the endpoints.
func (ec *eventCopier) queue(tx Tx, deliveries []storage.DeliveryKey) (queued int, err error) {
	queues := map[int64][]int64{}
	for _, d := range deliveries {
		if endpoint, found := ec.live[d.Endpoint]; found {
			queues[endpoint] = append(queues[endpoint], d.Event)
		}
	}
	for _, endpoint := range slices.Sorted(maps.Keys(queues)) {
		n, err := tx.Requeue(endpoint, queues[endpoint], false)
		if err != nil {
			return 0, err
		}
		queued += int(n)
	}
	return queued, nil
}

// keptRange returns the source's keys, except those of events that retention has deleted from the target.
func (ec *eventCopier) keptRange(ctx context.Context) (KeyRange, error) {
	oldest, err := readHistory(ctx, ec.target.DB, func(tx HistoryTx) ([]*surehook.Event, error) { return eventsFrom(tx, AllKeys, Query{}, 1) })
	if err != nil || len(oldest) == 0 {
		return AllKeys, err
	}
	return readHistory(ctx, ec.source.DB, func(tx HistoryTx) (KeyRange, error) {
		shared, err := eventsByKey(tx, keysOf(oldest, eventKey), Query{})
		if err != nil || len(shared) == 0 {
			return AllKeys, err
		}
		return keysAround(tx, oldest[0].CreatedAt, time.Time{}, clockSlack)
	})
}

// copyOrSplit copies events, so that one that the target refuses does not keep the others out.
func (ec *eventCopier) copyOrSplit(ctx context.Context, batch []*surehook.Event) error {
	err := ec.copy(ctx, batch)
	switch {
	case !errors.Is(err, ErrRowRefused):
		return err
	case len(batch) == 1:
		ec.out.Refused = append(ec.out.Refused, batch[0])
		return nil
	}
	for i := range batch {
		if err := ec.copyOrSplit(ctx, batch[i:i+1]); err != nil {
			return err
		}
	}
	return nil
}

// copy copies events with their history in one transaction. Their pending rows are created
// again, because the target decides their places in its queues and inboxes.
func (ec *eventCopier) copy(ctx context.Context, batch []*surehook.Event) error {
	keys := keysOf(batch, eventKey)
	pending, err := pendingOf(ctx, ec.source.DB, keys)
	if err != nil {
		return err
	}
	if ec.opt.DryRun {
		ec.out.Events += len(batch)
		ec.out.Pending += len(pending)
		return nil
	}
	tables, err := readValue(ctx, ec.source.DB, func(tx Tx) ([]Rows, error) { return ec.read(tx, keys) })
	if err != nil {
		return err
	}
	queued, err := writeValue(ctx, ec.target.DB, func(tx Tx) (int, error) {
		if err := insertEvents(tx, batch, tables); err != nil {
			return 0, err
		}
		return ec.queue(tx, pending)
	})
	if err == nil {
		ec.out.Events += len(batch)
		ec.out.Pending += queued
	}
	return err
}

func (ec *eventCopier) read(tx Tx, keys []int64) ([]Rows, error) {
	tables, err := tx.ReadEvents(keys)
	if err != nil {
		return nil, err
	}
	for _, table := range historyTables {
		rows, err := tx.ReadRows(table, `event_key = ANY($1::bigint[])`, keys)
		if err != nil {
			return nil, err
		}
		tables = append(tables, rows.without("owner", "order_key").atEndpoints(ec.endpoints)) // no node has claimed them
	}
	return tables, nil
}

func insertEvents(tx Tx, batch []*surehook.Event, tables []Rows) error {
	if err := tx.RequireFormat(endpointsettings.NewestFormat, "a carry-over"); err != nil {
		return err
	}
	for _, rows := range tables {
		if err := tx.InsertRows(rows); err != nil {
			return err
		}
	}
	last := map[ownerName]int64{}
	ids := map[string]TextArray{}
	for _, e := range batch {
		if owner := (ownerName{e.Tenant, e.Owner}); e.Sequence > last[owner] {
			last[owner] = e.Sequence
		}
		ids[e.Tenant] = append(ids[e.Tenant], e.ID)
	}
	for owner, sequence := range last {
		if err := raiseSequence(tx, owner, sequence); err != nil {
			return err
		}
	}
	for tenant, ids := range ids { // the backup may have caught them before they were routed
		if _, err := tx.Exec(`DELETE FROM surehook.outbox WHERE tenant IN (`+TenantNamesSQL(`$1`)+`) AND event_id = ANY($2::text[])`, tenant, ids); err != nil {
			return err
		}
	}
	return nil
}
