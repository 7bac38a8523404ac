package relay

import (
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/relay/config"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestAForgeableLogsEventsFailUntilTheyAreReplayedOrAllowed(t *testing.T) {
	const held, allowed = "01HXYZ7F8GZG23P4M2RKN9Y4QA", "01HXYZ7F8GZG23P4M2RKN9Y4QB"
	receiver := receivertest.New(t, nil)
	r, src, store := open(t, receiver.URL)
	read := func(id string) {
		b := batch(id)
		b.Forgeable = true
		src.batches <- b
		<-src.committed
		enginetest.WaitRecorded(t, r.opt.Engine)
	}
	read(held)
	ep, err := store.Endpoint(t.Context(), "siem")
	if err != nil {
		t.Fatal(err)
	}
	attempts, err := store.EndpointAttempts(t.Context(), ep.Key, surehook.Page{Limit: 10})
	if err != nil || len(attempts) != 1 || attempts[0].Code != surehook.LogForgeable || attempts[0].Status != surehook.AttemptDead {
		t.Fatalf("the attempts are %+v (%v), want one failed delivery with log_forgeable", attempts, err)
	}
	if requests := receiver.Requests(); len(requests) > 0 || ep.Health.ConsecutiveFailures > 0 {
		t.Fatalf("the subscriber got %d requests and has the health %+v, want neither a request nor a failure", len(requests), ep.Health)
	}

	letters, err := store.ListDeadLetters(t.Context(), surehook.DeadLetterFilter{}, surehook.Page{Limit: 10})
	if err == nil {
		_, err = r.opt.Engine.ReplayDeadLetters(t.Context(), letters, nil, engine.Actor{})
	}
	if err != nil {
		t.Fatal(err)
	}
	if id := receiver.Wait(t, 1)[0].Get("X-PurpleWolf-Event-Id"); id != held {
		t.Errorf("the replay sent %s, want %s", id, held)
	}

	err = r.Use(t.Context(), &config.Config{Sources: []config.Source{{Type: config.Stdin, AllowForgeable: true}}, Subscribers: []config.Subscriber{{
		ID: "siem", URL: receiver.URL, Secret: config.Secret("s"), Enabled: true, Schemas: []int{1}, Timeout: time.Minute,
		Retry: config.Retry{MaxAttempts: 2, BaseDelay: time.Millisecond, MaxDelay: time.Millisecond}}}})
	if err != nil {
		t.Fatal(err)
	}
	read(allowed)
	if id := receiver.Wait(t, 2)[1].Get("X-PurpleWolf-Event-Id"); id != allowed {
		t.Errorf("after a reload with allow_forgeable the subscriber got %s, want %s", id, allowed)
	}
}
