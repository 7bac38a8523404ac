package admin

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// endpointBatches implements storage.EndpointBatches.
type endpointBatches struct{ db DB }

// Expressions for selectEach, whose rows are a tenant, a partner and, for keyOfName, a uid.
const (
	ofScope   = ` e.tenant = v.column2 AND e.partner = v.column3 AND e.deleted = false`
	keyOfName = `(SELECT e.key FROM surehook.endpoints e WHERE e.uid = v.column4 AND e.uid <> '' AND` + ofScope + `),
		(SELECT e.key FROM surehook.endpoints e WHERE e.id = v.column4 AND` + ofScope + `)`
)

// countOfScope is the expression that counts a scope's endpoints that meet a condition.
func countOfScope(condition string) string {
	return `(SELECT count(*) FROM surehook.endpoints e WHERE` + ofScope + ` AND ` + condition + `)`
}

func (b endpointBatches) FindEndpoints(ctx context.Context, names []storage.EndpointName) ([]*surehook.Endpoint, error) {
	rows := make([][]string, len(names))
	for i, name := range names {
		rows[i] = []string{name.Tenant, name.Partner, name.UID}
	}
	return readValue(ctx, b.db, func(tx Tx) ([]*surehook.Endpoint, error) {
		keys, err := selectEach(tx, keyOfName, rows)
		if err != nil {
			return nil, err
		}
		return endpointsByKeys(tx, keys)
	})
}

// endpointsByKeys returns the endpoint of each key, or nil if it is missing or deleted.
func endpointsByKeys(tx Tx, keys []int64) ([]*surehook.Endpoint, error) {
	stored, err := endpoints.all(tx, `WHERE e.key = ANY($1::bigint[])`, keys)
	if err != nil {
		return nil, err
	}
	byKey := make(map[int64]*surehook.Endpoint, len(stored))
	for _, e := range stored {
		if !e.Deleted {
			byKey[e.Key] = e
		}
	}
	found := make([]*surehook.Endpoint, len(keys))
	for i, key := range keys {
		found[i] = byKey[key]
	}
	return found, nil
}

func (b endpointBatches) CheckEndpoints(ctx context.Context, creates []*storage.NewEndpoint, updates []*storage.EndpointUpdate) error {
	return b.db.Read(ctx, func(tx Tx) error {
		if err := admitEndpoints(tx, creates); err != nil || len(updates) == 0 {
			return err
		}
		unsaved := map[string]int{}
		for _, n := range admitted(creates) {
			unsaved[scopeLock(n.Endpoint)]++
		}
		stored, err := endpointsByKeys(tx, keysOf(updates, func(u *storage.EndpointUpdate) int64 { return u.Key }))
		if err != nil {
			return err
		}
		for i, u := range updates {
			if stored[i] == nil {
				u.Err = notFound("endpoint")
				continue
			}
			if u.Capacity, err = admitUpdate(tx, stored[i], u, unsaved); err != nil {
				return err
			}
		}
		return nil
	})
}

// admitUpdate refuses an update that needs room in a full scope. unsaved counts the places that
// the batch has taken, by scopeLock. capacity is 0 if the update takes none.
func admitUpdate(tx Tx, stored *surehook.Endpoint, u *storage.EndpointUpdate, unsaved map[string]int) (capacity int, err error) {
	u.Err = nil
	limit := limitOfUpdate(stored, u.Result, u.Limit)
	if limit <= 0 {
		return 0, nil
	}
	capacity, err = roomFor(tx, stored, limit, unsaved[scopeLock(stored)])
	if surehook.CodeOf(err) == surehook.LimitReached {
		u.Err = err
		return 0, nil
	}
	unsaved[scopeLock(stored)]++
	return capacity, err
}

// admitted returns the endpoints that admitEndpoints has not refused.
func admitted(batch []*storage.NewEndpoint) []*storage.NewEndpoint {
	return slices.DeleteFunc(slices.Clone(batch), func(n *storage.NewEndpoint) bool { return n.Err != nil })
}

// admitEndpoints refuses the endpoints whose uid is taken or whose scope is full.
func admitEndpoints(tx Tx, batch []*storage.NewEndpoint) error {
	var names, scopes [][]string
	scopeIndex := map[string]int{}
	for _, n := range batch {
		e := n.Endpoint
		names = append(names, []string{e.Tenant, e.Partner, e.UID})
		if _, listed := scopeIndex[scopeLock(e)]; n.Limit > 0 && !listed {
			scopeIndex[scopeLock(e)] = len(scopes)
			scopes = append(scopes, []string{e.Tenant, e.Partner})
		}
	}
	holders, err := selectEach(tx, keyOfName, names)
	if err != nil {
		return err
	}
	sizes, err := selectEach(tx, countOfScope(counted), scopes)
	if err != nil {
		return err
	}
	added := make([]int, len(scopes))
	for i, n := range batch {
		n.Err = nil
		if holders[i] != 0 {
			n.Err = surehook.Errorf(surehook.Conflict, "an endpoint with this uid was created meanwhile; try again")
			continue
		}
		if n.Limit <= 0 {
			continue
		}
		scope := scopeIndex[scopeLock(n.Endpoint)]
		n.Capacity = n.Limit - int(sizes[scope])
		if added[scope] >= n.Capacity {
			n.Err = surehook.Errorf(surehook.LimitReached, "would exceed the limit of %d endpoints in its scope; raise the server's --max-webhooks", n.Limit)
			continue
		}
		added[scope]++
	}
	return nil
}

