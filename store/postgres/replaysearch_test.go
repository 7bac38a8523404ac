package postgres

import (
	"testing"

	"github.com/surehook/surehook/internal/core/storage"
)

// failFirstSearch makes the first search for replayable events fail with an error that the
// store retries. A session's advisory lock records that, because it survives the rollback.
const failFirstSearch = `CREATE OR REPLACE FUNCTION surehook.clock() RETURNS bigint LANGUAGE plpgsql VOLATILE AS $$
BEGIN
	IF current_query() LIKE '%webhook.test%' AND NOT EXISTS (SELECT ` + failureRecord + `) THEN
		PERFORM pg_advisory_lock(4, 2);
		RAISE serialization_failure;
	END IF;
	RETURN (extract(epoch FROM clock_timestamp()) * 1000)::bigint;
END $$`

const failureRecord = `FROM pg_locks WHERE locktype = 'advisory' AND classid = 4 AND objid = 2
	AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`

func TestARetriedReplaySearchSkipsNoEvents(t *testing.T) {
	const events = 3
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	endpoint := holding(t, s, events)
	exec(t, dsn, failFirstSearch)
	found, err := s.Replayable(t.Context(), endpoint.Key, storage.ReplayFilter{}, 0, 10)
	must(t, err)
	if n := enqueue(t, connect(t, dsn), `SELECT count(*)::text `+failureRecord); n != "1" {
		t.Fatalf("the search failed %s times, want once", n)
	}
	if len(found) != events {
		t.Errorf("found %d of %d events", len(found), events)
	}
}
