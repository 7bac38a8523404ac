package engine_test

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// limitedReceiver serves two requests at a time, and responds to others with 503.
func limitedReceiver(t *testing.T, accepted *atomic.Int64) string {
	workers := make(chan struct{}, 2)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // the response does not depend on it
		select {
		case workers <- struct{}{}:
			<-time.After(10 * time.Millisecond)
			<-workers
			accepted.Add(1)
		default:
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestOneNodeServesAReceiverAtItsLimit(t *testing.T) {
	dsn := enginetest.Database(t)
	stores := []storage.Store{enginetest.Postgres(t, dsn), enginetest.Postgres(t, dsn)}
	nodes := []*engine.Engine{member(t, stores[0]), member(t, stores[1])}
	testkit.WaitFor(t, time.Minute, "the first node to learn of the second", func() bool { return len(stores[0].Lease().Nodes) == 2 })
	var accepted atomic.Int64
	ep, _, err := nodes[0].CreateWebhook(t.Context(), engine.Webhook{Platform: true, URL: limitedReceiver(t, &accepted)}, engine.Actor{})
	if err != nil {
		t.Fatal(err)
	}
	var published int64
	publish := func(node *engine.Engine) {
		var wg sync.WaitGroup
		for range 20 {
			wg.Go(func() {
				if _, err := node.Publish(t.Context(), surehook.Event{Type: "a", Data: []byte("1")}); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		published += 20
	}
	allAccepted := func() bool { return accepted.Load() == published }

	secondary := -1
	testkit.WaitFor(t, time.Minute, "a node to stand by", func() bool {
		for i, node := range nodes {
			if lane, ok := node.LaneStats(ep.Key); ok && lane.Limit == 0 {
				secondary = i
			}
			if published-accepted.Load() < 100 {
				publish(node)
			}
		}
		return secondary >= 0
	})
	publish(nodes[secondary])
	testkit.WaitFor(t, time.Minute, "the other node to deliver all events", allAccepted)

	if err := errors.Join(nodes[1-secondary].Stop(t.Context()), stores[1-secondary].Close()); err != nil {
		t.Fatal(err)
	}
	publish(nodes[secondary])
	testkit.WaitFor(t, time.Minute, "the remaining node to take over", allAccepted)
}
