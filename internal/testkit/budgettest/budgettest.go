// Package budgettest checks that a store keeps connections for publishing and delivery.
package budgettest

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/budget"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

// callers exceeds the connections of either store.
const callers = 20

// Store is a store under test, with the connections that each class of requests may hold.
type Store struct {
	storage.Store
	Cheap, Expensive int64
	// Read calls hold while it has one of the store's connections.
	Read func(ctx context.Context, hold func()) error
}

// CheckReservedConnections has many accounts hold all the connections that they can get.
// Cheap reads must pass the expensive ones, and publishing and delivery must pass both.
func CheckReservedConnections(t *testing.T, s Store) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	endpoint := &surehook.Endpoint{ID: "whk_1", Version: 1, URL: "https://example.com/", EventTypes: []string{"*"}, Enabled: true}
	check(s.CreateEndpoint(t.Context(), endpoint, 1, nil))

	expensive := s.occupy(t, budget.Expensive, s.Expensive)
	_, err := s.ListEndpoints(request(t, "healthy", budget.Cheap), surehook.EndpointFilter{}, surehook.Page{Limit: 1})
	check(err)

	cheap := s.occupy(t, budget.Cheap, s.Cheap)
	_, err = s.EventTypes(budget.Exempt(request(t, "healthy", budget.Cheap)))
	check(err)
	_, version, err := storage.ChangedEndpoints(t.Context(), s, 0)
	check(err)
	_, err = s.Append(t.Context(), storage.AppendRequest{Version: version, Items: []storage.Append{{
		Event:   &surehook.Event{ID: "evt_1", Type: "a", OccurredAt: time.Now(), Data: []byte("1")},
		Targets: []storage.Target{{EndpointKey: endpoint.Key}},
	}}})
	check(err)
	claim, err := storetest.ClaimOldest(t.Context(), s, endpoint.Key, 1, 1)
	check(err)
	if len(claim.Rows) != 1 {
		t.Fatalf("claimed %d deliveries, want 1", len(claim.Rows))
	}
	_, err = s.Record(t.Context(), storage.RecordRequest{Outcomes: []storage.Outcome{{Delivery: claim.Rows[0].Delivery, Decision: surehook.DecisionSkip}}})
	check(err)

	if expensive.Load() != s.Expensive || cheap.Load() != s.Cheap {
		t.Errorf("%d expensive and %d cheap reads got a connection, want %d and %d", expensive.Load(), cheap.Load(), s.Expensive, s.Cheap)
	}
}

func request(t *testing.T, tenant string, class budget.Class) context.Context {
	ctx, r := budget.NewRequest(t.Context())
	if err := r.Enter(budget.Account{Tenant: tenant}, budget.Need{Class: class}); err != nil {
		t.Fatal(err)
	}
	return ctx
}

// occupy starts reads that last until the test ends, and counts those that get a connection.
func (s Store) occupy(t *testing.T, class budget.Class, want int64) *atomic.Int64 {
	var holding atomic.Int64
	var reads sync.WaitGroup
	t.Cleanup(reads.Wait)
	for i := range callers {
		ctx := request(t, strconv.Itoa(i), class)
		reads.Go(func() {
			_ = s.Read(ctx, func() { // the end of the test cancels it
				holding.Add(1)
				<-ctx.Done()
			})
		})
	}
	testkit.WaitFor(t, time.Minute, "the reads have their connections", func() bool { return holding.Load() >= want })
	return &holding
}
