package admin

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// routing implements storage.Routing.
type routing struct{ db DB }

const (
	// A deleted sentinel can only be recognized by its ID.
	notASentinel = `substr(e.id, 1, 4) <> 'sen_' AND NOT EXISTS (SELECT 1 FROM surehook.sentinels n WHERE n.endpoint_key = e.key)`

	// subscriptionChange matches the audit entries a that may have changed what an endpoint subscribes to.
	subscriptionChange = `a.action = 'webhook.update' AND (a.details NOT LIKE '%"changed"%'
		OR a.details LIKE '%"event_types"%' OR a.details LIKE '%"subjects"%' OR a.details LIKE '%"identity_ids"%')`
	urlChange = `a.action = 'webhook.update' AND a.details LIKE '%"url"%'`
)

// scopeKeys returns a query for the keys of the endpoints e that match cond, are in the scope
// of one of the events, and may be visible to v. Each branch has an index.
func scopeKeys(q *Query, events []*surehook.Event, v surehook.Viewer, cond string) string {
	tenants := map[string]bool{}
	partners := map[string]bool{}
	if v.Partner == "" {
		partners[""] = true // the platform
	}
	for _, ev := range events {
		if ev.Tenant != "" {
			tenants[ev.Tenant] = true
		}
		if ev.Partner != "" {
			partners[ev.Partner] = true
		}
	}
	owners := []string{`e.tenant = ANY(` + q.Arg(TextArray(slices.Sorted(maps.Keys(tenants)))) + `::text[])`}
	if v.Tenant == "" {
		owners = append(owners, `e.tenant = '' AND e.partner = ANY(`+q.Arg(TextArray(slices.Sorted(maps.Keys(partners))))+`::text[])`)
	}
	for i, owner := range owners {
		owners[i] = `SELECT e.key FROM surehook.endpoints e WHERE ` + owner + ` AND ` + cond + ` AND ` + notASentinel
	}
	return strings.Join(owners, ` UNION ALL `)
}

func (r routing) EndpointsInScope(ctx context.Context, ev *surehook.Event, v surehook.Viewer, p surehook.Page) ([]storage.ScopedEndpoint, error) {
	return readValue(ctx, r.db, func(tx Tx) ([]storage.ScopedEndpoint, error) {
		var q Query
		events := []*surehook.Event{ev}
		after := ` AND ` + unindexed + `e.key > ` + q.Arg(p.Cursor)
		live := scopeKeys(&q, events, v, `e.deleted = false`+after)
		deleted := scopeKeys(&q, events, v, `e.deleted = true AND e.updated_at > `+q.Arg(ev.CreatedAt.Add(-storage.DeletedEndpointsListed))+after)
		keys, err := queryKeys(tx, live+` UNION ALL `+deleted+` ORDER BY 1 LIMIT `+q.Arg(row.PageSize(p)), q.Args...)
		if err != nil || len(keys) == 0 {
			return nil, err
		}
		return scopedEndpoints(tx, ev, keys)
	})
}

func scopedEndpoints(tx Tx, ev *surehook.Event, keys []int64) ([]storage.ScopedEndpoint, error) {
	found, err := endpoints.all(tx, `WHERE e.key = ANY($1::bigint[]) ORDER BY e.key`, keys)
	if err != nil {
		return nil, err
	}
	scoped := make([]storage.ScopedEndpoint, len(found))
	byKey := make(map[int64]*storage.ScopedEndpoint, len(found))
	for i, e := range found {
		scoped[i] = storage.ScopedEndpoint{Endpoint: e, CreatedLater: createdAfter(e, ev)}
		byKey[e.Key] = &scoped[i]
	}
	var key int64
	var changed, moved time.Time
	const latest = `coalesce((SELECT max(a.at) FROM surehook.audit_log a WHERE a.target = e.id AND a.key > $2 AND `
	err = tx.Query(`SELECT e.key, `+latest+subscriptionChange+`), 0), `+latest+urlChange+`), 0) FROM surehook.endpoints e WHERE e.key = ANY($1::bigint[])`,
		[]any{keys, ev.Key}, []any{&key, &changed, &moved}, func() {
			byKey[key].ChangedAt = changed
			byKey[key].URLChangedAt = moved
		})
	if err != nil {
		return nil, err
	}
	history, err := subscriptionHistory(tx, keys, ev.Key)
	if err != nil {
		return nil, err
	}
	for key, e := range byKey {
		if e.Then = history[key].At(e.Endpoint, ev.Key); e.Then != e.Endpoint {
			e.ChangedAt = time.Time{}
		}
	}
	var from, to time.Time
	err = tx.Query(`SELECT endpoint_key, started_at, ended_at FROM surehook.disabled_periods
		WHERE endpoint_key = ANY($1::bigint[]) AND after_key < $2 AND last_key >= $2 ORDER BY endpoint_key, version`,
		[]any{keys, ev.Key}, []any{&key, &from, &to}, func() {
			byKey[key].DisabledAt = from
			byKey[key].EnabledAt = to
		})
	return scoped, err
}

// createdAfter compares keys, which do not depend on a clock. The exception is an endpoint
// that migrate-store has copied: it keeps its small key, while events get keys that hold a time.
func createdAfter(e *surehook.Endpoint, ev *surehook.Event) bool {
	const lowestTimeKey = 1 << 50
	if e.Key < lowestTimeKey && ev.Key >= lowestTimeKey {
		return e.CreatedAt.After(ev.CreatedAt)
	}
	return e.Key > ev.Key
}
