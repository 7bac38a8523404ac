package outbox_test

import (
	"net/http"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
)

// leases returns the number of nodes that have been elected to read a table.
func leases(store *outboxtest.Database) int {
	return store.Int("SELECT count(*) FROM surehook.source_readers WHERE expires_at > surehook.clock()")
}

// awaitOwnState waits for the source's state on this node. The API gives the worst of all nodes.
func (s *server) awaitOwnState(state string) {
	s.t.Helper()
	s.await("nodes.#(here==true).state", state)
}

func TestOneNodeReadsAndAnotherTakesOver(t *testing.T) {
	eachServerTable(t, func(t *testing.T, db *table) {
		dsn := enginetest.Database(t)
		network := newProxy(t, db.URL)
		reader := newNode(t, network.url, dsn).start()
		db.Insert(event("first"), badRow)
		db.awaitRows(0, 1)

		otherAddress := newProxy(t, db.URL)
		standby := newNode(t, otherAddress.url, dsn).start()
		standby.awaitOwnState("running")
		standby.await("refused_rows", 1)
		reader.awaitMetric("surehook_source_refused_rows", 1)
		standby.awaitProblems("outbox_rows_refused")

		t.Log("any node lists and retries refused rows")
		checkRefusalList(t, db, standby)
		db.Exec("UPDATE surehook_outbox SET event = ?", event("corrected"))
		standby.call(http.MethodPost, "/v1/sources/shop/reprocess", "{}")
		db.awaitEmpty()
		testkit.WaitFor(t, patience, "only the reader should keep a connection", func() bool { return network.connections()+otherAddress.connections() == 1 })

		reader.stop()
		db.Insert(event("second"))
		db.awaitEmpty()
		standby.expectEvents("first", "corrected", "second")
	})
}

func TestStoppingNodeGivesUpItsLease(t *testing.T) {
	onKinds(t, []string{postgres}, func(t *testing.T, db *table) {
		dsn := enginetest.Database(t)
		store := outboxtest.OnPostgres(t, dsn)
		node := newNode(t, db.URL, dsn)
		// A node does not wait long for a slow store, so a single stop may leave its lease to expire.
		testkit.WaitFor(t, patience, "a stop should end the lease", func() bool {
			node.start()
			testkit.WaitFor(t, patience, "the node should take the lease", func() bool { return leases(store) == 1 })
			db.Insert(event("read"))
			db.awaitEmpty()
			node.stop()
			return leases(store) == 0
		})
	})
}

// The first node loses Surehook's store while it holds a batch, and stores that batch after
// the second node has taken over.
func TestReadersMayOverlapAtATakeover(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		dsn := enginetest.Database(t)
		owned := func(eventType string) string {
			return `{"type":"` + eventType + `","tenant_id":"acme","owner":"A-17","data":{}}`
		}
		db.Insert(owned("first"), owned("second"))
		network := newProxy(t, dsn)
		isolated := newNode(t, db.URL, network.url)
		isolated.store.set(holdWrites)
		isolated.start()
		isolated.store.awaitWrites(t, 1)

		network.redirect("")
		db.Insert(owned("third"))
		successor := newNode(t, db.URL, dsn).start()
		db.awaitEmpty()

		network.redirect(parseURL(t, dsn).Host)
		isolated.store.release()
		isolated.store.awaitCount(t, "second", 1)
		db.Insert(owned("fourth"))
		db.awaitEmpty()
		isolated.stop()
		successor.expectEvents("first", "second", "third", "fourth")
		for i, eventType := range []string{"first", "second", "third", "fourth"} {
			if got := successor.get("/v1/events?type=" + eventType).Get("items.0.sequence").Int(); got != int64(i+1) {
				t.Errorf("the %s event has the sequence number %d, want %d", eventType, got, i+1)
			}
		}
	})
}

func TestNodeThatCannotReadTakesNoLease(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		dsn := enginetest.Database(t)
		_, unreadable := missingFile(t)
		if db.Kind != sqlite {
			unreadable = db.readerURL("SELECT")
		}
		newNode(t, unreadable, dsn).start().awaitOwnState("disconnected")
		if got := outboxtest.OnPostgres(t, dsn).Int("SELECT count(*) FROM surehook.source_readers"); got != 0 {
			t.Errorf("%d leases have been taken, want none for a node that cannot read", got)
		}

		db.Insert(event("waiting"))
		reader := newNode(t, db.URL, dsn).start()
		db.awaitEmpty()
		reader.expectEvents("waiting")
	})
}

func TestReaderThatLosesItsAccessIsReplaced(t *testing.T) {
	onKinds(t, []string{postgres}, func(t *testing.T, db *table) {
		dsn := enginetest.Database(t)
		newNode(t, db.readerURL(readerPrivileges...), dsn).start()
		db.Insert(event("first"))
		db.awaitEmpty()

		successor := newNode(t, db.URL, dsn).start()
		successor.awaitOwnState("running")
		db.Exec("REVOKE ALL ON surehook_outbox FROM " + db.reader())
		db.Insert(event("second"))
		db.awaitEmpty()
		successor.expectEvents("first", "second")
	})
}
