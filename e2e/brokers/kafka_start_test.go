package brokers

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func testKafkaWithoutStart(t *testing.T, s *kafkaServer) {
	q := s.topic("no-start")
	q.start = ""
	n := newNode(t, "", q, "")
	n.awaitFailure("disconnected", "not_found", "UNKNOWN_TOPIC")
	s.create(t, q.name, 1).send(t, numbered(0, 5)...)
	n.awaitFailure("disconnected", "setup", "needs the field start")
	awaitStored(t, n, 0)

	t.Log("the group's offsets are a position")
	awaitSlowly(t, "the commit", func() bool {
		return s.admin.CommitAllOffsets(t.Context(), q.group, kadm.Offsets{q.name: {0: {Topic: q.name, At: 3, LeaderEpoch: -1}}}) == nil
	})
	n.await("accepted", "2")
	n.await("lag", "0")
	awaitStored(t, n, 2)
}

func testKafkaForgottenOffsets(t *testing.T, s *kafkaServer) {
	q := s.create(t, "forgotten", 1)
	q.send(t, numbered(0, 5)...)
	for i, start := range []string{"earliest", "earliest", ""} {
		q.start = start
		c := q.open(t)
		expectBodies(t, readMessages(t, c, 5), numbered(5*i, 5*i+5))
		inspect(t, c) // stores the bookmark
		c.Close()
		q.deleteGroup(t)
		q.send(t, numbered(5*i+5, 5*i+10)...)
	}
}
