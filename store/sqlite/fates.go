package sqlite

import (
	"context"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// ended tells what the attempts at an endpoint came to that has neither a pending row nor a
// dead letter of the event: late ones count where there are no others.
const ended = `(SELECT y.status FROM attempts y WHERE y.event_key = d.event_key AND y.endpoint_key = d.endpoint_key AND y.` + row.NotTest + ` ORDER BY +y.` + row.LateFlag + `, y.key DESC LIMIT 1)`

// CountDeliveries implements storage.History. Each part stops at its bound. Attempts bring two
// numbers at once: those that succeeded count as one each, and the others as 2³².
func (s *Store) CountDeliveries(ctx context.Context, events []int64, of surehook.Viewer, most int) (map[int64]storage.DeliveryCounts, error) {
	var q admin.Query
	part := func(what, table, cond string) string {
		q.Conds = `x.event_key = k.value` + cond
		q.AmongVisible(of, `+x.endpoint_key`) // +: of the few that the event has
		return `(SELECT ` + what + ` FROM (SELECT DISTINCT x.event_key, x.endpoint_key FROM ` + table + ` x` + q.Where() + ` LIMIT ` + q.Arg(most) + `) d)`
	}
	sql := `SELECT k.value, ` + part(`count(*)`, `pending`, ``) + `, ` + part(`count(*)`, `dead_letters`, ``) + `, ` + part(`count(*)`, `cancellations`, ``) + `, ` +
		part(`ifnull(sum(CASE `+ended+` WHEN `+row.SucceededSQL+` THEN 1 ELSE 1 << 32 END), 0)`, `attempts`, ` AND x.`+row.NotTest+`
		AND NOT EXISTS (SELECT 1 FROM pending y WHERE y.event_key = x.event_key AND y.endpoint_key = x.endpoint_key)
		AND NOT EXISTS (SELECT 1 FROM cancellations y WHERE y.event_key = x.event_key AND y.endpoint_key = x.endpoint_key)
		AND NOT EXISTS (SELECT 1 FROM dead_letters y WHERE y.event_key = x.event_key AND y.endpoint_key = x.endpoint_key)`) + ` FROM json_each(` + q.Arg(events) + `) k`
	out := make(map[int64]storage.DeliveryCounts)
	err := s.read(ctx, func(c *conn) error {
		return c.each(dialect.Replace(sql), q.Args, func(st *sqlite3.Stmt) error {
			tried := st.ColumnInt64(4)
			f := storage.DeliveryCounts{Pending: st.ColumnInt(1), Succeeded: int(tried & (1<<32 - 1)), Dead: min(st.ColumnInt(2)+int(tried>>32), most), Canceled: st.ColumnInt(3)}
			if f != (storage.DeliveryCounts{}) {
				out[st.ColumnInt64(0)] = f
			}
			return nil
		})
	})
	return out, err
}
