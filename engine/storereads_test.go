package engine_test

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// idleEngine is an engine that does not deliver, with its store.
type idleEngine struct {
	*engine.Engine
	t     *testing.T
	store storage.Store
}

func startIdleEngine(t *testing.T, store storage.Store) *idleEngine {
	e := enginetest.Start(t, engine.Options{Store: store, AllowNetworks: enginetest.Loopback(), APIOnly: true})
	return &idleEngine{Engine: e, t: t, store: store}
}

func (e *idleEngine) check(err error) {
	e.t.Helper()
	if err != nil {
		e.t.Fatal(err)
	}
}

func (e *idleEngine) addEndpoint(tenant string) *surehook.Endpoint {
	e.t.Helper()
	ep, _, err := e.CreateWebhook(e.t.Context(), engine.Webhook{Tenant: tenant, URL: "http://127.0.0.1/", EventTypes: []string{"a"}}, engine.Actor{})
	e.check(err)
	return ep
}

// addEvent returns the new event's key.
func (e *idleEngine) addEvent(tenant, id, data string) int64 {
	e.t.Helper()
	_, err := e.Publish(e.t.Context(), surehook.Event{ID: id, Tenant: tenant, Type: "a", Data: []byte(data)})
	e.check(err)
	stored, err := e.store.Event(e.t.Context(), &tenant, id)
	e.check(err)
	return stored.Key
}

func (e *idleEngine) auditActions(target string) (actions []string) {
	e.t.Helper()
	entries, err := e.store.AuditOf(e.t.Context(), target, surehook.Page{Limit: 100})
	e.check(err)
	for _, entry := range entries {
		actions = append(actions, entry.Action)
	}
	return actions
}

func TestAClaimStopsAtItsLimits(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		e := startIdleEngine(t, enginetest.Open(t, dsn))
		e.addEndpoint("other")
		ep := e.addEndpoint("acme")
		for _, id := range []string{"1", "2", "3", "4", "5"} {
			e.addEvent("other", id, `"other"`)
			e.addEvent("acme", id, id)
		}
		for _, c := range []struct {
			limit, maxBytes int
			want            []string
			more            bool
		}{
			{2, 1 << 20, []string{"1", "2"}, true},
			{9, 1, []string{"3"}, true},
			{9, 1 << 20, []string{"4", "5"}, false},
		} {
			claims, err := e.store.Claim(t.Context(), storage.ClaimRequest{Endpoint: ep.Key, Crashes: storage.DefaultCrashPolicy,
				Selections: []storage.ClaimSelection{{Class: storage.FirstAttempts, Limit: c.limit, MaxBytes: c.maxBytes}, {Class: storage.Retries, Limit: 9, MaxBytes: 1 << 20}}})
			e.check(err)
			if len(claims) != 2 || len(claims[1].Rows) != 0 {
				t.Fatalf("got %+v, want a result for each selection, and no retries", claims)
			}
			var got []string
			for _, row := range claims[0].Rows {
				got = append(got, string(row.Event.Data))
			}
			if !slices.Equal(got, c.want) || claims[0].More != c.more {
				t.Errorf("a claim of %d rows and %d bytes got %v and more=%t, want %v and more=%t", c.limit, c.maxBytes, got, claims[0].More, c.want, c.more)
			}
		}
	})
}

func TestTheFeedReportsEndpointChanges(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		e := startIdleEngine(t, enginetest.Open(t, dsn))
		feed := e.store
		tenants := map[string]string{} // by endpoint ID
		apply := func(page []*surehook.Endpoint) {
			for _, ep := range page {
				tenants[ep.ID] = ep.Tenant
				if ep.Deleted {
					tenants[ep.ID] = "deleted"
				}
			}
		}
		kept := e.addEndpoint("acme")
		removed := e.addEndpoint("other")

		version, err := feed.ConfigVersion(t.Context())
		e.check(err)
		e.check(feed.VisitEndpoints(t.Context(), apply))
		version, err = feed.VisitChanges(t.Context(), version, apply)
		e.check(err)
		if want := map[string]string{kept.ID: "acme", removed.ID: "other"}; !maps.Equal(tenants, want) {
			t.Errorf("a full read found %v, want %v", tenants, want)
		}

		clear(tenants)
		added := e.addEndpoint("third")
		e.check(e.DeleteWebhook(t.Context(), removed.ID, engine.Actor{}))
		_, err = feed.VisitChanges(t.Context(), version, apply)
		e.check(err)
		if want := map[string]string{added.ID: "third", removed.ID: "deleted"}; !maps.Equal(tenants, want) {
			t.Errorf("the later changes are %v, want %v", tenants, want)
		}
	})
}

func TestTheFeedReportsPartnersAndRetentions(t *testing.T) {
	store := enginetest.SQLite(t)
	wantPartners := map[string]string{}
	wantDays := map[string]int{}
	for i := range 1003 {
		tenant := &surehook.Tenant{ID: fmt.Sprint("tenant", i)}
		if i%2 == 0 {
			tenant.Partner = fmt.Sprint("partner", i%5)
			wantPartners[tenant.ID] = tenant.Partner
		}
		if i%3 == 0 {
			tenant.EventsDays = 1 + i%7
			wantDays[tenant.ID] = tenant.EventsDays
		}
		if err := store.PutTenant(t.Context(), tenant, nil); err != nil {
			t.Fatal(err)
		}
	}
	e := startIdleEngine(t, store)
	for i := range 1003 {
		id := fmt.Sprint("tenant", i)
		if got := e.Partner(id); got != wantPartners[id] {
			t.Fatalf("%s has the partner %q, want %q", id, got, wantPartners[id])
		}
	}
	days := map[string]int{}
	e.check(e.store.VisitRetentions(t.Context(), func(tenant string, n int) error {
		days[tenant] += n
		return nil
	}))
	if !maps.Equal(days, wantDays) {
		t.Errorf("the retention periods are %v, want %v", days, wantDays)
	}
	failure := errors.New("cannot prune")
	if err := e.store.VisitRetentions(t.Context(), func(string, int) error { return failure }); !errors.Is(err, failure) {
		t.Errorf("got %v, want the visitor's error", err)
	}
}

