package postgres

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// releasedEnqueue returns the definition of enqueue in version 1.0.0.
func releasedEnqueue(t *testing.T) string {
	t.Helper()
	file, err := migrations.ReadFile("migrations/00005_enqueue_limits.sql")
	if err != nil {
		t.Fatal(err)
	}
	_, definition, _ := strings.Cut(string(file), "CREATE OR REPLACE")
	const reserved = `WHEN starts_with(type COLLATE "C", 'surehook:') OR type IN (` // from migration 9
	return "CREATE OR REPLACE" + strings.Replace(definition, "WHEN type IN (", reserved, 1)
}

// releasedWrappers returns the definitions of enqueue_at and enqueue_with_headers in version 1.1.0.
func releasedWrappers(t *testing.T) (sql string) {
	t.Helper()
	for _, name := range []string{"00018_scheduled_events.sql", "00033_enqueue_with_headers.sql"} {
		file, err := migrations.ReadFile("migrations/" + name)
		must(t, err)
		_, definition, _ := strings.Cut(string(file), "CREATE FUNCTION")
		definition, _, _ = strings.Cut(definition, "-- +goose StatementEnd")
		sql += "CREATE OR REPLACE FUNCTION" + definition
	}
	return sql
}

// enqueueArgument lists SQL expressions for one argument.
type enqueueArgument struct {
	name           string
	valid, invalid []string
}

func enqueueArgumentCases() []enqueueArgument {
	names := []string{`NULL`, `''`, `'acme'`, `'!\~'`, `repeat('x', 128)`, `repeat('~', 200)`}
	badNames := []string{`'a b'`, `'é'`, `E'a\n'`, `chr(127)`, `repeat('x', 201)`, `repeat('x', 300)`}
	nested := func(depth int) string { return fmt.Sprintf(`(repeat('[', %d) || repeat(']', %[1]d))::json`, depth) }
	text := func(size int) string { return fmt.Sprintf(`('"' || repeat('x', %d) || '"')::json`, size-2) }
	const trace = `'00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01'`
	return []enqueueArgument{
		{"type", []string{`'a.b'`, `'a/b:c-d_e'`, `repeat('x', 128)`},
			[]string{`NULL`, `''`, `'/'`, `'a..b'`, `'a.'`, `E'a\n'`, `'ä'`, `repeat('x', 129)`, `'webhook.test'`, `'webhook.disabled'`, `'surehook:a'`}},
		{"data", []string{`'1'`, `'null'`, `' {"é": "\u0000"} '`, `'[]'`, text(255), text(256), text(5000), text(19981), text(65536), text(1 << 20), nested(9990)},
			[]string{`NULL`, `'{'`, text(1<<20 + 1), nested(9991)}},
		{"tenant", names, badNames},
		{"owner", names, badNames},
		{"identity", names, badNames},
		{"id", []string{`NULL`, `''`, `'a'`, `'A_z:0-9'`, `repeat('x', 200)`, `'id' || nextval('ids')`}, append([]string{`'a.b'`}, badNames...)},
		{"subjects", []string{`NULL`, `'{}'`, `ARRAY['a']`, `ARRAY['<"\é', ' ']`, `'[0:1]={a,b}'`, `ARRAY[repeat('x', 255)]`, `array_fill(repeat('é', 128), ARRAY[16])`},
			[]string{`ARRAY['']`, `'{NULL}'`, `ARRAY['a', NULL]`, `'{{a},{b}}'`, `ARRAY[repeat('x', 257)]`, `array_fill('a'::text, ARRAY[17])`, `array_fill(''::text, ARRAY[5, 5])`}},
		{"occurred_at", []string{`NULL`, `'0001-01-01 00:00Z'`, `'1969-12-31 23:59:59.9995Z'`, `'9999-12-31 23:59:59.999999Z'`},
			[]string{`'infinity'`, `'-infinity'`, `'0001-12-31 23:59Z BC'`, `'10000-01-01 00:00Z'`}},
		{"trace", []string{`NULL`, `''`, `'x'`, trace, `upper(` + trace + `)`, trace + ` || chr(10)`, `' ' || ` + trace}, []string{`'é'`}},
	}
}

func randomEnqueueCall(r *rand.Rand, deliverAt time.Time) string {
	later := `deliver_at => '` + deliverAt.Format(time.RFC3339) + `', `
	functions := []string{`enqueue(`, `enqueue_at(` + later, `enqueue_with_headers(headers => '{"X-Shop":"a"}', `}
	var args []string
	for i, a := range enqueueArgumentCases() {
		values := a.valid
		switch n := r.IntN(12); {
		case n == 0:
			values = a.invalid
		case n < 6 && i >= 2:
			continue // the default
		}
		args = append(args, a.name+" => "+values[r.IntN(len(values))])
	}
	return `SELECT surehook.` + functions[r.IntN(len(functions))] + strings.Join(args, ", ") + `)`
}

var generatedEventID = regexp.MustCompile(`evt_[0-7][0-9A-HJKMNP-TV-Z]{25}\b`)

