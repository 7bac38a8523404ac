package paired

import (
	"context"
	"database/sql"
	"fmt"
	"strconv"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"       // the driver "pgx"
	_ "github.com/ncruces/go-sqlite3/driver" // the driver "sqlite3"

	"github.com/surehook/surehook/internal/move"
)

// expiredAge is beyond the default retention period, by more than maxDays.
const expiredAge = 100 * 24 * time.Hour

var partitionedTables = []string{"events", "attempts"}

// calendar divides a run into short days, which end at the given times.
type calendar []time.Time

// newCalendar returns the days of nodes that have just started.
func newCalendar(count int) calendar {
	start := time.Now().Add(-passOffset)
	days := make(calendar, count)
	for day := range days {
		days[day] = start.Add(time.Duration(day+1) * shortDay)
	}
	return days
}

// agingStore lets a running node's store expire one short day at a time. The
// shortest retention is 48 hours, so a run cannot wait for that.
type agingStore struct {
	db       *sql.DB
	postgres bool
	days     calendar
}

func openAgingStore(s *side, days calendar) (a agingStore, err error) {
	a = agingStore{postgres: s.postgres != nil, days: days}
	if a.postgres {
		a.db, err = sql.Open("pgx", s.postgres.DSN("postgres")+"&search_path=surehook")
	} else {
		a.db, err = sql.Open("sqlite3", s.deployment.SQLiteFile())
	}
	return a, err
}

func (a agingStore) exec(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if _, err := a.db.ExecContext(ctx, statement); err != nil {
			return fmt.Errorf("%s: %w", statement, err)
		}
	}
	return nil
}

// partition replaces PostgreSQL's empty partitions with one for each short day.
func (a agingStore) partition(ctx context.Context) error {
	if !a.postgres {
		return nil
	}
	statements := []string{`DO $$ DECLARE p regclass; BEGIN
		FOR p IN SELECT inhrelid FROM pg_inherits WHERE inhparent IN ('events'::regclass, 'attempts'::regclass) LOOP
			EXECUTE format('DROP TABLE %s', p);
		END LOOP; END $$`}
	for _, table := range partitionedTables {
		from := "MINVALUE"
		for day, end := range a.days {
			to := strconv.FormatInt(keyAt(end), 10)
			if day == len(a.days)-1 {
				to = "MAXVALUE"
			}
			statements = append(statements, fmt.Sprintf(`CREATE TABLE %s_day%d PARTITION OF %[1]s FOR VALUES FROM (%[3]s) TO (%[4]s)`, table, day, from, to))
			from = to
		}
	}
	return a.exec(ctx, statements...)
}

func keyAt(t time.Time) int64 { return (t.UnixMilli() - move.KeyEpoch) << move.KeyBits }

// expiredDate returns the start of the date that a day's partitions are named after.
func (a agingStore) expiredDate(day int) time.Time {
	return a.days[0].Add(-expiredAge).UTC().Truncate(24*time.Hour).AddDate(0, 0, day)
}

// backdateDeliveries moves a day's dead letters and unclaimed deliveries on PostgreSQL to the date
// that expire gives the day. Retention selects them by the time in their event's key.
func (a agingStore) backdateDeliveries(ctx context.Context, day int) error {
	date := a.expiredDate(day)
	keysPerDate := keyAt(date.AddDate(0, 0, 1)) - keyAt(date)
	set := fmt.Sprintf(`SET event_key = %d + event_key %% %d WHERE event_key >= %d AND event_key < %d`,
		keyAt(date), keysPerDate, keyAt(a.days[0].Add(-time.Hour)), keyAt(a.days[day]))
	return a.exec(ctx, `UPDATE dead_letters `+set, `UPDATE pending `+set+` AND owner IS NULL`)
}

// expire makes retention delete a day's events. On PostgreSQL, which takes a partition's
// date from its name, it changes no row. On SQLite, it overwrites the times in place.
func (a agingStore) expire(ctx context.Context, day int) error {
	if a.postgres {
		date := a.expiredDate(day).Format("20060102")
		return a.exec(ctx, fmt.Sprintf(`ALTER TABLE attempts_day%d RENAME TO attempts_%s; ALTER TABLE events_day%[1]d RENAME TO events_%[2]s`, day, date))
	}
	age := expiredAge.Milliseconds()
	end := a.days[day]
	if day == len(a.days)-1 {
		end = time.Now() // the last events can be accepted late
	}
	young := fmt.Sprintf(`created_at BETWEEN %d AND %d`, a.days[0].Add(-time.Hour).UnixMilli(), end.UnixMilli())
	return a.exec(ctx,
		fmt.Sprintf(`UPDATE attempts SET created_at = created_at - %d WHERE event_key IN (SELECT key FROM events WHERE %s)`, age, young),
		fmt.Sprintf(`UPDATE events SET created_at = created_at - %d, occurred_at = occurred_at - %[1]d WHERE %s`, age, young))
}

// vacuum makes PostgreSQL do now what autovacuum would do later.
func (a agingStore) vacuum(ctx context.Context, table string) error {
	if !a.postgres {
		return nil
	}
	return a.exec(ctx, `VACUUM ANALYZE `+table)
}

func (a agingStore) events(ctx context.Context) (n int, err error) {
	err = a.db.QueryRowContext(ctx, `SELECT count(*) FROM events`).Scan(&n)
	return n, err
}

func (a agingStore) hasEvents(ctx context.Context) (found bool, err error) {
	err = a.db.QueryRowContext(ctx, `SELECT EXISTS (SELECT 1 FROM events)`).Scan(&found)
	return found, err
}

// part is a part of a store, with a query for its size in bytes.
type part struct{ name, query string }

func (a agingStore) parts() []part {
	if !a.postgres {
		return []part{{"free pages", `SELECT freelist_count * page_size FROM pragma_freelist_count, pragma_page_size`}}
	}
	const partitions = `SELECT sum(pg_total_relation_size(inhrelid))::bigint FROM pg_inherits WHERE inhparent = '%s'::regclass`
	return []part{
		{"events", fmt.Sprintf(partitions, "events")},
		{"attempts", fmt.Sprintf(partitions, "attempts")},
		{"event_keys", `SELECT pg_table_size('event_keys')`},
		{"its index", `SELECT pg_indexes_size('event_keys')`},
		{"pending", `SELECT pg_total_relation_size('pending')`},
	}
}
