package enginetest_test

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

func TestWaitRecordedCoversEveryRequestThatAReceiverHasSeen(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		const events = 15 // more than the recorder commits without a delay
		store := enginetest.Open(t, dsn)
		e := enginetest.Start(t, engine.Options{Store: store, AllowNetworks: enginetest.Loopback(), RecordDelay: time.Hour})
		r := receivertest.New(t, nil)
		ep, _, err := e.CreateWebhook(t.Context(), engine.Webhook{Platform: true, URL: r.URL}, engine.Actor{})
		if err != nil {
			t.Fatal(err)
		}
		enginetest.WaitRecorded(t, e) // nothing to wait for
		for sent := 1; sent <= events; sent++ {
			if _, err := e.Publish(t.Context(), surehook.Event{Type: "a", Data: []byte(`1`)}); err != nil {
				t.Fatal(err)
			}
			r.Wait(t, sent)
			enginetest.WaitRecorded(t, e)
			attempts, err := store.EndpointAttempts(t.Context(), ep.Key, surehook.Page{Limit: 100})
			if err != nil || len(attempts) != sent {
				t.Fatalf("got %d attempts and %v, want %d", len(attempts), err, sent)
			}
		}
	})
}

func TestRetentionCanRunRightAfterTheStart(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		e := enginetest.Start(t, engine.Options{Store: enginetest.Open(t, dsn)})
		if err := enginetest.TryJob(t, e, "retention"); err != nil {
			t.Errorf("got %v, want the job to run", err)
		}
	})
}

var errUnreadable = errors.New("the outbox is unreadable")

type failingOutbox struct {
	storage.Store
	failing atomic.Bool
}

func (s *failingOutbox) ReadOutbox(ctx context.Context, limit int) ([]storage.OutboxEvent, error) {
	if s.failing.Load() {
		return nil, errUnreadable
	}
	return s.Store.ReadOutbox(ctx, limit)
}

func TestTryJobReturnsTheErrorOfANewRun(t *testing.T) {
	store := &failingOutbox{Store: enginetest.SQLite(t)}
	e := enginetest.Start(t, engine.Options{Store: store})
	store.failing.Store(true)
	if err := enginetest.TryJob(t, e, "outbox"); !errors.Is(err, errUnreadable) {
		t.Errorf("got %v, want %v", err, errUnreadable)
	}
	store.failing.Store(false)
	enginetest.RunJob(t, e, "outbox")
}
