package engine_test

import (
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestSkipRemovesAnOwnedRowAndUnblocksItsSequence(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newScriptedBed(t, dsn)
		ep := s.create(engine.Webhook{Ordered: true})
		for range 2 {
			_, err := s.Publish(t.Context(), surehook.Event{Type: "a", Owner: "o", Data: []byte("1")})
			s.ok(err)
		}
		first := s.claim(ep, 1)[0].Delivery
		otherNode, otherAttempt := first, first
		otherNode.Epoch++
		otherAttempt.Attempt++
		s.record(storage.Outcome{Delivery: otherNode, Decision: surehook.DecisionSkip}, storage.Outcome{Delivery: otherAttempt, Decision: surehook.DecisionSkip})
		s.claim(ep, 0)
		s.record(storage.Outcome{Delivery: first, Decision: surehook.DecisionSkip})
		s.record(storage.Outcome{Delivery: s.claim(ep, 1)[0].Delivery, Decision: surehook.DecisionSkip})
		s.idle()
		s.equal(len(s.attempts(ep)), 0)
	})
}

func TestSkipRemovesAnInboxRow(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newScriptedBed(t, dsn)
		ep, _, err := s.CreateWebhook(t.Context(), engine.Webhook{Platform: true, Pull: true}, engine.Actor{})
		s.ok(err)
		s.publish("a", "1")
		s.publish("a", "2")
		got, err := s.store.Pull(t.Context(), ep.Inbox, 0, 10, 1<<20)
		s.ok(err)
		s.record(storage.Outcome{Delivery: got.Items[0].Delivery, Decision: surehook.DecisionSkip})
		got, err = s.store.Pull(t.Context(), ep.Inbox, 0, 10, 1<<20)
		s.ok(err)
		s.equal([]int{len(got.Items), int(got.Dropped), len(s.attempts(ep))}, []int{1, 0, 0})
	})
}
