package brokers

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
)

// redeclare replaces the queue with an empty one of a type.
func (q *rabbitQueue) redeclare(t *testing.T, kind string) {
	q.server.use(t, func(c *amqp.Channel) {
		_, err := c.QueueDelete(q.name, false, false, false)
		check(t, err)
	})
	q.server.declare(t, q.name, kind)
}

func testRabbitStream(t *testing.T, s *rabbitServer) {
	q := s.declare(t, "stream", "stream")
	n := newNode(t, "", q, "")
	n.awaitFailure("disconnected", "queue_type", "it is a stream")

	// A message that was copied from a stream can keep its offset.
	q.redeclare(t, "classic")
	q.send(t, message{body: `{"type":"a","data":1}`, headers: map[string]string{"x-stream-offset": "0"}})
	n.await("accepted", "1")
	n.await("state", "running")
}

// testRabbitChanges changes a queue's type, the connections and the nodes in a seeded order.
func testRabbitChanges(t *testing.T, server *rabbitServer) {
	eachSeed(t, func(t *testing.T, seed uint64) {
		kinds := []string{"classic", "quorum"}
		kind := int(seed % 2)
		q := server.declare(t, fmt.Sprint("changes-", seed), kinds[kind])
		connections := newProxy(t, server.addr)
		q.url = rabbitURL("amqp", connections.addr, rabbitPassword)
		s := newScenario(t, seed, q)
		send := func() { q.send(t, s.messages(1+s.random.IntN(100))...) }
		send()
		s.startNode()
		s.run(append(s.nodeChanges(send),
			change{"messages arrive while stopped", func() { s.whileStopped(send) }},
			change{"the connections are cut", func() {
				send()
				connections.cut()
			}},
			change{"the queue gets the other type", func() {
				s.awaitConsumed()
				kind = 1 - kind
				q.redeclare(t, kinds[kind])
			}},
			change{"the queue is a stream for a while", func() {
				s.awaitConsumed()
				q.redeclare(t, "stream")
				s.nodes[0].awaitFailure("disconnected", "queue_type", "it is a stream")
				q.redeclare(t, kinds[kind])
			}},
		), send)
	})
}

func testRabbitRelease(t *testing.T, s *rabbitServer) {
	const bad = 30
	q := s.declare(t, "release", "classic")
	for i := range bad {
		q.send(t, message{id: strconv.Itoa(i), body: `{"kind":"other"}`})
	}
	q.send(t, message{body: `{"kind":"noise"}`})
	n := newNode(t, "", q, `, transform: 'body.kind == "noise" ? null : {"type": body.type, "data": 1}'`)
	n.awaitFailure("blocked", "transform", "the transform failed")
	n.await("skipped", "1")
	awaitSlowly(t, "the lag to count the kept messages", func() bool {
		lag := n.Call("GET", "/v1/sources", "").Get("items.0.lag").Int()
		return int(lag)+len(q.deadLetters(t)) == bad
	})

	q.send(t, slices.Repeat([]message{{body: `{"kind":"order","type":"a"}`}}, bad)...)
	awaitSlowly(t, "the dead letters", func() bool { return len(q.deadLetters(t)) == bad })
	n.await("state", "running")
	n.await("lag", "0")
}
