package dispatch

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/storage"
)

// endlessOwners is a store in which the owner of each event of two bytes always has another event.
type endlessOwners struct{ *model }

const endlessSize = 2

func withEndlessOwners(o *Options) { o.Store = endlessOwners{o.Store.(*model)} }

func (m endlessOwners) Step(_ context.Context, steps []storage.Step) ([]storage.StepResult, error) {
	<-time.After(10 * time.Millisecond)
	if err := m.enter("step", nil); err != nil {
		return nil, err
	}
	results := make([]storage.StepResult, len(steps))
	for i, step := range steps {
		d := step.Outcome.Delivery
		var event surehook.Event
		m.set(func() {
			event = *m.rows[d.ID].event
			delete(m.rows, d.ID)
			m.done[d.ID] = step.Outcome.Decision
		})
		results[i].Recorded = true
		if len(event.Data) != endlessSize {
			continue
		}
		results[i].Waiting = step.MaxBytes == 0
		next := m.append(&event, []storage.Target{{EndpointKey: d.EndpointKey, Owned: !results[i].Waiting}})
		if !results[i].Waiting {
			results[i].Next = &storage.Claimed{Delivery: next[0], Event: &event}
		}
	}
	return results, nil
}

func inOrder(e *surehook.Endpoint) { e.Ordered = true }

func TestAnOwnersBacklogNeedsOnlySteps(t *testing.T) {
	bubble(t, func(k *desk) {
		k.endpoint(1, inOrder)
		k.publish(endlessSize, 1)
		after(995 * time.Millisecond)
		want(t, "requests", k.w.count(host(1)), 100)
		want(t, "claims", k.m.count("claim"), 0)
		want(t, "records", k.m.count("record"), 0)

		k.end() // during a step
		want(t, "requests after the drain", k.w.count(host(1)), 100)
		want(t, "free rows after the drain", len(k.m.free(1)), 1)
	}, withEndlessOwners)
}

func TestBusyOwnersDoNotStarveAnother(t *testing.T) {
	for _, owners := range []int{1, 20, 300, 700} {
		bubble(t, func(k *desk) {
			k.endpoint(1, inOrder, func(e *surehook.Endpoint) { e.Limits.Concurrency = 2 })
			k.w.use(func(context.Context, string, string) egress.Result {
				<-time.After(2 * time.Millisecond)
				return egress.Result{Status: http.StatusOK}
			})
			for range owners {
				k.publish(endlessSize, 1)
			}
			after(time.Second)
			late := k.m.append(&surehook.Event{ID: "late", Type: "a", Data: []byte("1")}, []storage.Target{{EndpointKey: 1}})[0]
			k.Wake(1)
			after(2 * time.Second) // enough for each owner's turn, twice
			k.m.set(func() {
				if k.m.rows[late.ID] != nil {
					t.Errorf("beside %d busy owners, another's event is still pending, want it delivered", owners)
				}
			})
		}, withEndlessOwners)
	}
}

func TestAFailedStepIsRecordedInstead(t *testing.T) {
	bubble(t, func(k *desk) {
		k.endpoint(1, inOrder)
		k.m.failing(func(call string, _ []storage.Outcome) error {
			if call == "step" {
				return surehook.Errorf(surehook.Unavailable, "down")
			}
			return nil
		})
		k.publish(1, 1)
		after(time.Second)
		want(t, "steps", k.m.count("step"), 1)
		want(t, "requests", k.w.count(host(1)), 1)
		want(t, "rows", k.left(), 0)
	}, withEndlessOwners)
}

func TestNoAttemptStartsWhileAStepIsLate(t *testing.T) {
	bubble(t, func(k *desk) {
		k.endpoint(1, inOrder)
		responds := make(chan struct{})
		k.m.failing(func(call string, _ []storage.Outcome) error {
			if call == "step" {
				<-responds
			}
			return nil
		})
		k.publish(1, 1)
		after(recordLate)
		k.publish(1, 1)
		after(time.Second)
		want(t, "requests while the store hangs", k.w.count(host(1)), 1)
		close(responds)
		after(time.Second)
		want(t, "requests afterward", k.w.count(host(1)), 2)
	}, withEndlessOwners)
}
