package engine_test

import (
	"reflect"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

// scriptedBed runs an engine that neither delivers nor empties the outbox, so that a test
// can claim rows and record their outcomes itself.
type scriptedBed struct{ *bed }

func newScriptedBed(t *testing.T, dsn string) scriptedBed {
	return scriptedBed{startOn(t, dsn, func(o *engine.Options) { o.APIOnly = true })}
}

func (s scriptedBed) ok(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s scriptedBed) equal(got, want any) {
	s.t.Helper()
	if !reflect.DeepEqual(got, want) {
		s.t.Fatalf("got %+v, want %+v", got, want)
	}
}

func (s scriptedBed) create(w engine.Webhook) *surehook.Endpoint {
	s.t.Helper()
	w.URL = receivertest.New(s.t, nil).URL
	ep, _, err := s.CreateWebhook(s.t.Context(), enginetest.Scoped(w), engine.Actor{})
	s.ok(err)
	return ep
}

func (s scriptedBed) claim(ep *surehook.Endpoint, want int) []storage.Claimed {
	s.t.Helper()
	c, err := storetest.ClaimOldest(s.t.Context(), s.store, ep.Key, 100, 1<<20)
	s.ok(err)
	s.equal(len(c.Rows), want)
	return c.Rows
}

// record writes a batch twice, as the recorder does after an unconfirmed commit.
func (s scriptedBed) record(outcomes ...storage.Outcome) {
	s.t.Helper()
	for range 2 {
		if _, err := s.store.Record(s.t.Context(), storage.RecordRequest{Outcomes: outcomes}); err != nil {
			s.t.Error(err)
		}
	}
}

// outcomes publishes n events of type "a" and returns an outcome for each.
func (s scriptedBed) outcomes(ep *surehook.Endpoint, n int, decision surehook.Decision) (out []storage.Outcome) {
	s.t.Helper()
	for range n {
		s.publish("a", "1")
	}
	version := s.endpoint(ep.ID).Version
	for _, r := range s.claim(ep, n) {
		a := &surehook.Attempt{ID: s.NewID("dlv"), EventKey: r.Event.Key, EndpointKey: ep.Key, EventID: r.Event.ID, EventType: r.Event.Type,
			Number: 1, CreatedAt: s.now(), Status: surehook.AttemptFailed, Code: surehook.Status5xx, HTTPStatus: 503}
		switch decision {
		case surehook.DecisionComplete:
			a.Status, a.Code, a.HTTPStatus = surehook.AttemptSucceeded, "", 200
		case surehook.DecisionFail:
			a.Status = surehook.AttemptDead
		}
		out = append(out, storage.Outcome{Delivery: r.Delivery, Decision: decision, Attempt: a, Wait: time.Hour, Version: version})
	}
	return out
}
