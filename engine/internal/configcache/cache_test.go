package configcache_test

import (
	"context"
	"log/slog"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/configcache"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// recorder stands in for the dispatcher, and counts the cache's callbacks.
type recorder struct {
	configcache.Lanes
	endpoints         map[string]*surehook.Endpoint
	released, retries int
}

func (r *recorder) Update(ep *surehook.Endpoint) { r.endpoints[ep.ID] = ep }
func (r *recorder) Regate()                      {}

func newCache(t *testing.T, store storage.Store) (*configcache.Cache, *recorder) {
	t.Helper()
	index := fanout.New()
	names := &configcache.Names{Applications: store, Index: index}
	r := &recorder{endpoints: map[string]*surehook.Endpoint{}}
	cache := &configcache.Cache{Store: store, Index: index, Names: names, Log: slog.New(slog.DiscardHandler),
		Suspensions: &configcache.Suspensions{Store: store, Index: index, Names: names},
		LoadQuotas:  func(context.Context, []string) error { return nil },
		Forget:      func(int64) {}, Released: func() { r.released++ }, Retry: func() { r.retries++ }}
	cache.Init(r)
	must(t, cache.Reload(t.Context()))
	return cache, r
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newEndpoint(id string) *surehook.Endpoint {
	return &surehook.Endpoint{ID: id, Version: 1, Tenant: "acme", URL: "https://example.com/", EventTypes: []string{"*"}, Enabled: true}
}

func TestChangeReachesTheIndexAndTheLanes(t *testing.T) {
	store := enginetest.SQLite(t)
	cache, r := newCache(t, store)
	ep := newEndpoint("whk_1")
	must(t, cache.Change(func() error { return store.CreateEndpoint(t.Context(), ep, 0, nil) }))
	if cache.Index.Endpoint(ep.Key) == nil || r.endpoints[ep.ID] == nil {
		t.Fatal("the new endpoint is not loaded")
	}
	must(t, cache.Change(func() error { return store.DeleteEndpoint(t.Context(), ep.ID, nil) }))
	if cache.Index.Endpoint(ep.Key) != nil || !r.endpoints[ep.ID].Deleted {
		t.Error("the deleted endpoint is still loaded")
	}
}

func TestEndpointFindsAnotherNodesNewEndpoint(t *testing.T) {
	store := enginetest.SQLite(t)
	cache, _ := newCache(t, store)
	ep := newEndpoint("whk_1")
	must(t, store.CreateEndpoint(t.Context(), ep, 0, nil))
	if found, err := cache.Endpoint(t.Context(), ep.Key); err != nil || found == nil {
		t.Errorf("got %v, %v", found, err)
	}
}

func TestSuspensionFollowsATenantToItsPartner(t *testing.T) {
	store := enginetest.SQLite(t)
	cache, r := newCache(t, store)
	ep := newEndpoint("whk_1")
	must(t, store.PutPartner(t.Context(), &surehook.Partner{ID: "reseller", Suspended: true}, false, nil))
	for _, partner := range []string{"reseller", ""} {
		before := r.released
		must(t, cache.WriteTenant("acme", func() (string, error) {
			return partner, store.PutTenant(t.Context(), &surehook.Tenant{ID: "acme", Partner: partner}, nil)
		}))
		cache.Refresh()
		if held := cache.Suspensions.Held(ep); held != (partner != "") || r.released == before {
			t.Errorf("with the partner %q: held %t, %d new signals", partner, held, r.released-before)
		}
	}
}

func TestFailedRefreshUpdatesTheLanesAndAsksForARetry(t *testing.T) {
	store := enginetest.SQLite(t)
	cache, r := newCache(t, store)
	must(t, store.Close())
	cache.Refresh(newEndpoint("whk_1"))
	if r.endpoints["whk_1"] == nil || r.retries != 1 {
		t.Errorf("the lanes have %v after %d retries", r.endpoints, r.retries)
	}
}
