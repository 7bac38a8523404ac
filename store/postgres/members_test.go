package postgres

import (
	"reflect"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// crashedPair returns a running node, and the epoch and the one held endpoint of a node that has crashed.
func crashedPair(t *testing.T, dsn string) (running *Store, crashed, held int64) {
	t.Helper()
	var nodes [2]*Store
	for i := range nodes {
		s, err := Open(t.Context(), dsn, Options{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.die)
		nodes[i] = s
	}
	busy := &surehook.Endpoint{ID: "whk_busy", Enabled: true}
	idle := &surehook.Endpoint{ID: "whk_idle", Enabled: true}
	for _, e := range []*surehook.Endpoint{busy, idle} {
		if err := nodes[1].CreateEndpoint(t.Context(), e, 0, nil); err != nil {
			t.Fatal(err)
		}
	}
	_, version, err := storage.ChangedEndpoints(t.Context(), nodes[1], 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = nodes[1].Append(t.Context(), storage.AppendRequest{Version: version, Items: []storage.Append{{
		Event:   &surehook.Event{ID: "evt", Type: "a.b", Data: []byte(`{}`)},
		Targets: []storage.Target{{EndpointKey: busy.Key, Owned: true}, {EndpointKey: idle.Key}},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	nodes[1].die()
	return nodes[0], nodes[1].Lease().Epoch, busy.Key
}

func TestSilentNodesAreListedWithTheirEndpoints(t *testing.T) {
	for name, c := range map[string]struct {
		silentAt   string
		ownSilence time.Duration
		want       bool
	}{
		"renewed recently":            {silentAt: "silent_at"},
		"missed three renewals":       {silentAt: "silent_at - 30000", want: true},
		"an older release":            {silentAt: "NULL"},
		"both nodes were unreachable": {silentAt: "silent_at - 30000", ownSilence: 30 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			dsn := migrated(t)
			s, crashed, held := crashedPair(t, dsn)
			s.renewing.Lock()
			defer s.renewing.Unlock()
			exec(t, dsn, `UPDATE surehook.nodes SET silent_at = `+c.silentAt+` WHERE epoch = `+itoa(crashed))
			s.leased(s.Lease().Epoch, time.Now().Add(-c.ownSilence), members{})
			if err := s.renew(t.Context()); err != nil {
				t.Fatal(err)
			}
			var want map[int64][]int64
			if c.want {
				want = map[int64][]int64{crashed: {held}}
			}
			lease := s.Lease()
			if !reflect.DeepEqual(lease.Silent, want) {
				t.Errorf("silent nodes: %v, want %v", lease.Silent, want)
			}
			if len(lease.Nodes) != 2 {
				t.Errorf("nodes: %v, want both until the lease expires", lease.Nodes)
			}
		})
	}
}

func TestAnAPIOnlyNodeSharesTheStore(t *testing.T) {
	dsn := migrated(t)
	s, err := Open(t.Context(), dsn, Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.die)
	check := func(shared bool) {
		t.Helper()
		s.renewing.Lock()
		defer s.renewing.Unlock()
		if err := s.renew(t.Context()); err != nil {
			t.Fatal(err)
		}
		if lease := s.Lease(); lease.Shared != shared || len(lease.Nodes) != 1 {
			t.Errorf("got %+v, want one delivering node and Shared %t", lease, shared)
		}
	}
	check(false)
	other, err := Open(t.Context(), dsn, Options{APIOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	check(true)
	if err := other.Close(); err != nil {
		t.Fatal(err)
	}
	check(false)
}
