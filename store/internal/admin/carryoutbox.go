package admin

import (
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

// enqueuedEvent is a row of the outbox. It has its tenant's ID, even if the row has the uid.
type enqueuedEvent struct {
	eventName
	row        int64
	identity   string
	occurredAt time.Time
}

func listEnqueued(tx Tx) (all []enqueuedEvent, err error) {
	var e enqueuedEvent
	err = tx.Query(`SELECT b.id, `+OutboxTenantSQL+`, b.event_id, b.identity, b.occurred_at FROM surehook.outbox b ORDER BY b.id`, nil,
		[]any{&e.row, &e.tenant, &e.id, &e.identity, &e.occurredAt}, func() { all = append(all, e) })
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
		if ec.enqueued[e.eventName] || ec.erased.cover(e.tenant, e.identity, e.occurredAt) {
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
	return ec.enqueueNewerLast(ctx, enqueued)
}

// enqueueNewerLast moves the rows that an application has enqueued since the restore behind the source's.
func (ec *eventCopier) enqueueNewerLast(ctx context.Context, ofSource []enqueuedEvent) error {
	if ec.target.EnqueueAgain == nil || ec.opt.DryRun {
		return nil
	}
	older := map[eventName]bool{}
	for _, e := range ofSource {
		older[e.eventName] = true
	}
	enqueued, err := readValue(ctx, ec.target.DB, listEnqueued)
	if err != nil {
		return err
	}
	var except []int64
	for _, e := range enqueued {
		if older[e.eventName] {
			except = append(except, e.row)
		}
	}
	return ec.target.EnqueueAgain(ctx, except)
}
