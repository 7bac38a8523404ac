package postgres

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/store/internal/row"
)

// drawOwnedEvents returns a batch with known owners, new owners, identities, and events outside any sequence.
func drawOwnedEvents(r *rand.Rand, round int, id func() string) []storage.Append {
	owners := []string{"", "ann", "Bob", "_cat", fmt.Sprint("a", round), fmt.Sprint("Z", round)}
	items := make([]storage.Append, 1+r.IntN(12))
	for i := range items {
		items[i] = ownedEvent(id(), owners[r.IntN(len(owners))])
		items[i].Targets = []storage.Target{{EndpointKey: 1, Ordered: true}, {EndpointKey: 2, Owned: true}}[:r.IntN(3)]
		e := items[i].Event
		e.Tenant = []string{"acme", "Globex"}[r.IntN(2)]
		switch r.IntN(10) {
		case 0:
			e.DeliverAt = time.Now().Add(time.Hour)
		case 1:
			e.Identity = "ann"
		}
	}
	return items
}

func (s *Store) checkSequences(t *testing.T) {
	t.Helper()
	for fault, from := range map[string]string{
		"events follow a gap, a repeat or a later event": `(SELECT sequence - row_number() OVER w AS gap, created_at - lag(created_at) OVER w AS wait
			FROM surehook.events WHERE owner <> '' AND deliver_at = 0 WINDOW w AS (PARTITION BY tenant, owner ORDER BY sequence)) x WHERE gap <> 0 OR wait < 0`,
		"owners have a wrong last sequence": `surehook.owners w
			WHERE last <> (SELECT count(*) FROM surehook.events WHERE tenant = w.tenant AND owner = w.owner AND sequence > 0)`,
		"deliveries differ from their event": `surehook.pending p JOIN surehook.events e ON e.key = p.event_key WHERE p.sequence <> e.sequence`,
	} {
		if n := s.countRows(t, from); n != 0 {
			t.Errorf("%d %s, want none", n, fault)
		}
	}
}

// sequenceModel has the last sequence of each tenant's owners.
type sequenceModel map[[2]string]int64

func (m sequenceModel) check(t *testing.T, s *Store, e *surehook.Event, got storage.Appended) {
	t.Helper()
	if got.Duplicate || errors.Is(got.Err, errTaken) {
		return
	}
	must(t, got.Err)
	var want int64
	if owner := row.SequenceOwner(e); owner != "" {
		m[[2]string{e.Tenant, owner}]++
		want = m[[2]string{e.Tenant, owner}]
	}
	if e.Sequence != want {
		t.Fatalf("%s has the sequence %d, want %d", e.ID, e.Sequence, want)
	}
	if s.countRows(t, `surehook.events WHERE key = $1 AND sequence = $2`, e.Key, want) != 1 {
		t.Fatalf("%s is not stored with the sequence %d", e.ID, want)
	}
}

func TestEventsWithOwnersTakeOneRoundTripOnEitherNode(t *testing.T) {
	for name, c := range map[string]struct {
		spread  int      // of a round's IDs
		tenants []string // that share the first IDs
	}{
		"new IDs":                 {1 << 30, []string{"initech"}},
		"repeated and shared IDs": {10, []string{"initech", "hooli"}},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := two(t)
			first, firstTrips := countRoundTrips(t, nodes[0])
			second, secondTrips := countRoundTrips(t, nodes[1])
			counted := []*Store{first, second}
			for n := range 8 { // prepares the statements
				for _, tenant := range c.tenants {
					item := ownedEvent(fmt.Sprint("first-", n), []string{"", "ann"}[n%2])
					item.Event.Tenant = tenant
					counted[n/4].append.careful.Store(0)
					must(t, appendOne(t, counted[n/4], item))
				}
			}
			firstTrips.Store(0)
			secondTrips.Store(0)
			r := rand.New(rand.NewPCG(1, 2))
			model := sequenceModel{}
			const batches = 100
			for round := range batches {
				items := drawOwnedEvents(r, round, func() string { return fmt.Sprint("order-", 3*round+r.IntN(c.spread)) })
				out, err := counted[r.IntN(2)].Append(t.Context(), storage.AppendRequest{Version: 0, Items: items})
				must(t, err)
				for i := range items {
					model.check(t, nodes[0], items[i].Event, out[i])
				}
			}
			if n := firstTrips.Load() + secondTrips.Load(); n != batches {
				t.Errorf("%d batches took %d round trips, want one each", batches, n)
			}
			nodes[0].checkSequences(t)
		})
	}
}

