package brokers

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/surehook/surehook/internal/server/broker"
	"github.com/surehook/surehook/internal/server/broker/kafka"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit"
)

// awaitSlowly polls slowly enough for conditions that make requests.
func awaitSlowly(t *testing.T, what string, condition func() bool) {
	t.Helper()
	testkit.WaitFor(t, patience, what, func() bool {
		<-time.After(100 * time.Millisecond)
		return condition()
	})
}

// awaitStored waits for a number of events, up to 200, and fails if there are more.
func awaitStored(t *testing.T, n *node, want int) {
	t.Helper()
	var stored int
	awaitSlowly(t, "the events", func() bool {
		stored = len(n.Call(http.MethodGet, "/v1/events?limit=200", "").Get("items").Array())
		return stored >= want
	})
	if stored != want {
		t.Errorf("%d events are stored, want %d", stored, want)
	}
}

// open returns a consumer in the test's process, for tests that control each step.
func (q *kafkaTopic) open(t *testing.T) broker.Consumer {
	c, err := kafka.Opener(&source.Kafka{Brokers: []string{q.addr}, Topic: q.name, Group: q.group,
		Start: q.start, DeadLetterTopic: q.dead}, q.server.service.Intake)(t.Context())
	check(t, err)
	t.Cleanup(c.Close)
	return c
}

// nextBatch returns the next batch that is not empty, without settling it.
func nextBatch(t *testing.T, c broker.Consumer) []broker.Message {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for {
		batch, err := c.Next(ctx)
		check(t, err)
		if len(batch) > 0 {
			return batch
		}
	}
}

// readMessages settles batches until it has at least n messages.
func readMessages(t *testing.T, c broker.Consumer, n int) []broker.Message {
	t.Helper()
	var messages []broker.Message
	for len(messages) < n {
		batch := nextBatch(t, c)
		check(t, c.Settle(t.Context(), batch, broker.KeepNone))
		messages = append(messages, batch...)
	}
	return messages
}

func expectBodies(t *testing.T, got []broker.Message, want []message) {
	t.Helper()
	if !slices.EqualFunc(got, want, func(g broker.Message, w message) bool { return string(g.Body) == w.body }) {
		t.Errorf("got %d messages from %s on, want %d from %s on", len(got), got[0].Body, len(want), want[0].body)
	}
}

func inspect(t *testing.T, c broker.Consumer) broker.Report {
	t.Helper()
	report, err := c.Inspect(t.Context())
	check(t, err)
	return report
}

func testKafkaTransactions(t *testing.T, s *kafkaServer) {
	q := s.create(t, "transactions", 1)
	client := s.newClient(t, kgo.TransactionalID("shop"))
	for i, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit, kgo.TryAbort} {
		check(t, client.BeginTransaction())
		produce(t, client, q.records(numbered(i*10, i*10+10)))
		check(t, client.EndTransaction(t.Context(), end))
	}
	c := q.open(t)
	if lag := inspect(t, c).Lag; lag < 20 {
		t.Errorf("the lag before reading is %d", lag)
	}
	expectBodies(t, readMessages(t, c, 10), numbered(10, 20))
	awaitSlowly(t, "no lag", func() bool {
		batch, err := c.Next(t.Context())
		check(t, err)
		if len(batch) > 0 {
			t.Fatalf("an aborted record was read: %s", batch[0].Body)
		}
		return inspect(t, c).Lag == 0
	})
}

func testKafkaStartLatest(t *testing.T, s *kafkaServer) {
	// The second topic joins a group that is active, and so refuses commits from outside.
	for members, name := range []string{"latest", "latest-second"} {
		q := s.create(t, name, 1)
		q.group = "latest"
		q.start = "latest"
		q.send(t, numbered(0, 5)...)
		c := q.open(t)
		q.send(t, numbered(5, 10)...)
		if members > 0 {
			nextBatch(t, c)
		}
		c.Close()
		c = q.open(t)
		expectBodies(t, readMessages(t, c, 5), numbered(5, 10))
	}
}

func testKafkaRecreatedTopic(t *testing.T, s *kafkaServer) {
	q := s.create(t, "recreated", 1)
	n := newNode(t, "", q, "")
	created := time.Now()
	send := func(messages []message) {
		records := q.records(messages)
		for _, r := range records {
			r.Timestamp = created
		}
		produce(t, s.newClient(t), records)
	}
	send(numbered(0, 3))
	n.await("accepted", "3")
	_, err := s.admin.DeleteTopic(t.Context(), q.name)
	check(t, err)
	s.create(t, q.name, 1)
	send(numbered(3, 8))
	n.await("accepted", "8")
}

func testKafkaDeletedRecords(t *testing.T, s *kafkaServer) {
	q := s.create(t, "deleted", 1)
	q.start = "latest"
	n := newNode(t, "", q, "")
	n.await("state", "running")
	q.send(t, numbered(0, 2)...)
	n.await("accepted", "2")
	n.Stop()

	q.send(t, numbered(2, 10)...)
	deleted, err := s.admin.DeleteRecords(t.Context(), kadm.Offsets{q.name: {0: {Topic: q.name, At: 7}}})
	check(t, err)
	check(t, deleted.Error())
	n.Start()
	awaitStored(t, n, 5)
	listed := n.Call(http.MethodGet, "/v1/sources/in/refusals", "").Get("items.#.reason").Raw
	if listed != `["Kafka deleted offsets 2 to 6 before they were read"]` {
		t.Errorf("refusals: %s", listed)
	}
}

