package source_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestOnlyCopiesAreNeitherEvictedNorExpired(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := openSources(t, dsn)
		ctx := t.Context()
		n := newNode(store, "orders")
		batch := make([]source.Refusal, source.MaxRefusals+5)
		for i := range batch {
			batch[i] = source.Refusal{Position: fmt.Sprint(i), Envelope: &source.Envelope{}, Copied: i > 0}
		}
		_, err := n.RefuseUntilFull(ctx, batch)
		check(t, err)
		listed, err := n.RefusalIDs(ctx, "orders")
		check(t, err)
		if len(listed) != source.MaxRefusals+1 {
			t.Fatalf("%d are listed, want the only copy and %d others", len(listed), source.MaxRefusals)
		}

		check(t, store.ExpireSources(ctx, storage.SourceRetention{}))
		for _, maxAge := range []time.Duration{0, time.Hour} {
			left, err := store.RefusalDigests(ctx, "orders", maxAge)
			check(t, err)
			if !slices.Equal(left, listed[:1]) {
				t.Errorf("after the expiry, %d are listed within %v, want the only copy", len(left), maxAge)
			}
		}

		check(t, n.RemoveRefusals(ctx, "orders", listed[:1]))
		check(t, store.ExpireSources(ctx, storage.SourceRetention{}))
		if totals, _, err := store.ListSources(ctx, time.Hour); err != nil || len(totals) > 0 {
			t.Errorf("without refusals, the sources are %v (%v), want none", totals, err)
		}
	})
}

func TestAFullListStopsOnlyAtAnOnlyCopyThatCanFit(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := openSources(t, dsn)
		message := func(digest string, size int64) storage.SourceRefusal {
			return storage.SourceRefusal{Digest: digest, Body: make([]byte, size), Size: size, Envelope: []byte("{}")}
		}
		const copied = storage.CopiedPrefix
		batch := []storage.SourceRefusal{message(copied+"a", 60), message("first", 60), message(copied+"b", 60), {Digest: "gap"},
			message("huge", 200), message("first", 60), message("second", 60), message("third", 1)}
		limits := storage.RefusalLimits{WholeBytes: 100, WholeMessages: 10, Newest: 10, StopWhenFull: true}
		got, err := store.AddRefusals(t.Context(), storage.SourceID{Name: "orders", Type: source.TypeKafka}, batch, limits)
		check(t, err)
		if want := (storage.Refused{Added: 5, NotWhole: 2, Left: 2}); got != want {
			t.Errorf("the result is %+v, want %+v", got, want)
		}
		usage, err := store.RefusalUsage(t.Context())
		check(t, err)
		if want := (storage.RefusalUsage{Bytes: 62, Messages: 1}); usage["orders"] != want {
			t.Errorf("the usage is %+v, want %+v", usage["orders"], want)
		}
	})
}
