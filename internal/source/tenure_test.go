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
)

// noticeDelay is how long a node may take to notice that it has lost the lease.
const noticeDelay = 10 * time.Second

// scriptedLeases is a store that responds to TakeLease as the test says.
type scriptedLeases struct {
	storage.Sources
	taken bool // by another node
	err   error
}

func (s *scriptedLeases) TakeSourceLease(context.Context, string, string, time.Duration) (bool, error) {
	return !s.taken && s.err == nil, s.err
}

func newLease(store storage.Sources, shared bool) *source.Lease {
	lease := source.NewTracker(source.TrackerOptions{Store: store, Shared: shared, Logger: slog.New(slog.DiscardHandler)}).Lease("shop")
	lease.Cover("table")
	return lease
}

// pollFor consults the lease as a reader does, in a bubble's time.
func pollFor(t *testing.T, lease *source.Lease, duration time.Duration) {
	lease.Hold(t.Context())
	for range duration / time.Second {
		<-time.After(time.Second)
		lease.Hold(t.Context())
	}
}

func TestTenureGrowsWhileTheLeaseIsRenewed(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		lease := newLease(&scriptedLeases{}, true)
		if got := lease.Tenure(); got != 0 {
			t.Errorf("the tenure is %v before the lease is taken, want 0", got)
		}
		lease.Hold(t.Context())
		if got := lease.Tenure(); got <= 0 {
			t.Errorf("the tenure is %v once the lease is taken, want more than 0", got)
		}
		pollFor(t, lease, time.Minute)
		if got := lease.Tenure(); got != time.Minute {
			t.Errorf("the tenure is %v after a minute of renewals, want a minute", got)
		}
	})
}

// Otherwise the work of the node that read meanwhile would look like a second installation's.
func TestTenureStartsAgainAfterAGap(t *testing.T) {
	for name, gap := range map[string]func(*testing.T, *source.Lease, *scriptedLeases){
		"another node took over": func(t *testing.T, lease *source.Lease, store *scriptedLeases) {
			store.taken = true
			pollFor(t, lease, 3*time.Second)
		},
		"the store was down, as for a restore": func(t *testing.T, lease *source.Lease, store *scriptedLeases) {
			store.err = errors.New("the store is down")
			pollFor(t, lease, 3*time.Second)
		},
		"the reader was stuck": func(*testing.T, *source.Lease, *scriptedLeases) { <-time.After(10 * time.Second) },
		"it was released":      func(_ *testing.T, lease *source.Lease, _ *scriptedLeases) { lease.Release() },
		"the database moved":   func(_ *testing.T, lease *source.Lease, _ *scriptedLeases) { lease.Cover("moved table") },
	} {
		t.Run(name, func(t *testing.T) {
			testkit.Bubble(t, func(t *testing.T) {
				store := &scriptedLeases{}
				lease := newLease(store, true)
				pollFor(t, lease, time.Minute)
				gap(t, lease, store)
				if got := lease.Tenure(); got != 0 {
					t.Errorf("the tenure is %v in the gap, want 0", got)
				}
				if lease.Exclusive(time.Now(), noticeDelay) {
					t.Error("the node is exclusive in the gap, want it to expect another reader")
				}
				*store = scriptedLeases{}
				<-time.After(3 * time.Second)
				pollFor(t, lease, 5*time.Second)
				if got := lease.Tenure(); got != 5*time.Second {
					t.Errorf("the tenure is %v, want the 5s since the gap", got)
				}
			})
		})
	}
}

func TestNodeIsExclusiveOnlyForReadsAfterTheNoticeDelay(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		store := &scriptedLeases{taken: true}
		lease := newLease(store, true)
		pollFor(t, lease, time.Minute)
		store.taken = false
		for !lease.Hold(t.Context()) {
			<-time.After(time.Second)
		}
		takeover := time.Now()
		pollFor(t, lease, time.Minute)
		for read, want := range map[time.Duration]bool{-time.Second: false, 0: false, noticeDelay - 1: false, noticeDelay: true, time.Minute: true} {
			if got := lease.Exclusive(takeover.Add(read), noticeDelay); got != want {
				t.Errorf("Exclusive is %v for a read %v after the takeover, want %v", got, read, want)
			}
		}
	})
}

// After a restart or a restore, the previous process's marker is still visible for a while.
func TestTenureOfTheOnlyNodeStartsWithItsProcess(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		lease := newLease(lockedLeases{}, false)
		if lease.Exclusive(time.Now(), noticeDelay) {
			t.Error("a new process is exclusive, want it to expect its predecessor's last statement")
		}
		<-time.After(time.Minute)
		if got := lease.Tenure(); got != time.Minute {
			t.Errorf("the tenure is %v, want the minute since the start", got)
		}
		if !lease.Exclusive(time.Now(), noticeDelay) {
			t.Error("the only node expects another reader, want it to be exclusive")
		}
	})
}
