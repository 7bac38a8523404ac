package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/core/messagelog"
)

const longHistory = 100 // days

// fillDays stores one event on each past day, with a failed attempt at endpoint 1. Every
// tenth event succeeded in a replay today. It returns the events' keys, newest first.
func fillDays(t *testing.T, s *Store) (events []int64) {
	today := time.Now().UnixMilli() / dayMs
	for n := int64(1); n <= longHistory; n++ {
		ms := (today - n) * dayMs
		events = append(events, keyAt(ms))
		err := s.change(t.Context(), func(ctx context.Context, tx pgx.Tx) error {
			missing, err := s.missingPartitions(ctx, tx, today-n, today-n)
			if err != nil {
				return err
			}
			for _, p := range missing {
				if err := p.make(ctx, tx, s.schema); err != nil {
					return err
				}
			}
			const attempt = `INSERT INTO surehook.attempts SELECT %d, %d, 1, gen_random_uuid(), %d, 1000, 0, %d, 200, 0, 0, 0, 0, 0, 0, %d, 0, '', '', NULL;`
			sql := fmt.Sprintf(`INSERT INTO surehook.events SELECT %d, 'acme', 'e%d', 'a.b', '', '', 0, '[]', %d, %[3]d, '', '', '', '', '', '{}';`, keyAt(ms), n, ms)
			sql += fmt.Sprintf(attempt, keyAt(ms)+1, keyAt(ms), ms, 1, 3)
			if n%10 == 0 {
				sql += fmt.Sprintf(attempt, keyAt(today*dayMs)+n, keyAt(ms), today*dayMs, 2, 1)
			}
			_, err = tx.Exec(ctx, sql)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return events
}

func TestLongHistoryIsReadInFullWithFewLocks(t *testing.T) {
	s := reopenable(t, migrated(t), Options{})()
	events := fillDays(t, s)
	r, seen := traced(t, s)
	ctx := t.Context()
	mostLocks := 0
	seen.ended = func(conn *pgx.Conn) {
		var locks int
		// The planner of PostgreSQL 18, unlike that of 15, also locks the indexes of the
		// partitioned table itself (relkind I), once however many partitions it opens.
		const count = `SELECT count(*) FROM pg_locks l WHERE pid = $1
			AND NOT EXISTS (SELECT FROM pg_class c WHERE c.oid = l.relation AND c.relkind = 'I')`
		if err := s.pool.QueryRow(ctx, count, conn.PgConn().PID()).Scan(&locks); err != nil {
			t.Error(err)
		}
		mostLocks = max(mostLocks, locks)
	}
	want := func(what string, got, want int, err error) {
		t.Helper()
		if err != nil || got != want {
			t.Errorf("%s: got %d, want %d: %v", what, got, want, err)
		}
	}
	all := surehook.Page{Limit: 1000}
	oldest := events[longHistory-1]
	for f, n := range map[surehook.EventFilter]int{{}: 100, {Tenant: "acme", Type: "a.*"}: 100, {Endpoint: 1}: 100, {Status: surehook.Succeeded}: 10} {
		rows, err := r.ListEvents(ctx, f, all)
		want(fmt.Sprintf("events %+v", f), len(rows), n, err)
	}
	attempts, _, err := r.SearchAttempts(ctx, attemptlog.Filter{Endpoint: 1, EventType: "a.b"}, all, 1000)
	want("attempts", len(attempts), 110, err)
	attempts, err = r.EventAttempts(ctx, oldest, 0, all)
	want("the oldest event's attempts", len(attempts), 2, err)
	fates, err := r.CountDeliveries(ctx, events, surehook.Viewer{}, 10)
	want("the oldest event's successes", fates[oldest].Succeeded.Min(), 1, err)
	for _, ascending := range []bool{false, true} {
		page, err := r.Messages(ctx, messagelog.Search{MessageFilter: surehook.MessageFilter{Tenant: "acme", Status: new(messagelog.Fail)},
			Endpoint: 1, Ascending: ascending, Limit: 200, ScanLimit: 1000})
		want("failed messages", len(page.Rows), 90, err)
	}
	if got := pageThroughDeliveries(t, r); !slices.Equal(got, events) {
		t.Errorf("deliveries are of events %v, want %v", got, events)
	}
	// A transaction opens up to 27 partitions of events, and locks each with its six indexes: 189 locks.
	// A few more do not depend on the partitions. Another index on events would add 27.
	const maxLocks = 205
	if mostLocks == 0 || mostLocks > maxLocks {
		t.Errorf("a transaction held %d locks, want 1 to %d", mostLocks, maxLocks)
	}
}

func pageThroughDeliveries(t *testing.T, s *Store) (events []int64) {
	for p := (surehook.Page{Limit: 7}); ; p.Cursor = events[len(events)-1] {
		rows, err := s.ListDeliveries(t.Context(), surehook.DeliveryFilter{Endpoint: 1}, p)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range rows {
			events = append(events, d.EventKey)
		}
		if len(rows) < p.Limit {
			return events
		}
	}
}

func TestFullLockTableIsNotAConnectionLimit(t *testing.T) {
	err := wrap(&pgconn.PgError{Code: "53200"})
	if surehook.CodeOf(err) != surehook.Unavailable || !strings.Contains(err.Error(), "max_locks_per_transaction") {
		t.Errorf("got %v", err)
	}
}
