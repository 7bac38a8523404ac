package inbox_test

import (
	"context"
	"log/slog"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/engine/internal/inbox"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestNotificationsReachOnlyTheirSubscribersAndCoalesce(t *testing.T) {
	var signals inbox.Signals
	first, cancel := signals.Subscribe(1)
	second, _ := signals.Subscribe(2)
	signals.Notify(1)
	signals.Notify(1)
	if len(first) != 1 || len(second) != 0 {
		t.Errorf("after Notify, the inboxes have %d and %d signals", len(first), len(second))
	}
	<-first
	cancel()
	signals.NotifyAll()
	if len(first) != 0 || len(second) != 1 || signals.Subscribers() != 1 {
		t.Errorf("after NotifyAll, the inboxes have %d and %d signals, and %d subscribers", len(first), len(second), signals.Subscribers())
	}
}

// createPullEndpoint also returns the store's configuration version.
func createPullEndpoint(t *testing.T, store storage.Store) (*surehook.Endpoint, int64) {
	t.Helper()
	ep := &surehook.Endpoint{ID: "whk_1", Version: 1, EventTypes: []string{"*"}, Enabled: true, Inbox: storage.OwnInbox}
	if err := store.CreateEndpoint(t.Context(), ep, 0, nil); err != nil {
		t.Fatal(err)
	}
	_, version, err := storage.ChangedEndpoints(t.Context(), store, 0)
	if err != nil {
		t.Fatal(err)
	}
	return ep, version
}

func TestTrimChangedBoundsOnlyNotifiedInboxes(t *testing.T) {
	ctx := t.Context()
	store := enginetest.SQLite(t)
	ep, version := createPullEndpoint(t, store)
	for i := range 5 {
		ev := &surehook.Event{ID: strconv.Itoa(i), Type: "a", Data: []byte("1"), OccurredAt: time.Now()}
		item := storage.Append{Event: ev, Targets: []storage.Target{{EndpointKey: ep.Key, Inbox: ep.Inbox, Remote: true}}}
		if _, err := store.Append(ctx, storage.AppendRequest{Version: version, Items: []storage.Append{item}}); err != nil {
			t.Fatal(err)
		}
	}
	ended := map[surehook.Code]int{}
	trimmer := &inbox.Trimmer{Store: store, Index: fanout.New(), Signals: &inbox.Signals{}, Bound: func() storage.InboxBound { return storage.InboxBound{Events: 2} },
		Log: slog.New(slog.DiscardHandler), Ended: func(why surehook.Code, n int) { ended[why] += n }}
	for _, want := range []int{0, 3} {
		if err := trimmer.TrimChanged(ctx); err != nil {
			t.Fatal(err)
		}
		if ended[surehook.InboxFull] != want || trimmer.Dropped() != int64(want) {
			t.Errorf("ended %v and dropped %d, want %d", ended, trimmer.Dropped(), want)
		}
		trimmer.Signals.Notify(ep.Inbox)
	}
}

// noWaitLog is a store that notes the NoWait of each trim and record.
type noWaitLog struct {
	storage.Store
	trims, records []bool
}

func (s *noWaitLog) TrimInbox(ctx context.Context, r storage.TrimRequest) (int, bool, error) {
	s.trims = append(s.trims, r.NoWait)
	return s.Store.TrimInbox(ctx, r)
}

func (s *noWaitLog) Record(ctx context.Context, r storage.RecordRequest) (storage.Recorded, error) {
	s.records = append(s.records, r.NoWait)
	return s.Store.Record(ctx, r)
}

func TestTrimChangedWaitsForNoLockOfADisabledInbox(t *testing.T) {
	ctx := t.Context()
	store := &noWaitLog{Store: enginetest.SQLite(t)}
	ep, version := createPullEndpoint(t, store)
	due := time.Now().Add(-time.Minute)
	ev := &surehook.Event{ID: "1", Type: "a", Data: []byte("1"), OccurredAt: due, DeliverAt: due}
	item := storage.Append{Event: ev, Targets: []storage.Target{{EndpointKey: ep.Key, Inbox: ep.Inbox, Remote: true}}}
	if _, err := store.Append(ctx, storage.AppendRequest{Version: version, Items: []storage.Append{item}}); err != nil {
		t.Fatal(err)
	}
	ep.Enabled, ep.DisabledReason, ep.UpdatedAt = false, surehook.ReasonManual, due.Add(-time.Minute)

	trimmer := &inbox.Trimmer{Store: store, Index: fanout.New(), Signals: &inbox.Signals{}, Log: slog.New(slog.DiscardHandler), StoreNow: time.Now,
		Bound: func() storage.InboxBound { return storage.InboxBound{} }, Ended: func(surehook.Code, int) {},
		NewAttempt: func(d storage.Delivery) *surehook.Attempt {
			return &surehook.Attempt{ID: "att_1", EventKey: d.EventKey, EndpointKey: d.EndpointKey, Number: 1, CreatedAt: time.Now()}
		}}
	trimmer.Index.Apply([]*surehook.Endpoint{ep}, version)
	trimmer.Signals.Notify(ep.Inbox)
	if err := trimmer.TrimChanged(ctx); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(store.trims, []bool{true, true}) || !slices.Equal(store.records, []bool{true}) {
		t.Errorf("NoWait was %v for the trims and %v for the records, want it set for two trims and one record", store.trims, store.records)
	}
}
