package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/receiver"
)

const (
	batchSecret    = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
	batchMaxEvents = 10
	batchOwners    = 4
)

// batchEvent is the data of a published event.
type batchEvent struct {
	Owner    int   `json:"owner"`
	Position int64 `json:"position"` // among the owner's events, from 1
	Poison   int   `json:"poison"`   // the status with which the receiver rejects it, or 0
}

func (e batchEvent) id() string { return fmt.Sprintf("o%d-%d", e.Owner, e.Position) }

// batchReceiver rejects every batch with a poison event, and checks each request as it arrives.
type batchReceiver struct {
	t        *testing.T
	ordering string
	verifier *receiver.Receiver
	endpoint string // the endpoint's ID

	mu       sync.Mutex
	sets     map[string]string // the sorted event IDs of each webhook-id
	batchIDs map[string]string // the reverse
	accepted map[string]bool
	alone    map[string]bool // events that arrived in a batch of one
	arrived  map[int]int64   // the highest position that arrived, by owner
	largest  int
}

func newBatchReceiver(t *testing.T, s *server, ordering string) *batchReceiver {
	t.Helper()
	verifier, err := receiver.New(receiver.Standard(batchSecret), receiver.NoDedupe)
	if err != nil {
		t.Fatal(err)
	}
	r := &batchReceiver{t: t, ordering: ordering, verifier: verifier, sets: map[string]string{}, batchIDs: map[string]string{},
		accepted: map[string]bool{}, alone: map[string]bool{}, arrived: map[int]int64{}}
	srv := httptest.NewServer(r)
	t.Cleanup(srv.Close)
	status, out, err := s.post(t.Context(), "/v1/webhooks", map[string]any{
		"platform": true, "url": srv.URL, "secret": batchSecret, "ordering": ordering, "envelope": "payload", "event_types": []string{"proof.batch"},
		"batch":  map[string]int{"max_events": batchMaxEvents, "max_wait_ms": 40},
		"limits": map[string]any{"waits_ms": []int{20, 20}},
	})
	if err != nil {
		t.Fatal(err)
	}
	if status != http.StatusCreated {
		t.Fatalf("creating an endpoint: %d %v", status, out)
	}
	r.endpoint, _ = out["id"].(string)
	return r
}

func (r *batchReceiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	m, err := r.verifier.Verify(w, req)
	if errors.Is(err, receiver.ErrBody) {
		panic(http.ErrAbortHandler) // the sender was killed while it wrote the request
	}
	if err != nil {
		r.t.Errorf("ordering %s: invalid request: %v", r.ordering, err)
		return
	}
	if len(m.Batch) == 0 || len(m.Batch) > batchMaxEvents {
		r.t.Errorf("ordering %s: %s has %d events", r.ordering, m.ID, len(m.Batch))
		return
	}
	events := make([]batchEvent, len(m.Batch))
	for i, element := range m.Batch {
		if err := json.Unmarshal(element.Body, &events[i]); err != nil {
			r.t.Error(err)
		}
		if element.ID != events[i].id() || element.Sequence != events[i].Position {
			r.t.Errorf("ordering %s: event %s with sequence %d has the data %s", r.ordering, element.ID, element.Sequence, element.Body)
		}
	}
	status := r.record(m.ID, events)
	<-time.After(3 * time.Millisecond) // so that kills find requests in flight
	w.WriteHeader(status)
}

// record notes a batch and returns the status of the response.
func (r *batchReceiver) record(batchID string, events []batchEvent) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.largest = max(r.largest, len(events))
	r.checkID(batchID, events)
	if r.ordering == "sequence" {
		r.checkOrder(events)
	}
	if len(events) == 1 {
		r.alone[events[0].id()] = true
	}
	for _, e := range events {
		if e.Poison != 0 {
			return e.Poison
		}
	}
	for _, e := range events {
		r.accepted[e.id()] = true
	}
	return http.StatusOK
}

// checkID checks that a webhook-id and a set of events determine each other.
func (r *batchReceiver) checkID(batchID string, events []batchEvent) {
	var ids []string
	for _, e := range events {
		ids = append(ids, e.id())
	}
	slices.Sort(ids)
	set := strings.Join(ids, " ")
	if earlier, ok := r.sets[batchID]; ok && earlier != set {
		r.t.Errorf("ordering %s: %s named [%s], and now [%s]", r.ordering, batchID, earlier, set)
	}
	if earlier, ok := r.batchIDs[set]; ok && earlier != batchID {
		r.t.Errorf("ordering %s: [%s] was %s, and is now %s", r.ordering, set, earlier, batchID)
	}
	r.sets[batchID] = set
	r.batchIDs[set] = batchID
}

// checkOrder checks that an event first arrives after its predecessor, and is never
// sent without a predecessor that is still pending. A predecessor that failed
// permanently has arrived alone, as every last attempt does.
func (r *batchReceiver) checkOrder(events []batchEvent) {
	last := map[int]int64{} // in this batch, by owner
	for _, e := range events {
		previous := batchEvent{Owner: e.Owner, Position: e.Position - 1}
		switch {
		case e.Position > r.arrived[e.Owner]+1:
			r.t.Errorf("%s arrived before %s: %v", e.id(), previous.id(), events)
		case e.Position <= last[e.Owner]:
			r.t.Errorf("%s is out of order in its batch: %v", e.id(), events)
		case previous.Position > last[e.Owner] && !r.accepted[previous.id()] && !r.alone[previous.id()]:
			r.t.Errorf("%s was sent while %s was pending: %v", e.id(), previous.id(), events)
		}
		last[e.Owner] = e.Position
		r.arrived[e.Owner] = max(r.arrived[e.Owner], e.Position)
	}
}

