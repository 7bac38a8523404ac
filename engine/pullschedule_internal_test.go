package engine

import (
	"bytes"
	"context"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/store/sqlite"
)

// The periodic trim can be the first to see a scheduled event that has just become due.
func TestTrimBuriesAMissedArrival(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx := t.Context()
	var ahead atomic.Int64
	now := func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	store, err := sqlite.Open(ctx, filepath.Join(t.TempDir(), "surehook.db"), sqlite.Options{Now: now})
	check(err)
	t.Cleanup(func() { check(store.Close()) })
	e, err := New(Options{Store: store, Now: now, monotonic: now, MasterKeys: [][]byte{bytes.Repeat([]byte{1}, 32)}})
	check(err)
	check(e.Start(ctx))
	t.Cleanup(func() { check(e.Stop(context.Background())) })
	ep, _, err := e.CreateWebhook(ctx, Webhook{Tenant: "acme", Pull: true}, Actor{})
	check(err)
	_, err = e.Publish(ctx, surehook.Event{Tenant: "acme", Type: "a", Data: []byte("1"), DeliverAt: now().Add(time.Hour)})
	check(err)
	_, err = e.UpdateWebhook(ctx, ep.ID, Patch{Enabled: new(false)}, Actor{})
	check(err)
	ahead.Store(int64(time.Hour + time.Second))
	check(e.trimmer.Trim(ctx, ep.Inbox, new(e.trimmer.Bound()), surehook.InboxFull))
	testkit.WaitFor(t, time.Minute, "a dead letter", func() bool {
		letters, err := store.ListDeadLetters(ctx, surehook.DeadLetterFilter{Endpoint: ep.Key}, surehook.Page{Limit: 10})
		check(err)
		return len(letters) == 1 && letters[0].Code == surehook.EndpointDisabled
	})
}
