package postgres

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/pressly/goose/v3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// The schema versions of releases.
const (
	schemaOf01 = 1
	schemaOf11 = 38
	schemaOf13 = 43
)

func migrateTo(t *testing.T, dsn string, version int64) error {
	t.Helper()
	cfg, err := pgx.ParseConfig(dsn)
	must(t, err)
	return migrating(t.Context(), cfg, defaultSchema, func(p *goose.Provider) error {
		_, err := p.UpTo(t.Context(), version)
		return err
	})
}

// registerNode returns the statement that gives the node "other" a lease of an hour.
// With the format 0, it also works in the first schema.
func registerNode(format int) string {
	column, value := "", ""
	if format > 0 {
		column, value = ", format", fmt.Sprint(", ", format)
	}
	return `INSERT INTO surehook.nodes (epoch, name, delivers, started_at, expires_at, place` + column + `)
		SELECT nextval('surehook.epochs'), 'other', true, ms, ms + 3600000, ''` + value + ` FROM surehook.clock() ms`
}

func wantErrorWith(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want an error with %q", err, text)
	}
}

func TestTheMigrationIsRefusedUntilNodesBeforeThePreviousFormatHaveStopped(t *testing.T) {
	for schema, format := range map[int64]int{schemaOf01: 0, schemaOf11: 8} {
		t.Run(fmt.Sprint("schema ", schema), func(t *testing.T) {
			dsn := pgserver.Database(t)
			must(t, migrateTo(t, dsn, schema))
			exec(t, dsn, registerNode(format))
			wantErrorWith(t, ready(dsn), "is running (other); stop it")
			conn := connect(t, dsn)
			if got := enqueue(t, conn, `SELECT max(version_id)::text FROM surehook.schema_versions`); got != itoa(schema) {
				t.Errorf("the schema has version %s, want %d, on which the old node can restart", got, schema)
			}

			exec(t, dsn, `UPDATE surehook.nodes SET expires_at = 1`)
			must(t, ready(dsn))
			for _, comeback := range []string{registerNode(format), `UPDATE surehook.nodes SET expires_at = surehook.clock() + 60000`} {
				_, err := conn.Exec(t.Context(), comeback)
				wantErrorWith(t, err, "upgrade this node")
			}
		})
	}
}

func TestTheMigrationFindsAnOldNodeThatRegistersAfterTheCheck(t *testing.T) {
	dsn := pgserver.Database(t)
	must(t, migrateTo(t, dsn, schemaOf13))
	exec(t, dsn, registerNode(oldestFormat-1))
	wantErrorWith(t, migrateTo(t, dsn, goose.MaxVersion), "stop it")
}

func TestANodeOfThePreviousReleaseRunsOnThroughTheMigration(t *testing.T) {
	dsn := pgserver.Database(t)
	must(t, migrateTo(t, dsn, schemaOf13))
	exec(t, dsn, registerNode(oldestFormat))
	s := reopenable(t, dsn, Options{})()
	exec(t, dsn, `UPDATE surehook.nodes SET expires_at = expires_at + 1 WHERE name = 'other'; `+registerNode(oldestFormat))
	if s.countRows(t, `surehook.counters WHERE name = 'format' AND value = $1`, oldestFormat) != 1 {
		t.Errorf("the format in use is not %d", oldestFormat)
	}
}

func TestTheMigrationGivesTodaysPartitionItsStorageSetting(t *testing.T) {
	testkit.AvoidMidnight()
	dsn := pgserver.Database(t)
	must(t, migrateTo(t, dsn, schemaOf11))
	today := partition{"events", time.Now().UnixMilli() / dayMs}
	exec(t, dsn, fmt.Sprintf(`CREATE TABLE surehook.%s PARTITION OF surehook.events FOR VALUES FROM (%d) TO (%d)`,
		today.name(), keyAt(today.day*dayMs), keyAt((today.day+1)*dayMs)))
	s := reopenable(t, dsn, Options{})()
	if s.countRows(t, `pg_class WHERE relname = $1 AND $2 = ANY(reloptions)`, today.name(), eventStorage) != 1 {
		t.Errorf("%s lacks %s", today.name(), eventStorage)
	}
}

func TestTheMigrationRewritesOnlyOutdatedLimits(t *testing.T) {
	const held = `{"paused":true,"adaptive":true,"hold":{}}`
	cases := []struct {
		stored, want string
		replay       string // the status of a running job
	}{
		{stored: `{}`, want: `{"concurrency":8}`},
		{stored: `{"paused":true,"initial_concurrency":2}`, want: `{"concurrency":8,"paused":true,"initial_concurrency":2}`},
		{stored: `{"concurrency":3}`, want: `{"concurrency":3}`},
		{stored: `{"adaptive":true}`, want: `{"adaptive":true}`},
		{stored: `{"dama`, want: `{"dama`},
		{stored: held, want: held, replay: storage.ReplayUndeliveredThenResume},
		{stored: held, want: `{"paused":false,"adaptive":true}`, replay: "dead"},
		{stored: held, want: `{"paused":false,"adaptive":true}`},
		{stored: `{"paused":true,"adaptive":true,"hold":{"own_pause":true}}`, want: `{"paused":true,"adaptive":true}`},
	}
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	conn := connect(t, dsn)
	for i, c := range cases {
		e := &surehook.Endpoint{ID: fmt.Sprint("whk_", i), Enabled: true}
		must(t, s.CreateEndpoint(t.Context(), e, 0, nil))
		if c.replay != "" {
			job := &surehook.Replay{ID: fmt.Sprint("rpl_", i), EndpointKey: e.Key, Status: c.replay}
			must(t, s.CreateReplay(t.Context(), job, nil))
		}
		_, err := conn.Exec(t.Context(), `UPDATE surehook.endpoints SET limits = $1 WHERE key = $2`, c.stored, e.Key)
		must(t, err)
	}
	must(t, s.Close())
	cfg, err := pgx.ParseConfig(dsn)
	must(t, err)
	must(t, migrating(t.Context(), cfg, defaultSchema, func(p *goose.Provider) error {
		const beforeTheRewrites = 45
		_, err := p.DownTo(t.Context(), beforeTheRewrites)
		return err
	}))
	must(t, ready(dsn))
	for i, c := range cases {
		if got := enqueue(t, conn, fmt.Sprintf(`SELECT limits FROM surehook.endpoints WHERE id = 'whk_%d'`, i)); got != c.want {
			t.Errorf("%s became %s, want %s", c.stored, got, c.want)
		}
	}
}
