package postgres

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// appendDirectly stores one event with an owned and a free delivery through plainSQL.
func (s *Store) appendDirectly(t *testing.T, version int64) (storage.Appended, error) {
	t.Helper()
	job := &appendJob{version: version, items: of("evt_1", "acme"), encoded: make([]encodedEvent, 1), out: make([]storage.Appended, 1)}
	job.items[0].Targets = []storage.Target{{EndpointKey: 1, Owned: true}, {EndpointKey: 2}}
	b, err := s.newAppendBatch(t.Context(), []*appendJob{job})
	if err != nil {
		t.Fatal(err)
	}
	if !b.direct(version) {
		t.Fatal("an ordinary event needs two round trips")
	}
	s.append.floor.Store(&periodFloor{generation: s.Lease().Generation, config: version})
	s.append.config.Store(version)
	if err := s.terse(t.Context(), func(tx *terseTx) error { return s.appendDirect(t.Context(), tx, b, false) }); err != nil {
		return storage.Appended{}, err
	}
	err = s.answer(t.Context(), b)
	return job.out[0], err
}

func (s *Store) countRows(t *testing.T, from string, args ...any) (n int) {
	t.Helper()
	if err := s.pool.QueryRow(t.Context(), `SELECT count(*) FROM `+from, args...).Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}

func TestADirectAppendReturnsWhatItStored(t *testing.T) {
	s := two(t)[0]
	out, err := s.appendDirectly(t, 0)
	if err != nil {
		t.Fatal(err)
	}
	if out.Deliveries[0].Epoch != s.Lease().Epoch {
		t.Errorf("the first delivery is not owned: %+v", out)
	}
	for _, d := range out.Deliveries {
		n := s.countRows(t, `surehook.pending p JOIN surehook.events e ON e.key = p.event_key JOIN surehook.event_keys k ON k.key = e.key
			WHERE e.key = $1 AND p.endpoint_key = $2 AND p.id = $3 AND coalesce(p.owner, 0) = $4 AND p.due = $5 AND e.created_at = $5`,
			out.EventKey, d.EndpointKey, d.ID, d.Epoch, millis(d.Due))
		if n != 1 {
			t.Errorf("%d rows match %+v", n, d)
		}
	}
}

func TestADirectAppendOwnsNothingWithoutALease(t *testing.T) {
	s := two(t)[0]
	s.renewing.Lock() // keeps the node from taking a new lease
	defer s.renewing.Unlock()
	if _, err := s.pool.Exec(t.Context(), `DELETE FROM surehook.nodes`); err != nil {
		t.Fatal(err)
	}
	out, err := s.appendDirectly(t, 0)
	if err != nil {
		t.Fatal(err)
	}
	if out.Deliveries[0].Epoch != 0 {
		t.Errorf("the node believes that it owns %+v", out.Deliveries[0])
	}
	if n := s.countRows(t, `surehook.pending WHERE owner IS NULL`); n != 2 {
		t.Errorf("%d of 2 rows are free", n)
	}
}

func TestADirectAppendStoresNothingForAnotherConfiguration(t *testing.T) {
	s := two(t)[0]
	if _, err := s.appendDirectly(t, 1); !errors.Is(err, errOutdated) {
		t.Errorf("got %v, want errOutdated", err)
	}
	for _, table := range []string{"event_keys", "events", "pending"} {
		if n := s.countRows(t, `surehook.`+table); n != 0 {
			t.Errorf("%s has %d rows", table, n)
		}
	}
}

// countingConn counts writes. The driver sends each round trip's messages in one write.
type countingConn struct {
	net.Conn
	writes *atomic.Int64
}

func (c countingConn) Write(p []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(p)
}

// countRoundTrips returns a store whose appends use a counted connection, which no background work shares.
func countRoundTrips(t *testing.T, s *Store) (*Store, *atomic.Int64) {
	t.Helper()
	writes := new(atomic.Int64)
	cfg := s.pool.Config()
	cfg.MaxConns = 1
	cfg.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	cfg.BeforeConnect = nil
	cfg.AfterConnect = preparePooled
	cfg.ConnConfig.Tracer = nil
	cfg.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return countingConn{conn, writes}, err
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	counted := &Store{opt: s.opt, log: s.log, pool: pool, schema: s.schema, reserve: s.reserve, shares: s.shares}
	counted.incarnation.Store(s.incarnation.Load())
	counted.lease.Store(s.lease.Load())
	counted.ids.s = counted
	counted.append = startAppender(counted)
	t.Cleanup(counted.append.stop)
	return counted, writes
}

