package admin

import (
	"context"

	"github.com/surehook/surehook/internal/core/storage"
)

// CountDeadTypes fills in storage.DeadTypes for one endpoint's deliveries that a committed
// transaction has ended. A failed read counts none, and does not fail the operation.
func CountDeadTypes(ctx context.Context, db DB, ended []storage.Delivery) {
	byType := storage.DeadTypes(ctx)
	if byType == nil || len(ended) == 0 {
		return
	}
	events := keysOf(ended, func(d storage.Delivery) int64 { return d.EventKey })
	lookup := Lookup{Table: "events", Events: topKeys(len(events), events, nil), Columns: "e.type"}
	types, err := readHistory(ctx, db, func(tx HistoryTx) (types []string, err error) {
		var eventType string
		err = tx.QueryByEvent(lookup, []any{&eventType}, func() { types = append(types, eventType) })
		return types, err
	})
	if err != nil {
		return
	}
	for _, eventType := range types {
		byType[eventType]++
	}
}
