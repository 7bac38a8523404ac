package postgres

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// replaceTables starts a new incarnation, as a restore into the same database does.
const replaceTables = `VACUUM FULL surehook.counters`

// claimedDelivery returns a store that holds one delivery, and a success for it.
func claimedDelivery(t *testing.T, dsn string) (*Store, storage.Outcome) {
	t.Helper()
	s := reopenable(t, dsn, Options{})()
	ep := &surehook.Endpoint{ID: "whk_1", Enabled: true}
	if err := s.CreateEndpoint(t.Context(), ep, 0, nil); err != nil {
		t.Fatal(err)
	}
	out, err := s.Append(t.Context(), storage.AppendRequest{Version: 0, Items: []storage.Append{{Event: &surehook.Event{ID: "evt", Type: "a.b", Data: []byte(`{}`)},
		Targets: []storage.Target{{EndpointKey: ep.Key, Owned: true}}, Check: storage.CheckNone}}})
	if err != nil {
		t.Fatal(err)
	}
	d := out[0].Deliveries[0]
	attempt := &surehook.Attempt{ID: newAttemptID(millis(time.Now())), EventKey: d.EventKey, EndpointKey: d.EndpointKey, Number: 1,
		Status: surehook.AttemptSucceeded, CreatedAt: time.Now()}
	return s, storage.Outcome{Delivery: d, Decision: surehook.DecisionComplete, Attempt: attempt, Version: ep.Version}
}

func TestOutcomeFromAnEarlierIncarnationNeedsItsClaim(t *testing.T) {
	for name, c := range map[string]struct {
		state   string // of the database afterwards; the row keeps its keys
		counted bool
	}{
		"nothing was lost":            {state: `SELECT`, counted: true},
		"the claim was lost":          {state: `UPDATE surehook.pending SET owner = NULL`},
		"another node has the epoch":  {state: `UPDATE surehook.nodes SET started_at = started_at + 1`},
		"the endpoint is another one": {state: `UPDATE surehook.endpoints SET version = version + 1`},
		"the epoch can be reused":     {state: `DELETE FROM surehook.nodes; ALTER SEQUENCE surehook.epochs RESTART; UPDATE surehook.pending SET owner = NULL`},
	} {
		t.Run(name, func(t *testing.T) {
			dsn := migrated(t)
			s, outcome := claimedDelivery(t, dsn)
			before := s.Lease()
			s.renewing.Lock() // keeps the node from joining halfway
			exec(t, dsn, c.state)
			exec(t, dsn, replaceTables)
			s.renewing.Unlock()
			recorded, err := s.Record(t.Context(), storage.RecordRequest{Outcomes: []storage.Outcome{outcome}})
			if err != nil {
				t.Fatal(err)
			}
			var left string
			err = s.pool.QueryRow(t.Context(), `SELECT (SELECT count(*) FROM surehook.pending) || ' pending, ' || (SELECT count(*) FROM surehook.attempts)`).Scan(&left)
			if err != nil {
				t.Fatal(err)
			}
			want := "1 pending, 0"
			if c.counted {
				want = "0 pending, 1"
			}
			if left != want || recorded.Effects[0].Arrived != c.counted {
				t.Errorf("got %s attempts and Arrived %v, want %s", left, recorded.Effects[0].Arrived, want)
			}
			if after := s.Lease(); after.Generation != before.Generation+1 || after.Epoch <= before.Epoch {
				t.Errorf("the lease went from %+v to %+v", before, after)
			}
		})
	}
}

func TestAppendFromAnEarlierGenerationIsRefused(t *testing.T) {
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	old := s.Lease().Generation
	exec(t, dsn, replaceTables)
	exec(t, dsn, `SELECT surehook.enqueue('a.b', '{}', id => 'other')`)
	store := func(generation int64) error {
		event := &surehook.Event{ID: fmt.Sprint("evt", generation), Type: "a.b", Data: []byte(`{}`)}
		_, err := s.Append(t.Context(), storage.AppendRequest{Version: 0, Items: []storage.Append{{Event: event, Outbox: 1, Check: storage.CheckNone, Generation: generation}}})
		return err
	}
	if err := store(old); !errors.Is(err, storage.ErrConfigChanged) {
		t.Fatalf("got %v, want ErrConfigChanged", err)
	}
	if rows, err := s.ReadOutbox(t.Context(), 10); err != nil || len(rows) != 1 {
		t.Fatalf("the outbox row with the reused ID is gone: %v, %v", rows, err)
	}
	if err := store(s.Lease().Generation); err != nil {
		t.Fatal(err)
	}
}

func TestNodeWaitsForARestoreToFinish(t *testing.T) {
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	exec(t, dsn, `DROP TRIGGER check_node_format ON surehook.nodes`)
	exec(t, dsn, replaceTables)
	if err := s.Health(t.Context()); !errors.Is(err, errRestoring) {
		t.Fatalf("got %v, want %v", err, errRestoring)
	}
	if _, err := s.KeyByHash(t.Context(), []byte("not restored yet")); !errors.Is(err, errRestoring) {
		t.Fatalf("a key lookup returned %v, want %v", err, errRestoring)
	}
	exec(t, dsn, `CREATE TRIGGER check_node_format BEFORE INSERT ON surehook.nodes FOR EACH ROW EXECUTE FUNCTION surehook.check_node_format()`)
	if err := s.Health(t.Context()); err != nil {
		t.Fatal(err)
	}
}
