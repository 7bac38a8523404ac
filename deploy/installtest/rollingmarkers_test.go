//go:build linux

package installtest

import (
	"context"
	"fmt"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

var numberedMarker = regexp.MustCompile(`marker-\d+`)

func nthMarker(n int64) string { return fmt.Sprintf("marker-%d", n) }

// markerStream keeps writing numbered markers to an input of Surehook, such as a table or a log.
type markerStream struct {
	written atomic.Int64
	cancel  context.CancelFunc
	writer  sync.WaitGroup
}

func startMarkerStream(t *testing.T, write func(marker string) error) *markerStream {
	const gap = 10 * time.Millisecond
	ctx, cancel := context.WithCancel(t.Context())
	s := &markerStream{cancel: cancel}
	s.writer.Go(func() {
		for ; ctx.Err() == nil; <-time.After(gap) {
			if err := write(nthMarker(s.written.Load())); err != nil {
				t.Errorf("writing a marker: %v", err)
				return
			}
			s.written.Add(1)
		}
	})
	t.Cleanup(func() { s.stop() })
	return s
}

func (s *markerStream) awaitMore(t *testing.T, n int64) {
	t.Helper()
	want := s.written.Load() + n
	testkit.WaitFor(t, rollingTimeout, "more markers are written", func() bool { return s.written.Load() >= want })
}

// stop returns the number of markers that were written.
func (s *markerStream) stop() int64 {
	s.cancel()
	s.writer.Wait()
	return s.written.Load()
}

// markerReceiver remembers the markers that it has accepted.
type markerReceiver struct {
	*receivertest.Receiver
	idHeader string // names a request's event
	accepted sync.Map
}

func newMarkerReceiver(t *testing.T, idHeader string) *markerReceiver {
	r := &markerReceiver{idHeader: idHeader}
	r.Receiver = receivertest.New(t, r.accept)
	return r
}

func (r *markerReceiver) accept(n int, request receivertest.Request) receivertest.Answer {
	r.accepted.Store(string(numberedMarker.Find(request.Body)), true)
	return receivertest.EchoChallenge(n, request)
}

// wantOneEventEach waits for a stream's markers. It expects every request with the same marker to have the same event ID.
func (r *markerReceiver) wantOneEventEach(t *testing.T, markers int64) {
	t.Helper()
	for n := range markers {
		testkit.WaitFor(t, rollingTimeout, nthMarker(n)+" arrives at "+r.URL, func() bool {
			_, ok := r.accepted.Load(nthMarker(n))
			return ok
		})
	}
	ids := map[string]string{}
	for _, request := range r.Requests() {
		found := string(numberedMarker.Find(request.Body))
		if found == "" {
			continue // a subscription's challenge
		}
		id := request.Get(r.idHeader)
		if id == "" {
			t.Fatalf("the request with %s has no %s", found, r.idHeader)
		}
		if earlier, seen := ids[found]; seen && earlier != id {
			t.Errorf("%s arrived as the events %s and %s, want one event", found, earlier, id)
		}
		ids[found] = id
	}
}
