package meter_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/meter"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

// unreliable fails every other write: before the commit, or after it.
type unreliable struct {
	storage.Usage
	calls int
}

func (u *unreliable) AddUsage(ctx context.Context, batch *storage.UsageBatch) (storage.UsageTotals, error) {
	u.calls++
	if u.calls%4 == 1 {
		return nil, errors.New("no connection")
	}
	totals, err := u.Usage.AddUsage(ctx, batch)
	if u.calls%4 == 3 {
		return nil, errors.New("the confirmation was lost")
	}
	return totals, err
}

func TestFailedSavesNeitherLoseNorRepeatCounts(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		const tenants, rounds = 600, 3 // more than one batch
		usage := enginetest.Open(t, dsn)
		now := time.Now()
		m := meter.New(meter.Options{Store: &unreliable{Usage: usage}, Writer: "w", Now: func() time.Time { return now }, Logger: slog.New(slog.DiscardHandler)})
		for range rounds {
			for i := range tenants {
				ev := &surehook.Event{Tenant: fmt.Sprint(i), Data: []byte(`12`)}
				m.Settle(m.Exempt(1), []meter.Charge{{Event: ev, Deliveries: 3}})
				m.CountAttempt(ev, &surehook.Attempt{CreatedAt: now})
				m.CountEnds([]storage.EndChange{{Tenant: ev.Tenant, Day: storage.DayOf(now), To: storage.EndSucceeded}})
			}
			if m.Close() == nil {
				t.Fatal("no save failed")
			}
		}
		for m.Close() != nil {
			continue
		}
		rows, err := usage.ListUsage(t.Context(), storage.UsageQuery{Limit: 2 * tenants})
		if err != nil || len(rows) != tenants {
			t.Fatal(len(rows), err)
		}
		for _, r := range rows {
			if r.UsageCounts != (storage.UsageCounts{Events: rounds, Bytes: 2 * rounds, Deliveries: 3 * rounds, Attempts: rounds}) {
				t.Fatalf("%+v", r)
			}
			if r.Report.Succeeded != rounds || r.Report.Delays[0] != rounds {
				t.Fatalf("the report is %+v, want %d successes without delay", r.Report, rounds)
			}
		}
	})
}

// brieflyLocked fails its first write after a wait for a lock.
type brieflyLocked struct {
	storage.Usage
	waiting chan struct{}
	calls   int
	events  atomic.Int64
}

func (u *brieflyLocked) AddUsage(_ context.Context, batch *storage.UsageBatch) (storage.UsageTotals, error) {
	u.calls++
	if u.calls == 1 {
		close(u.waiting)
		<-time.After(100 * time.Millisecond) // the store's lock timeout
		return nil, storage.Locked(errors.New("lock timeout"))
	}
	for _, row := range batch.Rows {
		u.events.Add(row.Events)
	}
	return storage.UsageTotals{}, nil
}

func TestCloseSavesABatchThatMeetsALockMeanwhile(t *testing.T) {
	store := &brieflyLocked{waiting: make(chan struct{})}
	m := meter.New(meter.Options{Store: store, Now: time.Now, Logger: slog.New(slog.DiscardHandler)})
	m.Settle(m.Exempt(1), []meter.Charge{{Event: &surehook.Event{Tenant: "acme"}}})
	<-store.waiting
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
	if n := store.events.Load(); n != 1 {
		t.Errorf("%d events were saved, want 1", n)
	}
}
