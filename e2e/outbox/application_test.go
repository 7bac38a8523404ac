package outbox_test

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/surehook/surehook/internal/testkit"
)

var isolationLevels = []sql.IsolationLevel{sql.LevelReadUncommitted, sql.LevelReadCommitted, sql.LevelRepeatableRead, sql.LevelSerializable}

// strictReaderURL returns the URL of a role that has only the three privileges. Its default
// isolation level is the one that would hurt the application: MySQL's already is.
func (db *table) strictReaderURL() string {
	db.t.Helper()
	url := db.readerURL(readerPrivileges...)
	if db.Kind == postgres {
		db.Exec("ALTER ROLE " + db.reader() + " SET default_transaction_isolation = serializable")
	}
	return url
}

// execWithoutWaiting fails the test if a statement waits for a lock that is never released.
func (db *table) execWithoutWaiting(statement string) {
	db.t.Helper()
	ctx, cancel := context.WithTimeout(db.t.Context(), patience)
	defer cancel()
	if _, err := db.DB.ExecContext(ctx, statement); err != nil {
		db.t.Fatalf("%q should not wait for Surehook: %v", statement, err)
	}
}

// With so few rows, MySQL prefers to scan the table, and a scan waits for uncommitted rows.
func TestOpenTransactionsDoNotStopTheReader(t *testing.T) {
	eachServerTable(t, func(t *testing.T, db *table) {
		db.Exec("CREATE TABLE orders (id int PRIMARY KEY)")
		s := newServer(t, db.strictReaderURL()).start()
		var open []transaction
		for i, level := range isolationLevels {
			tx := db.begin(level)
			tx.exec("SELECT count(*) FROM orders") // takes a snapshot
			tx.insert(event("open"))
			open = append(open, tx)
			db.Insert(append(slices.Repeat([]string{event("committed")}, 10), badRow)...)
			db.awaitRows(0, i+1)
		}
		committed := slices.Repeat([]string{"committed"}, 10*len(open))
		s.expectEvents(committed...)
		for _, tx := range open {
			tx.insert(event("open"))
			tx.commit()
		}
		db.awaitRows(0, len(open))
		s.expectEvents(append(committed, slices.Repeat([]string{"open"}, 2*len(open))...)...)
	})
}

// If Surehook read at SERIALIZABLE, PostgreSQL would abort the first transaction: it has read
// data that the second one changed, and has written a row that Surehook's read passed over.
func TestSerializableTransactionIsNotAborted(t *testing.T) {
	onKinds(t, []string{postgres}, func(t *testing.T, db *table) {
		db.Exec("CREATE TABLE prices (amount int); INSERT INTO prices VALUES (1)")
		s := newServer(t, db.strictReaderURL()).start()
		first := db.begin(sql.LevelSerializable)
		first.exec("SELECT amount FROM prices")
		second := db.begin(sql.LevelSerializable)
		second.exec("UPDATE prices SET amount = 2")
		second.commit()
		first.insert(event("first"))

		db.Insert(event("other"))
		db.awaitEmpty()
		first.commit()
		db.awaitEmpty()
		s.expectEvents("first", "other")
	})
}

// pauseDelete makes the DELETE of a row wait, with all the locks that it has taken so far.
func (db *table) pauseDelete(id int) (awaitPaused, resume func()) {
	db.t.Helper()
	lock := fmt.Sprintf("SELECT get_lock('%s', 600)", db.Name)
	unlock := fmt.Sprintf("SELECT release_lock('%s')", db.Name)
	waiters := "SELECT count(*) FROM information_schema.processlist WHERE db = database() AND state = 'User lock'"
	trigger := fmt.Sprintf(`CREATE TRIGGER pause AFTER DELETE ON surehook_outbox FOR EACH ROW
		IF OLD.id = %d THEN DO get_lock('%[2]s', 600); DO release_lock('%[2]s'); END IF`, id, db.Name)
	if db.Kind == postgres {
		lock = "SELECT pg_advisory_lock(1)"
		unlock = "SELECT pg_advisory_unlock(1)"
		waiters = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'"
		trigger = fmt.Sprintf(`CREATE FUNCTION pause() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END';
			CREATE TRIGGER pause AFTER DELETE ON surehook_outbox FOR EACH ROW WHEN (OLD.id = %d) EXECUTE FUNCTION pause()`, id)
	}
	db.Exec(trigger)
	holder := db.begin(sql.LevelDefault)
	holder.exec(lock)
	awaitPaused = func() {
		testkit.WaitFor(db.t, patience, "Surehook should delete the row", func() bool { return db.Int(waiters) > 0 })
	}
	resume = func() {
		holder.exec(unlock)
		holder.commit()
	}
	return awaitPaused, resume
}

