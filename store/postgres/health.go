package postgres

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
)

const healthOf = `SELECT key, version, enabled, consecutive_failures, first_failure_at, last_failure_at, last_success_at, reported_failing, expression_failures,
	excluded_failure_ms, ` + admin.TracksSuccessesSQL + ` FROM surehook.endpoints WHERE key = ANY($1) AND ` + notDeleted

// successChangesHealth is true for an endpoint whose row a successful attempt would update.
const successChangesHealth = `(consecutive_failures > 0 OR expression_failures > 0 OR last_success_at = 0 OR last_failure_at > last_success_at
	OR reported_failing OR ` + admin.TracksSuccessesSQL + `)`

// settleHealth updates each endpoint once, in key order, and only on change: a
// batch of successes of healthy endpoints locks nothing, except MCP subscriptions.
func (s *Store) settleHealth(ctx context.Context, tx pgx.Tx, health admin.Tallies, req storage.RecordRequest, out *storage.Recorded) error {
	if len(health) == 0 {
		return nil
	}
	judge := admin.NewJudge(req, s.clock.now())
	keys := slices.Sorted(maps.Keys(health))
	verdicts, err := s.verdicts(ctx, tx, judge, health, healthOf, keys)
	if err != nil {
		return err
	}
	keys = keys[:0]
	for _, v := range verdicts {
		if v.Changed {
			keys = append(keys, v.Key)
		}
	}
	if len(keys) == 0 {
		return admin.EmitOutcomes(s.adminTx(ctx, tx), health)
	}
	slices.Sort(keys)
	if verdicts, err = s.verdicts(ctx, tx, judge, health, healthOf+` ORDER BY key FOR NO KEY UPDATE`, keys); err != nil {
		return err
	}
	if err := s.updateHealth(ctx, tx, verdicts); err != nil {
		return err
	}
	if err := admin.EmitOutcomes(s.adminTx(ctx, tx), health); err != nil {
		return err
	}
	for _, v := range verdicts {
		if err := v.Apply(s.adminTx(ctx, tx), out); err != nil {
			return err
		}
	}
	return nil
}

// verdicts reads endpoints with a form of healthOf, and judges each.
func (s *Store) verdicts(ctx context.Context, tx pgx.Tx, judge admin.Judge, health admin.Tallies, sql string, keys []int64) ([]admin.Verdict, error) {
	standings, err := collect(ctx, tx, scanStanding, s.q(sql), keys)
	if err != nil {
		return nil, err
	}
	verdicts := make([]admin.Verdict, len(standings))
	for i, st := range standings {
		verdicts[i] = judge.Decide(st, health[st.Key])
	}
	return verdicts, nil
}

func scanStanding(row pgx.CollectableRow) (admin.Standing, error) {
	var st admin.Standing
	h := &st.Health
	err := row.Scan(&st.Key, &st.Version, &st.Enabled, &h.ConsecutiveFailures, intoTime{&h.FirstFailureAt}, intoTime{&h.LastFailureAt}, intoTime{&h.LastSuccessAt},
		&st.Failing, &h.ExpressionFailures, &st.ExcludedMS, &st.TracksSuccesses)
	return st, err
}

// updateHealth stores the new health of locked endpoints in one round trip.
func (s *Store) updateHealth(ctx context.Context, tx pgx.Tx, locked []admin.Verdict) error {
	batch := &pgx.Batch{}
	for _, v := range locked {
		if v.Changed {
			h := v.Health
			batch.Queue(s.q(`UPDATE surehook.endpoints SET consecutive_failures = $2, first_failure_at = $3, last_failure_at = $4, last_success_at = $5,
				reported_failing = $6, expression_failures = $7, excluded_failure_ms = $8 WHERE key = $1`),
				v.Key, h.ConsecutiveFailures, millis(h.FirstFailureAt), millis(h.LastFailureAt), millis(h.LastSuccessAt), v.Failing, h.ExpressionFailures, v.ExcludedMS)
		}
	}
	return tx.SendBatch(ctx, batch).Close()
}
