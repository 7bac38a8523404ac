package outbox_test

import (
	"database/sql"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
)

func ownedEvent(eventType, tenant, owner string, data any) string {
	return fmt.Sprintf(`{"type":%q,"tenant_id":%q,"owner":%q,"data":%v}`, eventType, tenant, owner, data)
}

// lockOwners locks the rows of a tenant's owners in a PostgreSQL store, until the transaction ends.
func lockOwners(t *testing.T, dsn, condition string) transaction {
	t.Helper()
	store := &table{Database: outboxtest.OnPostgres(t, dsn), t: t}
	lock := store.begin(sql.LevelDefault)
	lock.exec("SELECT FROM surehook.owners WHERE " + condition + " FOR UPDATE")
	return lock
}

// expectOrder checks that the events of a type count up from 1 in the order of their sequence numbers.
func (s *server) expectOrder(eventType string, count int) {
	s.t.Helper()
	bySequence := map[int64]int64{}
	var sequences []int64
	for _, event := range s.list("/v1/events", 200) {
		if event.Get("type").Str == eventType {
			sequence := event.Get("sequence").Int()
			sequences = append(sequences, sequence)
			bySequence[sequence] = s.get("/v1/events/" + event.Get("id").Str).Get("data").Int()
		}
	}
	if len(sequences) != count {
		s.t.Fatalf("%d events have the type %s, want %d", len(sequences), eventType, count)
	}
	for i, sequence := range slices.Sorted(slices.Values(sequences)) {
		if got := bySequence[sequence]; got != int64(i+1) {
			s.t.Fatalf("the owner's event %d is row %d, want the order of the rows", i+1, got)
		}
	}
}

func TestRowsPassALockedOwner(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		const backlog = 1500 // more than a batch
		dsn := enginetest.Database(t)
		s := newNode(t, db.URL, dsn).start()
		db.Insert(ownedEvent("first", "acme", "locked", 0))
		db.awaitEmpty()
		lock := lockOwners(t, dsn, "owner = 'locked'")

		db.Insert(ownedEvent("ordered", "acme", "locked", 1), ownedEvent("same_batch", "acme", "free", 0))
		db.insertMany(backlog, "event", "'"+ownedEvent("filler", "acme", "locked", 0)+"'")
		db.Insert(ownedEvent("ordered", "acme", "locked", 2), ownedEvent("other_tenant", "globex", "locked", 0), badRow)
		db.awaitRows(backlog+2, 1)
		s.expectEvents("first", "same_batch", "other_tenant")
		if status := s.awaitWarning("has locked an event's owner"); status.Get("state").Str != "running" {
			t.Errorf("the source is %s, want it running", status.Raw)
		}

		db.Insert(ownedEvent("ordered", "acme", "locked", 3))
		lock.commit()
		db.Insert(ownedEvent("ordered", "acme", "locked", 4))
		db.awaitRows(0, 1)
		s.expectOrder("ordered", 4)
		s.await("warning", "")
	})
}

func TestRowsPassATenantWithSlowValidation(t *testing.T) {
	testkit.Slow(t)
	eachTable(t, func(t *testing.T, db *table) {
		const slowRows = 600 // each takes a second to refuse, so together they outlast the test's patience
		s := newServer(t, db.URL).start()
		s.call(http.MethodPut, "/v1/event-types/named", `{"validate":true,"schema":{"type":"string","pattern":"^(?!\\s)(\\w+\\s?)*$"}}`)
		// This row needs a tenth of that, so that even an overloaded machine reaches its verdict.
		db.Insert(ownedEvent("named", "acme", "A", `"Wolfeschlegelsteinha."`))
		db.insertMany(slowRows, "event", "'"+ownedEvent("named", "acme", "A", `"Maximiliane Wolfeschlegelsteinhausen Jr."`)+"'")
		db.Insert(ownedEvent("behind", "acme", "A", 0), ownedEvent("named", "globex", "A", `"Max"`), event("not_validated"))
		s.store.awaitCount(t, "not_validated", 1)
		s.expectEvents("named", "not_validated")
		s.awaitWarning("validation")
		testkit.WaitFor(t, patience, "the first slow row should be refused", func() bool { return len(db.reasons()) > 0 })
		if reason := db.reasons()[0]; !strings.Contains(reason, "schema") {
			t.Errorf("the slow row was refused with %q, want a reason that names the schema", reason)
		}

		db.Exec("DELETE FROM surehook_outbox WHERE event LIKE '%Wolfe%'")
		db.awaitEmpty()
		s.expectEvents("named", "not_validated", "behind")
	})
}

// enormousRow is beyond what SQLite's driver can rewrite.
const enormousRow = 100_000_000

func TestEnormousSQLiteRowsAreSkipped(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	db := newFile(t)
	db.Exec("ALTER TABLE surehook_outbox ADD COLUMN note blob")
	db.Exec("INSERT INTO surehook_outbox (event) VALUES (zeroblob(?))", enormousRow)
	db.Exec("INSERT INTO surehook_outbox (event, note) VALUES (?, zeroblob(?))", badRow, 2*enormousRow)
	db.Exec("INSERT INTO surehook_outbox (event, created_at) VALUES (?, CAST(zeroblob(?) AS text))", event("long_time"), enormousRow/4)
	db.Insert(badRow, event("good"))
	s := newServer(t, db.URL).start()
	db.awaitRows(2, 1)
	s.expectEvents("long_time", "good")
	s.await("refused_rows", 3)
	s.await("lag", 0)
	s.awaitWarning("surehook_outbox/1 was refused because the message is larger")
	s.awaitProblems("outbox_rows_refused")
	refusals := s.list("/v1/sources/shop/refusals", 10)
	if first := refusals[len(refusals)-1]; first.Get("size").Int() != enormousRow || !strings.Contains(first.Get("reason").Str, "max-event-bytes") {
		t.Errorf("the oldest refusal is %s, want the enormous row with its reason", first.Raw)
	}

	db.Insert(event("later"))
	db.awaitRows(2, 1)
	db.Exec("DELETE FROM surehook_outbox WHERE id = 2 OR error IS NOT NULL")
	db.Exec("UPDATE surehook_outbox SET event = ?", event("corrected"))
	db.awaitEmpty()
	s.expectEvents("long_time", "good", "later", "corrected")
	s.awaitProblems()
}

func TestRowThatCannotBeMarkedBlocksNothing(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		db.Insert("protected", badRow, event("good"))
		constraint := "CHECK (error IS NULL OR event <> 'protected')"
		if db.Kind == sqlite {
			constraint = "COLUMN note int " + constraint // it can add one only with a column
		}
		db.Exec("ALTER TABLE surehook_outbox ADD " + constraint)
		s := newServer(t, db.URL).start()
		db.awaitRows(1, 1)
		s.awaitWarning("constraint")
		db.Insert(event("later"))
		db.awaitRows(1, 1)
		s.expectEvents("good", "later")
	})
}
