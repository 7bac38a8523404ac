package outbox_test

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/alerttest"
)

var printableASCII = regexp.MustCompile(`^[ -~]{1,500}$`)

// malformedRows includes rows whose reasons could quote long text, emoji or NUL.
func malformedRows() []string {
	long := strings.Repeat("é🙂", 1000)
	return []string{
		"",
		badRow,
		"null",
		`[]`,
		`{"type":"cut","data":{`,
		`{"type":"no_data"}`,
		`{"type":"surehook:reserved","data":{}}`,
		`{"type":"time","data":{},"deliver_at":"tomorrow"}`,
		`{"type":"header","data":{},"headers":{"X-Secret":"1"}}`,
		`{"type":"` + long + `","data":{}}`,
		`{"type":"field","data":{},"` + long + `":1}`,
		`{"type":"field","data":{},"a\u0000\n\ud800":1}`,
		`{"type":"strict","data":{"` + long + `":1}}`,
		`{"type":"deep","data":` + strings.Repeat("[", 20_000) + `}`,
	}
}

func TestBadRowsStayWithTheirReasons(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		s := newServer(t, db.URL).start()
		required := strings.Repeat("é🙂", 200)
		s.call(http.MethodPut, "/v1/event-types/strict",
			`{"validate":true,"schema":{"type":"object","additionalProperties":false,"required":["`+required+`"]}}`)
		rows := malformedRows()
		db.Insert(slices.Concat([]string{event("before")}, rows, []string{event("after")})...)
		db.awaitRows(0, len(rows))
		s.expectEvents("before", "after")
		for i, reason := range db.reasons() {
			if !printableASCII.MatchString(reason) {
				t.Errorf("the row %.50q has the reason %q, want 1 to 500 printable ASCII characters", rows[i], reason)
			}
		}
		if got := db.texts("SELECT event FROM surehook_outbox ORDER BY id"); !slices.Equal(got, rows) {
			t.Errorf("the refused rows are %.50q, want them unchanged: %.50q", got, rows)
		}

		t.Log("the source reports them")
		if status := s.await("refused_rows", len(rows)); status.Get("state").Str != "running" {
			t.Errorf("the source is %s, want it running", status.Raw)
		}
		s.awaitMetric("surehook_source_refused_rows", float64(len(rows)))
		s.awaitProblems("outbox_rows_refused")

		t.Log("only the table holds them")
		db.Exec("DELETE FROM surehook_outbox")
		if got := s.get("/v1/sources/shop/refusals").Get("items"); len(got.Array()) != 0 {
			t.Errorf("the refusals are %.300s, want none after the rows were deleted", got.Raw)
		}
		s.await("refused_rows", 0)
		s.awaitProblems()
	})
}

func TestSchemaRefusesAnEmptyReason(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		if _, err := db.DB.Exec("INSERT INTO surehook_outbox (event, error) VALUES ('{}', '')"); err == nil {
			t.Error("the table accepts an empty error, want a failed check, because the row would never be read")
		}
	})
}

func TestRefusedRowRaisesAnAlert(t *testing.T) {
	testkit.Program(t, "promtool")
	t.Parallel()
	db := newFile(t)
	db.Insert(badRow, event("good"))
	s := newServer(t, db.URL).start()
	s.awaitMetric("surehook_source_refused_rows", 1)
	s.awaitMetric("surehook_source_lag_messages", 0)
	alerttest.Expect(t, []string{s.addr()}, "SurehookOutboxRowsRefused")

	db.Exec("DELETE FROM surehook_outbox")
	s.awaitMetric("surehook_source_refused_rows", 0)
	alerttest.Expect(t, []string{s.addr()})
}

func TestThousandsOfBadRowsBlockNothing(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		const count = 2500
		db.insertMany(count, "event", "'"+badRow+"'")
		db.Insert(event("good"))
		s := newServer(t, db.URL).start()
		db.awaitRows(0, count)
		s.expectEvents("good")
		if status := s.await("refused", count); status.Get("state").Str != "running" || status.Get("last_error").Str != "" {
			t.Errorf("the source is %s, want it running without an error", status.Raw)
		}
	})
}

