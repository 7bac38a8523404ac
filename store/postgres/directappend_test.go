package postgres

import (
	"errors"
	"testing"

	"github.com/surehook/surehook"
)

// appendDirectly stores one event with an owned and a free delivery through directSQL.
func (s *Store) appendDirectly(t *testing.T, version int64) (surehook.Appended, error) {
	t.Helper()
	job := &appendJob{version: version, items: of("evt_1", "acme"), out: make([]surehook.Appended, 1)}
	job.items[0].Targets = []surehook.Target{{EndpointKey: 1, Owned: true}, {EndpointKey: 2}}
	b, err := s.newAppendBatch(t.Context(), []*appendJob{job})
	if err != nil {
		t.Fatal(err)
	}
	if !b.direct(version) {
		t.Fatal("an ordinary event needs two round trips")
	}
	s.append.floor.Store(&periodFloor{generation: s.Lease().Generation, config: version})
	if err := s.terse(t.Context(), func(tx *terseTx) error { return s.appendDirect(t.Context(), tx, b, version) }); err != nil {
		return surehook.Appended{}, err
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
