package outbox_test

import (
	"net/http"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

const (
	rightTransform = `transform: 'body.kind == "heartbeat" ? null : {"type": "order." + body.kind, "data": body}'`
	wrongTransform = `transform: '{"type": "order." + body.knid, "data": body}'`
)

func TestTransformMarksNothingUntilItHasProducedAnEvent(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		db.Insert(`{"kind":"paid"}`, `{"kind":"heartbeat"}`, `{}`)
		s := newServer(t, db.URL)
		restartWith := func(transform string) {
			s.stop()
			s.fields = transform
			s.start()
		}

		restartWith(wrongTransform)
		s.awaitFailure("blocked", "transform", "knid")
		s.awaitProblems("source_failing")
		preview := s.call(http.MethodPost, "/v1/sources/preview", `{"source":"shop","refusal_id":"1","transform":"{'type':body.kind,'data':1}"}`)
		if got := preview.Get("event.type").Str; got != "paid" {
			t.Errorf("a correction of the first row gives %s, want the type paid", preview.Raw)
		}
		s.stop()
		db.expectRows(3, 0)

		t.Log("the corrected transform drains the same rows")
		restartWith(rightTransform)
		db.awaitRows(0, 1)
		s.expectEvents("order.paid")
		s.await("state", "running")

		t.Log("a restart remembers that it works")
		s.stop()
		db.Insert(`{}`)
		restartWith(rightTransform)
		db.awaitRows(0, 2)

		t.Log("another transform has to produce its own event")
		s.stop()
		db.Insert(`{"kind":"sent"}`)
		restartWith(wrongTransform)
		s.awaitFailure("blocked", "transform", "knid")
		s.stop()
		db.expectRows(1, 2)
	})
}

func TestNewTransformLooksPastItsFailures(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		count := testkit.Size(1200, 10_000) // more than a batch, and the limit
		db.insertMany(count, "event", "'{}'")
		s := newServer(t, db.URL)
		s.fields = rightTransform
		s.start()
		s.awaitFailure("blocked", "transform", "kind")

		t.Log("a skipped row is deleted, but is not an event")
		db.Insert(`{"kind":"heartbeat"}`)
		db.awaitRows(count, 0)

		db.Insert(`{"kind":"paid"}`)
		db.awaitRows(0, count)
		s.expectEvents("order.paid")
		s.await("state", "running")
	})
}

// A transform can also be wrong by returning events that fail validation.
func TestTransformOfInvalidEventsMarksNothing(t *testing.T) {
	onKinds(t, []string{sqlite}, func(t *testing.T, db *table) {
		s := newServer(t, db.URL)
		s.fields = rightTransform
		s.start()
		s.call(http.MethodPut, "/v1/event-types/order.paid", `{"validate":true,"schema":{"required":["amount"]}}`)
		db.Insert(`{"kind":"paid"}`)
		s.awaitFailure("blocked", "transform", "amount")
		s.stop()
		db.expectRows(1, 0)
	})
}
