package e2e

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// timetable records what a server promised about scheduled events, and when they arrived.
type timetable struct {
	t   *testing.T
	url string

	mu       sync.Mutex
	due      map[string]time.Time // of every event that was sent to the server
	expected map[string]bool      // accepted, and certainly not canceled
	canceled map[string]bool
	arrivals map[string]map[string]time.Time // the first, by event and endpoint
}

func newTimetable(t *testing.T) *timetable {
	tt := &timetable{t: t, due: map[string]time.Time{}, expected: map[string]bool{}, canceled: map[string]bool{}, arrivals: map[string]map[string]time.Time{}}
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // a cut body is sent again
		id := r.Header.Get("webhook-id")
		tt.locked(func() {
			if _, repeat := tt.arrivals[id][r.URL.Path]; !repeat {
				tt.arrivals[id][r.URL.Path] = time.Now()
			}
		})
	}))
	t.Cleanup(receiver.Close)
	tt.url = receiver.URL
	return tt
}

func (tt *timetable) locked(f func()) {
	tt.mu.Lock()
	defer tt.mu.Unlock()
	f()
}

// schedule publishes an event, and cancels every third. It reports false if the server is gone.
func (tt *timetable) schedule(s *server, id string, random *rand.Rand) bool {
	at := time.Now().Add(time.Duration(random.IntN(1500)) * time.Millisecond).Round(0)
	tt.locked(func() {
		tt.due[id] = at
		tt.arrivals[id] = map[string]time.Time{}
	})
	status, _, err := s.post(tt.t.Context(), "/v1/events", map[string]any{"id": id, "type": "proof.scheduled", "data": 1, "deliver_at": at})
	if err != nil {
		return false
	}
	if status == http.StatusAccepted && random.IntN(3) == 0 {
		if status, _, err = s.post(tt.t.Context(), "/v1/events/"+id+"/cancel", struct{}{}); err != nil {
			return false // either outcome is right
		}
	}
	tt.locked(func() {
		switch status {
		case http.StatusOK:
			tt.canceled[id] = true
		case http.StatusAccepted, http.StatusConflict:
			tt.expected[id] = true
		default:
			tt.t.Errorf("%s: status %d", id, status)
		}
	})
	return true
}

// crash kills a server while publishers are using it.
func (tt *timetable) crash(s *server, round int) {
	var publishers sync.WaitGroup
	busy := make(chan struct{})
	for worker := range 4 {
		random := rand.New(rand.NewPCG(uint64(round), uint64(worker)))
		publishers.Go(func() {
			if worker == 0 {
				defer close(busy)
			}
			for n := 0; worker > 0 || n < 25; n++ {
				if !tt.schedule(s, fmt.Sprintf("s-%d-%d-%d", round, worker, n), random) {
					return
				}
			}
		})
	}
	<-busy
	s.kill()
	publishers.Wait()
}

func (tt *timetable) check() {
	testkit.WaitFor(tt.t, 45*time.Second, "every scheduled event", func() bool {
		tt.mu.Lock()
		defer tt.mu.Unlock()
		for id, at := range tt.due {
			if time.Now().Before(at) || tt.expected[id] && len(tt.arrivals[id]) < proofEndpoints {
				return false
			}
		}
		return true
	})
	tt.mu.Lock()
	defer tt.mu.Unlock()
	for id, arrivals := range tt.arrivals {
		for _, at := range arrivals {
			if tt.canceled[id] {
				tt.t.Errorf("%s arrived although it was canceled", id)
			}
			if early := tt.due[id].Sub(at); early > time.Millisecond { // PostgreSQL's clock is rounded
				tt.t.Errorf("%s arrived %v early", id, early)
			}
		}
	}
	tt.t.Logf("%d events delivered, %d canceled", len(tt.expected), len(tt.canceled))
	if len(tt.expected) == 0 || len(tt.canceled) == 0 {
		tt.t.Error("the test needs both delivered and canceled events")
	}
}

// After kill -9, every scheduled event arrives, none early, and no canceled one does.
func TestProofScheduledCrash(t *testing.T) {
	s := newServer(t)
	tt := newTimetable(t)
	s.start()
	s.hooks(tt.url)
	for round := range rounds(4, 40) {
		tt.crash(s, round)
		s.start()
	}
	tt.check()
}

// Another node delivers the events of a node that was killed and does not return.
func TestProofScheduledFailover(t *testing.T) {
	dsn := pgserver.Database(t)
	accepting := newProcess(t, dsn)
	surviving := newProcess(t, dsn)
	tt := newTimetable(t)
	accepting.start()
	surviving.start()
	accepting.hooks(tt.url)
	tt.crash(accepting, 0)
	tt.check()
}
