package engine_test

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/store/sqlite"
)

// presentCapabilities lists the fields that are set.
func presentCapabilities(c *storage.Capabilities) (names []string) {
	value := reflect.ValueOf(*c)
	for _, field := range reflect.VisibleFields(value.Type()) {
		if !value.FieldByIndex(field.Index).IsZero() {
			names = append(names, field.Name)
		}
	}
	return names
}

// contextChecker is a wrapper that returns early if its caller has given up.
type contextChecker struct{ surehook.Store }

func (c contextChecker) Tombstone(ctx context.Context, key int64) (*surehook.Endpoint, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return c.Store.Tombstone(ctx, key)
}

func TestWrappedStoreKeepsEveryCapability(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := enginetest.Open(t, dsn)
		want := presentCapabilities(storage.Resolve(store))
		all := reflect.VisibleFields(reflect.TypeFor[storage.Capabilities]())
		lacking := 2 // Cluster and Nodes
		if dsn != "" {
			lacking = 3 // FreeDisk, Monitor and Timestamps
		}
		if len(want) != len(all)-lacking {
			t.Errorf("the store has only %v", want)
		}
		// A step would bypass the wrapper's Record and Claim, which the dispatcher calls instead.
		// That Claim cannot select rows.
		want = slices.DeleteFunc(want, func(name string) bool { return name == "Stepper" || name == "SelectiveClaims" })
		wrapped := enginetest.New(t, engine.Options{Store: contextChecker{enginetest.Wrap(store)}})
		if got := presentCapabilities(engineparts.Of(wrapped).Capabilities); !reflect.DeepEqual(got, want) {
			t.Errorf("the wrapped store has %v, want %v", got, want)
		}
	})
}

// callCounter overrides the methods that have shortcuts. It embeds the concrete
// store, whose optional methods it therefore has too.
type callCounter struct {
	*sqlite.Store
	claims, changes, tenantWrites, eventReads atomic.Int32
}

func (c *callCounter) Claim(ctx context.Context, endpoint int64, limit, maxBytes int) (surehook.Claim, error) {
	c.claims.Add(1)
	return c.Store.Claim(ctx, endpoint, limit, maxBytes)
}

func (c *callCounter) Changes(ctx context.Context, version int64) ([]*surehook.Endpoint, int64, error) {
	c.changes.Add(1)
	return c.Store.Changes(ctx, version)
}

func (c *callCounter) PutTenant(ctx context.Context, t *surehook.Tenant, a *surehook.AuditEntry) error {
	c.tenantWrites.Add(1)
	return c.Store.PutTenant(ctx, t, a)
}

func (c *callCounter) EventByKey(ctx context.Context, key int64) (*surehook.Event, error) {
	c.eventReads.Add(1)
	return c.Store.EventByKey(ctx, key)
}

// customStore hides the store behind it from the probe, so it looks like one written from scratch.
type customStore struct{ surehook.Store }

func (c customStore) Tombstone(_ context.Context, key int64) (*surehook.Endpoint, error) {
	return c.Store.Tombstone(context.Background(), key)
}

func TestOverriddenStoreMethodsAreCalled(t *testing.T) {
	for name, wrap := range map[string]func(surehook.Store) surehook.Store{
		"concrete wrapper":  func(s surehook.Store) surehook.Store { return s },
		"interface wrapper": enginetest.Wrap,
		"custom store":      func(s surehook.Store) surehook.Store { return customStore{s} },
	} {
		t.Run(name, func(t *testing.T) {
			counter := &callCounter{Store: enginetest.SQLite(t)}
			options := engine.Options{Store: wrap(counter), AllowNetworks: enginetest.Loopback(), APIOnly: true}
			publisher := enginetest.Start(t, options)
			if _, _, err := publisher.CreateWebhook(t.Context(), engine.Webhook{Platform: true, URL: receivertest.New(t, nil).URL, EventTypes: []string{"*"}}, engine.Actor{}); err != nil {
				t.Fatal(err)
			}
			if _, err := publisher.Publish(t.Context(), surehook.Event{Type: "a", Data: []byte(`{}`)}); err != nil {
				t.Fatal(err)
			}
			options.APIOnly = false
			caps := engineparts.Of(enginetest.Start(t, options)).Capabilities
			testkit.WaitFor(t, time.Minute, "a claim", func() bool { return counter.claims.Load() > 0 })

			if _, err := caps.Tenants.UpdateTenant(t.Context(), "t", func(*surehook.Tenant) {}, nil); err != nil {
				t.Fatal(err)
			}
			if _, err := caps.Payloads.Payloads(t.Context(), []int64{1}, 1); err != nil {
				t.Fatal(err)
			}
			for method, calls := range map[string]*atomic.Int32{"Changes": &counter.changes, "PutTenant": &counter.tenantWrites, "EventByKey": &counter.eventReads} {
				if calls.Load() == 0 {
					t.Errorf("%s was not called", method)
				}
			}
		})
	}
}

func TestCustomStoreExplainsMissingCapabilities(t *testing.T) {
	e := enginetest.Start(t, engine.Options{Store: customStore{enginetest.SQLite(t)}})
	if _, err := e.Application(t.Context(), "a"); err == nil || !strings.Contains(err.Error(), "require the SQLite or PostgreSQL store") {
		t.Errorf("Application: %v", err)
	}
	if _, err := engineparts.Of(e).Capabilities.RequireMessageLog(); surehook.CodeOf(err) != surehook.InvalidRequest {
		t.Errorf("RequireMessageLog: %v", err)
	}
	if id, err := e.TenantID(t.Context(), "a"); err != nil || id != "a" {
		t.Errorf("TenantID = %q, %v", id, err)
	}
}
