package dispatch

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
)

func defaultDelay(o *Options) { o.RecordDelay = 0 }

// delaying runs f while the recorder delays one success of endpoint 1. Virtual time stands
// still unless f advances it, so anything that waits for the delay does not happen.
func delaying(t *testing.T, f func(k *desk)) {
	bubble(t, func(k *desk) {
		k.endpoint(1)
		for range recordBurst + 1 {
			want(k.t, "unrecorded deliveries of a quiet node", k.left(), 0)
			k.publish(1, 1)
			synctest.Wait()
		}
		want(k.t, "delayed successes", k.left(), 1)
		start := time.Now()
		f(k)
		want(k.t, "nanoseconds of waiting", int(time.Since(start)), 0)
	}, defaultDelay)
}

func TestFrequentSuccessesShareCommits(t *testing.T) {
	const (
		interval = 5 * time.Millisecond
		events   = 2000
	)
	bubble(t, func(k *desk) {
		k.endpoint(1)
		for range events {
			k.publish(1, 1)
			after(interval)
			if n := k.left(); n > int(recordDelay/interval) {
				t.Fatalf("a crash would repeat %d deliveries", n)
			}
		}
		after(recordDelay)
		want(t, "rows", k.left(), 0)
		if n := k.m.count("record"); n > int(events*interval/recordDelay)+recordBurst+1 {
			t.Errorf("%d commits", n)
		}
	}, defaultDelay)
}

func TestEnoughSuccessesEndTheDelay(t *testing.T) {
	delaying(t, func(k *desk) {
		for range recordEnough {
			k.publish(1, 1)
			synctest.Wait()
		}
		want(t, "rows", k.left(), 0)
	})
}

func TestAnOrderedEndpointDoesNotWaitForTheDelay(t *testing.T) {
	delaying(t, func(k *desk) {
		k.endpoint(2, func(e *surehook.Endpoint) { e.Ordered = true })
		for range 3 {
			k.publish(1, 2)
			synctest.Wait()
			want(t, "rows", k.left(), 0)
		}
	})
}

func TestNothingIsDelayedWhileOtherNodesUseTheStore(t *testing.T) {
	delaying(t, func(k *desk) {
		k.m.set(func() { k.m.shared = true })
		for range 3 {
			k.publish(1, 1)
			synctest.Wait()
			want(t, "rows", k.left(), 0)
		}
	})
}

func TestAFailureDoesNotWaitForTheDelay(t *testing.T) {
	failures := map[string]egress.Result{
		"retry":       {Code: surehook.Status5xx, Status: 500},
		"dead letter": {Code: surehook.PayloadTooLarge},
		"disabling":   {Code: surehook.Status410, Status: 410},
	}
	for name, failure := range failures {
		t.Run(name, func(t *testing.T) {
			delaying(t, func(k *desk) {
				k.w.use(status(failure.Code, failure.Status))
				k.publish(1, 1)
				synctest.Wait()
				k.m.set(func() { want(t, "recorded attempts", len(k.m.tries), recordBurst+2) })
			})
		})
	}
}

func TestOnlyFirstSuccessesAreRoutine(t *testing.T) {
	for _, d := range []storage.Delivery{{Attempt: 1}, {Manual: true}} {
		o := result{Outcome: storage.Outcome{Delivery: d, Decision: surehook.DecisionComplete}}
		if o.routine() {
			t.Errorf("the success of %+v may be delayed", d)
		}
	}
}

func TestAReleaseDoesNotWaitForTheDelay(t *testing.T) {
	delaying(t, func(k *desk) {
		respond := make(chan struct{})
		defer close(respond)
		k.w.use(func(context.Context, string, string) egress.Result { <-respond; return egress.Result{Status: 200} })
		k.endpoint(2, func(e *surehook.Endpoint) { e.Limits.Concurrency = 1 })
		k.publish(1, 2)
		k.publish(1, 2)
		k.change(2, func(e *surehook.Endpoint) { e.Limits.Paused = true })
		synctest.Wait()
		owned := 0
		k.m.set(func() {
			for _, r := range k.m.rows {
				if r.owner != 0 {
					owned++
				}
			}
		})
		want(t, "owned rows, with one in flight", owned, 1)
	})
}

func TestAClaimDoesNotWaitForTheDelay(t *testing.T) {
	delaying(t, func(k *desk) {
		k.m.append(&surehook.Event{ID: "evt_stored"}, []storage.Target{{EndpointKey: 1}})
		k.Wake(1)
		synctest.Wait()
		want(t, "requests", k.w.count(host(1)), recordBurst+2)
	})
}

func TestATestDoesNotWaitForTheDelay(t *testing.T) {
	delaying(t, func(k *desk) {
		commits := k.m.count("record")
		if _, err := k.Test(context.Background(), k.eps[1], &surehook.Event{ID: "evt_test", Type: surehook.TypeTest, Data: []byte("1")}); err != nil {
			t.Error(err)
		}
		want(t, "commits", k.m.count("record"), commits+1)
	})
}

func TestFlushEndsTheDelay(t *testing.T) {
	delaying(t, func(k *desk) {
		k.Flush(context.Background())
		want(t, "rows", k.left(), 0)
		k.publish(1, 1)
		synctest.Wait()
		want(t, "delayed successes after the flush", k.left(), 1)
	})
}

func TestFlushGivesUpOnAStoreThatIsDown(t *testing.T) {
	bubble(t, func(k *desk) {
		k.endpoint(1)
		k.m.failing(func(string, []storage.Outcome) error { return surehook.Errorf(surehook.Unavailable, "no") })
		k.publish(1, 1)
		synctest.Wait()
		start := time.Now()
		k.Flush(context.Background())
		want(t, "nanoseconds of waiting", int(time.Since(start)), int(recordLate))
	}, defaultDelay)
}

func TestStopEndsTheDelay(t *testing.T) {
	delaying(t, func(k *desk) {
		k.end()
		want(t, "rows", k.left(), 0)
	})
}

func TestOutcomesThatArePutTogetherShareABatch(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		const outcomes = 5
		r := newRecorder(&Dispatcher{})
		r.d.now = func() time.Time { // the sender is slower than the recorder
			<-time.After(time.Millisecond) // virtual time
			return time.Now()
		}
		results := make([]result, outcomes)
		for i := range results {
			results[i].Decision = surehook.DecisionRetry
		}
		go r.putTogether(results)
		want(t, "outcomes", len(r.take(nil, <-r.in).outcomes), outcomes)
	})
}