// checkOutcome waits until nothing is pending. Every poison event must then be a dead
// letter, once, and every other event must have been accepted.
func (r *batchReceiver) checkOutcome(s *server, published []batchEvent) {
	r.t.Helper()
	deadline := time.Now().Add(time.Duration(rounds(1, 5)) * time.Minute)
	for {
		pending := s.listEventIDs("/v1/deliveries", r.endpoint)
		if len(pending) == 0 {
			break
		}
		if time.Now().After(deadline) {
			r.t.Fatalf("ordering %s: %d deliveries are still pending, such as %s", r.ordering, len(pending), pending[0])
		}
		<-time.After(200 * time.Millisecond)
	}
	dead := map[string]int{}
	for _, id := range s.listEventIDs("/v1/dead-letters", r.endpoint) {
		dead[id]++
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	poison := map[string]int{}
	for _, e := range published {
		if e.Poison != 0 {
			poison[e.id()] = 1
		} else if !r.accepted[e.id()] {
			r.t.Errorf("ordering %s: %s was never delivered", r.ordering, e.id())
		}
	}
	if !maps.Equal(dead, poison) {
		r.t.Errorf("ordering %s: the dead letters are\n%v\nbut the poison events are\n%v", r.ordering, dead, poison)
	}
	if r.largest < 2 {
		r.t.Errorf("ordering %s: no batch had several events", r.ordering)
	}
	r.t.Logf("ordering %s: %d events, %d dead letters, %d different batches of up to %d events", r.ordering, len(published), len(dead), len(r.sets), r.largest)
}

// listEventIDs returns the event IDs on all pages of an endpoint's list.
func (s *server) listEventIDs(path, endpoint string) []string {
	s.t.Helper()
	var ids []string
	query := url.Values{"webhook_id": {endpoint}, "limit": {"100"}}
	for {
		var page struct {
			Items []struct {
				EventID string `json:"event_id"`
			} `json:"items"`
			Next string `json:"next"`
		}
		if err := s.getJSON(path+"?"+query.Encode(), &page); err != nil {
			s.t.Fatal(err)
		}
		for _, item := range page.Items {
			ids = append(ids, item.EventID)
		}
		if page.Next == "" {
			return ids
		}
		query.Set("cursor", page.Next)
	}
}

func (s *server) getJSON(path string, out any) error {
	req, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, "http://"+s.addr+path, nil)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+proofKey)
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s: %s", path, res.Status)
	}
	return json.NewDecoder(res.Body).Decode(out)
}

// publishSequence publishes an owner's events until stop is closed, and at least 40.
// It repeats each event until a node accepts it, so its position is its sequence number.
func publishSequence(ctx context.Context, nodes []*server, owner int, stop <-chan struct{}) ([]batchEvent, error) {
	random := rand.New(rand.NewPCG(uint64(owner), 0))
	var published []batchEvent
	for {
		e := batchEvent{Owner: owner, Position: int64(len(published) + 1)}
		switch (int(e.Position) + 7*owner) % 40 {
		case 10:
			e.Poison = http.StatusBadRequest
		case 30:
			e.Poison = http.StatusInternalServerError
		}
		status, out, err := nodes[random.IntN(len(nodes))].post(ctx, "/v1/events", map[string]any{
			"id": e.id(), "type": "proof.batch", "owner": fmt.Sprint("owner-", owner), "data": e})
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case err != nil, status == http.StatusServiceUnavailable: // the node is down
			<-time.After(10 * time.Millisecond)
			continue
		case status/100 != 2:
			return nil, fmt.Errorf("publishing %s: %d %v", e.id(), status, out)
		}
		published = append(published, e)
		select {
		case <-stop:
			if len(published) >= 40 {
				return published, nil
			}
		case <-time.After(time.Duration(random.IntN(20)) * time.Millisecond):
		}
	}
}

// killWhileBatching kills and restarts random nodes while they deliver batches to an
// unordered and an ordered endpoint.
func killWhileBatching(t *testing.T, kills int, nodes ...*server) {
	t.Helper()
	for _, s := range nodes {
		s.start()
	}
	receivers := []*batchReceiver{newBatchReceiver(t, nodes[0], "none"), newBatchReceiver(t, nodes[0], "sequence")}
	stop := make(chan struct{})
	published := make([][]batchEvent, batchOwners)
	var publishers sync.WaitGroup
	t.Cleanup(publishers.Wait)
	for owner := range batchOwners {
		publishers.Go(func() {
			var err error
			if published[owner], err = publishSequence(t.Context(), nodes, owner, stop); err != nil {
				t.Error(err)
			}
		})
	}
	for range kills {
		<-time.After(time.Duration(200+rand.IntN(400)) * time.Millisecond)
		s := nodes[rand.IntN(len(nodes))]
		s.kill()
		s.start()
	}
	close(stop)
	publishers.Wait()
	for _, r := range receivers {
		r.checkOutcome(nodes[0], slices.Concat(published...))
	}
	for _, s := range nodes {
		if code := s.term(); code != 0 {
			t.Errorf("exit code %d after SIGTERM\n%s", code, s.log.String())
		}
	}
}

func TestProofBatchCrash(t *testing.T) {
	t.Run("SQLite", func(t *testing.T) {
		t.Parallel()
		killWhileBatching(t, rounds(5, 40), newServer(t))
	})
	t.Run("PostgreSQL", func(t *testing.T) {
		t.Parallel()
		dsn := pgserver.Database(t)
		killWhileBatching(t, rounds(4, 25), newProcess(t, dsn), newProcess(t, dsn))
	})
}