// idModel predicts the results of appends.
type idModel map[string]map[string]*surehook.Event // by ID and tenant

func (m idModel) check(t *testing.T, e *surehook.Event, got storage.Appended) {
	t.Helper()
	first := m[e.ID][e.Tenant]
	switch {
	case first == nil:
		if got.Err != nil || got.Duplicate || len(got.Deliveries) != 1 || (e.Alias != "") != (len(m[e.ID]) > 0) {
			t.Fatalf("the new event %s of %q, whose ID %d others have: %+v with the alias %q", e.ID, e.Tenant, len(m[e.ID]), got, e.Alias)
		}
		if m[e.ID] == nil {
			m[e.ID] = make(map[string]*surehook.Event)
		}
		m[e.ID][e.Tenant] = e
	case got.EventKey != first.Key || got.Deliveries != nil:
		t.Fatalf("the repeat of %s of %q, which has the key %d: %+v", e.ID, e.Tenant, first.Key, got)
	case bytes.Equal(e.Data, first.Data) != got.Duplicate, got.Duplicate != (got.Err == nil):
		t.Fatalf("%s of %q with %s after %s: %+v", e.ID, e.Tenant, e.Data, first.Data, got)
	}
}

func (m idModel) checkStored(t *testing.T, s *Store) {
	t.Helper()
	events := 0
	for id, byTenant := range m {
		for tenant, e := range byTenant {
			events++
			read, err := s.Event(t.Context(), &tenant, id)
			if err != nil || read.Key != e.Key || read.Alias != e.Alias || !bytes.Equal(read.Data, e.Data) {
				t.Fatalf("stored %+v, and read %+v: %v", e, read, err)
			}
		}
	}
	for _, table := range []string{"event_keys", "events", "pending"} {
		if n := s.countRows(t, `surehook.`+table); n != events {
			t.Errorf("%s has %d rows for %d events", table, n, events)
		}
	}
}

func TestRepeatedAndSharedIDsTakeOneRoundTrip(t *testing.T) {
	node := reopenable(t, migrated(t), Options{})()
	s, roundTrips := countRoundTrips(t, node)
	r := rand.New(rand.NewPCG(1, 2))
	model := idModel{}
	store := func(items []storage.Append) {
		for i := range items {
			items[i].Targets = []storage.Target{{EndpointKey: 1, Owned: true}}
		}
		// Within a batch, the first tenant in this order gets an ID without an alias.
		slices.SortStableFunc(items, func(a, b storage.Append) int { return cmp.Compare(a.Event.Tenant, b.Event.Tenant) })
		out, err := s.Append(t.Context(), storage.AppendRequest{Version: 0, Items: items})
		if err != nil {
			t.Fatal(err)
		}
		for i := range items {
			model.check(t, items[i].Event, out[i])
		}
	}
	for _, tenant := range []string{"acme", "globex", "initech", "initech"} { // prepares the statements
		store(of("first", tenant))
	}
	const batches = 200
	roundTrips.Store(0)
	for batch := range batches {
		var items []storage.Append
		for range 1 + r.IntN(8) {
			item := of(fmt.Sprint("order-", batch+r.IntN(3)), []string{"", "acme", "globex"}[r.IntN(3)])[0]
			item.Event.Data = fmt.Append(nil, r.IntN(2))
			items = append(items, item)
		}
		store(items)
	}
	if n := roundTrips.Load(); n != batches {
		t.Errorf("%d batches took %d round trips", batches, n)
	}
	model.checkStored(t, node)
}

func TestNodesThatRaceForAnIDStoreItOncePerTenant(t *testing.T) {
	nodes := two(t)
	for _, s := range nodes {
		s.appendOne(t, "first", "acme")
		s.appendOne(t, "first", "globex")
	}
	const ids, tenants = 10, 3
	for id := range ids {
		codes := race(nodes, func(s *Store, n int) error {
			out, err := s.Append(t.Context(), storage.AppendRequest{Version: 0, Items: of(fmt.Sprint("order-", id), fmt.Sprint("tenant-", n%tenants))})
			if err != nil {
				return err
			}
			return out[0].Err
		})
		if codes["ok"] != racers {
			t.Fatal(codes)
		}
	}
	if n := nodes[0].countRows(t, `surehook.events WHERE id LIKE 'order-%'`); n != ids*tenants {
		t.Errorf("%d events, want %d", n, ids*tenants)
	}
	if n := nodes[0].countRows(t, `surehook.events WHERE id LIKE 'order-%' AND alias = ''`); n != ids {
		t.Errorf("%d events have no alias, want %d", n, ids)
	}
}
