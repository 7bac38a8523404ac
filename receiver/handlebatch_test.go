package receiver_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook/receiver"
)

// application records events, and fails on some of them the first few times.
type application struct {
	mu       sync.Mutex
	failures map[string][]int // the statuses with which an event has yet to fail
	handled  []string
}

// handle records all of the events or none, and returns a status.
func (a *application) handle(events ...receiver.Message) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, m := range events {
		if left := a.failures[m.ID]; len(left) > 0 {
			a.failures[m.ID] = left[1:]
			return left[0]
		}
	}
	for _, m := range events {
		a.handled = append(a.handled, m.ID)
	}
	return http.StatusOK
}

func (a *application) handler(kind string, rc *receiver.Receiver) http.Handler {
	all := func(_ context.Context, events []receiver.Message) error {
		if status := a.handle(events...); status != http.StatusOK {
			return receiver.Answer(status, errors.New("failed"))
		}
		return nil
	}
	switch kind {
	case "Handle":
		return rc.Handle(func(ctx context.Context, m receiver.Message) error { return all(ctx, []receiver.Message{m}) })
	case "HandleBatch":
		return rc.HandleBatch(all)
	}
	return rc.Middleware(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(a.handle(receiver.Message{ID: r.Header.Get("webhook-id")}))
	}))
}

// deliverInOrder sends a sequence in random batches as Surehook does: it halves a batch
// after 400, 413 or 422, and retries after other failures. Some responses are lost.
func deliverInOrder(t *testing.T, random *rand.Rand, h http.Handler, ids []string) {
	size := 0
	for requests := 0; len(ids) > 0; requests++ {
		if requests > 1000 {
			t.Errorf("%s is never accepted", ids[0])
			return
		}
		if size == 0 {
			size = 1 + random.IntN(min(len(ids), 12))
		}
		var elements []string
		for _, id := range ids[:size] {
			elements = append(elements, fmt.Sprintf(`{"id":%q,"type":"t","data":{}}`, id))
		}
		if random.IntN(8) == 0 {
			elements = append(elements, elements[0])
		}
		header, body := signedBatch(elements...)
		status := ask(h, header, body).Code
		switch {
		case random.IntN(5) == 0:
			size = 0
		case status == http.StatusOK:
			ids = ids[size:]
			size = 0
		case slices.Contains([]int{400, 413, 422}, status):
			size /= 2
		default:
			size = 0
		}
	}
}

// checkExactlyOnce has three senders deliver the same generated sequence at the same time.
func checkExactlyOnce(t *testing.T, kind string, dedupe receiver.Dedupe, seed uint64) {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 0))
	app := &application{failures: map[string][]int{}}
	ids := make([]string, 30)
	for i := range ids {
		ids[i] = fmt.Sprintf("%s-%x", kind, random.Uint64())
		for random.IntN(5) == 0 {
			app.failures[ids[i]] = append(app.failures[ids[i]], []int{400, 409, 422, 429, 500, 503}[random.IntN(6)])
		}
	}
	h := app.handler(kind, create(t, receiver.Standard(secret), dedupe))
	var senders sync.WaitGroup
	for sender := range uint64(3) {
		senders.Go(func() { deliverInOrder(t, rand.New(rand.NewPCG(seed, sender+1)), h, ids) })
	}
	senders.Wait()
	if !slices.Equal(app.handled, ids) {
		t.Errorf("%s, seed %d: handled\n%v\nwant\n%v", kind, seed, app.handled, ids)
	}
}

func TestBatchedEventsAreHandledOnceAndInOrder(t *testing.T) {
	kinds := []string{"Handle", "HandleBatch", "Middleware"}
	for _, kind := range kinds {
		for seed := range uint64(12) {
			checkExactlyOnce(t, kind, receiver.NewMemory(100, time.Hour), seed)
			checkExactlyOnce(t, kind, struct{ receiver.Dedupe }{receiver.NewMemory(100, time.Hour)}, seed) // no DoBatch
		}
	}
	for name, open := range databases {
		t.Run(name, func(t *testing.T) {
			ids := receiver.NewSQL(open(t), "batch_ids")
			if err := ids.CreateTable(t.Context()); err != nil {
				t.Fatal(err)
			}
			for seed, kind := range kinds {
				checkExactlyOnce(t, kind, ids, uint64(seed))
			}
		})
	}
}

func TestOverlappingBatchesDoNotDeadlock(t *testing.T) {
	t.Run("memory", func(t *testing.T) { sendOverlappingBatches(t, receiver.NewMemory(1000, time.Hour)) })
	for name, open := range databases {
		t.Run(name, func(t *testing.T) {
			ids := receiver.NewSQL(open(t), "overlap_ids")
			if err := ids.CreateTable(t.Context()); err != nil {
				t.Fatal(err)
			}
			sendOverlappingBatches(t, ids)
		})
	}
}

func sendOverlappingBatches(t *testing.T, store receiver.BatchDedupe) {
	app := &application{}
	h := app.handler("HandleBatch", create(t, receiver.Standard(secret), store))
	var senders sync.WaitGroup
	for seed := range uint64(4) {
		var elements []string
		for _, n := range rand.New(rand.NewPCG(seed, 0)).Perm(200) {
			elements = append(elements, fmt.Sprintf(`{"id":"e%d"}`, n))
		}
		senders.Go(func() {
			header, body := signedBatch(elements...)
			if w := ask(h, header, body); w.Code != http.StatusOK {
				t.Errorf("%d %s", w.Code, w.Body)
			}
		})
	}
	senders.Wait()
	if len(app.handled) != 200 {
		t.Errorf("handled %d events, want 200", len(app.handled))
	}
}

func TestHandleBatchGetsAllEventsInOneCall(t *testing.T) {
	var sizes []int
	h := create(t, receiver.Standard(secret), receiver.NoDedupe).HandleBatch(func(_ context.Context, events []receiver.Message) error {
		sizes = append(sizes, len(events))
		return nil
	})
	header, body := signedBatch(`{"id":"e1"}`, `{"id":"e2"}`, `{"id":"e3"}`)
	ask(h, header, body)
	ask(h, standard(secret, "e4", at, text), text)
	if !slices.Equal(sizes, []int{3, 1}) {
		t.Errorf("calls with %v events, want 3 and 1", sizes)
	}
}