func TestInsertsDoNotWaitForADelete(t *testing.T) {
	eachServerTable(t, func(t *testing.T, db *table) {
		for _, id := range []int{110, 120, 130} {
			db.insertAs(id, event("read"))
		}
		awaitPaused, resume := db.pauseDelete(130)
		s := newServer(t, db.strictReaderURL())
		s.store.set(holdWrites)
		s.start()
		s.store.awaitWrites(t, 1)
		db.Exec("DELETE FROM surehook_outbox WHERE id = 120") // at REPEATABLE READ, MySQL would lock the gap
		s.store.release()
		awaitPaused()

		// An insert that waited would go on once Surehook gives up, so it must fail instead.
		noWaiting := map[string]string{postgres: "SET LOCAL lock_timeout = 1", mysql: "SET innodb_lock_wait_timeout = 0"}[db.Kind]
		for i, level := range isolationLevels {
			tx := db.begin(level)
			tx.exec(noWaiting)
			for _, id := range []int{101, 111, 121, 131} {
				tx.exec("INSERT INTO surehook_outbox (id, event) VALUES (?, ?)", id+i, event("inserted"))
			}
			tx.commit()
		}
		resume()
		db.awaitEmpty()
		s.expectEvents(append(slices.Repeat([]string{"inserted"}, 4*len(isolationLevels)), "read", "read", "read")...)
	})
}

func TestNoTransactionAbortsWhileRowsDrain(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		const perWriter = 40
		url := db.URL
		levels := []sql.IsolationLevel{sql.LevelDefault, sql.LevelDefault} // BEGIN IMMEDIATE
		if db.Kind != sqlite {
			url = db.strictReaderURL()
			levels = isolationLevels
		}
		s := newServer(t, url).start()
		s.await("state", "running")
		var writers errgroup.Group
		for i, level := range levels {
			writers.Go(func() error { return writeWhileDraining(db, s, level, fmt.Sprintf("writer%d", i), perWriter) })
		}
		if err := writers.Wait(); err != nil {
			t.Fatalf("every transaction should commit: %v", err)
		}
		db.awaitRows(0, len(levels)*perWriter)
		if got, want := len(s.list("/v1/events", 100)), len(levels)*perWriter; got != want {
			t.Errorf("%d events are stored, want %d", got, want)
		}
	})
}

// writeWhileDraining commits a good and a bad row in each transaction. It stays at most five
// transactions ahead of the reader, so that their work overlaps.
func writeWhileDraining(db *table, s *server, level sql.IsolationLevel, eventType string, count int) error {
	for i := range count {
		if !testkit.Eventually(patience, func() bool { return s.store.count(eventType) >= i-5 }) {
			return fmt.Errorf("the rows of %s are not read", eventType)
		}
		tx, err := db.DB.BeginTx(db.t.Context(), &sql.TxOptions{Isolation: level})
		if err != nil {
			return err
		}
		for _, row := range []string{event(eventType), badRow} {
			if _, err := tx.Exec(db.Bind("INSERT INTO surehook_outbox (event) VALUES (?)"), row); err != nil {
				return fmt.Errorf("inserting at %v: %w", level, err)
			}
		}
		if err := tx.Commit(); err != nil {
			return fmt.Errorf("committing at %v: %w", level, err)
		}
	}
	return nil
}

func TestMigrationDoesNotWaitWhileEventsAreStored(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		db.Insert(event("before"), badRow)
		s := newServer(t, db.URL)
		s.store.set(holdWrites)
		s.start()
		s.store.awaitWrites(t, 1)

		db.execWithoutWaiting("ALTER TABLE surehook_outbox ADD COLUMN note text")
		db.Insert(event("after"))
		s.store.release()
		db.awaitRows(0, 1)
		s.expectEvents("before", "after")
	})
}

func TestLockedRowsStopNoOthers(t *testing.T) {
	eachServerTable(t, func(t *testing.T, db *table) {
		db.Insert(event("locked"), badRow, event("same_batch"))
		holder := db.begin(sql.LevelReadCommitted)
		holder.exec("SELECT id FROM surehook_outbox WHERE id = 1 FOR UPDATE")
		holder.exec("SELECT id FROM surehook_outbox WHERE id = 2 FOR UPDATE")
		s := newServer(t, db.URL).start()
		db.awaitRows(2, 0)
		s.awaitWarning("lock")
		db.Insert(event("later"))
		db.awaitRows(2, 0)

		holder.commit()
		db.awaitRows(0, 1)
		s.expectEvents("locked", "same_batch", "later")
		if got := s.store.count("locked"); got != 1 {
			t.Errorf("the locked row was published %d times, want once", got)
		}
		s.await("warning", "")
	})
}
