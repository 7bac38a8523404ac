package postgres

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/pressly/goose/v3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// enqueueCalls has the start of a call of each function, up to the arguments of enqueue.
var enqueueCalls = map[string]string{
	"enqueue":              `surehook.enqueue(`,
	"enqueue_at":           `surehook.enqueue_at(now() + interval '1 day', `,
	"enqueue_with_headers": `surehook.enqueue_with_headers(headers => '{"X-Shop":"a"}', deliver_at => now() + interval '1 day', `,
}

func beginSerializable(t *testing.T, conn *pgx.Conn) pgx.Tx {
	t.Helper()
	tx, err := conn.BeginTx(t.Context(), pgx.TxOptions{IsoLevel: pgx.Serializable})
	must(t, err)
	return tx
}

func TestEnqueueDoesNotAbortUnrelatedSerializableTransactions(t *testing.T) {
	o := newOutboxTest(t, Options{})
	conns := []*pgx.Conn{connect(t, o.dsn), connect(t, o.dsn), connect(t, o.dsn)}
	for name, call := range enqueueCalls {
		t.Run(name, func(t *testing.T) {
			var open []pgx.Tx
			for _, conn := range conns {
				open = append(open, beginSerializable(t, conn))
			}
			for _, id := range []string{name + "-1", name + "-2", ""} {
				for i, tx := range open {
					sql := `SELECT ` + call + `type => 'a.b', data => '1', tenant => $1, owner => 'o', id => $2)`
					if _, err := tx.Exec(t.Context(), sql, fmt.Sprint("tenant-", i), id); err != nil {
						t.Errorf("transaction %d cannot enqueue: %v", i, err)
					}
				}
			}
			for i, tx := range open {
				if err := tx.Commit(t.Context()); err != nil {
					t.Errorf("transaction %d cannot commit: %v", i, err)
				}
			}
		})
	}
}

// drain moves the outbox's events in one batch, and returns the results.
func (o *outboxTest) drain() []storage.Appended {
	o.t.Helper()
	rows, err := o.s.ReadOutbox(o.t.Context(), 1000)
	must(o.t, err)
	items := make([]storage.Append, len(rows))
	for i, r := range rows {
		items[i] = storage.Append{Event: r.Event, Outbox: r.ID, Check: storage.CheckNone}
	}
	out, err := o.s.Append(o.t.Context(), storage.AppendRequest{Version: 0, Items: items})
	must(o.t, err)
	return out
}

func describeAppended(results []storage.Appended) string {
	words := make([]string, len(results))
	for i, a := range results {
		switch {
		case a.Err != nil:
			words[i] = string(surehook.CodeOf(a.Err))
		case a.Duplicate:
			words[i] = "repeat"
		default:
			words[i] = "stored"
		}
	}
	return strings.Join(words, " ")
}

func TestARepeatedIDIsOneEventAtSerializable(t *testing.T) {
	o := newOutboxTest(t, Options{})
	for name, call := range enqueueCalls {
		commit := func(data ...string) {
			tx := beginSerializable(t, o.admin)
			for _, d := range data {
				_, err := tx.Exec(t.Context(), `SELECT `+call+`type => 'a.b', data => $1::text::json, owner => 'o', id => $2)`, d, name)
				must(t, err)
			}
			must(t, tx.Commit(t.Context()))
		}
		commit("1", "1")
		commit("1")
		got := o.drain()
		commit("1", "2")
		got = append(got, o.drain()...)
		if want := "stored repeat repeat repeat conflict"; describeAppended(got) != want {
			t.Errorf("%s: the rows' outcomes are %q, want %q", name, describeAppended(got), want)
		}
		stored := enqueue(t, o.admin, `SELECT string_agg(convert_from(data, 'UTF8'), ' ') FROM surehook.events WHERE id = $1`, name)
		if stored != "1" {
			t.Errorf("%s: the events with the ID have the data %q, want only the first", name, stored)
		}
	}
}

// A session keeps its plans, and autovacuum usually finds the outbox empty.
func TestEachEnqueueFunctionOnlyInserts(t *testing.T) {
	dsn := migrated(t)
	for name, call := range enqueueCalls {
		for _, id := range []string{`NULL`, `'id' || n`} {
			exec(t, dsn, `VACUUM ANALYZE surehook.outbox`)
			conn := connect(t, dsn)
			_, err := conn.Exec(t.Context(), `BEGIN; SELECT `+call+`type => 'a.b', data => '1', id => `+id+`) FROM generate_series(1, 200) n`)
			must(t, err)
			got := enqueue(t, conn, `SELECT format('%s inserted, %s updated, %s read', n_tup_ins, n_tup_upd, seq_tup_read + idx_tup_fetch)
				FROM pg_stat_xact_user_tables WHERE relid = 'surehook.outbox'::regclass`)
			if want := "200 inserted, 0 updated, 0 read"; got != want {
				t.Errorf("%s with the ID %s: rows: %s, want %s", name, id, got, want)
			}
			_, err = conn.Exec(t.Context(), `ROLLBACK`)
			must(t, err)
		}
	}
}

// The first node of a database has already adopted the format of scheduled events.
func TestTheFirstScheduledEventLocksOnlyTheOutbox(t *testing.T) {
	o := newOutboxTest(t, Options{})
	_, err := o.admin.Exec(t.Context(), `BEGIN; SELECT `+enqueueCalls["enqueue_at"]+`'a.b', '1')`)
	must(t, err)
	locked := enqueue(t, o.admin, `SELECT string_agg(relname, ' ') FROM pg_locks JOIN pg_class c ON c.oid = relation
		WHERE pid = pg_backend_pid() AND relkind = 'r' AND mode <> 'AccessShareLock'`)
	if locked != "outbox" {
		t.Errorf("the transaction has write locks on %q, want only the outbox", locked)
	}
	second, err := Open(t.Context(), o.dsn, Options{})
	must(t, err)
	must(t, second.Close())
}

func TestGrantsOnTheEnqueueFunctionsSurviveAnUpgrade(t *testing.T) {
	const released = 38
	l := newLogins(t)
	cfg, err := pgx.ParseConfig(l.as(t, l.a))
	must(t, err)
	must(t, migrating(t.Context(), cfg, defaultSchema, func(p *goose.Provider) error {
		_, err := p.UpTo(t.Context(), released)
		return err
	}))
	app := (&outboxTest{t: t, dsn: l.dsn, admin: l.admin}).role("surehook")
	exec(t, l.dsn, `GRANT EXECUTE ON FUNCTION surehook.enqueue_at, surehook.enqueue_with_headers TO `+enqueue(t, app, `SELECT current_user::text`))
	callEach := func() {
		for _, call := range enqueueCalls {
			enqueue(t, app, `SELECT `+call+`type => 'a.b', data => '1')`)
		}
	}
	callEach() // the session keeps its prepared statements
	must(t, ready(l.as(t, l.a)))
	callEach()
	callable := enqueue(t, app, `SELECT string_agg(proname, ' ' ORDER BY proname) FROM pg_proc
		WHERE proname ~ 'enqueue|outbox' AND has_function_privilege(oid, 'EXECUTE')`)
	if want := "enqueue enqueue_at enqueue_with_headers"; callable != want {
		t.Errorf("the application may call %q, want %q", callable, want)
	}
}
