package postgres

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
)

// restartSequences leaves the sequences as logical replication does.
const restartSequences = `SELECT setval(oid, 1, false) FROM pg_class WHERE relnamespace = 'surehook'::regnamespace AND relkind = 'S'`

// shiftTransactionIDs makes the rows look as if an older cluster had written them.
const shiftTransactionIDs = `UPDATE surehook.outbox SET xid = (xid::text::bigint + 1e9)::text::xid8;
	UPDATE surehook.endpoints SET made_in = (pg_snapshot_xmin(made_in)::text::bigint + 1e9 || ':' || pg_snapshot_xmax(made_in)::text::bigint + 1e9 || ':' ||
		array_to_string(ARRAY(SELECT x::text::bigint + 1e9 FROM pg_snapshot_xip(made_in) x), ','))::pg_snapshot`

func TestEverySequenceIsRepaired(t *testing.T) {
	dsn := migrated(t)
	admin := connect(t, dsn)
	open := reopenable(t, dsn, Options{})
	s := open()
	holding(t, s, 3)
	enqueue(t, admin, `SELECT surehook.enqueue('a', '1')`)
	exec(t, dsn, `INSERT INTO surehook.mail_notices (endpoint_key, notice) VALUES (1, '{}')`)
	s.die()
	names, err := collect(t.Context(), admin, pgx.RowTo[string], `SELECT sequencename::text FROM pg_sequences WHERE schemaname = 'surehook'`)
	must(t, err)
	used := make(map[string]int64)
	for _, name := range names {
		if !slices.ContainsFunc(sequences, func(q sequence) bool { return q.name == name }) {
			t.Fatalf("add %s to sequences", name)
		}
	}
	for _, q := range sequences {
		var highest int64
		must(t, admin.QueryRow(t.Context(), `SELECT `+q.highest).Scan(&highest))
		used[q.name] = highest
	}
	exec(t, dsn, restartSequences)
	open()
	for name, highest := range used {
		if countOf(t, admin, fmt.Sprintf(`nextval('surehook.%s') n WHERE n > %d`, name, highest)) == 0 {
			t.Errorf("%s repeats a value", name)
		}
	}
}

// An application can enqueue in the copy before any node has seen it.
func TestEventsEnqueuedInACopyKeepTheirOrder(t *testing.T) {
	for name, c := range map[string]struct {
		copy  string
		early int // calls of enqueue before the repair
	}{
		"the sequence is still behind":           {copy: restartSequences, early: 2},
		"the sequence has passed the copied IDs": {copy: restartSequences + `; ` + shiftTransactionIDs, early: 6},
	} {
		t.Run(name, func(t *testing.T) {
			dsn := migrated(t)
			app := connect(t, dsn)
			var want []string
			add := func() error {
				id := fmt.Sprint("e", len(want))
				_, err := app.Exec(t.Context(), `SELECT surehook.enqueue('a', '1', id => $1, owner => 'o')`, id)
				if err == nil {
					want = append(want, id)
				}
				return err
			}
			exec(t, dsn, `SELECT setval('surehook.outbox_id_seq', 2)`)
			must(t, add())
			must(t, add())
			exec(t, dsn, c.copy+`; SELECT pg_sleep(0.002)`) // times have whole milliseconds
			for range c.early {
				_ = add() // IDs 3 and 4 are taken
			}
			s := reopenable(t, dsn, Options{})()
			for range 4 {
				must(t, add())
			}
			rows, err := s.ReadOutbox(t.Context(), 100)
			must(t, err)
			var got []string
			for _, r := range rows {
				got = append(got, r.Event.ID)
			}
			if !slices.Equal(got, want) {
				t.Errorf("the outbox has %v, want %v", got, want)
			}
		})
	}
}

func TestCopiedOutboxKeepsItsEndpoints(t *testing.T) {
	dsn := migrated(t)
	admin := connect(t, dsn)
	open := reopenable(t, dsn, Options{})
	s := open()
	names := make(map[int64]string)
	create := func(name string) {
		e := &surehook.Endpoint{ID: name, Enabled: true}
		must(t, s.CreateEndpoint(t.Context(), e, 0, nil))
		names[e.Key] = name
		exec(t, dsn, `SELECT pg_sleep(0.002)`) // times have whole milliseconds
	}
	create("before")
	must(t, pgx.BeginFunc(t.Context(), admin, func(pgx.Tx) error {
		enqueue(t, admin, `SELECT surehook.enqueue('a', '1', id => 'old')`)
		create("during")
		return nil
	}))
	create("after")
	s.die()
	exec(t, dsn, shiftTransactionIDs)
	s = open()
	create("new")
	expectExcluded := func(want string) {
		t.Helper()
		rows, err := s.ReadOutbox(t.Context(), 10)
		must(t, err)
		var got []string
		for _, key := range rows[len(rows)-1].NotFor {
			got = append(got, names[key])
		}
		slices.Sort(got)
		if strings.Join(got, " ") != want {
			t.Errorf("the event is not for %v, want %q", got, want)
		}
	}
	expectExcluded("after new")

	// The old cluster's clock was ahead.
	exec(t, dsn, `UPDATE surehook.endpoints SET made_at = made_at + 3600000 WHERE id = 'before'`)
	s = open()
	enqueue(t, admin, `SELECT surehook.enqueue('a', '2')`)
	expectExcluded("")
}

func TestPublicationsOfThePartitionsAreReported(t *testing.T) {
	dsn := migrated(t)
	exec(t, dsn, `CREATE TABLE public.events (); CREATE PUBLICATION application FOR TABLES IN SCHEMA public, TABLE surehook.tenants;
		CREATE PUBLICATION by_all FOR ALL TABLES; CREATE PUBLICATION by_schema FOR TABLES IN SCHEMA surehook;
		CREATE PUBLICATION by_table FOR TABLE surehook.events WITH (publish_via_partition_root)`)
	var log logBuffer
	s := reopenable(t, dsn, log.options())()
	s.warnOfPublications(t.Context(), []string{"by_all", "by_schema", "by_table"})
	if log.count(`publications="[by_all by_schema by_table]"`) != 1 {
		t.Errorf("want one warning:\n%s", log.text.String())
	}
}
