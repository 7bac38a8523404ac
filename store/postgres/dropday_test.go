package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

// createDay creates the partition of events for a day that is counted from today.
func createDay(t *testing.T, s *Store, days int64) partition {
	t.Helper()
	p := partition{"events", time.Now().UnixMilli()/dayMs + days}
	must(t, s.change(t.Context(), func(ctx context.Context, tx pgx.Tx) error { return p.make(ctx, tx, s.schema) }))
	return p
}

// pruneMonth runs retention with a period of 30 days, and returns the number of older days that are left.
func pruneMonth(t *testing.T, s *Store) (left int, err error) {
	t.Helper()
	cutoff := time.Now().AddDate(0, 0, -30)
	_, _, err = storetest.PruneCounts(s.Prune(t.Context(), storage.PruneRequest{Before: cutoff, Limit: 10}))
	days, listErr := s.daysBefore(t.Context(), cutoff.UnixMilli()/dayMs)
	must(t, listErr)
	return len(days), err
}

func TestRetentionWaitsForADumpAndReportsAnOverdueDay(t *testing.T) {
	t.Parallel()
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	old := createDay(t, s, -40)
	// The dump has listed the tables, but not locked them yet.
	dump, end := holdLock(t, dsn, `SET application_name = 'pg_dump'; SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT FROM pg_class`)
	if left, err := pruneMonth(t, s); left != 1 || err != nil {
		t.Fatalf("during a dump, %d days are left with the error %v; want 1 and none", left, err)
	}

	s.days.postponed.Store(&postponement{day: old.day, since: time.Now().Add(-dropBlockedFor)})
	if _, err := pruneMonth(t, s); err == nil || !strings.Contains(err.Error(), dump) {
		t.Errorf("an overdue day gives %v, want an error that names %s", err, dump)
	}
	if err := s.postponeDrop(old.day, at((old.day+1)*dayMs).Add(dropOverdue/2), "", nil); err != nil {
		t.Errorf("a day that has just expired gives %v, want no error", err)
	}

	end()
	testkit.WaitFor(t, time.Minute, "the drop after the dump", func() bool {
		left, err := pruneMonth(t, s)
		return left == 0 && err == nil
	})
}

func TestDayThatADeliveryHoldsBecomesOverdue(t *testing.T) {
	t.Parallel()
	s := reopenable(t, migrated(t), Options{})()
	old := createDay(t, s, -40)
	must(t, s.do(t.Context(), `INSERT INTO surehook.pending (event_key, endpoint_key, id, owner, due, attempt, first_attempt, size)
		VALUES ($1, 1, 1, $2, 1, 0, 1, 1)`, keyAt(old.day*dayMs), s.Lease().Epoch))
	if left, err := pruneMonth(t, s); left != 1 || err != nil {
		t.Fatalf("at first, %d days are left with the error %v; want 1 and none", left, err)
	}
	s.days.postponed.Store(&postponement{day: old.day, since: time.Now().Add(-dropBlockedFor)})
	if _, err := pruneMonth(t, s); err == nil || !strings.Contains(err.Error(), "still locked or claimed") {
		t.Errorf("an overdue day gives %v, want an error that names its deliveries", err)
	}
}

func TestRetentionFinishesAnotherDaysDetachFirst(t *testing.T) {
	t.Parallel()
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{MaxConns: 1})()
	older, halfway := createDay(t, s, -41), createDay(t, s, -40)
	reader, end := holdLock(t, dsn, `SELECT FROM surehook.events`)
	interruptDetach(t, dsn, `ALTER TABLE surehook.events DETACH PARTITION surehook.`+halfway.name()+` CONCURRENTLY`)
	awaitPostponement(t, s, older, reader)
	must(t, deliverOne(t.Context(), s))
	createDay(t, s, 10)
	end()
	testkit.WaitFor(t, time.Minute, "the drop of both days", func() bool {
		left, err := pruneMonth(t, s)
		must(t, err)
		return left == 0
	})
}

// awaitPostponement requires that a drop gives up, and names a session. A slow machine may need several tries to see it.
func awaitPostponement(t *testing.T, s *Store, p partition, session string) {
	t.Helper()
	testkit.WaitFor(t, time.Minute, "a postponement that names "+session, func() bool {
		err := s.dropDay(t.Context(), p.table, p.day)
		if _, postponed := errors.AsType[*postponedError](err); !postponed {
			t.Fatalf("the drop gives %v, want a postponement", err)
		}
		return strings.Contains(err.Error(), session)
	})
}

func TestDetachGivesUpBehindAPooler(t *testing.T) {
	t.Parallel() // it mostly waits
	dsn := migrated(t)
	s := reopenable(t, pgserver.Pooler(t, dsn), Options{})()
	old := createDay(t, s, -40)
	reader, _ := holdLock(t, dsn, `SELECT FROM surehook.events`)
	awaitPostponement(t, s, old, reader)
}

func TestCompactSkipsADayThatIsDroppedMeanwhile(t *testing.T) {
	t.Parallel()
	dsn := migrated(t)
	old := createDay(t, reopenable(t, dsn, Options{})(), -40)
	// This mode lets compact list the table, and stops its VACUUM.
	dropper := connect(t, dsn)
	_, err := dropper.Exec(t.Context(), `BEGIN; LOCK TABLE surehook.`+old.name()+` IN SHARE MODE`)
	must(t, err)
	compacted := inBackground(func() error {
		_, err := Compact(t.Context(), dsn, Options{})
		return err
	})
	conn := connect(t, dsn)
	testkit.WaitFor(t, time.Minute, "compact to reach the table", func() bool {
		return countOf(t, conn, fmt.Sprintf(`pg_stat_activity WHERE application_name = 'surehook compact' AND %d = ANY(pg_blocking_pids(pid))`, dropper.PgConn().PID())) > 0
	})
	_, err = dropper.Exec(t.Context(), `DROP TABLE surehook.`+old.name()+`; COMMIT`)
	must(t, err)
	must(t, <-compacted)
}
