package source_test

import (
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func outboxAt(name, address string) *source.Config {
	return &source.Config{Name: name, Type: source.TypeOutbox, Outbox: &source.OutboxTable{Address: address}}
}

func expectRole(t *testing.T, store storage.Sources, c *source.Config, want storage.OutboxRole) {
	t.Helper()
	if got, err := store.OutboxRole(t.Context(), c.OutboxRef()); err != nil || got != want {
		t.Errorf("the role of %s at %s is %q (%v), want %q", c.Name, c.Outbox.Address, got, err, want)
	}
}

func TestOnlyASourceOfAnEarlierReleaseStartsAsTheReader(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := openSources(t, dsn)
		old := outboxAt("old", "a")
		added := outboxAt("added", "b")
		earlier := storage.SourceReport{SourceID: storage.SourceID{Name: "old", Type: source.TypeOutbox}, Node: storage.SourceNode{Source: "old", ID: "earlier"}}
		check(t, store.ReportSources(t.Context(), []storage.SourceReport{earlier}))
		for range 2 {
			expectRole(t, store, old, storage.RoleReader)
			expectRole(t, store, added, storage.RoleNew)
			check(t, newTracker(store, *old, *added).Heartbeat(t.Context()))
		}

		_, err := store.ChangeOutboxRole(t.Context(), old.OutboxRef(), storage.RoleReader, storage.RoleReader)
		check(t, err)
		expectRole(t, store, old, storage.RoleReader)
		expectRole(t, store, outboxAt("old", "elsewhere"), storage.RoleNew)

		check(t, store.RetireSource(t.Context(), "old", 0, func([]storage.SourceNode) error { return nil }, nil))
		expectRole(t, store, old, storage.RoleNew)
	})
}

func TestTakeoverOutranksAnExclusion(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := openSources(t, dsn)
		shop := outboxAt("shop", "a")
		tracker := newTracker(store, *shop)
		change := func(from, to, want storage.OutboxRole) {
			t.Helper()
			if got, err := store.ChangeOutboxRole(t.Context(), shop.OutboxRef(), from, to); err != nil || got != want {
				t.Errorf("a change from %q to %q gives %q (%v), want %q", from, to, got, err, want)
			}
		}
		change(storage.RoleNew, storage.RoleExcluded, storage.RoleExcluded)
		change(storage.RoleNew, storage.RoleReader, storage.RoleExcluded)
		check(t, tracker.TakeOver(t.Context(), shop, nil))
		change(storage.RoleNew, storage.RoleExcluded, storage.RoleAppointed)
		change(storage.RoleAppointed, storage.RoleReader, storage.RoleReader)
		check(t, tracker.TakeOver(t.Context(), shop, nil))
		expectRole(t, store, shop, storage.RoleReader)

		err := tracker.TakeOver(t.Context(), &source.Config{Name: "orders", Type: source.TypeKafka}, nil)
		if surehook.CodeOf(err) != surehook.InvalidRequest {
			t.Errorf("a Kafka source's takeover returned %v, want a refusal", err)
		}
	})
}
