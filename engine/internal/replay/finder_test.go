package replay_test

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/replay"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestSelectAppliesSubscriptionsFilterAndLimit(t *testing.T) {
	ctx := t.Context()
	store := enginetest.SQLite(t)
	ep := &surehook.Endpoint{ID: "whk_1", Version: 1, URL: "https://example.com/", EventTypes: []string{"order.*"}, Filter: "event.data.total > 10", Enabled: true}
	if err := store.CreateEndpoint(ctx, ep, 0, nil); err != nil {
		t.Fatal(err)
	}
	_, version, err := storage.ChangedEndpoints(ctx, store, 0)
	if err != nil {
		t.Fatal(err)
	}
	var want []int64
	for i, c := range []struct {
		eventType, data string
		selected        bool
	}{
		{"order.paid", `{"total":20}`, true},
		{"order.paid", `{"total":5}`, false},
		{"user.created", `{"total":20}`, false},
		{"order.sent", `{"total":11}`, true},
	} {
		ev := &surehook.Event{ID: strconv.Itoa(i), Type: c.eventType, Data: []byte(c.data), OccurredAt: time.Now()}
		if _, err := store.Append(ctx, storage.AppendRequest{Version: version, Items: []storage.Append{{Event: ev}}}); err != nil {
			t.Fatal(err)
		}
		if c.selected {
			want = append(want, ev.Key)
		}
	}
	finder := &replay.Finder{Store: store, Expressions: expr.NewEvaluator(), StoreNow: time.Now,
		Window: func() storage.Window { return storage.Window{} }}
	lastHour := replay.Range{Since: time.Now().Add(-time.Hour)}
	if got, err := finder.Select(ctx, ep, lastHour, len(want)); err != nil || !slices.Equal(got.Keys, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	if _, err := finder.Select(ctx, ep, lastHour, len(want)-1); surehook.CodeOf(err) != surehook.InvalidRequest {
		t.Errorf("above the limit: %v", err)
	}
}
