package brokers

import (
	"net/http"
	"slices"
	"testing"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// newFullNode starts a node whose source has no room for another refused message.
func newFullNode(t *testing.T, q queue) *node {
	t.Helper()
	dsn := enginetest.Database(t)
	filler := storage.SourceRefusal{Digest: "filler", Size: source.MaxWholeBytes - 2, Envelope: []byte("{}")}
	_, err := enginetest.Open(t, dsn).AddRefusals(t.Context(), storage.SourceID{Name: "in"}, []storage.SourceRefusal{filler},
		storage.RefusalLimits{WholeBytes: source.MaxWholeBytes, WholeMessages: 1})
	check(t, err)
	return newNode(t, dsn, q, "")
}

func testFullListStopsTheSource(t *testing.T, q queue) {
	n := newFullNode(t, q)
	q.send(t, message{id: "bad", body: "bad"})
	n.awaitFailure("blocked", "messages", "no room")
	n.expectAlerts(failingAlert, "SurehookSourceRefusalsAtRisk")

	t.Log("the message is still in the broker after a restart")
	n.Stop()
	n.Start()
	n.awaitFailure("blocked", "messages", "no room")
	q.send(t, numbered(0, 1)...)
	n.Call(http.MethodPost, "/v1/sources/in/discard", `{"ids":["filler"]}`)
	n.await("accepted", "1")
	n.await("state", "running")
	n.await("lag", "0")
	if got := n.Call(http.MethodGet, "/v1/sources/in/refusals", "").Get("items.#.[body,whole]").Raw; got != `[["bad",true]]` {
		t.Errorf("the list has %s, want the whole message", got)
	}
}

func testFullListDoesNotStopDeadLetters(t *testing.T, q queue) {
	n := newFullNode(t, q)
	q.send(t, message{body: "bad"})
	n.await("refused", "2")
	q.send(t, numbered(0, 1)...)
	n.await("accepted", "1")
	n.await("state", "running")
}

func testKafkaFullList(t *testing.T, s *kafkaServer) {
	testFullListStopsTheSource(t, s.create(t, "full", 1))
	q := s.newQueue(t, "full-copied")
	testFullListDoesNotStopDeadLetters(t, q)
	if dead := q.deadLetters(t); !slices.Equal(dead, []string{"bad"}) {
		t.Errorf("the dead letters are %q, want the refused record", dead)
	}
}
