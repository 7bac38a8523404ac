package engine_test

import (
	"slices"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

func TestAUIDIsUniqueInItsScope(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		for _, scope := range []engine.Webhook{{}, {Tenant: "a"}, {Tenant: "b"}, {Partner: "a"}, {Partner: "b"}} {
			w := engine.Webhook{Tenant: scope.Tenant, Partner: scope.Partner, Pull: true, UID: "inbox", Managed: true}
			created, _, err := b.CreateWebhook(t.Context(), enginetest.Scoped(w), engine.Actor{})
			b.require(err)
			stored, err := b.store.Endpoint(t.Context(), created.ID)
			b.require(err)
			if stored.UID != "inbox" || !stored.Managed {
				t.Errorf("stored uid %q, managed %t", stored.UID, stored.Managed)
			}
			if _, _, err := b.CreateWebhook(t.Context(), enginetest.Scoped(w), engine.Actor{}); surehook.CodeOf(err) != surehook.Conflict {
				t.Errorf("a second endpoint in %+v: %v", scope, err)
			}
		}
	})
}

func TestTheTypeCatalogIsAtomicAndCurrent(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		ctx := t.Context()
		catalog := b.store
		expect := func(want ...string) {
			t.Helper()
			all, err := catalog.EventTypes(ctx)
			b.require(err)
			var got []string
			for _, eventType := range all {
				got = append(got, eventType.Name+"="+eventType.Description)
			}
			if !slices.Equal(got, want) {
				t.Fatalf("the catalog is %v, want %v", got, want)
			}
		}
		save := func(name string) storage.EventTypeWrite {
			return storage.EventTypeWrite{Type: &surehook.EventType{Name: name}}
		}
		b.require(catalog.WriteEventTypes(ctx, []storage.EventTypeWrite{save("b"), save("a")}))
		expect("a=", "b=")
		for _, description := range []string{"1", "2", "3"} { // as another node would, perhaps within one millisecond
			b.require(storetest.PutEventType(ctx, b.store, &surehook.EventType{Name: "b", Description: description}, nil))
			expect("a=", "b="+description)
		}
		b.require(storetest.DeleteEventType(ctx, b.store, "a", nil))
		expect("b=3")
		missing := storage.EventTypeWrite{Type: &surehook.EventType{Name: "a"}, Delete: true}
		if err := catalog.WriteEventTypes(ctx, []storage.EventTypeWrite{save("b"), save("c"), missing}); surehook.CodeOf(err) != surehook.NotFound {
			t.Errorf("deleting a missing type: %v", err)
		}
		expect("b=3")
	})
}
