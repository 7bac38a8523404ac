package admin

import (
	"cmp"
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
	out             storage.CarriedEvents
}

type eventName struct{ tenant, id string }

type ownerName struct{ tenant, owner string }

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
	return ec.copyOutbox(ctx)
}

func (ec *eventCopier) copyMissing(ctx context.Context, pairs []eventPair) error {
	var missing []*surehook.Event
	for _, p := range pairs {
		switch {
		case p.other != nil && p.other.Key != p.own.Key:
			ec.out.Existing++
		case p.other != nil, !ec.all && !ec.enqueued[eventName{p.own.Tenant, p.own.ID}]:
		default:
			missing = append(missing, p.own)
		}
	}
	for batch := range slices.Chunk(missing, carryBatch) {
		if err := ec.copyOrSplit(ctx, batch); err != nil {
			return err
		}
	}
	return nil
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

// makeRoom renumbers the events that the target has accepted since the restore. They follow the source's
// events of their owner, whose sequence numbers they have taken. A republished one gets its first number back.
func (ec *eventCopier) makeRoom(ctx context.Context) error {
	owned := map[ownerName][]int64{}
	first := map[ownerName]int64{}
	for _, e := range ec.newer {
		if owner := (ownerName{e.Tenant, e.Owner}); e.Sequence != 0 {
			owned[owner] = append(owned[owner], e.Key)
			first[owner] = min(cmp.Or(first[owner], e.Sequence), e.Sequence)
		}
	}
	for owner, keys := range owned {
		last, err := readValue(ctx, ec.source.DB, func(tx Tx) (int64, error) {
			return scalar[int64](tx, "owner", `SELECT coalesce(max(last), 0) FROM surehook.owners WHERE tenant = $1 AND owner = $2`, owner.tenant, owner.owner)
		})
		if shift := last - first[owner] + 1; err == nil && shift > 0 {
			err = ec.write(ctx, func(tx Tx) error { return shiftSequence(tx, owner, keys, shift) })
		}
		if err != nil {
			return err
		}
	}
	for _, r := range ec.republished {
		shift := r.original.Sequence - r.again.Sequence
		if shift == 0 || r.original.Sequence == 0 || r.again.Sequence == 0 || r.original.Owner != r.again.Owner {
			continue
		}
		if err := ec.write(ctx, func(tx Tx) error {
			return shiftSequence(tx, ownerName{r.again.Tenant, r.again.Owner}, []int64{r.again.Key}, shift)
		}); err != nil {
			return err
		}
	}
	return nil
}

// shiftSequence changes the sequence numbers of some of an owner's events.
func shiftSequence(tx Tx, owner ownerName, events []int64, by int64) error {
	if _, err := tx.Exec(`UPDATE surehook.events SET sequence = sequence + $2 WHERE key = ANY($1::bigint[])`, events, by); err != nil {
		return err
	}
	// Another row may now be the first of its sequence, so all become due. Claims take only the first.
	endpoints, err := queryKeys(tx, `UPDATE surehook.pending SET sequence = sequence + $2 WHERE event_key = ANY($1::bigint[]) AND sequence <> 0
		RETURNING endpoint_key`, events, by)
	if err != nil {
		return err
	}
	now, err := tx.Now()
	if err != nil {
		return err
	}
	for _, endpoint := range slices.Compact(slices.Sorted(slices.Values(endpoints))) {
		if err := tx.ReleaseParked(endpoint, now); err != nil {
			return err
		}
	}
	last, err := scalar[int64](tx, "event", `SELECT max(sequence) FROM surehook.events WHERE key = ANY($1::bigint[])`, events)
	if err != nil {
		return err
	}
	return raiseSequence(tx, owner, last)
}

// raiseSequence makes sure that an owner's next event gets a number above last.
func raiseSequence(tx Tx, owner ownerName, last int64) error {
	_, err := tx.Exec(`INSERT INTO surehook.owners (tenant, owner, last) VALUES ($1, $2, $3)
		ON CONFLICT (tenant, owner) DO UPDATE SET last = $3 WHERE owners.last < $3`, owner.tenant, owner.owner, last)
	return err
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
	queues := map[int64][]int64{}
	for _, d := range pending {
		if endpoint, found := ec.live[d.Endpoint]; found {
			queues[endpoint] = append(queues[endpoint], d.Event)
		}
	}
	queued, err := writeValue(ctx, ec.target.DB, func(tx Tx) (queued int, err error) {
		if err := insertEvents(tx, batch, tables); err != nil {
			return 0, err
		}
		for _, endpoint := range slices.Sorted(maps.Keys(queues)) {
			n, err := tx.Requeue(endpoint, queues[endpoint], false)
			if err != nil {
				return 0, err
			}
			queued += int(n)
		}
		return queued, nil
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

// enqueuedEvent is a row of the outbox.
type enqueuedEvent struct {
	eventName
	row int64
}

func listEnqueued(tx Tx) (all []enqueuedEvent, err error) {
	var e enqueuedEvent
	err = tx.Query(`SELECT id, tenant, event_id FROM surehook.outbox ORDER BY id`, nil, []any{&e.row, &e.tenant, &e.id}, func() { all = append(all, e) })
	return all, err
}

// copyOutbox copies the events that the source had accepted, but not routed yet.
func (ec *eventCopier) copyOutbox(ctx context.Context) error {
	enqueued, err := readValue(ctx, ec.source.DB, listEnqueued)
	if err != nil {
		return err
	}
	var missing []int64
	for _, e := range enqueued {
		if ec.enqueued[e.eventName] {
			continue
		}
		_, err := storage.AllowDamaged(ec.target.Store.Event(ctx, &e.tenant, e.id))
		if isNotFound(err) {
			missing = append(missing, e.row)
		} else if err != nil {
			return err
		}
	}
	for batch := range slices.Chunk(missing, carryBatch) {
		rows, err := readValue(ctx, ec.source.DB, func(tx Tx) (Rows, error) { return tx.ReadRows("outbox", `id = ANY($1::bigint[]) ORDER BY id`, batch) })
		if err != nil {
			return err
		}
		rows = rows.without("id", "xid")
		if err := ec.write(ctx, func(tx Tx) error { return tx.InsertRows(rows) }); err != nil {
			return err
		}
		ec.out.Events += len(batch)
	}
	return nil
}