func testKafkaDeadLetters(t *testing.T, s *kafkaServer) {
	q := s.create(t, "bad", 1)
	q.dead = "bad-dead"
	c := q.open(t)
	var copied []string
	refuse := func(messages ...message) {
		q.send(t, messages...)
		for left := len(messages); left > 0; {
			batch := nextBatch(t, c)
			for i := range batch {
				batch[i].Refusal = fmt.Errorf("%d bytes of nonsense", len(batch[i].Body))
			}
			c.(broker.DeadLetterer).DeadLetter(t.Context(), batch)
			for _, m := range batch {
				if m.Copied {
					copied = append(copied, m.Position)
				}
			}
			check(t, c.Settle(t.Context(), batch, broker.KeepNone))
			left -= len(batch)
		}
	}
	refuse(message{body: "no topic"})
	if report := inspect(t, c); report.Lag != 0 || !strings.Contains(report.Warning, "UNKNOWN_TOPIC") {
		t.Errorf("without the topic: %+v", report)
	}

	_, err := s.admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"max.message.bytes": new("1000")}, q.dead)
	check(t, err)
	awaitSlowly(t, "the consumer to see the topic", func() bool { return !strings.Contains(inspect(t, c).Warning, "only listed") })
	refuse(message{body: strings.Repeat("large", 100_000)}, message{key: "k", headers: map[string]string{"h": "v"}, body: "small"})
	if report := inspect(t, c); report.Lag != 0 || !strings.Contains(report.Warning, ": 2 (MESSAGE_TOO_LARGE") {
		t.Errorf("after a large record: %+v", report)
	}
	if !slices.Equal(copied, []string{"bad/0/2"}) {
		t.Errorf("%q count as copied, want only the record that was written", copied)
	}
	var got []string
	for _, r := range q.deadRecords(t) {
		got = append(got, fmt.Sprintf("%s %s %s", r.Key, r.Value, r.Headers))
	}
	if want := "k small [{h v} {surehook-position bad/0/2} {surehook-reason 5 bytes of nonsense}]"; !slices.Equal(got, []string{want}) {
		t.Errorf("dead letters: %q", got)
	}
}

// testKafkaCompression fits 120 MB of records, and then one batch of 70 MB, into one response.
func testKafkaCompression(t *testing.T, s *kafkaServer) {
	const records = 120
	q := s.create(t, "compressed", kafkaPartitions)
	client := s.newClient(t, kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerBatchMaxBytes(80<<20), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	value := make([]byte, 70<<20)
	for i := range int32(records) {
		produce(t, client, []*kgo.Record{{Topic: q.name, Partition: i % kafkaPartitions, Value: value[:1<<20]}})
	}
	produce(t, client, []*kgo.Record{{Topic: q.name, Value: value}})
	produce(t, client, []*kgo.Record{{Topic: q.name, Value: value[:1]}})

	c := q.open(t)
	read := map[string]error{}
	for len(read) < records+2 {
		batch := readMessages(t, c, 1)
		if len(batch) > 40 {
			t.Fatalf("%d MB were decompressed at once", len(batch))
		}
		for _, m := range batch {
			read[m.Position] = m.Refusal
		}
	}
	for position, refusal := range read {
		if (refusal != nil) != (position == "compressed/0/30") {
			t.Errorf("the refusal of %s is %v", position, refusal)
		}
	}
}

// testKafkaHeldBatch holds a batch through a rebalance, as a node does whose store is down.
func testKafkaHeldBatch(t *testing.T, s *kafkaServer) {
	q := s.create(t, "held", 1)
	q.send(t, numbered(0, 5)...)
	slow := q.open(t)
	held := nextBatch(t, slow)

	other := q.open(t)
	q.send(t, numbered(5, 10)...)
	expectBodies(t, readMessages(t, other, 10), numbered(0, 10))
	other.Close()

	check(t, slow.Settle(t.Context(), held, broker.KeepNone))
	q.send(t, numbered(10, 15)...)
	var last broker.Message
	for last.Position != "held/0/14" { // records that it had fetched before may come first
		batch := readMessages(t, slow, 1)
		last = batch[len(batch)-1]
	}
	awaitSlowly(t, "no lag", func() bool {
		// If it read the last records before it rejoined the group, their commit was refused and they come again.
		batch, err := slow.Next(t.Context())
		check(t, err)
		if len(batch) > 0 {
			check(t, slow.Settle(t.Context(), batch, broker.KeepNone))
		}
		return inspect(t, slow).Lag == 0
	})
}

func testKafkaReadAhead(t *testing.T, s *kafkaServer) {
	q := s.create(t, "ahead", 1)
	q.send(t, numbered(0, 1)...)
	c := q.open(t)
	reader, ok := c.(broker.AheadReader)
	if !ok {
		t.Fatal("the consumer cannot read ahead")
	}
	first := nextBatch(t, c)
	q.send(t, numbered(1, 2)...)
	var second []broker.Message
	awaitSlowly(t, "the second batch", func() bool {
		var err error
		second, err = reader.ReadAhead(t.Context(), t.Context())
		check(t, err)
		return len(second) > 0
	})
	expectBodies(t, second, numbered(1, 2))
	for i, batch := range [][]broker.Message{first, second} {
		check(t, c.Settle(t.Context(), batch, broker.KeepNone))
		if lag := inspect(t, c).Lag; lag != int64(1-i) {
			t.Errorf("the lag is %d after %d of 2 batches", lag, i+1)
		}
	}
}
