package engine_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// delayedPrune holds the first step of retention for one tenant, or for the tenants without
// a period of their own, after its cutoff has been computed.
type delayedPrune struct {
	storage.Store
	tenant                 string
	once                   sync.Once
	arrived, resume, ended chan struct{}
}

func (d *delayedPrune) delay(ctx context.Context, tenant string) (end func()) {
	end = func() {}
	if tenant != d.tenant {
		return end
	}
	d.once.Do(func() {
		close(d.arrived)
		select {
		case <-d.resume:
		case <-ctx.Done():
		}
		end = func() { close(d.ended) }
	})
	return end
}

func (d *delayedPrune) Prune(ctx context.Context, r storage.PruneRequest) (storage.Pruned, error) {
	defer d.delay(ctx, "")()
	return d.Store.Prune(ctx, r)
}

func (d *delayedPrune) PruneTenant(ctx context.Context, tenant string, r storage.PruneRequest) (storage.Pruned, error) {
	defer d.delay(ctx, tenant)()
	return d.Store.PruneTenant(ctx, tenant, r)
}

func isClosed(c chan struct{}) func() bool {
	return func() bool {
		select {
		case <-c:
			return true
		default:
			return false
		}
	}
}

func TestAStepBackDuringRetentionKeepsANewEvent(t *testing.T) {
	for name, tenant := range map[string]string{"default period": "", "tenant's period": "acme"} {
		t.Run(name, func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) { testStepBackDuringRetention(t, dsn, tenant) })
		})
	}
}

func testStepBackDuringRetention(t *testing.T, dsn, tenant string) {
	b, step := steppingBed(t, keep30Days)
	b.dsn = dsn
	if dsn != "" { // only the database's clock steps
		step = func(d time.Duration) { b.sql(fmt.Sprint(`UPDATE surehook.test_clock SET ahead = `, d.Milliseconds())) }
	}
	store := &delayedPrune{tenant: tenant, arrived: make(chan struct{}), resume: make(chan struct{}), ended: make(chan struct{})}
	b.wrap = func(s storage.Store) storage.Store {
		store.Store = s
		return store
	}
	b.open()
	b.require(b.PutTenant(t.Context(), &surehook.Tenant{ID: "acme", EventsDays: 7}, "tenant.put", engine.Actor{}))
	b.pruneUntil("retention to start", isClosed(store.arrived))

	step(-400 * day)
	id := b.publishFor(tenant, "a")
	close(store.resume)
	b.until("the step to end", isClosed(store.ended))
	if !b.there(id) {
		t.Error("retention deleted an event that had just been accepted")
	}
}
