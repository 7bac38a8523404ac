package admin

import (
	"context"

	"github.com/surehook/surehook/internal/core/storage"
)

// CountEnded describes one endpoint's deliveries that a committed transaction has ended.
// If it cannot read their types, it counts them as unknown, so that the operation does not fail.
func CountEnded(ctx context.Context, db DB, ended []storage.Delivery, countTypes bool) storage.Ended {
	out := storage.Ended{Total: len(ended)}
	if !countTypes || len(ended) == 0 {
		return out
	}
	events := keysOf(ended, func(d storage.Delivery) int64 { return d.EventKey })
	lookup := Lookup{Table: "events", Events: topKeys(len(events), events, nil), Columns: "e.type"}
	types, err := readHistory(ctx, db, func(tx HistoryTx) (types []string, err error) {
		var eventType string
		err = tx.QueryByEvent(lookup, []any{&eventType}, func() { types = append(types, eventType) })
		return types, err
	})
	if err != nil {
		types = nil
	}
	out.ByType = make(map[string]int)
	for _, eventType := range types {
		out.ByType[eventType]++
	}
	if unknown := len(ended) - len(types); unknown > 0 {
		out.ByType[""] = unknown
	}
	return out
}
