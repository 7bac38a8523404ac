package admin

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

const (
	findEndpointKey = `SELECT key FROM surehook.endpoints WHERE id = $1 AND deleted = false`
	lockEndpointKey = findEndpointKey + ` FOR NO KEY UPDATE`
)

// CreateEndpoint stores a new endpoint, unless its scope already has limit endpoints. Those that
// are disabled as gone do not count, and the oldest of them is deleted if the scope has too many.
func (s Store) CreateEndpoint(ctx context.Context, e *surehook.Endpoint, limit int, a *surehook.AuditEntry) error {
	return save(ctx, s.db, e, func(tx Tx, e *surehook.Endpoint) error {
		if err := checkEndpointLimit(tx, e, limit); err != nil {
			return err
		}
		if err := requireApplication(tx, e); err != nil {
			return err
		}
		return createEndpoint(tx, e, limit, a)
	})
}

func createEndpoint(tx Tx, e *surehook.Endpoint, limit int, a *surehook.AuditEntry) error {
	if err := initEndpoint(tx, e); err != nil {
		return err
	}
	// Reserve the ID with a blank row, which putEndpoint fills in.
	blank := &surehook.Endpoint{Key: e.Key, ID: e.ID, Inbox: e.Inbox, Managed: e.Managed}
	all := slices.Concat(fixedEndpointColumns(blank), endpointColumns(blank), columns{{"changed", new(0)}})
	if err := all.create(tx, `endpoints`, "an endpoint with this ID"); err != nil {
		return err
	}
	if err := putEndpoint(tx, e); err != nil {
		return err
	}
	replaced, err := replaceGone(tx, &storage.NewEndpoint{Endpoint: e, Limit: limit})
	if err != nil {
		return err
	}
	if err := emitCreated(tx, e); err != nil {
		return err
	}
	if err := recordEndpointChange(tx, e.Key, a); err != nil {
		return err
	}
	return announceEndpoints(tx, replaced)
}

// initEndpoint sets the fields of a new endpoint that the store owns.
func initEndpoint(tx Tx, e *surehook.Endpoint) (err error) {
	if e.Key, e.UpdatedAt, err = tx.NewKey(); err != nil {
		return err
	}
	e.Version = 1
	e.Recovering = false
	e.Damaged = nil
	if e.CreatedAt.IsZero() {
		e.CreatedAt = e.UpdatedAt
	}
	return attachInbox(tx, e)
}

func emitCreated(tx Tx, e *surehook.Endpoint) error {
	return emit(tx, e.Key, surehook.TypeEndpointCreated, surehook.OperationalData{DisabledReason: e.DisabledReason})
}

// attachInbox creates a pulled endpoint's own inbox, or checks that its session is
// open and keeps it open until the commit.
func attachInbox(tx Tx, e *surehook.Endpoint) error {
	switch e.Inbox {
	case 0:
		return nil
	case storage.OwnInbox:
		e.Inbox = e.Key
		_, err := tx.Exec(insertInbox, e.Key)
		return err
	}
	session, err := pullSessions.one(tx, `WHERE key = $1 AND tenant = $2 AND partner = $3 FOR SHARE`, e.Inbox, e.Tenant, e.Partner)
	if err == nil && !session.EndedAt.IsZero() {
		return errSessionEnded
	}
	return err
}

// UpdateEndpoint implements storage.Endpoints.
func (s Store) UpdateEndpoint(ctx context.Context, c storage.EndpointChange) (*surehook.Endpoint, error) {
	var e *surehook.Endpoint
	var refused error // from Change; returned without wrapping
	err := s.db.Write(ctx, func(tx Tx) (err error) {
		refused = nil
		if e, err = lockForUpdate(tx, c.ID); err != nil {
			return err
		}
		old := *e
		if refused = c.Change(e); refused != nil {
			return refused
		}
		if err := checkEndpointLimit(tx, e, limitOfUpdate(&old, e, c.Limit)); err != nil {
			return err
		}
		if err := completeUpdate(tx, &old, e); err != nil {
			return err
		}
		if err := putEndpoint(tx, e); err != nil {
			return err
		}
		if e, err = EndpointByKey(tx, e.Key); err != nil {
			return err
		}
		if err := emitUpdate(tx, &old, e, c.Audit); err != nil {
			return err
		}
		return recordEndpointChange(tx, e.Key, c.Audit)
	})
	if refused != nil {
		return nil, refused
	}
	if err != nil {
		return nil, err
	}
	return e, nil
}

