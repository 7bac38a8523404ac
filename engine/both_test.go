package engine_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/postgres"
)

// startOn is start on the store that dsn selects. The test controls the time on both stores: see leap.
func startOn(t *testing.T, dsn string, change ...func(*engine.Options)) *bed {
	t.Helper()
	b := prepare(t, change...)
	b.dsn = dsn
	b.open()
	return b
}

// openDatabase opens the store, whose clock then is the test's.
func (b *bed) openDatabase() (storage.Store, error) {
	s, err := postgres.Open(b.t.Context(), b.dsn, postgres.Options{Logger: b.opt.Logger})
	if err != nil {
		return nil, err
	}
	b.sql(`CREATE TABLE IF NOT EXISTS surehook.test_clock (ahead bigint); INSERT INTO surehook.test_clock SELECT 0 WHERE NOT EXISTS (SELECT 1 FROM surehook.test_clock);
			CREATE OR REPLACE FUNCTION surehook.clock() RETURNS bigint LANGUAGE sql VOLATILE
			AS 'SELECT (extract(epoch FROM clock_timestamp()) * 1000)::bigint + (SELECT ahead FROM surehook.test_clock)'`)
	return s, nil
}

// leapDatabase brings the database's clock to the test's. The node lives on: no
// lease runs out by a leap.
func (b *bed) leapDatabase() {
	b.sql(fmt.Sprintf(`UPDATE surehook.nodes SET expires_at = expires_at + %[1]d - (SELECT ahead FROM surehook.test_clock);
		UPDATE surehook.test_clock SET ahead = %[1]d`, b.clock.Milliseconds()))
	if b.Engine != nil {
		_ = engineparts.Of(b.Engine).Store.Cluster().MeasureClock(b.t.Context()) // fails while the store is closed
	}
}

func (b *bed) sql(text string) {
	b.t.Helper()
	conn, err := pgx.Connect(context.Background(), b.dsn)
	if err != nil {
		b.t.Error(err)
		return
	}
	defer func() { _ = conn.Close(context.Background()) }()
	if _, err := conn.Exec(context.Background(), text); err != nil {
		b.t.Error(err)
	}
}
