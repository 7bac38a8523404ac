package engine_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/store/sqlite"
)

func TestErasedRefusalsAreInNoFile(t *testing.T) {
	dir := t.TempDir()
	store, err := sqlite.Open(t.Context(), enginetest.MigratedFile(t, dir), sqlite.Options{FreeFloor: -1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() }) // after the engine has stopped
	e := enginetest.Start(t, engine.Options{Store: store})
	mark := []byte("MARK-OF-A-PERSON")
	source := storage.SourceID{Name: "shop", Type: "webhook", Tenant: "acme"}
	if _, err := store.AddRefusals(t.Context(), source, []storage.SourceRefusal{{Digest: "d", Body: mark}}, storage.RefusalLimits{Newest: 1}); err != nil {
		t.Fatal(err)
	}
	if !inAnyFile(t, dir, mark) {
		t.Fatal("the test looks in the wrong place")
	}
	if _, err := e.Erase(t.Context(), engine.EraseRequest{Tenant: "acme"}, engine.Actor{}); err != nil {
		t.Fatal(err)
	}
	if inAnyFile(t, dir, mark) {
		t.Error("a refused message is still in the store's files")
	}
}

func inAnyFile(t *testing.T, dir string, text []byte) bool {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		content, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(content, text) {
			return true
		}
	}
	return false
}

// The deletion needs several steps, and several transactions for the deliveries of each.
func TestDeleteRemovesOnlyOneTenantsEvents(t *testing.T) {
	const events, inboxes = 210, 6
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		var platform *surehook.Endpoint
		for range inboxes {
			var err error
			platform, _, err = b.CreateWebhook(t.Context(), engine.Webhook{Platform: true, Pull: true}, engine.Actor{})
			must(err)
		}
		batch := []surehook.Event{{ID: "kept", Type: "a", Tenant: "globex", Data: []byte(`1`)}}
		for i := range events {
			batch = append(batch, surehook.Event{ID: fmt.Sprint("event-", i), Type: "a", Tenant: "acme", Data: []byte(`1`)})
		}
		_, err := b.Enqueue(t.Context(), batch...)
		must(err)
		page, err := b.Pull(t.Context(), platform.ID, engine.PullRequest{Limit: 2})
		must(err)
		_, err = b.Ack(t.Context(), platform.ID, page.Next) // one attempt of each tenant
		must(err)

		if _, err := b.Erase(t.Context(), engine.EraseRequest{Tenant: "acme", Identity: "a", Delete: true}, engine.Actor{}); surehook.CodeOf(err) != surehook.InvalidRequest {
			t.Errorf("deleting by identity: %v", err)
		}
		got, err := b.Erase(t.Context(), engine.EraseRequest{Tenant: "acme", Delete: true}, engine.Actor{})
		must(err)
		if want := (engine.EraseReceipt{Events: events, Deliveries: events*inboxes - 1}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
		left, err := b.store.ListEvents(t.Context(), surehook.EventFilter{}, surehook.Page{Limit: 10})
		must(err)
		standing, err := b.store.CountEndpoints(t.Context(), surehook.Viewer{})
		must(err)
		if attempts := b.attempts(platform); len(left) != 1 || len(attempts) != 1 || standing.Pending != inboxes-1 || standing.DeadLetters != 0 {
			t.Errorf("%d events and %d attempts are left, and %+v", len(left), len(attempts), standing)
		}
		receipt, err := b.Publish(t.Context(), batch[1])
		if err != nil || receipt.Duplicate {
			t.Errorf("publishing a deleted ID again: %+v, %v", receipt, err)
		}
	})
}
