package admin

import (
	"cmp"
	"slices"
	"strings"

	"github.com/surehook/surehook"
)

// Conditions on an endpoint w for visibleKeys. Each has an index.
const (
	liveEndpoint    = `w.deleted = false`
	deletedEndpoint = `w.deleted = true`
	// A list of deliveries does not need the other deleted endpoints, of which there can be many.
	deletedWithRows = deletedEndpoint + ` AND (EXISTS (SELECT 1 FROM surehook.dead_letters y WHERE y.endpoint_key = w.key)
		OR EXISTS (SELECT 1 FROM surehook.cancellations y WHERE y.endpoint_key = w.key))`
)

// visibleKeys returns a query for the keys of the endpoints that v may see and that meet one of the
// conditions, with a ? for each argument. It is empty if v may see every endpoint. Unlike VisibleTo,
// it starts from the viewer, and so reads nothing of other tenants.
func visibleKeys(v surehook.Viewer, conditions ...string) (sql string, args []any) {
	var parts []string
	for _, condition := range conditions {
		switch {
		case v.Tenant != "":
			parts = append(parts, `SELECT w.key FROM surehook.endpoints w WHERE w.tenant = ? AND `+condition)
			args = append(args, v.Tenant)
		case v.Partner != "":
			parts = append(parts, `SELECT w.key FROM surehook.endpoints w WHERE w.tenant = '' AND w.partner = ? AND `+condition,
				`SELECT w.key FROM surehook.tenants t CROSS JOIN surehook.endpoints w WHERE t.partner = ? AND t.partner <> '' AND w.tenant = t.id AND `+condition)
			args = append(args, v.Partner, v.Partner)
		}
	}
	return strings.Join(parts, ` UNION ALL `), args
}

// AmongVisible is VisibleTo for a statement that examines many rows: it finds the endpoints once.
func (q *Query) AmongVisible(v surehook.Viewer, key string) {
	if sql, args := visibleKeys(v, liveEndpoint, deletedEndpoint); sql != "" {
		q.Add(key+` IN (`+sql+`)`, args...)
	}
}

// EndpointSet is all endpoints, or those with the given keys.
type EndpointSet struct {
	All  bool
	Keys []int64
}

// VisibleEndpoints returns the endpoints that v may see. If endpoint is not 0, it leaves
// out all others.
func VisibleEndpoints(tx Tx, v surehook.Viewer, endpoint int64) (EndpointSet, error) {
	return visibleSet(tx, v, endpoint, liveEndpoint)
}

// visibleWithHistory is VisibleEndpoints with the deleted endpoints that have failed or canceled deliveries.
func visibleWithHistory(tx Tx, v surehook.Viewer, endpoint int64) (EndpointSet, error) {
	return visibleSet(tx, v, endpoint, liveEndpoint, deletedWithRows)
}

func visibleSet(tx Tx, v surehook.Viewer, endpoint int64, conditions ...string) (EndpointSet, error) {
	var q Query
	sql, args := visibleKeys(v, conditions...)
	switch {
	case sql == "" && endpoint == 0:
		return EndpointSet{All: true}, nil
	case sql == "":
		return EndpointSet{Keys: []int64{endpoint}}, nil
	case endpoint == 0:
		q.Add(sql, args...)
	default:
		q.Add(`SELECT e.key FROM surehook.endpoints e WHERE e.key = ?`, endpoint)
		q.VisibleTo(v, `e.key`)
	}
	keys, err := queryKeys(tx, q.Conds, q.Args...)
	return EndpointSet{Keys: keys}, err
}

// maxReceivers is the number of endpoints above which it is cheaper to scan a table than
// to look each of them up.
const maxReceivers = 10_000

// receivers is visibleWithHistory for a list of one tenant's events, unless tenant is empty.
// It may leave out endpoints that cannot receive those events.
func receivers(tx Tx, v surehook.Viewer, endpoint int64, tenant string) (EndpointSet, error) {
	set, err := visibleWithHistory(tx, v, endpoint)
	if err != nil {
		return set, err
	}
	if !set.All || tenant == "" {
		return set, nil
	}
	keys, err := queryKeys(tx, `SELECT key FROM surehook.endpoints WHERE tenant IN ('', $1) AND deleted = false
		UNION ALL SELECT key FROM surehook.endpoints WHERE tenant IN ('', $1) AND deleted = true LIMIT $2`, tenant, maxReceivers)
	return EndpointSet{All: len(keys) == maxReceivers, Keys: keys}, err
}

// Among selects rows whose column is the key of an endpoint in the set.
func (q *Query) Among(column string, set EndpointSet) {
	if !set.All {
		q.anyOf(column, set.Keys)
	}
}

// highest returns the n highest distinct values in a range that an index has for the set.
func (set EndpointSet) highest(tx HistoryTx, index EndpointIndex, keys KeyRange, n int) ([]int64, error) {
	if !set.All {
		return tx.Highest(index, set.Keys, keys, n)
	}
	var q Query
	q.InRange(index.Column, keys)
	sql := `SELECT DISTINCT ` + index.Column + ` FROM surehook.` + index.Table + q.Where() + ` ORDER BY 1 DESC LIMIT ` + q.Arg(n)
	return queryKeys(tx, sql, q.Args...)
}

// topKeys returns the n highest distinct keys of two lists, in descending order.
func topKeys(n int, a, b []int64) []int64 {
	keys := slices.Concat(a, b)
	slices.SortFunc(keys, func(x, y int64) int { return cmp.Compare(y, x) })
	keys = slices.Compact(keys)
	return keys[:min(n, len(keys))]
}
