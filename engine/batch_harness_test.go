package engine_test

import (
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// element is one event of a batch.
type element struct {
	ID       string          `json:"id"`
	Type     string          `json:"type"`
	Tenant   string          `json:"tenant"`
	Sequence int64           `json:"sequence"`
	Data     json.RawMessage `json:"data"`
}

// elements returns the events of a batch, or nil if the body is not one.
func elements(r receivertest.Request) []element {
	var out []element
	if err := json.Unmarshal(r.Body, &out); err != nil {
		return nil
	}
	return out
}

func elementIDs(r receivertest.Request) []string {
	var ids []string
	for _, e := range elements(r) {
		ids = append(ids, e.ID)
	}
	return ids
}

func batchOf(events int, wait time.Duration) surehook.Batch {
	return surehook.Batch{MaxEvents: events, MaxWait: wait}
}

// enqueue publishes events while the endpoint is paused, so that they are all due together.
func (x *expressionTest) enqueue(events ...surehook.Event) {
	x.Helper()
	x.update(engine.Patch{Paused: new(true)})
	for _, ev := range events {
		_, err := x.engine.Publish(x.Context(), ev)
		x.check(err)
	}
	x.update(engine.Patch{Paused: new(false)})
}

func numberedEvents(n int) []surehook.Event {
	events := make([]surehook.Event, n)
	for i := range events {
		events[i] = surehook.Event{ID: "e" + strconv.Itoa(i), Type: "order.paid", Owner: "o", Data: []byte(`{"n":` + strconv.Itoa(i) + `}`)}
	}
	return events
}

// drained waits for an empty queue, checks every request, and returns them.
func (x *expressionTest) drained() []receivertest.Request {
	x.Helper()
	testkit.WaitFor(x, time.Minute, "an empty queue", func() bool {
		pending, err := x.store.ListDeliveries(x.Context(), surehook.DeliveryFilter{Endpoint: x.endpoint.Key, Status: surehook.Pending}, surehook.Page{Limit: 1})
		return err == nil && len(pending) == 0
	})
	verifier, err := standardwebhooks.NewWebhook(x.secret)
	x.check(err)
	requests := x.receiver.Requests()
	eventsByID := map[string]string{}
	idByEvents := map[string]string{}
	for _, r := range requests {
		header := http.Header{}
		for _, name := range []string{"webhook-id", "webhook-timestamp", "webhook-signature"} {
			header.Set(name, r.Get(name))
		}
		x.check(verifier.Verify(r.Body, header))
		ids := elementIDs(r)
		if got := r.Get(surehook.BatchSizeHeader); got != strconv.Itoa(len(ids)) {
			x.Errorf("a batch of %d events has the size %q", len(ids), got)
		}
		if len(ids) > 1 && len(r.Body) > surehook.MaxBatchBytes {
			x.Errorf("a batch has %d bytes", len(r.Body))
		}
		events := strings.Join(slices.Sorted(slices.Values(ids)), " ")
		if earlier, ok := eventsByID[r.ID()]; ok && earlier != events {
			x.Errorf("%s names %q and %q", r.ID(), earlier, events)
		}
		if earlier, ok := idByEvents[events]; ok && earlier != r.ID() {
			x.Errorf("%q has the IDs %s and %s", events, earlier, r.ID())
		}
		eventsByID[r.ID()] = events
		idByEvents[events] = r.ID()
	}
	return requests
}

// expectSizes waits for an empty queue, and compares the sizes of the requests, largest first.
func (x *expressionTest) expectSizes(want ...int) {
	x.Helper()
	var got []int
	for _, r := range x.drained() {
		got = append(got, len(elements(r)))
	}
	slices.Sort(got)
	slices.Reverse(got)
	if !slices.Equal(got, want) {
		x.Errorf("batches have %v events, want %v", got, want)
	}
}

func (x *expressionTest) attemptsOf(id string) (*surehook.Event, []surehook.Attempt) {
	x.Helper()
	ev, err := x.store.Event(x.Context(), nil, id)
	x.check(err)
	attempts, err := x.store.EventAttempts(x.Context(), ev.Key, x.endpoint.Key, surehook.Page{Limit: 100})
	x.check(err)
	return ev, attempts
}

func (x *expressionTest) deadEvents() []string {
	x.Helper()
	letters, err := x.store.ListDeadLetters(x.Context(), surehook.DeadLetterFilter{}, surehook.Page{Limit: 1000})
	x.check(err)
	var ids []string
	for _, letter := range letters {
		ids = append(ids, letter.EventID)
	}
	slices.Sort(ids)
	return ids
}

func rejecting(status int, id string) receivertest.Script {
	return func(_ int, r receivertest.Request) receivertest.Answer {
		if slices.Contains(elementIDs(r), id) {
			return receivertest.Answer{Status: status, Body: "cannot process " + string(r.Body)}
		}
		return receivertest.Answer{Status: http.StatusOK}
	}
}

func quickRetries(attempts int) surehook.Limits {
	limits := surehook.Limits{Attempts: attempts, Timeout: time.Minute}
	for range attempts - 1 {
		limits.Waits = append(limits.Waits, 10*time.Millisecond)
	}
	return limits
}

// forbidBatchWait fails the test if a batch waits for MaxWait, which must be the highest allowed.
func (x *expressionTest) forbidBatchWait() {
	start := time.Now()
	x.Cleanup(func() {
		if time.Since(start) >= surehook.MaxBatchWait {
			x.Error("a batch waited for MaxWait")
		}
	})
}
