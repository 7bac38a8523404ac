package traffic

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"       // the driver "pgx"
	_ "github.com/ncruces/go-sqlite3/driver" // the driver "sqlite3"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/move"
)

const (
	deadFraction   = 20  // one endpoint in this many is dead
	pendingPerDead = 200 // a quarter of them are due
	historyDays    = 365
	eventsPerDay   = 500

	dayMillis = 24 * 60 * 60 * 1000
)

// age stops the nodes, after giving the store a number of endpoints with a backlog and a history.
// Dead endpoints are created through the API, because their secrets must work. The others are copies.
func (r *rig) age(ctx context.Context, endpoints int, deadOrigin string) error {
	if endpoints == 0 {
		r.stopNodes()
		return nil
	}
	dead := endpoints / deadFraction
	r.subscribeAll(ctx, func(i int) string { return fmt.Sprint("dead-", i) }, slices.Repeat([]string{deadOrigin}, dead))
	r.publish(ctx, load{tenant: only("backlog"), count: pendingPerDead})
	r.publish(ctx, load{tenant: only(healthyTenant), count: 1}).drain(ctx, pastTimeout)
	r.stopNodes()

	driver, address := "sqlite3", filepath.Join(r.dataDir(0), app.StoreFile)
	if r.Store != storeSQLite {
		driver = "pgx"
		address = r.env.postgres.DSN("traffic") + "&search_path=surehook"
	}
	db, err := sql.Open(driver, address)
	if err != nil {
		return fmt.Errorf("opening the store: %w", err)
	}
	f := &filler{db: db, now: time.Now().UnixMilli()}
	f.addEndpoints(ctx, endpoints-dead)
	f.addBacklog(ctx)
	if r.Store != storeSQLite {
		f.addHistory(ctx)
		f.exec(ctx, `VACUUM ANALYZE`)
	}
	return errors.Join(f.err, db.Close())
}

// filler adds rows to a store that no node has open. It keeps the first error.
type filler struct {
	db  *sql.DB
	now int64
	err error
}

func (f *filler) exec(ctx context.Context, statement string) {
	if f.err != nil {
		return
	}
	if _, err := f.db.ExecContext(ctx, statement); err != nil {
		f.err = fmt.Errorf("%s: %w", statement, err)
	}
}

func (f *filler) columns(ctx context.Context, table string) ([]string, error) {
	rows, err := f.db.QueryContext(ctx, `SELECT * FROM `+table+` LIMIT 0`)
	if err != nil {
		return nil, err
	}
	names, err := rows.Columns()
	return names, cmp.Or(err, rows.Err(), rows.Close())
}

// clone copies a table's first matching row for n from 1 to count. set has SQL for the columns that differ.
func (f *filler) clone(ctx context.Context, table, where string, count int, set map[string]string) {
	names, err := f.columns(ctx, table)
	if err != nil {
		f.err = cmp.Or(f.err, fmt.Errorf("reading the columns of %s: %w", table, err))
		return
	}
	values := make([]string, len(names))
	for i, name := range names {
		values[i] = cmp.Or(set[name], "t."+name)
	}
	f.exec(ctx, fmt.Sprintf(`WITH RECURSIVE series(n) AS (SELECT CAST(1 AS bigint) UNION ALL SELECT n + 1 FROM series WHERE n < %d)
		INSERT INTO %s (%s) SELECT %s FROM (SELECT * FROM %[2]s WHERE %[5]s LIMIT 1) t, series`,
		count, table, strings.Join(names, ", "), strings.Join(values, ", "), where))
}

// addEndpoints adds idle tenants with one endpoint each, under keys that neither store will reach.
func (f *filler) addEndpoints(ctx context.Context, count int) {
	const key, name = `(1000000000000 + n)`, `'idle-' || n`
	f.clone(ctx, "tenants", `true`, count, map[string]string{"key": key, "id": name})
	f.clone(ctx, "endpoints", `true`, count, map[string]string{"key": key, "id": `'whk_idle' || n`, "tenant": name})
	f.clone(ctx, "endpoint_secrets", `true`, count, map[string]string{"endpoint_key": key})
}

// addBacklog gives every dead endpoint a retry of each event of the tenant "backlog".
func (f *filler) addBacklog(ctx context.Context) {
	f.exec(ctx, fmt.Sprintf(`INSERT INTO pending (event_key, endpoint_key, id, attempt, first_attempt, size, due)
		SELECT e.key, w.key, e.key, 2, 1, %d, CASE WHEN e.n %% 4 = 0 THEN %d ELSE %d END
		FROM (SELECT key, row_number() OVER (ORDER BY key) AS n FROM events WHERE tenant = 'backlog') e, endpoints w
		WHERE w.tenant LIKE 'dead-%%'`, eventBytes, f.now, f.now+dayMillis))
}

// addHistory adds a year of daily partitions, with delivered events of the healthy tenant.
func (f *filler) addHistory(ctx context.Context) {
	keyAt := func(ms int64) int64 { return (ms - move.KeyEpoch) << move.KeyBits }
	for day := f.now/dayMillis - historyDays - 1; day <= f.now/dayMillis; day++ {
		for _, table := range []string{"events", "attempts"} {
			f.exec(ctx, fmt.Sprintf(`CREATE TABLE IF NOT EXISTS %s_%s PARTITION OF %[1]s FOR VALUES FROM (%[3]d) TO (%d)`,
				table, time.UnixMilli(day*dayMillis).UTC().Format("20060102"), keyAt(day*dayMillis), keyAt((day+1)*dayMillis)))
		}
	}
	const count, id, healthy = historyDays * eventsPerDay, `'evt_old' || n`, `tenant = '` + healthyTenant + `'`
	at := fmt.Sprintf(`(%d - n * %d)`, f.now, dayMillis/eventsPerDay)
	key := fmt.Sprintf(`((%s - %d) << %d)`, at, int64(move.KeyEpoch), move.KeyBits)
	f.clone(ctx, "events", healthy, count, map[string]string{"key": key, "id": id, "occurred_at": at, "created_at": at})
	f.clone(ctx, "event_keys", healthy, count, map[string]string{"key": key, "id": id})
	f.clone(ctx, "attempts", `true`, count, map[string]string{"key": key + ` + 1`, "event_key": key, "created_at": at})
}
