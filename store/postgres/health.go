package postgres

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/admin"
)

const healthOf = `SELECT key, version, enabled, consecutive_failures, first_failure_at, last_failure_at, last_success_at, reported_failing, expression_failures
	FROM surehook.endpoints WHERE key = ANY($1) AND ` + notDeleted

// standing is what decides about an endpoint's health.
type standing struct {
	key, version int64
	enabled      bool
	health       surehook.Health
	failing      bool // as last reported by an operational event
}

// after returns the standing after a batch, and whether it has to be stored.
func (st standing) after(tx admin.Tx, t *admin.Tally, rule surehook.HealthRule) (next standing, changed bool, err error) {
	next = st
	next.health, changed, _, _ = t.Settle(st.health, st.version, rule)
	next.failing, err = t.Failing(tx, st.failing, st.health, next.health)
	return next, changed || next.failing != st.failing, err
}

// settleHealth updates each endpoint once, in key order, and only on change: a
// batch of successes of healthy endpoints locks nothing.
func (s *Store) settleHealth(ctx context.Context, tx pgx.Tx, health map[int64]*admin.Tally, rules map[int64]surehook.HealthRule, out *surehook.Recorded) error {
	if len(health) == 0 {
		return nil
	}
	keys := slices.Sorted(maps.Keys(health))
	seen, err := s.standings(ctx, tx, healthOf, keys)
	if err != nil {
		return err
	}
	keys = keys[:0]
	for _, st := range seen {
		_, changed, err := st.after(s.adminTx(ctx, tx), health[st.key], rules[st.key])
		if err != nil {
			return err
		}
		if changed {
			keys = append(keys, st.key)
		}
	}
	if len(keys) == 0 {
		return admin.EmitOutcomes(s.adminTx(ctx, tx), health)
	}
	slices.Sort(keys)
	if seen, err = s.standings(ctx, tx, healthOf+` ORDER BY key FOR NO KEY UPDATE`, keys); err != nil {
		return err
	}
	if err := s.updateHealth(ctx, tx, seen, health, rules); err != nil {
		return err
	}
	if err := admin.EmitOutcomes(s.adminTx(ctx, tx), health); err != nil {
		return err
	}
	for _, st := range seen {
		if err := s.disableIfBroken(ctx, tx, st, health[st.key], rules[st.key], out); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) standings(ctx context.Context, tx pgx.Tx, sql string, keys []int64) ([]standing, error) {
	rows, err := tx.Query(ctx, s.q(sql), keys)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (standing, error) {
		var st standing
		var first, last, success int64
		err := row.Scan(&st.key, &st.version, &st.enabled, &st.health.ConsecutiveFailures, &first, &last, &success, &st.failing, &st.health.ExpressionFailures)
		st.health.FirstFailureAt, st.health.LastFailureAt, st.health.LastSuccessAt = at(first), at(last), at(success)
		return st, err
	})
}

// updateHealth stores the new health of locked endpoints in one round trip.
func (s *Store) updateHealth(ctx context.Context, tx pgx.Tx, locked []standing, health map[int64]*admin.Tally, rules map[int64]surehook.HealthRule) error {
	batch := &pgx.Batch{}
	for _, st := range locked {
		next, changed, err := st.after(s.adminTx(ctx, tx), health[st.key], rules[st.key])
		if err != nil {
			return err
		}
		if changed {
			h := next.health
			batch.Queue(s.q(`UPDATE surehook.endpoints SET consecutive_failures = $2, first_failure_at = $3, last_failure_at = $4, last_success_at = $5,
				reported_failing = $6, expression_failures = $7 WHERE key = $1`),
				st.key, h.ConsecutiveFailures, millis(h.FirstFailureAt), millis(h.LastFailureAt), millis(h.LastSuccessAt), next.failing, h.ExpressionFailures)
		}
	}
	return tx.SendBatch(ctx, batch).Close()
}

// disableIfBroken disables an endpoint whose outcomes violate its health rule.
func (s *Store) disableIfBroken(ctx context.Context, tx pgx.Tx, st standing, t *admin.Tally, rule surehook.HealthRule, out *surehook.Recorded) error {
	_, _, reason, trigger := t.Settle(st.health, st.version, rule)
	if reason == "" || !st.enabled {
		return nil
	}
	return admin.DisableEndpoint(s.adminTx(ctx, tx), st.key, reason, trigger, rule, out)
}
