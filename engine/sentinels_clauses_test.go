package engine_test

import (
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestChangedClausesAreCheckedAndStored(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		e := enginetest.Start(t, engine.Options{Store: enginetest.Open(t, dsn), AllowNetworks: enginetest.Loopback()})
		ep, err := e.CreateSentinel(t.Context(), engine.Sentinel{
			Match:  []surehook.Clause{{Subject: "old"}},
			Until:  surehook.Until{Kind: surehook.UntilNever},
			URL:    receivertest.New(t, passing(nil)).URL,
			Secret: sentinelSecret,
		}, engine.Actor{})
		if err != nil {
			t.Fatal(err)
		}
		setSubject := func(subject string) error {
			_, err := e.ChangeSentinel(t.Context(), ep.ID, func(s *surehook.Sentinel) error {
				s.Match = []surehook.Clause{{Subject: subject}}
				return nil
			}, "sentinel.rename", engine.Actor{})
			return err
		}
		if err := setSubject("new"); err != nil {
			t.Fatal(err)
		}
		if err := setSubject(""); surehook.CodeOf(err) != surehook.InvalidRequest {
			t.Errorf("an empty subject: %v", err)
		}
		for subject, want := range map[string]int{"old": 0, "new": 1} {
			receipt, err := e.Publish(t.Context(), surehook.Event{Type: "a", Subjects: []string{subject}, Data: []byte(`1`)})
			if err != nil || receipt.Deliveries != want {
				t.Errorf("%s: %d deliveries, %v", subject, receipt.Deliveries, err)
			}
		}
	})
}

func TestSeveralClausesEndWithTheLastSubject(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, passing(nil))
		three := func(s *engine.Sentinel) {
			s.Until.Kind = surehook.UntilTerminal
			s.Match = []surehook.Clause{{Subject: "pr#5"}, {Subject: "pr#6", Types: []string{"other"}}, {Subject: "pr#7"}}
		}
		released := b.sentinel(r, three)
		b.alter(`UPDATE sentinels SET open_clauses = 0`, `UPDATE surehook.sentinels SET open_clauses = 0`)
		current := b.sentinel(r, three)
		terminal := surehook.CloudEvent{Source: "/ci", Content: []byte(`{}`), Extensions: map[string]any{"terminal": true}}
		for _, subject := range []string{"pr#5", "pr#5", "pr#6", "pr#7"} {
			_, err := b.Publish(t.Context(), surehook.Event{Type: "closed", Subjects: []string{subject}, Data: terminal.Form()})
			b.require(err)
			if got := b.endpoint(current.ID).Sentinel.Status; (got == surehook.SentinelExpired) != (subject == "pr#7") {
				t.Errorf("after the end of %s, the sentinel is %s; want it to expire with pr#7", subject, got)
			}
			if got := b.endpoint(released.ID).Sentinel.Status; got != surehook.SentinelExpired {
				t.Errorf("a sentinel of an earlier release is %s, want it to expire with its first subject", got)
			}
		}
	})
}

func TestASentinelsEventsCanBeReplayedAfterARename(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, passing(status(410)))
		ep := b.sentinel(r)
		b.see("dead")
		b.attempt(ep, 1)
		b.alter(`DELETE FROM sentinel_events`, `DELETE FROM surehook.sentinel_events`) // as after many more events
		r.Use(passing(nil))
		b.see("delivered")
		b.attempt(ep, 2)
		_, err := b.ChangeSentinel(t.Context(), ep.ID, func(s *surehook.Sentinel) error {
			s.Match = []surehook.Clause{{Subject: "renamed#7"}}
			return nil
		}, "sentinel.rename", engine.Actor{})
		b.require(err)
		b.see("foreign") // another repository has taken the old name

		replay := func(req engine.ReplayRequest) (engine.ReplayReceipt, error) {
			return b.Replay(t.Context(), ep.ID, req, engine.Actor{})
		}
		if got, err := replay(engine.ReplayRequest{Since: b.now().Add(-time.Hour), Until: b.now().Add(time.Hour)}); err != nil || got.Queued != 2 {
			t.Errorf("a replay of the time range returned %+v, %v; want the sentinel's 2 events", got, err)
		}
		if _, err := replay(engine.ReplayRequest{IDs: []string{"delivered"}}); err != nil {
			t.Errorf("a replay of the sentinel's own event failed: %v", err)
		}
		if _, err := replay(engine.ReplayRequest{IDs: []string{"foreign"}}); surehook.CodeOf(err) != surehook.InvalidRequest {
			t.Errorf("a replay of a later event with the old subject returned %v, want a refusal", err)
		}
	})
}
