package sqlite

import (
	"context"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// delivered matches a row d whose delivery has succeeded.
const delivered = `EXISTS (SELECT 1 FROM attempts WHERE event_key = d.event_key AND endpoint_key = d.endpoint_key AND ` + row.Delivers + `)`

// deliveryGroups lists where the rows x of each admin.DeliveryGroup are.
var deliveryGroups = []struct {
	table, condition string
	latest           surehook.DeliveryStatus
}{
	{`pending`, ``, surehook.Pending},
	{`dead_letters`, ``, surehook.Dead},
	{`cancellations`, ``, surehook.DeliveryCanceled},
	{`attempts`, ` AND ` + admin.Settled, surehook.Dead},
}

// CountDeliveries implements storage.History. Each group's subquery returns two numbers at
// once: all of its deliveries in the low 32 bits, and the delivered ones above them.
func (s *Store) CountDeliveries(ctx context.Context, events []int64, of surehook.Viewer, most int) (map[int64]storage.DeliveryCounts, error) {
	var q admin.Query
	columns := []string{`k.value`}
	for _, g := range deliveryGroups {
		q.Conds = `x.event_key = k.value` + g.condition
		q.AmongVisible(of, `+x.endpoint_key`) // +: of the few that the event has
		columns = append(columns, `(SELECT count(*) + (count(*) FILTER (WHERE `+delivered+`) << 32)
			FROM (SELECT DISTINCT x.event_key, x.endpoint_key FROM `+g.table+` x`+q.Where()+` LIMIT `+q.Arg(most+1)+`) d)`)
	}
	sql := `SELECT ` + strings.Join(columns, `, `) + ` FROM json_each(` + q.Arg(events) + `) k`
	out := make(map[int64]storage.DeliveryCounts)
	err := s.read(ctx, func(c *conn) error {
		return c.each(dialect.Replace(sql), q.Args, func(st *sqlite3.Stmt) error {
			groups := make([]admin.DeliveryGroup, len(deliveryGroups))
			for i, g := range deliveryGroups {
				both := st.ColumnInt64(i + 1)
				groups[i] = admin.DeliveryGroup{Latest: g.latest, All: int(both & (1<<32 - 1)), Delivered: int(both >> 32)}
			}
			if counts := admin.CountGroups(groups, most); counts != (storage.DeliveryCounts{}) {
				out[st.ColumnInt64(0)] = counts
			}
			return nil
		})
	})
	return out, err
}
