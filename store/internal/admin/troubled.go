package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/store/internal/row"
)

// brokenSQL holds for an endpoint e that is degraded or failing, or that Surehook has disabled for its receiver's failures or until a test.
// The first condition is implied by the second, but is cheaper for healthy endpoints, and admits PostgreSQL's index endpoints_broken.
var brokenSQL = `(e.enabled = false OR ` + row.HasFailuresSQL + `) AND (` + row.StateSQL + ` IN ('degraded', 'failing')
	OR e.enabled = false AND e.disabled_reason IN ('` + surehook.ReasonFailing + `', '` + surehook.ReasonGone + `', '` + surehook.ReasonURLChanged + `'))`

// unattempted is the condition of the index pending_first.
const unattempted = `owner IS NULL AND attempt = 0 AND replayed = 0`

// troubledEndpoint has what decides an endpoint's rank, besides its backlog.
type troubledEndpoint struct {
	disabled       bool
	firstFailureMS int64
}

func (x activity) TroubledEndpoints(ctx context.Context, v surehook.Viewer, limit int) ([]int64, error) {
	found, err := readValue(ctx, x.db, func(tx Tx) (map[int64]troubledEndpoint, error) { return findTroubled(tx, v) })
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, nil
	}
	keys := slices.Sorted(maps.Keys(found))
	pending, err := readHistory(ctx, x.db, func(tx HistoryTx) (map[int64]count.Count, error) { return backlogs(tx, v, keys) })
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(keys, func(a, b int64) int {
		return cmp.Or(cmp.Compare(pending[b].Min(), pending[a].Min()), found[a].compare(found[b]))
	})
	return keys[:min(limit, len(keys))], nil
}

// compare puts a disabled endpoint first, because it is losing events.
func (e troubledEndpoint) compare(other troubledEndpoint) int {
	switch {
	case e.disabled == other.disabled:
		return cmp.Compare(e.firstFailureMS, other.firstFailureMS)
	case e.disabled:
		return -1
	}
	return 1
}

func findTroubled(tx Tx, v surehook.Viewer) (map[int64]troubledEndpoint, error) {
	set, err := VisibleEndpoints(tx, v, 0)
	if err != nil {
		return nil, err
	}
	overdue, err := overdueEndpoints(tx, set)
	if err != nil {
		return nil, err
	}
	found := make(map[int64]troubledEndpoint)
	var key int64
	var e troubledEndpoint
	read := func(q Query) error {
		q.Add(`e.deleted = false AND ` + notASentinel)
		return tx.Query(`SELECT e.key, NOT e.enabled, e.first_failure_at FROM surehook.endpoints e`+q.Where(),
			q.Args, []any{&key, &e.disabled, &e.firstFailureMS}, func() { found[key] = e })
	}
	broken := Query{Conds: brokenSQL}
	broken.Among(`e.key`, set)
	if err := read(broken); err != nil {
		return nil, err
	}
	if len(overdue) == 0 {
		return found, nil
	}
	var behind Query
	behind.anyOf(`e.key`, overdue)
	return found, read(behind)
}

// overdueEndpoints returns the endpoints that have a delivery whose first attempt is overdue.
// It reads one index entry for each endpoint, however long its backlog is.
func overdueEndpoints(tx Tx, set EndpointSet) ([]int64, error) {
	now, err := tx.Now()
	if err != nil {
		return nil, err
	}
	var q Query
	q.Add(`(SELECT due FROM surehook.pending WHERE endpoint_key = w.key AND `+unattempted+` ORDER BY due LIMIT 1) < ?`, now.Add(-storage.OverdueAfter))
	if !set.All {
		q.anyOf(`w.key`, set.Keys)
		return queryKeys(tx, `SELECT w.key FROM surehook.endpoints w`+q.Where(), q.Args...)
	}
	// Most endpoints have nothing pending, so this steps from one that has to the next.
	const next = `SELECT endpoint_key FROM surehook.pending WHERE ` + unattempted
	const inIndexOrder = ` ORDER BY endpoint_key, due LIMIT 1`
	return queryKeys(tx, `WITH RECURSIVE w(key) AS (
		SELECT (`+next+inIndexOrder+`)
		UNION ALL SELECT (`+next+` AND endpoint_key > w.key`+inIndexOrder+`) FROM w WHERE w.key IS NOT NULL
	) SELECT w.key FROM w`+q.Where(), q.Args...)
}