func TestRefusedRowsAreListedAndRetried(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		s := newServer(t, db.URL).start()
		s.call(http.MethodPut, "/v1/event-types/checked", `{"validate":true,"schema":{"required":["order"]}}`)
		for id := 11; id <= 15; id++ {
			db.insertAs(id, fmt.Sprintf(`{"id":"row-%d","type":"checked","data":{"note":"🙂"}}`, id))
		}
		db.awaitRows(0, 5)
		checkRefusalList(t, db, s)
		expectPreview := func(want string) {
			t.Helper()
			got := s.call(http.MethodPost, "/v1/sources/preview", `{"source":"shop","refusal_id":"12"}`)
			if got.Get("result").Str != want {
				t.Errorf("the preview of row 12 is %s, want the result %s", got.Raw, want)
			}
		}
		reprocess := func(body string, want int64) {
			t.Helper()
			if got := s.call(http.MethodPost, "/v1/sources/shop/reprocess", body); got.Get("retried").Int() != want {
				t.Errorf("reprocessing %s returned %s, want %d retried", body, got.Raw, want)
			}
		}
		expectPreview("refused")

		t.Log("a row that is still bad is refused again")
		reprocess(`{"ids":["12"]}`, 1)
		db.awaitRows(0, 5)

		s.call(http.MethodPut, "/v1/event-types/checked", `{"validate":false}`)
		expectPreview("accepted")
		s.expectEvents()

		db.Exec("UPDATE surehook_outbox SET error = NULL WHERE id = 11")
		db.awaitRows(0, 4)
		s.get("/v1/events/row-11")
		reprocess(`{"ids":["13"]}`, 1)
		db.awaitRows(0, 3)
		s.get("/v1/events/row-13")
		reprocess(`{}`, 3)
		db.awaitEmpty()
		reprocess(`{}`, 0)
		s.expectEvents(slices.Repeat([]string{"checked"}, 5)...)
	})
}

func checkRefusalList(t *testing.T, db *table, s *server) {
	t.Helper()
	ids := db.texts("SELECT id FROM surehook_outbox ORDER BY id DESC")
	bodies := db.texts("SELECT event FROM surehook_outbox ORDER BY id DESC")
	reasons := db.texts("SELECT error FROM surehook_outbox ORDER BY id DESC")
	listed := s.list("/v1/sources/shop/refusals", 2)
	if len(listed) != len(ids) {
		t.Fatalf("the refusals are %v, want the rows %v", listed, ids)
	}
	for i, refusal := range listed {
		got := []string{refusal.Get("id").Str, refusal.Get("body").Str, refusal.Get("reason").Str}
		if want := []string{ids[i], bodies[i], reasons[i]}; !slices.Equal(got, want) {
			t.Errorf("refusal %d has the ID, body and reason %q, want %q", i, got, want)
		}
		if got, want := refusal.Get("size").Int(), int64(len(bodies[i])); got != want {
			t.Errorf("refusal %d has the size %d, want %d bytes", i, got, want)
		}
	}
}

func TestSQLiteRowsOfOtherTypesBlockNothing(t *testing.T) {
	t.Parallel()
	db := newFile(t)
	db.Exec(`INSERT INTO surehook_outbox (event) VALUES (17), (x'ff00fe'), (CAST(x'7b00ff' AS TEXT)), (CAST(? AS BLOB))`, event("blob"))
	// An ORM may fill in created_at in its own format.
	db.Exec(`INSERT INTO surehook_outbox (event, created_at) VALUES (?1, unixepoch()), (?1, strftime('%Y-%m-%dT%H:%M:%SZ')), (?1, '')`, event("time"))
	s := newServer(t, db.URL).start()
	db.awaitRows(0, 3)
	s.expectEvents("blob", "time", "time", "time")
}