// completeUpdate prepares a changed, locked endpoint to be written.
func completeUpdate(tx Tx, old, e *surehook.Endpoint) (err error) {
	// The store owns these fields.
	e.Key, e.ID, e.Inbox, e.CreatedAt, e.Deleted = old.Key, old.ID, old.Inbox, old.CreatedAt, false
	e.Recovering = old.Recovering
	e.Version = old.Version + 1
	if e.UpdatedAt, err = tx.Now(); err != nil {
		return err
	}
	if err := retireFilter(tx, old, e); err != nil {
		return err
	}
	if err := retireSubscription(tx, old, e); err != nil {
		return err
	}
	if e.Sentinel == nil || old.Sentinel == nil {
		e.Sentinel = old.Sentinel
	}
	e.Damaged = remainingDamage(old, e)
	if old.Ordered && !e.Ordered {
		if err := tx.ReleaseParked(e.Key, e.UpdatedAt); err != nil {
			return err
		}
	}
	return nil
}

// retireFilter adds an endpoint's old filter to its earlier filters, if an update replaces it.
func retireFilter(tx Tx, old, e *surehook.Endpoint) error {
	if e.Filter == old.Filter {
		return nil
	}
	last, err := tx.LastEventKey()
	if err != nil {
		return err
	}
	retired := surehook.EarlierFilter{Filter: old.Filter, From: old.FilterChangedAt.UTC(), Until: e.UpdatedAt.UTC(), LastKey: last}
	if n := len(old.EarlierFilters); n > 0 {
		retired.AfterKey = old.EarlierFilters[n-1].LastKey
	}
	kept := old.EarlierFilters[max(len(old.EarlierFilters)-surehook.MaxEarlierFilters+1, 0):]
	e.EarlierFilters = append(slices.Clone(kept), retired)
	e.FilterChangedAt = e.UpdatedAt
	return nil
}

// lockForUpdate locks an endpoint's claims (its ordering may change), its row and
// its sentinel (which appends update), in that order, and reads the endpoint.
func lockForUpdate(tx Tx, id string) (*surehook.Endpoint, error) {
	key, err := scalar[int64](tx, "endpoint", findEndpointKey, id)
	if err != nil {
		return nil, err
	}
	if err := tx.LockClaims(key); err != nil {
		return nil, err
	}
	if _, err := scalar[int64](tx, "endpoint", lockEndpointKey, id); err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`SELECT 1 FROM surehook.sentinels WHERE endpoint_key = $1 FOR UPDATE`, key); err != nil {
		return nil, err
	}
	// A separate statement sees the changes of the locks' previous holders.
	return EndpointByKey(tx, key)
}

// putEndpoint writes a new or locked endpoint with its secrets and sentinel.
func putEndpoint(tx Tx, e *surehook.Endpoint) error {
	if err := claimEndpointUID(tx, e); err != nil {
		return err
	}
	if err := putEndpointRows(tx, []*surehook.Endpoint{e}); err != nil {
		return err
	}
	return putSentinel(tx, e)
}

// putEndpointRows writes the rows and secrets of new or locked endpoints whose uids are claimed.
func putEndpointRows(tx Tx, list []*surehook.Endpoint) error {
	var rows, secrets []columns
	held := map[string]bool{}
	for _, e := range list {
		if !held[e.Profile] {
			if err := holdProfile(tx, e); err != nil {
				return err
			}
			held[e.Profile] = true
		}
		e, err := tx.Seal(e)
		if err != nil {
			return err
		}
		if len(e.Damaged) > 0 {
			if err := putDamagedEndpoint(tx, e); err != nil {
				return err
			}
			continue
		}
		rows = append(rows, slices.Concat(fixedEndpointColumns(e), endpointColumns(e), columns{{"changed", new(0)}}))
		secrets = append(secrets, append(columns{{"endpoint_key", &e.Key}}, secretColumns(e)...))
	}
	var blank surehook.Endpoint
	if err := insertRows(tx, `endpoints`, rows, endpointColumns(&blank).replacing(`key`)); err != nil {
		return err
	}
	return insertRows(tx, `endpoint_secrets`, secrets, secretColumns(&blank).replacing(`endpoint_key`))
}