// enqueueOutcome describes a call's error, or its result and the newest row, with its hash if nodes use that.
func enqueueOutcome(t *testing.T, conn *pgx.Conn, call string) string {
	t.Helper()
	var id, stored string
	err := conn.QueryRow(t.Context(), call, pgx.QueryExecModeSimpleProtocol).Scan(&id)
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return fmt.Sprintln(e.Code, e.Message, e.ColumnName, e.Detail, e.Hint)
	}
	if err == nil {
		err = conn.QueryRow(t.Context(), `SELECT (to_jsonb(b) - '{xid,created_at,occurred_at,data,hash,unchecked}'::text[])::text || md5(data) || coalesce(nullif(occurred_at, created_at), 0)
			|| CASE WHEN owner || identity <> '' THEN encode(hash, 'hex') ELSE '' END
			FROM surehook.outbox b ORDER BY id DESC LIMIT 1`).Scan(&stored)
	}
	if err != nil {
		t.Fatal(err)
	}
	return generatedEventID.ReplaceAllString(id+" "+stored, "generated")
}

func TestEnqueueBehavesLikeTheReleasedFunction(t *testing.T) {
	released, current := connect(t, migrated(t)), connect(t, migrated(t))
	for conn, sql := range map[*pgx.Conn]string{released: releasedWrappers(t) + releasedEnqueue(t), current: ""} {
		if _, err := conn.Exec(t.Context(), `CREATE SEQUENCE ids; SET synchronous_commit = off; `+sql); err != nil {
			t.Fatal(err)
		}
	}
	r := rand.New(rand.NewPCG(1, 1))
	deliverAt := time.Now().Add(time.Hour)
	for range 1000 {
		call := randomEnqueueCall(r, deliverAt)
		for range 1 + r.IntN(2) { // some are repeats
			want := enqueueOutcome(t, released, call)
			if got := enqueueOutcome(t, current, call); got != want {
				t.Fatalf("%s\n got %s\nwant %s", call, got, want)
			}
		}
	}
}

// A session keeps its plans, and the outbox is often empty when they are made.
func TestEnqueueFindsAnIDByIndexAfterAnEmptyOutbox(t *testing.T) {
	conn := connect(t, migrated(t))
	for _, sql := range []string{`VACUUM ANALYZE surehook.outbox`, `SELECT pg_stat_force_next_flush()`, `BEGIN`,
		`SELECT surehook.enqueue('a.b', '1', id => 'id' || n) FROM generate_series(1, 100) n`} {
		if _, err := conn.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	if scans := enqueue(t, conn, `SELECT pg_stat_get_xact_numscans('surehook.outbox'::regclass)::text`); scans != "0" {
		t.Errorf("the outbox was scanned %s times", scans)
	}
}

// Only rows with an owner or an identity have a hash, so each pair of contents is compared.
func TestEnqueueTellsARepeatFromAConflict(t *testing.T) {
	o := newOutboxTest(t, Options{})
	contents := []string{`'a.b', '1'`, `'a.c', '1'`, `'a.b', ' 1'`, `'a.b', '1', owner => 'o'`, `'a.b', '1', identity => 'o'`,
		`'a.b', '1', subjects => ARRAY['<é"']`, `'a.b', '1', subjects => ARRAY['<é"', 's']`, `'a.b', to_json(repeat('x', 20000))`}
	ids := make([]string, len(contents))
	for i, content := range contents {
		ids[i] = enqueue(t, o.admin, `SELECT surehook.enqueue(`+content+`)`)
	}
	check := func(stage string, wantRows int) {
		for i, id := range ids {
			for j, content := range contents {
				_, err := o.admin.Exec(t.Context(), `SELECT surehook.enqueue(`+content+`, id => $1)`, id)
				want := uniqueViolation
				if i == j {
					want = ""
				}
				if sqlState(err) != want {
					t.Errorf("%s: %s after %s: got %v, want SQLSTATE %q", stage, content, contents[i], err, want)
				}
			}
		}
		if got := len(o.waiting()); got != wantRows {
			t.Errorf("%s: the outbox has %d rows, want %d", stage, got, wantRows)
		}
	}
	check("in the outbox", len(contents))
	rows, err := o.s.ReadOutbox(t.Context(), len(contents))
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range rows {
		if _, err := o.s.Append(t.Context(), storage.AppendRequest{Version: 0, Items: []storage.Append{{Event: r.Event, Outbox: r.ID}}}); err != nil {
			t.Fatal(err)
		}
	}
	check("after the move", 0)
}

// A published event queues behind its owner's outbox events, and is then compared with rows there.
func TestAppendTellsARepeatOfAnOutboxRowFromAConflict(t *testing.T) {
	o := newOutboxTest(t, Options{})
	owned := enqueue(t, o.admin, `SELECT surehook.enqueue('a.b', '1', owner => 'o')`)
	unowned := enqueue(t, o.admin, `SELECT surehook.enqueue('a.b', '1')`)
	publish := func(id string) storage.Appended {
		e := &surehook.Event{ID: id, Type: "a.b", Owner: "o", Data: []byte(`1`), OccurredAt: time.Now()}
		out, err := o.s.Append(t.Context(), storage.AppendRequest{Version: 0, Items: []storage.Append{{Event: e}}})
		if err != nil {
			t.Fatal(err)
		}
		return out[0]
	}
	if got := publish(owned); !got.Duplicate || got.Err != nil {
		t.Errorf("a repeat: %+v", got)
	}
	if got := publish(unowned); !errors.Is(got.Err, errTaken) {
		t.Errorf("other content: %+v", got)
	}
}
