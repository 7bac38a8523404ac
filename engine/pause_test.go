package engine_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func (b *bed) pause() { b.require(b.Pause(b.t.Context(), "a test", engine.Actor{ID: "key_operator"})) }

func (b *bed) resume() { b.require(b.Resume(b.t.Context(), engine.Actor{})) }

func TestAPauseHoldsEverythingAcrossARestart(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, nil)
		ep, _ := b.hook(r)
		inbox := b.inbox()
		b.pause()
		b.require(b.Pause(t.Context(), "another reason", engine.Actor{}))
		event := b.publish("a.b", `1`)
		b.restart()

		pause, _ := engineparts.Of(b.Engine).WatchPause()
		if !b.Paused() || pause.Reason != "a test" || pause.By != "key_operator" || pause.Restored {
			t.Fatalf("after a restart, the pause is %+v, want the first one", pause)
		}
		if _, err := b.SendTest(t.Context(), ep.ID, engine.TestEvent{}, engine.Actor{}); surehook.CodeOf(err) != surehook.Conflict {
			t.Errorf("a test returned %v, want a conflict", err)
		}
		if page := b.pull(inbox, engine.PullRequest{}); len(page.Items) > 0 {
			t.Error("an inbox returned an event")
		}
		for _, d := range b.deliveries(event.ID) {
			if reason := b.WaitingReason(&d); reason != "held" || d.Attempts != 0 {
				t.Errorf("a delivery waits for %q after %d attempts, want it held without one", reason, d.Attempts)
			}
		}
		count, err := b.store.PendingCount(t.Context())
		b.require(err)
		if count.Due != 0 || count.Held == 0 || len(r.Requests()) > 0 {
			t.Errorf("the pending deliveries are %+v after %d requests, want them held", count, len(r.Requests()))
		}

		b.resume()
		b.resume()
		r.Wait(t, 1)
		if page := b.pull(inbox, engine.PullRequest{}); len(page.Items) != 1 {
			t.Errorf("after the pause, the inbox returned %d events, want 1", len(page.Items))
		}
		entries, err := b.store.ListAudit(t.Context(), "", surehook.Page{Limit: 3})
		b.require(err)
		if got := entries[0].Action + " " + entries[1].Action + entries[1].Details + " " + entries[2].Action; got != `installation.resume installation.pause{"reason":"a test"} webhook.create` {
			t.Errorf("the audit log ends with %s, want one pause and one resumption", got)
		}
	})
}

func TestAReceiverGetsTheBacklogOfAPauseBySlowStart(t *testing.T) {
	b := start(t)
	release := make(chan struct{})
	r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Gate: release} })
	ep, _ := b.hook(r)
	b.pause()
	const backlog = 50
	for i := range backlog {
		b.publish("a.b", fmt.Sprint(i))
	}
	b.resume()
	r.Wait(t, 1)
	// An unanswered request lets a few more start after some seconds.
	if lane, _ := b.LaneStats(ep.Key); lane.InFlight > 9 {
		t.Errorf("%d requests are in flight before the first response, want a slow start", lane.InFlight)
	}
	close(release)
	r.Wait(t, backlog)
}

func TestAPullSessionDoesNotTimeOutDuringAPause(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		open := func(id string) {
			t.Helper()
			_, err := b.OpenSession(t.Context(), engine.SessionScope{Tenant: "acme"}, id, false, engine.Actor{})
			b.require(err)
		}
		open("returns-during")
		open("returns-after")
		b.pause()
		b.leap(48 * time.Hour)
		b.runJobs("clock", "idle sessions")
		open("returns-during")
		b.resume()
		b.runJobs("idle sessions")
		open("returns-after")
	})
}

func TestTheFirstExpiryFollowsEachTenantsRetention(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		b.hook(receivertest.New(t, nil))
		b.require(b.PutTenant(t.Context(), &surehook.Tenant{ID: "brief", EventsDays: 2}, "tenant.put", engine.Actor{}))
		b.pause()
		expect := func(event string, after time.Duration) {
			t.Helper()
			stored, err := b.store.Event(t.Context(), nil, event)
			b.require(err)
			first, err := engineparts.Of(b.Engine).FirstExpiry(t.Context())
			b.require(err)
			if got := first.Sub(stored.CreatedAt); (got - after).Abs() > time.Minute {
				t.Errorf("the first delivery expires %v after %s, want %v", got, event, after)
			}
		}
		expect(b.publishFor("acme", "a.b"), 30*24*time.Hour)
		expect(b.publishFor("brief", "a.b"), 48*time.Hour)
	})
}

func TestAPausesReasonIsOneShortLine(t *testing.T) {
	b := start(t)
	for _, reason := range []string{strings.Repeat("é", 501), "two\nlines", "\x1b[2J", "\xff"} {
		if err := b.Pause(t.Context(), reason, engine.Actor{}); surehook.CodeOf(err) != surehook.InvalidRequest || b.Paused() {
			t.Errorf("pausing with the reason %.20q returned %v, want it refused", reason, err)
		}
	}
	b.require(b.Pause(t.Context(), strings.Repeat("é", 500), engine.Actor{}))
}
