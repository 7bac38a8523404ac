package admin

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

func (x activity) PendingCauses(ctx context.Context, v surehook.Viewer, events []int64, most int) (map[int64]storage.PendingCauses, error) {
	var deliveries Query
	deliveries.Add(`x.event_key = e.key`)
	deliveries.VisibleTo(v, `x.endpoint_key`)
	// The inner e, which row.StateSQL names, is the endpoint. The outer one is the event.
	examined := `(SELECT x.attempt >= x.first_attempt AS attempted,
		(SELECT ` + row.StateSQL + ` FROM surehook.endpoints e WHERE e.key = x.endpoint_key) AS state
		FROM surehook.pending x` + deliveries.Where() + ` LIMIT ` + deliveries.Arg(most) + `) examined`
	count := func(condition string) string {
		return `, (SELECT count(*) FROM ` + examined + ` WHERE ` + condition + `)`
	}
	l := Lookup{Table: "events", Events: events, Where: Query{Args: deliveries.Args}}
	l.Columns = `e.key` + count(`state = 'paused'`) + count(`attempted AND state NOT IN ('paused', 'held', 'disabled')`) + count(`NOT attempted AND state IN ('degraded', 'failing')`)
	return readHistory(ctx, x.db, func(tx HistoryTx) (map[int64]storage.PendingCauses, error) {
		out := make(map[int64]storage.PendingCauses, len(events))
		var key int64
		var causes storage.PendingCauses
		err := tx.QueryByEvent(l, []any{&key, &causes.Paused, &causes.Retrying, &causes.BehindFailures}, func() { out[key] = causes })
		return out, err
	})
}
