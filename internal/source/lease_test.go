package source_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestOneNodeHasALease(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := openSources(t, dsn)
		const long = 15 * time.Second
		take := func(name, node string, duration time.Duration) bool {
			held, err := store.TakeSourceLease(t.Context(), name, node, duration)
			check(t, err)
			return held
		}
		started := time.Now()
		if !take("shop", "a", long) || !take("billing", "b", long) {
			t.Fatal("a free lease was refused")
		}
		if take("shop", "b", long) && time.Since(started) < long {
			t.Fatal("a second node took a lease that had not expired")
		}
		if !take("billing", "b", 0) || !take("billing", "a", 24*time.Hour) {
			t.Error("a released lease was refused")
		}
		if !take("billing", "b", long) {
			t.Error("a lease that ends a day ahead, as after a step of the clock, was not taken over")
		}
	})
}

// lockedLeases is a store whose leases cannot be taken.
type lockedLeases struct{ storage.Sources }

func (lockedLeases) TakeSourceLease(context.Context, string, string, time.Duration) (bool, error) {
	return false, errors.New("the row is locked")
}

func TestATableIsReadAlthoughNoNodeCanTakeItsLease(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		lease := source.NewTracker(source.TrackerOptions{Store: lockedLeases{}, Shared: true, Logger: slog.New(slog.DiscardHandler)}).Lease("shop")
		lease.Cover("table")
		if lease.Hold(t.Context()) {
			t.Error("one failure made a second reader")
		}
		<-time.After(15 * time.Second)
		if !lease.Hold(t.Context()) {
			t.Error("no node reads after the lease has failed for longer than it lasts")
		}
		if lease.Tenure() > 0 {
			t.Error("the reader does not expect other readers")
		}
	})
}