func TestATenantUpdateKeepsTheOtherFields(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		e := startIdleEngine(t, enginetest.Open(t, dsn))
		update := func(id string, patch engine.TenantPatch) *surehook.Tenant {
			tenant, err := e.UpdateTenant(t.Context(), id, patch, engine.Actor{})
			e.check(err)
			return tenant
		}
		other := update("other", engine.TenantPatch{Name: new("Other"), Partner: new("q")})
		metadata := &map[string]string{"plan": "gold"}
		created := update("acme", engine.TenantPatch{Partner: new("p"), EventsDays: new(7), Metadata: metadata, Suspended: new(true)})
		renamed := update("acme", engine.TenantPatch{Name: new("Acme")})

		want := &surehook.Tenant{Key: created.Key, CreatedAt: created.CreatedAt, UpdatedAt: renamed.UpdatedAt, ID: "acme", Name: "Acme", Partner: "p",
			EventsDays: 7, Metadata: metadata, Suspended: new(true)}
		if !reflect.DeepEqual(renamed, want) {
			t.Errorf("the renamed tenant is %+v, want %+v", renamed, want)
		}
		for _, want := range []*surehook.Tenant{want, other} {
			stored, err := e.store.Tenant(t.Context(), want.ID)
			e.check(err)
			if !reflect.DeepEqual(stored, want) {
				t.Errorf("the stored tenant is %+v, want %+v", stored, want)
			}
			if got := e.Partner(want.ID); got != want.Partner {
				t.Errorf("%s is routed to the partner %q, want %q", want.ID, got, want.Partner)
			}
		}
		if got := e.auditActions("acme"); !slices.Equal(got, []string{"tenant.put", "tenant.put"}) {
			t.Errorf("the audit log has %v, want an entry for each of two updates", got)
		}
	})
}

func TestPayloadsAreReadUpToALimit(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		e := startIdleEngine(t, enginetest.Open(t, dsn))
		other := e.addEvent("other", "1", `"other"`) // the same ID
		first := e.addEvent("acme", "1", `"one"`)
		second := e.addEvent("acme", "2", `"two"`)
		erased := e.addEvent("erased", "3", `"three"`)
		_, err := e.Erase(t.Context(), engine.EraseRequest{Tenant: "erased"}, engine.Actor{})
		e.check(err)
		missing := erased + 1000

		for _, c := range []struct {
			keys     []int64
			maxBytes int
			want     map[int64]string
		}{
			{[]int64{missing, erased, first, second}, 100, map[int64]string{first: `"one"`, second: `"two"`}},
			{[]int64{other}, 1, map[int64]string{other: `"other"`}},
			{[]int64{second, first}, len(`"two"`), map[int64]string{second: `"two"`}},
			{[]int64{second, first, other}, len(`"two"`) + 1, map[int64]string{second: `"two"`, first: `"one"`}},
		} {
			payloads, err := e.store.Payloads(t.Context(), c.keys, c.maxBytes)
			e.check(err)
			got := map[int64]string{}
			for key, data := range payloads {
				if len(data) > 0 {
					got[key] = string(data)
				}
			}
			if !maps.Equal(got, c.want) {
				t.Errorf("the payloads of %v up to %d bytes are %v, want %v", c.keys, c.maxBytes, got, c.want)
			}
		}
	})
}

func TestEventTypesAreWrittenTogether(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		e := startIdleEngine(t, enginetest.Open(t, dsn))
		catalog := e.store
		save := func(name, description string) storage.EventTypeWrite {
			return storage.EventTypeWrite{Type: &surehook.EventType{Name: name, Description: description}, Audit: &surehook.AuditEntry{Action: "save", Target: name}}
		}
		remove := storage.EventTypeWrite{Type: &surehook.EventType{Name: "b"}, Delete: true, Audit: &surehook.AuditEntry{Action: "delete", Target: "b"}}
		first := save("c", "1")
		e.check(catalog.WriteEventTypes(t.Context(), []storage.EventTypeWrite{first, save("b", "1"), save("a", "1")}))
		if first.Type.CreatedAt.IsZero() {
			t.Error("saving a type should fill in its times")
		}
		e.check(catalog.WriteEventTypes(t.Context(), []storage.EventTypeWrite{remove, save("c", "2")}))

		all, err := catalog.EventTypes(t.Context())
		e.check(err)
		var got []string
		for _, eventType := range all {
			got = append(got, eventType.Name+"="+eventType.Description)
		}
		if want := []string{"a=1", "c=2"}; !slices.Equal(got, want) {
			t.Errorf("the catalog is %v, want %v", got, want)
		}
		if got, want := e.auditActions("b"), []string{"delete", "save"}; !slices.Equal(got, want) {
			t.Errorf("the audit log has %v, want %v", got, want)
		}
		if err := catalog.WriteEventTypes(t.Context(), []storage.EventTypeWrite{remove}); surehook.CodeOf(err) != surehook.NotFound {
			t.Errorf("deleting a missing type returned %v, want NotFound", err)
		}
	})
}
