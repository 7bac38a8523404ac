package engine_test

import (
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func (s scheduling) setEnabled(ep *surehook.Endpoint, enabled bool) *surehook.Endpoint {
	s.Helper()
	ep, err := s.e.UpdateWebhook(s.Context(), ep.ID, engine.Patch{Enabled: &enabled}, engine.Actor{})
	s.check(err)
	return ep
}

func (s scheduling) letters(ep *surehook.Endpoint) []string {
	s.Helper()
	letters, err := s.e.Store().ListDeadLetters(s.Context(), surehook.DeadLetterFilter{Endpoint: ep.Key}, surehook.Page{Limit: 100})
	s.check(err)
	var ids []string
	for _, letter := range letters {
		ids = append(ids, letter.EventID+" "+string(letter.Code))
	}
	return ids
}

func (s scheduling) inbox(ep *surehook.Endpoint) []string {
	s.Helper()
	page, err := s.e.Pull(s.Context(), ep.ID, engine.PullRequest{})
	s.check(err)
	var ids []string
	for _, item := range page.Items {
		ids = append(ids, item.ID)
	}
	return ids
}

// newSchedulingWithClock is newScheduling with a clock that the test can advance.
func newSchedulingWithClock(t *testing.T, dsn string) (scheduling, *bed) {
	b := startOn(t, dsn)
	return scheduling{T: t, e: b.Engine, receiver: receivertest.New(t, nil)}, b
}

func TestADisabledPullEndpointMissesAScheduledEvent(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s, clock := newSchedulingWithClock(t, dsn)
		pull := engine.Webhook{Pull: true}
		read, enabledAgain, unread, enabledInTime := s.endpoint(pull), s.endpoint(pull), s.endpoint(pull), s.endpoint(pull)
		s.publish("earlier", 0)
		s.publish("scheduled", time.Hour)
		for _, ep := range []*surehook.Endpoint{read, enabledAgain, unread, enabledInTime} {
			s.setEnabled(ep, false)
		}
		s.setEnabled(enabledInTime, true)
		clock.leap(time.Hour)
		testkit.WaitFor(s, time.Minute, "the event's time", func() bool { return len(s.inbox(enabledInTime)) == 2 })
		s.inbox(read)
		s.setEnabled(enabledAgain, true)
		testkit.WaitFor(s, time.Minute, "a dead letter without a reader", func() bool { return len(s.letters(unread)) > 0 })
		for i, ep := range []*surehook.Endpoint{read, enabledAgain, unread} {
			if got := s.letters(ep); !slices.Equal(got, []string{"scheduled endpoint_disabled"}) {
				s.Errorf("endpoint %d has the dead letters %v", i, got)
			}
			if got := s.inbox(ep); !slices.Equal(got, []string{"earlier"}) {
				s.Errorf("endpoint %d has the inbox %v", i, got)
			}
		}
		_, err := s.e.Replay(s.Context(), enabledAgain.ID, engine.ReplayRequest{IDs: []string{"scheduled"}}, engine.Actor{})
		s.check(err)
		s.setEnabled(enabledAgain, false)
		if got := s.inbox(enabledAgain); len(got) != 2 {
			s.Errorf("after a replay, the inbox is %v", got)
		}
	})
}

func TestTheAdvisedReplayStartsAtAScheduledEventsTime(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s, clock := newSchedulingWithClock(t, dsn)
		// The second event is not subscribed to at first, so it is missed, but not in the outage.
		only := engine.Webhook{EventTypes: []string{"a"}}
		inForeground, inBackground := s.endpoint(only), s.endpoint(only)
		s.publish("scheduled", time.Hour)
		_, err := s.e.Publish(s.Context(), surehook.Event{Tenant: "acme", Type: "b", Data: []byte("1")})
		s.check(err)
		clock.leap(2 * time.Millisecond)
		s.setEnabled(inForeground, false)
		s.setEnabled(inBackground, false)
		clock.leap(time.Hour)
		for _, ep := range []*surehook.Endpoint{inForeground, inBackground} {
			testkit.WaitFor(s, time.Minute, "a dead letter", func() bool { return len(s.letters(ep)) > 0 })
			_, err := s.e.UpdateWebhook(s.Context(), ep.ID, engine.Patch{Enabled: new(true), EventTypes: &[]string{"*"}}, engine.Actor{})
			s.check(err)
			skipped, err := s.e.Skipped(s.Context(), ep.ID)
			s.check(err)
			queued := s.replayMissed(ep, skipped, ep == inBackground)
			if skipped.Events+skipped.Failed != 1 || queued != 1 {
				s.Errorf("%d events were queued for %+v", queued, skipped)
			}
		}
		for _, r := range s.receiver.Wait(s, 2) {
			if r.ID() != "scheduled" {
				s.Errorf("%s was sent", r.ID())
			}
		}
	})
}

func (s scheduling) replayMissed(ep *surehook.Endpoint, skipped engine.Skipped, background bool) int {
	s.Helper()
	req := engine.ReplayRequest{Status: "missed", Since: skipped.Since, AcceptedSince: skipped.AcceptedSince}
	if !background {
		receipt, err := s.e.Replay(s.Context(), ep.ID, req, engine.Actor{})
		s.check(err)
		return receipt.Queued
	}
	job, err := s.e.StartReplay(s.Context(), ep.ID, req, engine.Actor{})
	s.check(err)
	testkit.WaitFor(s, time.Minute, "the replay", func() bool {
		job, err = s.e.Store().GetReplay(s.Context(), job.ID)
		s.check(err)
		return job.State == surehook.ReplayDone
	})
	return int(job.Queued)
}

func TestAResentScheduledEventKeepsItsRetries(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s, clock := newSchedulingWithClock(t, dsn)
		s.publish("scheduled", time.Hour)
		s.receiver.Use(func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 500} })
		ep := s.endpoint(engine.Webhook{Limits: quickRetries(2)})
		s.check(s.e.Resend(s.Context(), ep, s.event("scheduled"), engine.Actor{}))
		clock.leap(time.Hour)
		s.receiver.Wait(s, 2)
	})
}

func TestADuplicateReportsTheStoredSchedule(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newScheduling(t, dsn, engine.Options{})
		s.publish("plain", 0)
		s.publish("scheduled", time.Hour)
		s.publish("canceled", time.Hour)
		s.check(s.cancel("canceled"))
		statuses := []surehook.ScheduleStatus{"", surehook.Canceled, "", surehook.Scheduled}
		var events []surehook.Event
		for _, id := range []string{"new", "canceled", "plain", "scheduled"} {
			events = append(events, surehook.Event{ID: id, Tenant: "acme", Owner: "ann", Type: "a", Data: []byte("1"), DeliverAt: time.Now().Add(2 * time.Hour)})
		}
		receipts, err := s.e.Enqueue(s.Context(), events...)
		s.check(err)
		for i, r := range receipts[1:] {
			if !r.Duplicate || r.Status != statuses[i+1] || !r.DeliverAt.Equal(s.event(r.ID).DeliverAt) {
				s.Errorf("%+v", r)
			}
		}
	})
}
