package brokers

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
)

var (
	firstSeed = flag.Uint64("first-seed", 0, "the first seed of the tests that change a broker")
	seeds     = flag.Uint64("seeds", 2, "the number of seeds for each of those tests")
)

// seedsAtOnce bounds the nodes that run together.
const seedsAtOnce = 4

// eachSeed runs the seeds concurrently, because they mostly wait for the broker.
func eachSeed(t *testing.T, test func(t *testing.T, seed uint64)) {
	slots := make(chan struct{}, seedsAtOnce)
	var tests sync.WaitGroup
	for i := range *seeds {
		seed := *firstSeed + i
		slots <- struct{}{}
		tests.Go(func() {
			defer func() { <-slots }()
			t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { test(t, seed) })
		})
	}
	tests.Wait()
}

// change is one step of a scenario.
type change struct {
	name  string
	apply func()
}

// scenario changes a broker and the nodes that read it, and knows what must become of every message.
type scenario struct {
	t      *testing.T
	random *rand.Rand
	queue  queue
	dsn    string
	reader *node   // has no source, and so can show the store at any time
	nodes  []*node // that consume
	sent   int
	good   []string // the types of the expected events
	bad    []string // the bodies of the expected refusals
}

func newScenario(t *testing.T, seed uint64, q queue) *scenario {
	dsn := enginetest.Database(t)
	return &scenario{t: t, random: rand.New(rand.NewPCG(seed, 0)), queue: q, dsn: dsn, reader: newNode(t, dsn, nil, "")}
}

// messages returns new messages that must be consumed. Some are bad.
func (s *scenario) messages(count int) []message {
	const oneBadIn = 10
	messages := numbered(s.sent, s.sent+count)
	for i := range messages {
		if s.random.IntN(oneBadIn) == 0 {
			messages[i].body = fmt.Sprint("bad ", s.sent)
			s.bad = append(s.bad, messages[i].body)
		} else {
			kind := fmt.Sprint("n", s.sent)
			messages[i].body = fmt.Sprintf(`{"type":%q,"data":{}}`, kind)
			s.good = append(s.good, kind)
		}
		s.sent++
	}
	return messages
}

func (s *scenario) startNode() {
	s.nodes = append(s.nodes, newNode(s.t, s.dsn, s.queue, ""))
}

// whileStopped applies a change while no node consumes.
func (s *scenario) whileStopped(apply func()) {
	for _, n := range s.nodes {
		n.Stop()
	}
	s.nodes = nil
	apply()
	s.startNode()
}

// nodeChanges returns the changes that apply to every broker. send writes some messages.
func (s *scenario) nodeChanges(send func()) []change {
	return []change{
		{"a node joins", func() {
			send()
			s.startNode()
		}},
		{"a node is killed", func() {
			send()
			i := s.random.IntN(len(s.nodes))
			s.nodes[i].Kill()
			s.nodes = slices.Delete(s.nodes, i, i+1)
			send()
			s.startNode()
		}},
	}
}

// run applies every change once, in the seed's order. Most meet messages that are still in flight.
func (s *scenario) run(changes []change, send func()) {
	for _, i := range s.random.Perm(len(changes)) {
		s.t.Log(changes[i].name)
		changes[i].apply()
		send()
		if s.random.IntN(3) == 0 {
			s.awaitConsumed()
		}
	}
	s.awaitConsumed()
	s.nodes[0].await("lag", "0")
	s.nodes[0].await("state", "running")
	if difference := s.difference(); difference != "" {
		s.t.Error(difference)
	}
}

func (s *scenario) awaitConsumed() {
	s.t.Helper()
	var difference string
	if !testkit.Eventually(patience, func() bool {
		<-time.After(200 * time.Millisecond)
		difference = s.difference()
		return difference == ""
	}) {
		s.t.Fatalf("%s; the source is %s", difference, s.reader.Call(http.MethodGet, "/v1/sources", "").Raw)
	}
}

// difference compares the store with the messages that were sent.
func (s *scenario) difference() string {
	surplus := map[string]int{}
	for _, kind := range s.reader.all("/v1/events", "type") {
		surplus[kind]++
	}
	for _, kind := range s.good {
		surplus[kind]--
	}
	listed := s.reader.all("/v1/sources/in/refusals", "body")
	for _, body := range s.bad {
		if !slices.Contains(listed, body) {
			surplus[body]--
		}
	}
	maps.DeleteFunc(surplus, func(_ string, n int) bool { return n == 0 })
	if len(surplus) == 0 {
		return ""
	}
	return "messages that are missing (-1) or repeated: " + strings.TrimPrefix(fmt.Sprint(surplus), "map")
}

// all returns a field of every item of a list. A source that no node has reported yet has none.
func (n *node) all(list, field string) []string {
	n.t.Helper()
	var values []string
	for cursor := ""; ; {
		_, page, err := n.Request(nodetest.AdminKey, http.MethodGet, list+"?limit=200"+cursor, "")
		check(n.t, err)
		for _, value := range page.Get("items.#." + field).Array() {
			values = append(values, value.String())
		}
		next := page.Get("next")
		if next.Type != gjson.String {
			return values
		}
		cursor = "&cursor=" + next.Str
	}
}
