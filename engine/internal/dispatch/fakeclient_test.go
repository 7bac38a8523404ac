package dispatch

import (
	"context"
	"encoding/json"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
)

// wire is a fake HTTP client that calls a function for each receiver.
type wire struct {
	*egress.Guard
	mu      sync.Mutex
	answer  func(ctx context.Context, host, id string) egress.Result
	sent    map[string]int // by host
	ids     map[string]int // by webhook-id and host
	flying  int
	highest int
}

func (w *wire) Do(ctx context.Context, r *egress.Request) egress.Result {
	host, id := r.Target.Host(), r.Header[0].Value
	if r.Header[1].Name == "webhook-id" { // the sentinel profile sends another header first
		id = r.Header[1].Value
	}
	if r.Header[0].Name == "X-PurpleWolf-Schema" { // its header has a ULID in place of the test's ID
		var body struct {
			ID string `json:"original_event_id"`
		}
		if err := json.Unmarshal(r.Body, &body); err != nil {
			panic(err)
		}
		id = body.ID
	}
	w.mu.Lock()
	w.sent[host]++
	w.ids[id+"@"+host]++
	w.flying++
	w.highest = max(w.highest, w.flying)
	answer := w.answer
	w.mu.Unlock()
	defer func() {
		w.mu.Lock()
		w.flying--
		w.mu.Unlock()
	}()
	if ctx.Err() != nil {
		return egress.Result{Cancelled: true}
	}
	if answer == nil {
		return egress.Result{Status: 200}
	}
	return answer(ctx, host, id)
}

func (w *wire) use(f func(ctx context.Context, host, id string) egress.Result) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.answer = f
}

func (w *wire) count(host string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.sent[host]
}

func status(code surehook.Code, n int) func(context.Context, string, string) egress.Result {
	return func(context.Context, string, string) egress.Result { return egress.Result{Code: code, Status: n} }
}

var fails500 = status(surehook.Status5xx, 500)

// failsInOrder responds with 500 after as many microseconds as the event's number, so that
// a count of requests does not depend on how goroutines are scheduled.
func failsInOrder(ctx context.Context, host, id string) egress.Result {
	number, _ := strconv.Atoi(strings.TrimPrefix(id, "evt_"))
	<-time.After(time.Duration(number) * time.Microsecond)
	return fails500(ctx, host, id)
}
