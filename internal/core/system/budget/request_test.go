package budget

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

func oneTurn() *Queue {
	return NewQueue(Limits{Turns: 1, AccountTurns: 1, Bytes: 10, AccountBytes: 10})
}

func TestRequestHoldsOneTurnForAllItsCalls(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		lookups, searches := oneTurn(), oneTurn()
		change := Need{Class: Cheap}
		lookup := Need{Class: Cheap, Queue: lookups, Bytes: 1, Timeout: time.Second}
		search := Need{Class: Expensive, Queue: searches, Bytes: 2, Timeout: time.Second}
		export := Need{Class: Expensive, Queue: searches, Bytes: 9, Timeout: time.Second}
		_, r := NewRequest(t.Context())
		for i, step := range []struct {
			need             Need
			lookup, searches int64 // bytes held afterwards
		}{
			{lookup, 1, 0}, {lookup, 1, 0}, {change, 0, 0}, {lookup, 1, 0},
			{search, 0, 2}, {lookup, 0, 2}, {change, 0, 2}, {export, 0, 9}, {search, 0, 9},
		} {
			if err := r.Enter(tenant("a"), step.need); err != nil {
				t.Fatalf("call %d: %v", i, err)
			}
			if lookups.Stats().Bytes != step.lookup || searches.Stats().Bytes != step.searches {
				t.Errorf("after call %d: %+v and %+v", i, lookups.Stats(), searches.Stats())
			}
		}
		r.Release()
		if got := searches.Stats(); got != (Stats{}) {
			t.Errorf("after the request: %+v", got)
		}
	})
}

func TestRefusedRequestWaitsOnlyOnce(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		q := oneTurn()
		mustAcquire(t, q, "other", 0)
		_, r := NewRequest(t.Context())
		start := time.Now()
		for range 3 {
			if err := r.Enter(tenant("a"), Need{Class: Expensive, Queue: q, Timeout: time.Second}); !errors.Is(err, ErrBusy) {
				t.Errorf("got %v, want ErrBusy", err)
			}
		}
		if waited := time.Since(start); waited != time.Second {
			t.Errorf("waited %v", waited)
		}
	})
}

func TestNestedQueriesShareOneConnectionPermit(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		connections := NewConnections(1, 1)
		ctx, _ := NewRequest(t.Context())
		for range 2 {
			release, err := connections.Acquire(ctx)
			if err != nil {
				t.Fatal(err)
			}
			defer release()
		}
		if got := connections.cheap.Stats().Running; got != 1 {
			t.Errorf("%d permits are held, want 1", got)
		}
	})
}

func TestUnreadResponseHoldsMemoryUntilAnotherAccountNeedsIt(t *testing.T) {
	const size = 32 << 20 // more than a socket's buffers hold
	q := NewQueue(Limits{Turns: 1, AccountTurns: 1, Bytes: size, AccountBytes: size})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w, _, request := Serve(w, r)
		defer request.Release()
		if err := request.Enter(tenant("slow"), Need{Class: Expensive, Queue: q, Bytes: 1}); err != nil {
			t.Error(err)
		}
		_, _ = w.Write(make([]byte, size)) // the client checks the result
	}))
	defer server.Close()
	res, err := server.Client().Get(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	testkit.WaitFor(t, time.Minute, "the response holds its memory, and no turn", func() bool { return q.Stats() == Stats{Bytes: size} })
	mustAcquire(t, q, "other", 1).Release()
	if _, err := io.Copy(io.Discard, res.Body); err == nil {
		t.Error("the response was not cut off")
	}
}
