package postgres

import (
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

// slowClock never returns the same time twice, so a statement that reads it for each row
// gives every row another time.
const slowClock = `CREATE OR REPLACE FUNCTION surehook.clock() RETURNS bigint LANGUAGE sql VOLATILE
	AS 'SELECT (extract(epoch FROM clock_timestamp()) * 1000)::bigint FROM pg_sleep(0.002)'`

func withSlowClock(t *testing.T) (s *Store, dsn string) {
	t.Helper()
	dsn = migrated(t)
	exec(t, dsn, slowClock)
	return reopenable(t, dsn, Options{})(), dsn
}

// An ordered endpoint retries a batch whole only if its deliveries are due at the same time.
func TestDeliveriesThatFailTogetherAreDueTogether(t *testing.T) {
	const deliveries = 8
	s, dsn := withSlowClock(t)
	endpoint := holding(t, s, deliveries)
	exec(t, dsn, `UPDATE surehook.pending SET owner = NULL`)
	claimed, err := storetest.ClaimOldest(t.Context(), s, endpoint.Key, deliveries, 1<<20)
	must(t, err)
	var outcomes []storage.Outcome
	for _, r := range claimed.Rows {
		attempt := &surehook.Attempt{ID: newAttemptID(millis(time.Now())), EventKey: r.Delivery.EventKey, EndpointKey: endpoint.Key,
			Number: 1, Status: surehook.AttemptFailed, CreatedAt: time.Now()}
		outcomes = append(outcomes, storage.Outcome{Delivery: r.Delivery, Attempt: attempt, Decision: surehook.DecisionRetry, Wait: time.Minute})
	}
	_, err = s.Record(t.Context(), storage.RecordRequest{Outcomes: outcomes})
	must(t, err)
	if n := s.countRows(t, `surehook.pending WHERE attempt = 1 AND due = (SELECT min(due) FROM surehook.pending)`); n != deliveries {
		t.Errorf("%d of %d retries have the earliest due time", n, deliveries)
	}
}

func TestOutboxEventsThatAreRefusedTogetherAreDueTogether(t *testing.T) {
	const events = 8
	s, dsn := withSlowClock(t)
	exec(t, dsn, `SELECT surehook.enqueue('a.b', '{}') FROM generate_series(1, `+itoa(events)+`)`)
	waiting, err := s.ReadOutbox(t.Context(), events)
	must(t, err)
	var refused []storage.Deferral
	for _, o := range waiting {
		refused = append(refused, storage.Deferral{ID: o.ID, Wait: time.Minute})
	}
	must(t, s.DeferOutbox(t.Context(), refused))
	if n := s.countRows(t, `surehook.outbox WHERE refused = 1 AND retry_at = (SELECT min(retry_at) FROM surehook.outbox)`); n != events {
		t.Errorf("%d of %d events have the earliest retry time", n, events)
	}
}
