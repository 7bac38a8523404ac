package admin

import (
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// Conditions for an endpoint e. A managed endpoint is never replaced, because apply would create it again.
const (
	notSentinel = `(SELECT 1 FROM surehook.sentinels n WHERE n.endpoint_key = e.key) IS NULL`
	counted     = notSentinel + ` AND NOT ` + storage.UncountedSQL
	replaceable = notSentinel + ` AND e.managed = false AND ` + storage.UncountedSQL
)

// scopeLock names the lock that guards the number of endpoints in e's scope. An update takes it
// after the endpoint's row, so its holder must not wait for an endpoint's row.
func scopeLock(e *surehook.Endpoint) string {
	if e.Tenant != "" {
		return "endpoints of tenant " + e.Tenant
	}
	return "endpoints of partner " + e.Partner
}

// inScopeOf selects the endpoints of e's scope that meet a condition.
func inScopeOf(e *surehook.Endpoint, condition string) (q Query) {
	q.Add(`e.tenant = ? AND e.deleted = false AND `+condition, e.Tenant)
	if e.Tenant == "" {
		q.Add(`e.partner = ?`, e.Partner)
	}
	return q
}

// roomFor returns how many more endpoints of e's kind its scope can have, or LimitReached if
// the unsaved ones, which the caller has already admitted, take all of that room.
func roomFor(tx Tx, e *surehook.Endpoint, limit, unsaved int) (int, error) {
	what := "endpoints"
	q := inScopeOf(e, counted)
	if e.Sentinel != nil {
		what = "sentinels"
		q = inScopeOf(e, `NOT (`+notSentinel+`)`)
	}
	n, err := scalar[int](tx, what, `SELECT count(*) FROM surehook.endpoints e`+q.Where(), q.Args...)
	if err != nil {
		return 0, err
	}
	if n+unsaved >= limit {
		return 0, surehook.Errorf(surehook.LimitReached, "the limit of %d %s has been reached; delete one first", limit, what)
	}
	return limit - n, nil
}

// checkEndpointLimit locks e's scope, so that two transactions cannot both take the last place.
func checkEndpointLimit(tx Tx, e *surehook.Endpoint, limit int) error {
	if limit <= 0 {
		return nil
	}
	if err := tx.Lock(scopeLock(e)); err != nil {
		return err
	}
	_, err := roomFor(tx, e, limit, 0)
	return err
}

// limitOfUpdate returns the limit that an update must respect, or 0 if it needs no room.
func limitOfUpdate(before, after *surehook.Endpoint, limit storage.EndpointLimit) int {
	if limit == nil || !storage.CountsAgain(before, after) {
		return 0
	}
	return limit(after)
}

// replaceGone deletes the oldest gone endpoint for each new endpoint whose scope has too many.
// It never deletes more, so a lowered limit cannot empty a scope. The scopes must be locked,
// and the caller must announce the returned keys.
func replaceGone(tx Tx, created ...*storage.NewEndpoint) (deleted []int64, err error) {
	var limited []*storage.NewEndpoint
	var scopes [][]string
	scopeIndex := map[string]int{}
	for _, n := range created {
		if n.Limit <= 0 || n.Endpoint.Sentinel != nil {
			continue
		}
		limited = append(limited, n)
		if _, listed := scopeIndex[scopeLock(n.Endpoint)]; !listed {
			scopeIndex[scopeLock(n.Endpoint)] = len(scopes)
			scopes = append(scopes, []string{n.Endpoint.Tenant, n.Endpoint.Partner})
		}
	}
	gone, err := selectEach(tx, countOfScope(replaceable), scopes)
	if err != nil {
		return nil, err
	}
	for _, n := range limited {
		scope := scopeIndex[scopeLock(n.Endpoint)]
		if int(gone[scope]) <= max(storage.GoneKept, n.Limit) {
			continue
		}
		keys, err := deleteOldestGone(tx, n.Endpoint)
		if err != nil {
			return nil, err
		}
		gone[scope] -= int64(len(keys))
		deleted = append(deleted, keys...)
	}
	return deleted, nil
}

// deleteOldestGone returns at most one key. It skips a locked endpoint, which someone may be enabling.
func deleteOldestGone(tx Tx, successor *surehook.Endpoint) ([]int64, error) {
	q := inScopeOf(successor, replaceable)
	audit := &surehook.AuditEntry{Actor: "system", Action: "webhook.delete", Tenant: successor.Tenant,
		Details: fmt.Sprintf(`{"reason":%q,"replaced_by":%q}`, surehook.ReasonGone, successor.ID)}
	var key int64
	err := tx.Query(`SELECT e.key, e.id FROM surehook.endpoints e`+q.Where()+` ORDER BY e.updated_at, e.key LIMIT 1 FOR UPDATE SKIP LOCKED`,
		q.Args, []any{&key, &audit.Target}, func() {})
	if err != nil || key == 0 {
		return nil, err
	}
	return []int64{key}, deleteEndpoint(tx, key, audit)
}