func TestNodesThatRaceForOwnersLeaveNoGaps(t *testing.T) {
	for _, route := range []string{"direct", "pooler"} {
		t.Run(route, func(t *testing.T) {
			dsn := migrated(t)
			opt := Options{ListenDSN: dsn}
			if route == "pooler" {
				dsn = pgserver.Pooler(t, dsn)
			}
			nodes := twoOn(t, dsn, opt)
			for round := range 20 {
				codes := race(nodes, func(s *Store, n int) error {
					r := rand.New(rand.NewPCG(uint64(round), uint64(n)))
					_, err := s.Append(t.Context(), storage.AppendRequest{Version: 0, Items: drawOwnedEvents(r, round, func() string { return fmt.Sprint("order-", r.IntN(3000)) })})
					return err
				})
				if codes["ok"] != racers {
					t.Fatalf("round %d gives %v, want no error", round, codes)
				}
			}
			nodes[0].checkSequences(t)
		})
	}
}

func TestAChangedConfigurationTakesNoSequence(t *testing.T) {
	nodes := two(t)
	must(t, appendOne(t, nodes[0], ownedEvent("evt_1", "ann")))
	must(t, nodes[1].CreateEndpoint(t.Context(), &surehook.Endpoint{ID: "whk_1", Enabled: true}, 0, nil))
	if err := appendOne(t, nodes[0], ownedEvent("evt_2", "ann")); !errors.Is(err, storage.ErrConfigChanged) {
		t.Errorf("got %v, want ErrConfigChanged", err)
	}
	nodes[0].checkSequences(t)
}

// appendBehind appends items while another transaction, which has run the statement before, is open.
// Once the append waits for it, that transaction runs the statement after and commits.
func appendBehind(t *testing.T, before, after string, items ...storage.Append) []storage.Appended {
	t.Helper()
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	must(t, appendOne(t, s, ownedEvent("evt_first", "ann")))
	other := connect(t, dsn)
	_, err := other.Exec(t.Context(), `BEGIN; `+before)
	must(t, err)
	encoded, err := encodeEvents(items)
	must(t, err)
	jobs := []*appendJob{{items: items, encoded: encoded, out: make([]storage.Appended, len(items))}}
	var appendErr error
	var publisher sync.WaitGroup
	t.Cleanup(publisher.Wait)
	publisher.Go(func() { // Append would split the batch after a lock timeout
		appendErr = s.tryAppend(jobs)
		for storage.IsLocked(appendErr) && t.Context().Err() == nil {
			appendErr = s.tryAppend(jobs)
		}
	})
	testkit.WaitFor(t, time.Minute, "the append to wait for the lock", func() bool {
		return s.countRows(t, `pg_stat_activity WHERE $1 = ANY(pg_blocking_pids(pid))`, other.PgConn().PID()) > 0
	})
	_, err = other.Exec(t.Context(), after+`; COMMIT`)
	must(t, err)
	publisher.Wait()
	must(t, appendErr)
	s.checkSequences(t)
	return jobs[0].out
}

func TestAnAppendThatWaitedForItsOwnerSeesTheOutbox(t *testing.T) {
	for _, column := range []string{"owner", "identity"} {
		t.Run(column, func(t *testing.T) {
			out := appendBehind(t, `SELECT FROM surehook.owners FOR UPDATE`, `SELECT surehook.enqueue('a', '1', 'acme', `+column+` => 'ann')`,
				ownedEvent("evt_1", "ann"), ownedEvent("evt_2", "bob"))
			if !out[0].Queued || out[1].EventKey == 0 {
				t.Errorf("got %+v, want the first event queued and the second stored", out)
			}
		})
	}
}

// The other transaction follows the lock order of 1.1.0, and is between its two steps.
func TestAnAppendLocksNoOwnerBeforeAllExist(t *testing.T) {
	appendBehind(t, `INSERT INTO surehook.owners VALUES ('acme', 'bob', 0)`,
		`SELECT FROM surehook.owners FOR UPDATE NOWAIT`, ownedEvent("evt_1", "ann"), ownedEvent("evt_2", "bob"))
}
