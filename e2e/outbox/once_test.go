package outbox_test

import (
	"database/sql"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit"
)

func TestLowerNumberMayCommitLater(t *testing.T) {
	eachServerTable(t, func(t *testing.T, db *table) {
		s := newServer(t, db.URL).start()
		late := db.begin(sql.LevelDefault)
		late.insert(event("late"))
		abandoned := db.begin(sql.LevelDefault)
		abandoned.insert(event("abandoned"))
		db.Insert(event("early"))
		db.awaitEmpty()
		s.expectEvents("early")

		check(t, abandoned.Rollback())
		late.commit()
		db.awaitEmpty()
		s.expectEvents("early", "late")
	})
}

// TestRowIdentity checks that a row is known by its number, creation time and content together.
func TestRowIdentity(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		db.Insert(event("same"), event("same"))
		db.Exec("CREATE TABLE backup AS SELECT id, event, created_at FROM surehook_outbox")
		const restore = "INSERT INTO surehook_outbox (id, event, created_at) SELECT id, event, created_at FROM backup"
		s := newServer(t, db.URL).start()
		db.awaitEmpty()
		s.expectEvents("same", "same")

		t.Log("restored rows are duplicates, also after a restart")
		s.stop()
		if db.Kind == postgres { // these change the text of created_at
			db.Exec(fmt.Sprintf("ALTER DATABASE %[1]s SET timezone = 'Asia/Kathmandu'; ALTER DATABASE %[1]s SET datestyle = 'SQL, DMY'", db.Name))
		}
		db.Exec(restore)
		s.start()
		db.awaitEmpty()
		s.expectEvents("same", "same")

		t.Log("a reused number with the same content is a new event")
		db.truncate()
		db.Insert(event("same"))
		db.awaitEmpty()
		s.expectEvents("same", "same", "same")

		t.Log("a reused number and time with other content is a new event")
		db.Exec("UPDATE backup SET event = ?", event("other"))
		db.Exec(restore)
		db.awaitEmpty()
		s.expectEvents("same", "same", "same", "other", "other")
	})
}

func TestNumbersReusedBetweenReadAndDelete(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		db.Insert(event("old"), badRow)
		s := newServer(t, db.URL)
		s.store.set(holdWrites)
		s.start()
		s.store.awaitWrites(t, 1)

		db.truncate()
		db.Insert(event("not_deleted"), event("not_marked"))
		if got := db.texts("SELECT id FROM surehook_outbox ORDER BY id"); !slices.Equal(got, []string{"1", "2"}) {
			t.Fatalf("the new rows have the numbers %v, want 1 and 2 again", got)
		}
		s.store.release()
		db.awaitEmpty()
		s.expectEvents("old", "not_deleted", "not_marked")
	})
}

func TestRowsStayWhileTheStoreFails(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		db.Insert(event("first"), event("second"))
		s := newServer(t, db.URL)
		s.store.set(failWrites)
		s.start()
		s.store.awaitWrites(t, 2)
		s.awaitFailure("blocked", "store", "")
		db.expectRows(2, 0)
		s.expectEvents()

		t.Log("the source shows how many rows wait, and for how long")
		db.Insert(event("third"))
		s.awaitStatus("a lag of 3 rows and some seconds", func(status gjson.Result) bool {
			return status.Get("lag").Int() == 3 && status.Get("lag_seconds").Float() > 0
		})
		s.awaitMetric("surehook_source_lag_messages", 3)
		if age, _ := s.metric(`surehook_source_lag_seconds{source="shop"}`); age <= 0 {
			t.Errorf("surehook_source_lag_seconds is %v, want the age of the oldest row", age)
		}

		t.Log("the rows outlast a stop")
		s.stop()
		db.expectRows(3, 0)
		s.store.release()
		s.start()
		db.awaitEmpty()
		s.expectEvents("first", "second", "third")
		s.await("state", "running")
		s.awaitMetric("surehook_source_lag_messages", 0)
		s.awaitMetric("surehook_source_lag_seconds", 0)
	})
}

func TestStoredRowWithoutConfirmationIsOneEvent(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		db.Insert(event("first"), event("second"))
		s := newServer(t, db.URL)
		s.store.set(loseReplies)
		s.start()
		s.store.awaitCount(t, "second", 2)
		db.expectRows(2, 0)
		s.store.release()
		db.awaitEmpty()
		s.expectEvents("first", "second")
		s.await("state", "running")
	})
}

func TestConnectionLostBetweenReadAndDelete(t *testing.T) {
	eachServerTable(t, func(t *testing.T, db *table) {
		db.Insert(event("first"), badRow)
		network := newProxy(t, db.URL)
		s := newServer(t, network.url)
		s.store.set(holdWrites)
		s.start()
		s.store.awaitWrites(t, 1)

		network.redirect("")
		s.store.release()
		s.awaitFailure("disconnected", "broker", "")
		db.Insert(event("second"))
		network.redirect(parseURL(t, db.URL).Host)
		db.awaitRows(0, 1)
		s.expectEvents("first", "second")
		s.await("state", "running")
	})
}

func TestSecondInstallationCausesAWarning(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		testkit.Needs(t, "ten seconds")
		first := newServer(t, db.URL)
		first.store.set(holdWrites)
		first.start().await("lag", 0)
		<-time.After(10 * time.Second) // until then, a killed process could still delete the row
		db.Insert(event("doubled"))
		first.store.awaitWrites(t, 1)

		second := newServer(t, db.URL).start()
		second.takeOver()
		db.awaitEmpty()
		second.stop()
		first.store.release()
		first.awaitWarning("installation")
	})
}
