package e2e

import (
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/motoserver"
)

// tripwire is a proxy that stops deliveries at a chosen request, for the test to kill the server.
// Moto gets that request, but the server gets no response. Later requests do not reach moto.
type tripwire struct {
	moto      http.Handler
	remaining atomic.Int64 // requests that will still succeed
	tripped   chan struct{}
}

func (w *tripwire) ServeHTTP(res http.ResponseWriter, req *http.Request) {
	switch remaining := w.remaining.Add(-1); {
	case remaining >= 0:
		w.moto.ServeHTTP(res, req)
		return
	case remaining == -1:
		w.moto.ServeHTTP(httptest.NewRecorder(), req)
		w.tripped <- struct{}{}
	default:
		_, _ = io.Copy(io.Discard, req.Body) // the context ends only after the body is read
	}
	<-req.Context().Done()
}

// cloudAccount has a destination of each type, and counts the events that arrive at them.
type cloudAccount struct {
	t      *testing.T
	queue  *motoserver.Queue
	bus    *motoserver.Bus
	bucket *motoserver.Bucket

	// by event ID
	messages  map[string]int
	busEvents map[string]int
	objects   map[string]int
}

func newCloudAccount(s *server, moto *motoserver.Server, proxyURL string) *cloudAccount {
	t := s.t
	c := &cloudAccount{t: t, queue: moto.NewQueue(t), bus: moto.NewBus(t), bucket: moto.NewBucket(t), messages: map[string]int{}, busEvents: map[string]int{}}
	keys := moto.NewUser(t, motoserver.Allow("*"))
	for url, destination := range map[string]map[string]string{
		c.queue.URL:  {"type": "sqs"},
		c.bucket.URL: {"type": "s3"},
		moto.URL():   {"type": "eventbridge", "event_bus": c.bus.Name},
	} {
		destination["region"] = motoserver.Region
		destination["access_key_id"] = keys.ID
		destination["secret_access_key"] = keys.Secret
		url = proxyURL + strings.TrimPrefix(url, moto.URL())
		status, out, err := s.post(t.Context(), "/v1/webhooks", map[string]any{"platform": true, "url": url, "destination": destination})
		if err != nil {
			t.Fatal(err)
		}
		if status != http.StatusCreated {
			t.Fatalf("creating an endpoint: %v", out)
		}
	}
	return c
}

// missing collects what has arrived, and returns the number of deliveries that have not.
func (c *cloudAccount) missing(accepted []string) int {
	for _, m := range c.queue.Drain(c.t) {
		c.messages[gjson.Get(m.Body, "data.id").Str]++
	}
	for _, m := range c.bus.Target.Drain(c.t) {
		c.busEvents[gjson.Get(m.Body, "detail.data.id").Str]++
	}
	c.objects = map[string]int{}
	for _, key := range c.bucket.Keys(c.t) {
		c.objects[strings.TrimSuffix(path.Base(key), ".json")]++
	}
	missing := 0
	for _, id := range accepted {
		for _, arrivals := range []map[string]int{c.messages, c.busEvents, c.objects} {
			if arrivals[id] == 0 {
				missing++
			}
		}
	}
	return missing
}

// publishBurst returns the IDs of the events that it has published. Moto is slow with long
// queues, so there are few.
func publishBurst(s *server, round int) []string {
	ids := make([]string, 10)
	var publishers sync.WaitGroup
	for i := range ids {
		ids[i] = fmt.Sprintf("d-%d-%d", round, i)
		publishers.Go(func() {
			event := map[string]any{"id": ids[i], "type": "proof.destination", "data": map[string]string{"id": ids[i]}}
			status, out, err := s.post(s.t.Context(), "/v1/events", event)
			if status != http.StatusAccepted {
				s.t.Errorf("publishing: %d %v %v", status, out, err)
			}
		})
	}
	publishers.Wait()
	return ids
}

// After kill -9, every accepted event reaches SQS, EventBridge and S3, which has one object for it.
func TestProofDestinationCrash(t *testing.T) {
	moto := motoserver.StartWithAuth(t)
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		wire := &tripwire{moto: moto.Proxy(), tripped: make(chan struct{}, 1)}
		proxy := httptest.NewServer(wire)
		t.Cleanup(proxy.Close)
		s := newServer(t)
		if dsn != "" {
			s = newProcess(t, dsn)
		}
		s.start()
		c := newCloudAccount(s, moto, proxy.URL)
		random := rand.New(rand.NewPCG(35, 3))
		var accepted []string
		kills := rounds(3, 20)
		for round := range kills {
			// A burst makes 30 requests, so each kill interrupts some.
			wire.remaining.Store(10 + random.Int64N(18))
			accepted = append(accepted, publishBurst(s, round)...)
			select {
			case <-wire.tripped:
			case <-time.After(time.Minute):
				t.Fatal("the server stopped delivering")
			}
			s.kill()
			wire.remaining.Store(math.MaxInt64)
			s.start()
			testkit.WaitFor(t, 2*time.Minute, "every event at every destination", func() bool {
				<-time.After(200 * time.Millisecond)
				return c.missing(accepted) == 0
			})
		}
		if objects := len(c.bucket.Keys(t)); objects != len(accepted) {
			t.Errorf("%d events became %d objects", len(accepted), objects)
		}
		t.Logf("%d kills, %d events, 0 lost", kills, len(accepted))
	})
}
