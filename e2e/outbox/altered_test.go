package outbox_test

import (
	"fmt"
	"strings"
	"testing"
)

// These tests use tables that an ORM or an administrator has changed.

func TestUndeletableRowIsMarked(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		db.Insert(event("first"), event("referenced"), event("last"))
		db.Exec("CREATE TABLE audit (outbox_id bigint, FOREIGN KEY (outbox_id) REFERENCES surehook_outbox (id))")
		db.Exec("INSERT INTO audit VALUES (2)")
		s := newServer(t, db.URL).start()
		db.awaitRows(0, 1)
		if reason := db.reasons()[0]; !strings.HasPrefix(reason, "the event is stored, but the row cannot be deleted") {
			t.Errorf("the reason is %q, want it to say that only the deletion failed", reason)
		}
		db.Exec("DROP TABLE audit")
		db.Exec("UPDATE surehook_outbox SET error = NULL")
		db.awaitEmpty()
		s.expectEvents("first", "referenced", "last")
	})
}

func TestUnsignedNumbersAreDrained(t *testing.T) {
	onKinds(t, []string{mysql}, func(t *testing.T, db *table) {
		db.Exec("ALTER TABLE surehook_outbox MODIFY id bigint unsigned AUTO_INCREMENT")
		db.Exec("INSERT INTO surehook_outbox (id, event) VALUES (18446744073709551000, ?), (18446744073709551001, ?)", event("good"), badRow)
		s := newServer(t, db.URL).start()
		db.awaitRows(0, 1)
		s.expectEvents("good")
	})
}

func TestTableWithoutAKeyStopsTheSource(t *testing.T) {
	testWrongSetup(t, []string{postgres}, func(db *table) wrongSetup {
		db.Exec("ALTER TABLE surehook_outbox DROP CONSTRAINT surehook_outbox_pkey")
		return wrongSetup{reason: "setup", remedy: "primary key", correct: db.running("ALTER TABLE surehook_outbox ADD PRIMARY KEY (id)")}
	})
}

func TestBinaryEventColumnStopsTheSource(t *testing.T) {
	const alter = "ALTER TABLE surehook_outbox ALTER event TYPE %s(event, 'UTF8')"
	testWrongSetup(t, []string{postgres}, func(db *table) wrongSetup {
		db.Exec(fmt.Sprintf(alter, "bytea USING convert_to"))
		return wrongSetup{reason: "setup", remedy: "type text", correct: db.running(fmt.Sprintf(alter, "text USING convert_from"))}
	})
}

func TestURLWithAnORMsParameterNamesTheRemedy(t *testing.T) {
	onKinds(t, []string{postgres}, func(t *testing.T, db *table) {
		newServer(t, db.URL+"&pgbouncer=true").start().awaitFailure("disconnected", "setup", "remove it from the source's URL")
	})
}
