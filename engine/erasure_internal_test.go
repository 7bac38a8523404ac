package engine

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/lifecycle"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/sqlite"
)

// recallCounter stands in for the dispatcher.
type recallCounter struct{ recalls int }

func (*recallCounter) Flush(context.Context) {}
func (c *recallCounter) Recall()             { c.recalls++ }

func TestEraserRecallsTheLanesOnlyIfItErasedData(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	store, err := sqlite.Open(ctx, filepath.Join(t.TempDir(), "surehook.db"), sqlite.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	ev := &surehook.Event{ID: "evt_1", Tenant: "acme", Type: "a", Data: []byte("1"), OccurredAt: time.Now()}
	if _, err := store.Append(ctx, storage.AppendRequest{Version: 0, Items: []storage.Append{{Event: ev}}}); err != nil {
		t.Fatal(err)
	}
	lanes := &recallCounter{}
	er := &eraser{store: store, lanes: lanes, gate: lifecycle.NewGate(), audit: newAuditFunc(time.Now)}
	for _, want := range []int{1, 0} {
		lanes.recalls = 0
		receipt, err := er.Erase(ctx, EraseRequest{Tenant: "acme", IDs: []string{ev.ID}}, Actor{})
		if err != nil || receipt.Events != want || lanes.recalls != want {
			t.Errorf("got %+v, %v and %d recalls; want %d of each", receipt, err, lanes.recalls, want)
		}
	}
}
