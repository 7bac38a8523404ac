package engine_test

import (
	"context"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// stuckReplays reports the endpoint of each step of a replay, which then lasts until the engine stops.
type stuckReplays struct {
	storage.Store
	steps chan int64
}

func (s stuckReplays) Replayable(ctx context.Context, endpoint int64, _ storage.ReplayFilter, _ int64, _ int) ([]*surehook.Event, error) {
	s.steps <- endpoint
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestTenantRunsOneReplayStepAtATime(t *testing.T) {
	const jobs = 10
	steps := make(chan int64, 2*jobs)
	b := prepare(t)
	b.wrap = func(s storage.Store) storage.Store { return stuckReplays{s, steps} }
	b.open()
	receiver := receivertest.New(t, nil)
	for _, tenant := range []string{"busy", "other"} {
		ep, _ := b.hook(receiver, func(w *engine.Webhook) { w.Tenant = tenant })
		for range jobs {
			if _, err := b.StartReplay(t.Context(), ep.ID, engine.ReplayRequest{Since: b.now().Add(-time.Hour)}, engine.Actor{}); err != nil {
				t.Fatal(err)
			}
		}
		if got := <-steps; got != ep.Key {
			t.Fatalf("a second step of another tenant ran before the first of %s", tenant)
		}
	}
	if extra := len(steps); extra > 0 {
		t.Errorf("%d more steps are running", extra)
	}
}