// putSentinel creates or updates an endpoint's sentinel, if it has one.
func putSentinel(tx Tx, e *surehook.Endpoint) error {
	if e.Sentinel == nil {
		return nil
	}
	e.Sentinel.EndpointKey, e.Sentinel.ID = e.Key, e.ID
	n := *e.Sentinel
	if n.Plan != 0 {
		deleted, err := tx.Exec(`DELETE FROM surehook.watch_cancels WHERE key = $1 AND retry_at > surehook.clock()`, n.Plan)
		if err != nil || deleted == 0 {
			return cmp.Or(err, row.ErrPlan)
		}
	}
	n.CreatedAt, n.Events, n.LastEventAt, n.EndedAt = e.CreatedAt, 0, time.Time{}, time.Time{}
	initial := append(columns{{"settled", new(true)}}, fixedSentinelColumns(&n)...)
	if slices.Contains(e.Damaged, "clauses") {
		initial = append(initial, column{"clauses", new("")}) // required of the proposed row, but not written
	}
	return initial.upsert(tx, `sentinels`, `endpoint_key`, sentinelColumns(&n).without(e.Damaged))
}

// DeleteEndpoint replaces an endpoint with a tombstone.
func (s Store) DeleteEndpoint(ctx context.Context, id string, a *surehook.AuditEntry) error {
	return s.db.Write(ctx, func(tx Tx) error {
		key, err := scalar[int64](tx, "endpoint", lockEndpointKey, id)
		if err != nil {
			return err
		}
		if err := deleteEndpoint(tx, key, a); err != nil {
			return err
		}
		return tx.EndpointChanged(key)
	})
}

// deleteEndpoint drops a locked endpoint, and writes its operational event and audit entry.
func deleteEndpoint(tx Tx, key int64, a *surehook.AuditEntry) error {
	if err := dropEndpoints(tx, []int64{key}); err != nil {
		return err
	}
	if err := emit(tx, key, surehook.TypeEndpointDeleted, surehook.OperationalData{}); err != nil {
		return err
	}
	return Audit(tx, a)
}

// dropEndpoints marks locked endpoints as deleted, and removes their secrets and sentinels.
// A sentinel has at most about twice row.KnownEvents rows.
func dropEndpoints(tx Tx, keys []int64) error {
	now, err := tx.Now()
	if err != nil {
		return err
	}
	if _, err := tx.Exec(lockSentinels, keys); err != nil {
		return err
	}
	if _, err := tx.Exec(`UPDATE surehook.endpoints SET deleted = true, enabled = false, version = version + 1, updated_at = $2 WHERE key = ANY($1::bigint[])`, keys, now); err != nil {
		return err
	}
	if err := tx.CancelWatches(keys); err != nil {
		return err
	}
	for _, table := range []string{`endpoint_secrets`, `sentinels`, `sentinel_events`} {
		if _, err := tx.Exec(`DELETE FROM surehook.`+table+` WHERE endpoint_key = ANY($1::bigint[])`, keys); err != nil {
			return err
		}
	}
	return nil
}

// recordEndpointChange is the last write when an endpoint is created, updated or deleted.
func recordEndpointChange(tx Tx, key int64, a *surehook.AuditEntry) error {
	if err := Audit(tx, a); err != nil {
		return err
	}
	return tx.EndpointChanged(key)
}

// DisableEndpoint disables a locked, enabled endpoint because of a failed attempt. The
// audit entry and the event that report it are written in the same transaction.
func DisableEndpoint(tx Tx, key int64, reason string, trigger *surehook.Attempt, rule storage.HealthRule, out *storage.Recorded) error {
	_, err := tx.Exec(`UPDATE surehook.endpoints SET enabled = false, disabled_reason = $2, version = version + 1, updated_at = surehook.clock()
		WHERE key = $1`, key, reason)
	if err != nil {
		return err
	}
	e, err := EndpointByKey(tx, key)
	if err != nil {
		return err
	}
	out.Disabled = append(out.Disabled, e)
	disabling := failureNotice(storage.Disabled, trigger, cmp.Or(e.Health.FirstFailureAt, trigger.CreatedAt))
	disabling.Reason = reason
	if err := addMailNotice(tx, []int64{key}, disabling, `e.enabled = false`); err != nil {
		return err
	}
	if reportable(trigger) {
		failing := surehook.OperationalData{FailingSince: cmp.Or(e.Health.FirstFailureAt, e.UpdatedAt)}
		if err := emitSvix(tx, key, notice{Type: svixid.EndpointDisabled, Data: failing}); err != nil {
			return err
		}
		if err := emitNative(tx, key, surehook.TypeEndpointUpdated, surehook.OperationalData{Changed: []string{"enabled"}, DisabledReason: reason}); err != nil {
			return err
		}
		if err := emitDisabled(tx, e); err != nil {
			return err
		}
	}
	if err := recordEndpointChange(tx, key, row.Disabling(e, reason, trigger)); err != nil || rule.Disabled == nil {
		return err
	}
	if event := rule.Disabled(e, reason, trigger); event != nil {
		return tx.Enqueue(event)
	}
	return nil
}
