package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/store/internal/admin"
)

// horizonMargin covers the keys of a step, which may be a second older than its transaction; see stepSQL.
const horizonMargin = 2 * time.Second

// oldestTransactionSQL returns when the oldest open transaction of any node began, by the store's clock.
// The server hides that time for another role's session, which then counts as $1 milliseconds old.
const oldestTransactionSQL = `SELECT surehook.clock() - (extract(epoch FROM clock_timestamp() - least(statement_timestamp(),
		min(CASE WHEN a.backend_start IS NULL THEN statement_timestamp() - $1::bigint * interval '1 ms' ELSE a.xact_start END))) * 1000)::bigint
	FROM pg_catalog.pg_locks l JOIN pg_catalog.pg_stat_activity a ON a.pid = l.pid
	WHERE l.locktype = 'advisory' AND (l.classid, l.objid, l.objsubid) = (` + supervisedKey + `, 2) AND a.datname = current_database()`

// AttemptHorizon implements admin.DB. Keys commit out of order, but an attempt's key is
// from the time of the transaction that stores it.
func (d adminDB) AttemptHorizon(ctx context.Context) (int64, error) {
	began, err := find(ctx, d.s, "time", pgx.RowTo[int64], oldestTransactionSQL, (2 * writeLimit).Milliseconds())
	return keyAt(began - horizonMargin.Milliseconds()), err
}

func (t *historyTx) Partitions(part admin.KeyRange) (days []admin.KeyRange) {
	bounds := t.dayBounds(part)
	for i := range len(bounds) - 1 {
		days = append(days, admin.KeyRange{Low: bounds[i], High: bounds[i+1]})
	}
	return days
}

// LowestAttemptKeys asks for an order that only the endpoint's index has; see Highest.
func (t *historyTx) LowestAttemptKeys(endpoints []int64, keys admin.KeyRange, n int, visit func(endpoint, key int64)) error {
	var endpoint, key int64
	return t.Query(`SELECT k.key, found.key FROM unnest($1::bigint[]) k(key) CROSS JOIN LATERAL (
		SELECT x.key FROM surehook.attempts x WHERE x.endpoint_key = ANY(ARRAY[k.key]) AND x.key >= $2 AND x.key < $3
		ORDER BY x.endpoint_key, x.key LIMIT $4) found`, []any{endpoints, keys.Low, keys.High, n}, []any{&endpoint, &key}, func() { visit(endpoint, key) })
}
