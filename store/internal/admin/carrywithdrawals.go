package admin

import (
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// This file has the steps of a carry-over that take something away.

func (c *carrier) Revocations(ctx context.Context) (keys, sessions int, err error) {
	revoked, err := apiKeys.list(ctx, c.source.DB, `WHERE revoked_at <> 0`)
	if err != nil {
		return 0, 0, err
	}
	revokedAt := map[string]time.Time{}
	for _, k := range revoked {
		revokedAt[k.ID] = k.RevokedAt
	}
	live, err := apiKeys.list(ctx, c.target.DB, `WHERE revoked_at = 0`)
	if err != nil {
		return 0, 0, err
	}
	live = slices.DeleteFunc(live, func(k *storage.APIKey) bool { return revokedAt[k.ID].IsZero() })
	for _, k := range live {
		err := c.write(ctx, func(tx Tx) error {
			_, err := tx.Exec(`UPDATE surehook.api_keys SET revoked_at = $2 WHERE id = $1`, k.ID, revokedAt[k.ID])
			return err
		})
		if err != nil {
			return 0, 0, err
		}
	}
	if sessions, err = c.endSessions(ctx); err != nil {
		return 0, 0, err
	}
	return len(live), sessions, c.passOnOffboardings(ctx)
}

// endSessions makes the backup's sessions expire no later than in the source, where an ended one has no row.
func (c *carrier) endSessions(ctx context.Context) (int, error) {
	expiries := func(tx Tx) (map[string]time.Time, error) {
		all := map[string]time.Time{}
		var hash []byte
		var expiry time.Time
		err := tx.Query(`SELECT hash, expires_at FROM surehook.sessions WHERE created_at <= $1 AND expires_at > (SELECT surehook.clock())`,
			[]any{c.pausedAt}, []any{&hash, &expiry}, func() { all[string(hash)] = expiry })
		return all, err
	}
	source, err := readValue(ctx, c.source.DB, expiries)
	if err != nil {
		return 0, err
	}
	target, err := readValue(ctx, c.target.DB, expiries)
	if err != nil {
		return 0, err
	}
	var ended []string
	for hash, expiry := range target {
		if source[hash].Before(expiry) {
			ended = append(ended, hash)
		}
	}
	for batch := range slices.Chunk(ended, carryPage) {
		err := c.write(ctx, func(tx Tx) error {
			for _, hash := range batch {
				if _, err := tx.Exec(`UPDATE surehook.sessions SET expires_at = $2 WHERE hash = $1`, []byte(hash), source[hash]); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return 0, err
		}
	}
	return len(ended), nil
}

func (c *carrier) Erasures(ctx context.Context) (erased int, err error) {
	err = c.eachSourcePage(ctx, AllKeys, func(pairs []eventPair) error {
		var data, labels []int64
		for _, p := range pairs {
			if p.other == nil || !p.own.Erased {
				continue
			}
			if !p.other.Erased {
				data = append(data, p.other.Key)
			}
			if hasLabels(p.other) && !hasLabels(p.own) {
				labels = append(labels, p.other.Key)
			}
		}
		erased += len(data)
		return c.erase(ctx, data, labels)
	})
	if err != nil {
		return erased, err
	}
	changes, err := c.Changes(ctx)
	if err != nil {
		return erased, err
	}
	counted := map[int64]bool{} // a dry run meets an event again for each entry of its tenant
	for _, a := range changes {
		if err := c.repeatErasure(ctx, a, counted); err != nil {
			return erased, err
		}
	}
	if erased += len(counted); c.opt.DryRun {
		return erased, nil
	}
	return erased, c.target.Store.Scrub(ctx)
}

func hasLabels(e *surehook.Event) bool {
	return e.Identity != "" || e.Owner != "" || len(e.Subjects) > 0
}

// erase removes the data of some events, and the labels of others.
func (c *carrier) erase(ctx context.Context, data, labels []int64) error {
	if c.opt.DryRun {
		return nil
	}
	for batch := range slices.Chunk(data, carryBatch) {
		if _, err := c.target.Store.Erase(ctx, storage.Erasure{Keys: batch}, len(batch), nil); err != nil {
			return err
		}
	}
	if len(labels) == 0 {
		return nil
	}
	return c.write(ctx, func(tx Tx) error { return eraseLabels(tx, labels) })
}

// repeatErasure does the parts of an audited erasure that the source's events do not show. Only the audit
// log tells the events that it has deleted from those that retention has, which a restore should bring back.
func (c *carrier) repeatErasure(ctx context.Context, a surehook.AuditEntry, erased map[int64]bool) (err error) {
	scope, ok := scopeOf(&a)
	switch {
	case !ok:
		return nil
	case scope.identity == "":
		err = c.eraseTenant(ctx, &a, erased)
	case !c.opt.DryRun:
		err = eventSources{c.target.DB}.NoteErasedIdentity(ctx, scope.tenant, scope.identity)
	}
	if err != nil {
		return err
	}
	if a.Action == deleteTenantAction {
		a.Action, a.Details = eraseAction, `{"by":"tenant","delete":true}`
	}
	return c.passOn(ctx, a)
}

// eraseTenant deletes the tenant's earlier events that the source lacks.
func (c *carrier) eraseTenant(ctx context.Context, a *surehook.AuditEntry, erased map[int64]bool) error {
	again := map[int64]bool{}
	for _, r := range c.republished {
		again[r.again.Key] = true
	}
	// An event from the backup's outbox was created when a node routed it, which may be after the restore.
	var before Query
	before.Add(`e.tenant = ? AND e.tenant <> '' AND (e.created_at <= ? OR e.occurred_at <= ?)`, a.Tenant, a.At, a.At)
	err := compareEvents(ctx, c.target.DB, c.source.DB, AllKeys, before, func(pairs []eventPair) error {
		var data, labels []int64
		for _, p := range pairs {
			if p.other != nil || again[p.own.Key] {
				continue
			}
			labels = append(labels, p.own.Key)
			if !p.own.Erased {
				data, erased[p.own.Key] = append(data, p.own.Key), true
			}
		}
		if err := c.erase(ctx, data, labels); err != nil || len(labels) == 0 {
			return err
		}
		return c.write(ctx, func(tx Tx) error { return deleteErased(tx, labels) })
	})
	if err != nil || c.opt.DryRun {
		return err
	}
	c.newer = slices.DeleteFunc(c.newer, func(e *surehook.Event) bool { return erased[e.Key] })
	err = exec(ctx, c.target.DB, `DELETE FROM surehook.outbox WHERE tenant IN (`+TenantNamesSQL(`$1`)+`) AND occurred_at <= $2`, a.Tenant, a.At)
	if err != nil {
		return err
	}
	if err := (eventSources{c.target.DB}).EraseRefusals(ctx, a.Tenant); err != nil {
		return err
	}
	return c.target.Deletion.EraseRemains(ctx, a.Tenant)
}

// deleteErased deletes erased events with their history, so that their IDs can be used again.
// An event with a delivery that a node has claimed stays.
func deleteErased(tx Tx, events []int64) error {
	claimed, err := queryKeys(tx, `SELECT event_key FROM surehook.pending WHERE event_key = ANY($1::bigint[])`, events)
	if err != nil {
		return err
	}
	events = slices.DeleteFunc(slices.Clone(events), func(key int64) bool { return slices.Contains(claimed, key) })
	if len(events) == 0 {
		return nil
	}
	for _, table := range historyTables {
		if _, err := tx.Exec(`DELETE FROM surehook.`+table+` WHERE event_key = ANY($1::bigint[])`, events); err != nil {
			return err
		}
	}
	return tx.DeleteEvents(events)
}

func (c *carrier) Cancellations(ctx context.Context) (canceled int, err error) {
	endpoints, err := c.endpointKeys(ctx, false)
	if err != nil {
		return 0, err
	}
	err = c.eachSourcePage(ctx, AllKeys, func(pairs []eventPair) error {
		pairs = slices.DeleteFunc(pairs, func(p eventPair) bool { return p.other == nil })
		targets, err := c.canceledDeliveries(ctx, pairs, endpoints)
		if canceled += len(targets); err != nil || c.opt.DryRun {
			return err
		}
		for batch := range slices.Chunk(targets, carryPage) {
			if _, err := c.target.Cancellations.CancelDeliveries(ctx, batch, nil); err != nil {
				return err
			}
		}
		for _, p := range pairs {
			if p.own.CanceledAt.IsZero() || !p.other.CanceledAt.IsZero() {
				continue
			}
			if err := exec(ctx, c.target.DB, `UPDATE surehook.events SET canceled_at = $2 WHERE key = $1`, p.other.Key, p.own.CanceledAt); err != nil {
				return err
			}
		}
		return nil
	})
	return canceled, err
}

// canceledDeliveries returns the target's pending deliveries that the source has canceled, by themselves or with their event.
func (c *carrier) canceledDeliveries(ctx context.Context, pairs []eventPair, endpoints map[int64]int64) (targets []storage.CancelTarget, err error) {
	pending, err := pendingOf(ctx, c.target.DB, keysOf(pairs, func(p eventPair) int64 { return p.other.Key }))
	if err != nil || len(pending) == 0 {
		return nil, err
	}
	wholeEvent := map[int64]bool{}
	inTarget := map[int64]int64{} // the events' keys
	for _, p := range pairs {
		wholeEvent[p.other.Key] = !p.own.CanceledAt.IsZero()
		inTarget[p.own.Key] = p.other.Key
	}
	events := keysOf(pairs, func(p eventPair) int64 { return p.own.Key })
	single, err := c.source.Cancellations.CancellationsOf(ctx, events)
	if err != nil {
		return nil, err
	}
	canceled := map[storage.DeliveryKey]bool{}
	for _, d := range single {
		canceled[storage.DeliveryKey{Event: inTarget[d.Event], Endpoint: endpoints[d.Endpoint]}] = true
	}
	deadAttempt, err := readHistory(ctx, c.source.DB, func(tx HistoryTx) (map[storage.DeliveryKey]bool, error) {
		found := map[storage.DeliveryKey]bool{}
		l := Lookup{Table: "attempts", Events: events, Columns: `x.event_key, x.endpoint_key`}
		l.Where.Add(`x.code = ?`, string(surehook.CanceledDelivery))
		var event, endpoint int64
		err := tx.QueryByEvent(l, []any{&event, &endpoint}, func() { found[storage.DeliveryKey{Event: inTarget[event], Endpoint: endpoints[endpoint]}] = true })
		return found, err
	})
	for _, d := range pending {
		if wholeEvent[d.Event] || canceled[d] {
			targets = append(targets, storage.CancelTarget{DeliveryKey: d, DeadAttempt: deadAttempt[d]})
		}
	}
	return targets, err
}
