package admin

import (
	"context"

	"github.com/surehook/surehook/internal/core/messagelog"
)

func (m messageLog) CountUnattempted(ctx context.Context, s messagelog.Search) (int64, error) {
	return m.countNewest(ctx, s, pendingEvents, `event_key, attempt`, `p.attempt = 0`)
}

func (m messageLog) CountCanceled(ctx context.Context, s messagelog.Search) (int64, error) {
	return m.countNewest(ctx, s, canceledEvents, `event_key`, ``)
}

// countNewest counts the rows p that meet a condition, among the newest that an index has for the search's endpoint.
func (m messageLog) countNewest(ctx context.Context, s messagelog.Search, index EndpointIndex, columns, condition string) (int64, error) {
	return readHistory(ctx, m.db, func(tx HistoryTx) (int64, error) {
		keys, err := keysAround(tx, s.After, s.Before, keySlack)
		if err != nil {
			return 0, err
		}
		var q Query
		q.Add(`endpoint_key = ? AND `+index.Condition, s.Endpoint)
		q.InRange(`event_key`, keys)
		newest := `SELECT ` + columns + ` FROM surehook.` + index.Table + q.Where() + ` ORDER BY event_key DESC LIMIT ` + q.Arg(s.ScanLimit)
		q.Conds = condition
		q.Within(`(SELECT e.occurred_at FROM surehook.events e WHERE e.key = p.event_key)`, s.After, s.Before)
		if s.HideScheduled {
			q.Add(`(SELECT e.deliver_at FROM surehook.events e WHERE e.key = p.event_key) <= (SELECT surehook.clock())`)
		}
		return scalar[int64](tx, "result", `SELECT count(*) FROM (`+newest+`) p`+q.Where(), q.Args...)
	})
}
