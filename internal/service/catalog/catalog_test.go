package catalog

import (
	"context"
	"encoding/json"
	"log/slog"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/schema/typecheck"
	"github.com/surehook/surehook/internal/core/schema/validator"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/store/sqlite"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newOptions returns options with a SQLite store, and one endpoint that subscribes to order.*.
func newOptions(t *testing.T) Options {
	store, err := sqlite.Open(t.Context(), enginetest.MigratedFile(t, t.TempDir()), sqlite.Options{})
	must(t, err)
	t.Cleanup(func() { must(t, store.Close()) })
	return Options{
		Store:    store,
		Types:    store,
		Payloads: store,
		EachEndpoint: func(_ context.Context, visit func(*surehook.Endpoint)) error {
			visit(&surehook.Endpoint{EventTypes: []string{"order.*"}})
			return nil
		},
		CheckPermission: func(string, string) error { return nil },
	}
}

// newNode returns a Catalog with a cache of its own.
func newNode(opt Options, now func() time.Time) *Catalog {
	opt.Cache = typecheck.NewCache(typecheck.Options{Load: opt.Types.EventTypes, Generation: func() int64 { return opt.Store.(storage.Store).Lease().Generation },
		Now: now, Logger: slog.New(slog.DiscardHandler)})
	return New(opt)
}

func audit(action, name string) *surehook.AuditEntry {
	return &surehook.AuditEntry{Action: action, Target: name}
}

func TestAChangeAppliesAtOnceOnItsNodeAndAfterAReloadOnOthers(t *testing.T) {
	now := time.Now()
	opt := newOptions(t)
	clock := func() time.Time { return now }
	here, there := newNode(opt, clock), newNode(opt, clock)
	expect := func(c *Catalog, rejected bool) {
		t.Helper()
		err := c.CheckData(t.Context(), "order.paid", []byte(`{}`), &validator.Budget{})
		if !rejected {
			must(t, err)
		} else if surehook.CodeOf(err) != surehook.InvalidRequest {
			t.Fatalf("got %v, want a rejection", err)
		}
	}
	expect(here, false)
	expect(there, false)

	if _, err := here.Save(t.Context(), &surehook.EventType{Name: "order.paid", Schema: []byte(`{"required":["id"]}`), Validate: true}, audit); err != nil {
		t.Fatal(err)
	}
	expect(here, true)
	expect(there, false)

	now = now.Add(typecheck.MaxAge)
	expect(there, true)

	if _, err := here.Delete(t.Context(), "order.paid", audit); err != nil {
		t.Fatal(err)
	}
	expect(here, false)
}

func TestThePublicTypesExcludeHiddenOnes(t *testing.T) {
	c := newNode(newOptions(t), time.Now)
	_, err := c.Import(t.Context(), &ImportEventTypesInput{EventTypes: []ImportedEventType{
		{Name: "order.paid"},
		{Name: "mail.arrived", Requires: new("mail:read")},
		{Name: "beta.started", EventTypeLabels: EventTypeLabels{FeatureFlags: []string{"beta"}}},
		{Name: "old.stopped", EventTypeLabels: EventTypeLabels{Archived: new(true)}},
	}}, readsAll, audit)
	must(t, err)
	s, err := c.Current(t.Context())
	must(t, err)
	if len(s.Types) != 4 || len(s.Public()) != 1 || s.Public()[0].Name != "order.paid" {
		t.Errorf("of %d types, these are public: %v", len(s.Types), s.Public())
	}
}

func TestABreakingImportChangesNothingUnlessAllowed(t *testing.T) {
	c := newNode(newOptions(t), time.Now)
	const before, after = `{"properties":{"id":{"type":"string"}}}`, `{"properties":{"id":{"type":"integer"}}}`
	if _, err := c.Save(t.Context(), &surehook.EventType{Name: "order.paid", Schema: []byte(before)}, audit); err != nil {
		t.Fatal(err)
	}
	expectSchema := func(want string) {
		t.Helper()
		all, err := c.All(t.Context())
		must(t, err)
		if got := string(all[0].Schema); got != want {
			t.Errorf("the schema is %s, want %s", got, want)
		}
	}

	in := &ImportEventTypesInput{EventTypes: []ImportedEventType{{Name: "order.paid", Schema: json.RawMessage(after)}}}
	if _, err := c.Import(t.Context(), in, readsAll, audit); surehook.CodeOf(err) != surehook.Conflict {
		t.Errorf("got %v, want a conflict", err)
	}
	expectSchema(before)

	in.AllowBreaking = true
	plan, err := c.Import(t.Context(), in, readsAll, audit)
	must(t, err)
	if !plan.Breaking || plan.Endpoints != 1 {
		t.Errorf("got %+v, want a breaking change for one endpoint", plan)
	}
	expectSchema(after)
}

func readsAll(*surehook.EventType) bool { return true }
