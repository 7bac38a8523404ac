//go:build linux

package installtest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/surehook/surehook/bench/payload"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/signing"
)

const (
	rollingSecret    = "whsec_cm9sbGluZy11cGdyYWRlLXNpZ25pbmcta2V5"
	compressibleSize = 2 << 10
	// rejectedPayloads is how many of the payloads the unordered endpoint rejects during its outage.
	rejectedPayloads = 2
)

var orderings = []string{"none", "sequence"}

// rollingCluster is two nodes with continuous publishing, and a receiver that checks each request.
type rollingCluster struct {
	nodes    []*rollingNode
	db       *pgxpool.Pool
	payloads [][]byte
	indexes  map[string]int // of the payloads, by event type

	outage            atomic.Bool
	rest, outbox      atomic.Int64 // accepted events
	accepted, arrived sync.Map     // types by event ID, and by the endpoint's path and event ID
	stopPublishing    func()
}

func payloadType(index int) string { return "payload.n" + strconv.Itoa(index) }

// startRollingCluster starts two nodes of a program, and publishers that each wait for gap between events.
func startRollingCluster(t *testing.T, program string, gap time.Duration) *rollingCluster {
	c := &rollingCluster{payloads: slices.DeleteFunc(payload.Generate(1, 50), func(p []byte) bool { return len(p) <= compressibleSize })}
	c.indexes = map[string]int{}
	for i := range c.payloads {
		c.indexes[payloadType(i)] = i
	}
	c.outage.Store(true)
	receiver := httptest.NewServer(c.receiver(t))
	t.Cleanup(receiver.Close)
	database := pgserver.Database(t)
	c.nodes = []*rollingNode{newRollingNode(t, database, program), newRollingNode(t, database, program)}
	var err error
	c.db, err = pgxpool.New(t.Context(), database)
	must(t, err)
	t.Cleanup(c.db.Close)

	// The delays grow, so that retries are prompt on a fast machine and last on a slow one.
	limits := &client.Limits{WaitsMS: []int{1000}}
	for i := range 18 {
		limits.WaitsMS = append(limits.WaitsMS, limits.WaitsMS[i]*4/3)
	}
	for _, ordering := range orderings {
		_, err := c.nodes[0].api.CreateWebhook(t.Context(), client.WebhookInput{URL: receiver.URL + "/" + ordering + "?token=query", Ordering: ordering,
			Headers: map[string]string{"Authorization": "Bearer header"}, Secret: rollingSecret, Limits: limits})
		must(t, err)
	}
	c.startPublishing(t, gap)
	return c
}

func (c *rollingCluster) receiver(t *testing.T) http.HandlerFunc {
	secret, err := signing.ParseSecret(rollingSecret)
	must(t, err)
	return func(w http.ResponseWriter, r *http.Request) {
		id := r.Header.Get("Webhook-Id")
		if r.URL.RawQuery != "token=query" || r.Header.Get("Authorization") != "Bearer header" {
			t.Errorf("wrong credentials: %s, %q", r.URL, r.Header.Get("Authorization"))
		}
		body, err := io.ReadAll(r.Body)
		if err != nil {
			panic(http.ErrAbortHandler) // the node has closed the connection
		}
		var event client.Event
		err = signing.Verify([]signing.Key{secret}, r.Header.Get("Webhook-Signature"), id, r.Header.Get("Webhook-Timestamp"), body, time.Now(), time.Hour)
		if err := errors.Join(err, json.Unmarshal(body, &event)); err != nil {
			t.Errorf("%s: %v", id, err)
		}
		index, published := c.indexes[event.Type]
		if !published {
			return // a test's own event, which the test checks at its own receiver
		}
		if !bytes.Equal(event.Data, c.payloads[index]) {
			t.Errorf("%s arrived with wrong data: %.100q", id, event.Data)
		}
		if c.outage.Load() && r.URL.Path == "/none" && index < rejectedPayloads {
			w.WriteHeader(http.StatusBadRequest) // is retried, but does not open the circuit breaker
			return
		}
		c.arrived.Store(r.URL.Path+id, event.Type)
	}
}

func (c *rollingCluster) startPublishing(t *testing.T, gap time.Duration) {
	const retryGap = 10 * time.Millisecond
	var publishers sync.WaitGroup
	var serial atomic.Int64
	load, stop := context.WithCancel(t.Context())
	c.stopPublishing = func() {
		stop()
		publishers.Wait()
	}
	t.Cleanup(c.stopPublishing)
	start := func(count *atomic.Int64, gap time.Duration, publish func(client.Event) (string, error)) {
		publishers.Go(func() {
			for ; load.Err() == nil; <-time.After(gap) {
				n := int(serial.Add(1))
				index := n % len(c.payloads)
				id, err := publish(client.Event{Type: payloadType(index), Owner: strconv.Itoa(n / 3), Data: c.payloads[index]})
				if err != nil {
					<-time.After(retryGap) // this node is being replaced
					continue
				}
				c.accepted.Store(id, payloadType(index))
				count.Add(1)
			}
		})
	}
	for i := range 8 {
		start(&c.rest, gap, func(e client.Event) (string, error) {
			receipt, err := c.nodes[i%2].api.Publish(load, e)
			if p, ok := errors.AsType[*client.Problem](err); ok && p.Status != http.StatusServiceUnavailable {
				t.Errorf("publish to node %d: %v", i%2, err)
			}
			return receipt.ID, err
		})
	}
	start(&c.outbox, max(gap/4, retryGap), func(e client.Event) (id string, err error) {
		err = c.db.QueryRow(load, `SELECT surehook.enqueue($1, $2, owner => $3)`, e.Type, e.Data, e.Owner).Scan(&id)
		if err != nil && load.Err() == nil {
			t.Errorf("enqueue: %v", err)
		}
		return id, err
	})
}

// publishMore waits for n more events over REST, and for more through the outbox.
func (c *rollingCluster) publishMore(t *testing.T, n int64) {
	t.Helper()
	rest := c.rest.Load() + n
	outbox := c.outbox.Load() + n/20
	testkit.WaitFor(t, rollingTimeout, "more events are accepted", func() bool { return c.rest.Load() >= rest && c.outbox.Load() >= outbox })
}

// finish stops publishing, ends the outage, and waits until every accepted event has reached both endpoints.
func (c *rollingCluster) finish(t *testing.T) {
	t.Helper()
	c.stopPublishing()
	c.outage.Store(false)
	for id, want := range c.accepted.Range {
		for _, ordering := range orderings {
			delivery := "/" + ordering + id.(string)
			testkit.WaitFor(t, rollingTimeout, delivery+" arrives with its type", func() bool {
				got, _ := c.arrived.Load(delivery)
				return got == want
			})
		}
	}
	t.Logf("%d events from REST and %d from the outbox arrived at both endpoints", c.rest.Load(), c.outbox.Load())
}

func (c *rollingCluster) count(t *testing.T, rows string, args ...any) (n int) {
	t.Helper()
	must(t, c.db.QueryRow(t.Context(), `SELECT count(*) FROM `+rows, args...).Scan(&n))
	return n
}
