package postgres

import (
	"fmt"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

// interruptDetach starts a concurrent detach, and cancels it while it waits for a running backup.
func interruptDetach(t *testing.T, dsn, detach string) {
	t.Helper()
	conn, other := connect(t, dsn), connect(t, dsn)
	detached := inBackground(func() error {
		_, err := conn.Exec(t.Context(), detach)
		return err
	})
	testkit.WaitFor(t, time.Minute, "the detach to begin", func() bool { return countOf(t, other, `pg_inherits WHERE inhdetachpending`) == 1 })
	must(t, conn.PgConn().CancelRequest(t.Context()))
	if err := <-detached; sqlState(err) != "57014" {
		t.Fatalf("the canceled detach: %v", err)
	}
}

// detachStatement detaches the partition that holds a table's only row.
func detachStatement(t *testing.T, dsn, table string) string {
	t.Helper()
	var name string
	must(t, connect(t, dsn).QueryRow(t.Context(), `SELECT tableoid::regclass::text FROM surehook.`+table).Scan(&name))
	return `ALTER TABLE surehook.` + table + ` DETACH PARTITION ` + name + ` CONCURRENTLY`
}

// Retention leaves the current day in these states if it stops while every clock is ahead.
func TestStartAttachesAPartitionThatRetentionDidNotDrop(t *testing.T) {
	t.Parallel()
	for _, table := range partitioned {
		for _, halfway := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, halfway=%t", table, halfway), func(t *testing.T) {
				dsn := migrated(t)
				open := reopenable(t, dsn, Options{})
				s := open()
				must(t, deliverOne(t.Context(), s))
				must(t, s.Close())
				if detach := detachStatement(t, dsn, table); halfway {
					_, endBackup := beginBackup(t, dsn)
					interruptDetach(t, dsn, detach)
					endBackup()
				} else {
					exec(t, dsn, detach)
				}
				s = open()
				must(t, deliverOne(t.Context(), s))
				if n := s.countRows(t, `surehook.`+table); n != 2 {
					t.Errorf("the table has %d rows, want 2", n)
				}
			})
		}
	}
}

func TestNoPartitionIsAttachedWhileAnotherNodeMayDropIt(t *testing.T) {
	t.Parallel()
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	must(t, deliverOne(t.Context(), s))
	exec(t, dsn, detachStatement(t, dsn, "events"))
	err := withLock(t.Context(), s.connConfig(), dropLock, errDropping, func() error { return s.ensurePartitions(t.Context()) })
	if err == nil {
		t.Error("the partition was attached")
	}
	must(t, s.ensurePartitions(t.Context()))
	if n := s.countRows(t, `surehook.events`); n != 1 {
		t.Errorf("the table has %d events, want 1", n)
	}
}
