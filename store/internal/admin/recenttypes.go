package admin

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// RecentTypes implements storage.Activity.
func (s Store) RecentTypes(ctx context.Context, v surehook.Viewer, n int) (map[string]storage.TypeUse, error) {
	return readHistory(ctx, s.db, func(tx HistoryTx) (map[string]storage.TypeUse, error) {
		t, err := eventTimeline(tx, surehook.EventFilter{Tenant: v.Tenant, Partner: v.Partner}, 0)
		if err != nil {
			return nil, err
		}
		// Fix the range first, so that hidden events cannot lengthen the scan.
		oldest, err := t.nth(tx, n)
		if err != nil {
			return nil, err
		}
		t = t.through(oldest)
		t.scope.hideScheduled(v.HideScheduled)
		uses := map[string]storage.TypeUse{}
		return uses, t.walk(tx, func(q Query, order string) (bool, error) {
			var name string
			var part storage.TypeUse
			sql := `SELECT e.type, count(*), max(e.created_at) FROM (SELECT e.type, e.created_at FROM surehook.events e` +
				q.Where() + order + ` LIMIT ` + q.Arg(n) + `) e GROUP BY e.type`
			return false, tx.Query(sql, q.Args, []any{&name, &part.Events, &part.LastAt}, func() {
				use := uses[name]
				use.Events += part.Events
				if part.LastAt.After(use.LastAt) {
					use.LastAt = part.LastAt
				}
				uses[name] = use
			})
		})
	})
}
