package brokers

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/surehook/surehook/internal/server/broker"
)

// sendTo spreads messages over the partitions from first to last. It uses a new client,
// because an old one follows neither added partitions nor a recreated topic.
func (q *kafkaTopic) sendTo(t *testing.T, first, last int32, at time.Time, messages []message) {
	t.Helper()
	client := q.server.newClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer client.Close()
	records := q.records(messages)
	for i, r := range records {
		r.Partition = first + int32(i)%(last-first+1)
		r.Timestamp = at
	}
	produce(t, client, records)
}

// grow adds one partition, and waits until it accepts records.
func (q *kafkaTopic) grow(t *testing.T, partition int32) {
	t.Helper()
	added, err := q.server.admin.UpdatePartitions(t.Context(), int(partition)+1, q.name)
	check(t, err)
	check(t, added.Error())
	awaitSlowly(t, "the new partition", func() bool {
		ends, _ := q.server.admin.ListEndOffsets(t.Context(), q.name) // fails until it has a leader
		end, ok := ends.Lookup(q.name, partition)
		return ok && end.Err == nil
	})
}

func (q *kafkaTopic) recreate(t *testing.T, partitions int32) {
	t.Helper()
	_, err := q.server.admin.DeleteTopic(t.Context(), q.name)
	check(t, err)
	awaitSlowly(t, "the topic's deletion", func() bool {
		topics, _ := q.server.admin.ListTopics(t.Context(), q.name)
		return errors.Is(topics[q.name].Err, kerr.UnknownTopicOrPartition)
	})
	q.server.create(t, q.name, partitions)
}

// deleteGroup has the effect of expiry. It waits for the sessions of killed members to end.
func (q *kafkaTopic) deleteGroup(t *testing.T) {
	t.Helper()
	awaitSlowly(t, "the group's deletion", func() bool {
		_, err := q.server.admin.DeleteGroup(t.Context(), q.group)
		return err == nil || errors.Is(err, kerr.GroupIDNotFound)
	})
}

func (q *kafkaTopic) deleteOffset(t *testing.T, partition int32) {
	t.Helper()
	awaitSlowly(t, "the offset's deletion", func() bool {
		deleted, err := q.server.admin.DeleteOffsets(t.Context(), q.group, kadm.TopicsSet{q.name: {partition: {}}})
		if err == nil {
			err = deleted.Error()
		}
		return err == nil || errors.Is(err, kerr.GroupIDNotFound)
	})
}

// expectTrueLag compares the store with the records as soon as the lag is 0. The node must
// have started after the last record was sent, so that none of its measurements is older.
func (s *scenario) expectTrueLag() {
	s.t.Helper()
	awaitSlowly(s.t, "no lag", func() bool {
		return strings.Contains(s.nodes[0].metrics(), `surehook_source_lag_messages{source="in"} 0`+"\n")
	})
	if difference := s.difference(); difference != "" {
		s.t.Fatalf("the lag is 0, with %s", difference)
	}
}

// testKafkaChanges changes a topic, its group and the nodes in a seeded order. All records
// have one time, so only their content tells those of a recreated topic apart.
func testKafkaChanges(t *testing.T, server *kafkaServer) {
	eachSeed(t, func(t *testing.T, seed uint64) {
		partitions := int32(2)
		at := time.Now()
		q := server.create(t, fmt.Sprint("changes-", seed), partitions)
		s := newScenario(t, seed, q)
		send := func() { q.sendTo(t, 0, partitions-1, at, s.messages(int(partitions)+s.random.IntN(20))) }
		if seed%2 == 0 {
			send()
		} else {
			q.start = "latest"
			q.sendTo(t, 0, partitions-1, at, numbered(1_000_000, 1_000_010)) // history, which must be skipped
		}
		s.startNode()
		s.nodes[0].await("state", "running")

		whileStopped := func(apply func()) {
			s.whileStopped(apply)
			if s.random.IntN(2) == 0 {
				s.expectTrueLag()
			}
		}
		grow := func() {
			q.grow(t, partitions)
			partitions++
			send()
		}
		recreate := func() {
			partitions = 1 + s.random.Int32N(3)
			q.recreate(t, partitions)
			send()
		}
		s.run(append(s.nodeChanges(send),
			change{"a partition is added", grow},
			change{"a partition is added while stopped", func() { whileStopped(grow) }},
			change{"the topic is recreated", func() {
				s.awaitConsumed()
				recreate()
			}},
			change{"the topic is recreated while stopped", func() {
				s.awaitConsumed()
				whileStopped(recreate)
			}},
			change{"the group expires", func() {
				whileStopped(func() {
					q.deleteGroup(t)
					send()
				})
			}},
			change{"a partition loses its offset", func() {
				whileStopped(func() {
					q.deleteOffset(t, s.random.Int32N(partitions))
					send()
				})
			}},
		), send)
	})
}

// testKafkaLostOffsets controls each read, and so knows the exact lag.
func testKafkaLostOffsets(t *testing.T, s *kafkaServer) {
	q := s.create(t, "lost", 1)
	q.start = "latest"
	q.sendTo(t, 0, 0, time.Now(), numbered(0, 5))
	c := q.open(t)
	expectLag := func(want int64) {
		t.Helper()
		if lag := inspect(t, c).Lag; lag != want {
			t.Errorf("the lag is %d, want %d", lag, want)
		}
	}
	expectLag(0)
	q.sendTo(t, 0, 0, time.Now(), numbered(5, 10))
	expectLag(5)
	expectBodies(t, readMessages(t, c, 5), numbered(5, 10))
	expectLag(0)

	c.Close()
	q.grow(t, 1)
	q.sendTo(t, 1, 1, time.Now(), numbered(10, 20))
	c = q.open(t)
	expectLag(10)
	expectBodies(t, readMessages(t, c, 10), numbered(10, 20))
	expectLag(0)

	// The offsets expire, and so do two records that were not read.
	c.Close()
	q.deleteGroup(t)
	q.sendTo(t, 0, 0, time.Now(), numbered(20, 25))
	deleted, err := s.admin.DeleteRecords(t.Context(), kadm.Offsets{q.name: {0: {Topic: q.name, At: 12}}})
	check(t, err)
	check(t, deleted.Error())
	c = q.open(t)
	expectLag(3)
	read := readMessages(t, c, 4)
	if want := "Kafka deleted offsets 10 to 11, and the group has no offset to show that they were read"; fmt.Sprint(read[0].Refusal) != want {
		t.Errorf("the first refusal is %v", read[0].Refusal)
	}
	expectBodies(t, slices.DeleteFunc(read, func(m broker.Message) bool { return m.Refusal != nil }), numbered(22, 25))
	expectLag(0)

	// Records behind an open transaction are waiting too.
	producer := s.newClient(t, kgo.TransactionalID("lost"))
	check(t, producer.BeginTransaction())
	produce(t, producer, q.records(numbered(25, 27)))
	expectLag(2)
}
