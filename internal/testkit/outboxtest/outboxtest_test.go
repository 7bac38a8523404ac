package outboxtest

import (
	"os"
	"testing"

	"github.com/surehook/surehook/internal/testkit/pgserver"
)

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

func TestEachDatabaseKeepsAnEventUnchanged(t *testing.T) {
	Each(t, func(t *testing.T, db *Database) {
		const event = `{"data": "🙂?"}`
		db.CreateTable()
		db.Insert(event, "other")
		if got := db.Int("SELECT count(*) FROM surehook_outbox WHERE id = ? AND event = ?", 1, event); got != 1 {
			t.Errorf("%d rows have the first number and event, want 1", got)
		}
	})
}