func (b endpointBatches) CreateEndpoints(ctx context.Context, batch []*storage.NewEndpoint) error {
	if len(batch) == 0 {
		return nil
	}
	return b.db.Write(ctx, func(tx Tx) error {
		if err := tx.Lock(creationLocks(batch)...); err != nil {
			return err
		}
		if err := admitEndpoints(tx, batch); err != nil {
			return err
		}
		var created []*surehook.Endpoint
		var audits []*surehook.AuditEntry
		for _, n := range admitted(batch) {
			e := new(*n.Endpoint) // the transaction may run again
			if err := initEndpoint(tx, e); err != nil {
				return err
			}
			created = append(created, e)
			audits = append(audits, n.Audit)
		}
		if err := insertEndpoints(tx, created); err != nil {
			return err
		}
		replaced, err := replaceGone(tx, admitted(batch)...)
		if err != nil {
			return err
		}
		if err := recordEndpointChanges(tx, created, audits, func(i int) error { return emitCreated(tx, created[i]) }); err != nil {
			return err
		}
		return announceEndpoints(tx, replaced)
	})
}

// creationLocks returns the locks that CreateEndpoint would take, in the same order: scopes before uids.
func creationLocks(batch []*storage.NewEndpoint) []string {
	var scopes, uids []string
	for _, n := range batch {
		if n.Limit > 0 {
			scopes = append(scopes, scopeLock(n.Endpoint))
		}
		uids = append(uids, uidLock("endpoint", n.Endpoint.UID))
	}
	slices.Sort(scopes)
	slices.Sort(uids)
	return slices.Compact(append(scopes, uids...))
}

// insertEndpoints writes new endpoints. The trigger that starts a disabled period fires on the
// update of a row with version 0, so a disabled endpoint is written in two steps.
func insertEndpoints(tx Tx, created []*surehook.Endpoint) error {
	var rows []*surehook.Endpoint
	var disabled []int64
	for _, e := range created {
		if !e.Enabled {
			e = new(*e)
			e.Version = 0
			disabled = append(disabled, e.Key)
		}
		rows = append(rows, e)
	}
	if err := putEndpointRows(tx, rows); err != nil || len(disabled) == 0 {
		return err
	}
	_, err := tx.Exec(`UPDATE surehook.endpoints SET enabled = false, version = 1 WHERE key = ANY($1::bigint[])`, disabled)
	return err
}

func (b endpointBatches) UpdateEndpoints(ctx context.Context, batch []*storage.EndpointUpdate) error {
	if len(batch) == 0 {
		return nil
	}
	return b.db.Write(ctx, func(tx Tx) error {
		stored, err := lockBatch(tx, batch)
		if err != nil {
			return err
		}
		if err := lockScopesOfGone(tx, stored); err != nil {
			return err
		}
		unsaved := map[string]int{}
		var before, after []*surehook.Endpoint
		var audits []*surehook.AuditEntry
		for i, u := range batch {
			if stored[i] == nil {
				u.Err = notFound("endpoint")
				continue
			}
			u.Result = new(*stored[i])
			if u.Err = u.Change(u.Result); u.Err != nil {
				continue
			}
			if _, err := admitUpdate(tx, stored[i], u, unsaved); err != nil {
				return err
			}
			if u.Err != nil {
				continue
			}
			if err := completeUpdate(tx, stored[i], u.Result); err != nil {
				return err
			}
			before = append(before, stored[i])
			after = append(after, u.Result)
			audits = append(audits, u.Audit)
		}
		if err := putEndpointRows(tx, after); err != nil {
			return err
		}
		return recordEndpointChanges(tx, after, audits, func(i int) error { return emitUpdate(tx, before[i], after[i], audits[i]) })
	})
}

// lockScopesOfGone locks the scopes in which a batch of updates may need room, in the order of creationLocks.
func lockScopesOfGone(tx Tx, stored []*surehook.Endpoint) error {
	var scopes []string
	for _, e := range stored {
		if e != nil && !storage.CountsTowardLimit(e) {
			scopes = append(scopes, scopeLock(e))
		}
	}
	if len(scopes) == 0 {
		return nil
	}
	slices.Sort(scopes)
	return tx.Lock(slices.Compact(scopes)...)
}

// lockBatch is lockForUpdate for endpoints without sentinels. A deleted one is nil.
func lockBatch(tx Tx, batch []*storage.EndpointUpdate) ([]*surehook.Endpoint, error) {
	var keys, reordered []int64
	for _, u := range batch {
		keys = append(keys, u.Key)
		if u.Reorders {
			reordered = append(reordered, u.Key)
		}
	}
	slices.Sort(reordered)
	for _, key := range reordered {
		if err := tx.LockClaims(key); err != nil {
			return nil, err
		}
	}
	if _, err := queryKeys(tx, `SELECT key FROM surehook.endpoints WHERE key = ANY($1::bigint[]) ORDER BY key FOR NO KEY UPDATE`, keys); err != nil {
		return nil, err
	}
	return endpointsByKeys(tx, keys)
}

// recordEndpointChanges is recordEndpointChange for a batch. If any endpoint subscribes to
// operational events, it first calls emit with the index of each changed endpoint.
func recordEndpointChanges(tx Tx, changed []*surehook.Endpoint, audits []*surehook.AuditEntry, emit func(i int) error) error {
	if len(changed) == 0 {
		return nil
	}
	subscribed, err := scalar[bool](tx, "result", `SELECT EXISTS (`+subscribers+`)`)
	if err != nil {
		return err
	}
	keys := make([]int64, len(changed))
	entries := make([]columns, len(changed))
	for i, e := range changed {
		if subscribed {
			if err := emit(i); err != nil {
				return err
			}
		}
		if audits[i].Key, _, err = tx.NewKey(); err != nil {
			return err
		}
		keys[i] = e.Key
		entries[i] = auditColumns(audits[i])
	}
	if err := insertRows(tx, `audit_log`, entries, ""); err != nil {
		return err
	}
	return tx.EndpointChanged(keys...)
}
