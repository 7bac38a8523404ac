package engine_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestARefusedOutcomeIsRecordedLaterAndItsRetryFollows(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, func(n int, _ receivertest.Request) receivertest.Answer {
			if n == 1 {
				return receivertest.Answer{Status: http.StatusInternalServerError}
			}
			return receivertest.Answer{}
		})
		ep, _ := b.hook(r)
		b.alter(`CREATE TABLE refusing (yes); INSERT INTO refusing VALUES (1);
			CREATE TRIGGER refuse BEFORE INSERT ON attempts WHEN EXISTS (SELECT 1 FROM refusing) BEGIN SELECT RAISE(ABORT, 'refused by the test'); END`,
			`ALTER TABLE surehook.attempts ADD CONSTRAINT refuse CHECK (false) NOT VALID`)

		b.publish("a.b", `1`)
		b.until("the outcome is refused with and without its details", func() bool {
			return strings.Count(b.logs.String(), "cannot record an attempt result") >= 2
		})
		if dsn != "" {
			b.sql(`ALTER TABLE surehook.attempts DROP CONSTRAINT refuse`)
		} else {
			conn, err := sqlite3.Open(b.path)
			b.require(err)
			b.require(conn.Exec(`DELETE FROM refusing`))
			b.require(conn.Close())
		}

		b.idle()
		if attempts := b.attempts(ep); len(attempts) != 2 || len(r.Requests()) != 2 {
			t.Errorf("%d requests and %d stored attempts, want 2 of each", len(r.Requests()), len(attempts))
		}
	})
}
