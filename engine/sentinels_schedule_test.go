package engine_test

import (
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestScheduledEventsDoNotEndSentinels(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, passing(nil))
		sentinels := []*surehook.Endpoint{
			b.sentinel(r, until(surehook.Until{Kind: surehook.UntilTerminal})),
			b.sentinel(r, until(surehook.Until{Kind: surehook.UntilCount, Count: 1})),
		}
		terminal := surehook.CloudEvent{Source: "/ci", Content: []byte(`{}`), Extensions: map[string]any{"terminal": true}}
		for _, c := range []struct {
			delay      time.Duration
			deliveries int
			status     surehook.SentinelStatus
		}{
			{time.Hour, 0, surehook.SentinelActive},
			{-time.Hour, len(sentinels), surehook.SentinelExpired},
		} {
			ev := surehook.Event{Type: "a", Subjects: []string{"pr#7"}, Data: terminal.Form(), DeliverAt: b.now().Add(c.delay)}
			receipt, err := b.Publish(t.Context(), ev)
			if err != nil {
				t.Fatal(err)
			}
			if receipt.Deliveries != c.deliveries {
				t.Errorf("an event due in %s has %d deliveries, want %d", c.delay, receipt.Deliveries, c.deliveries)
			}
			for _, ep := range sentinels {
				if got := b.endpoint(ep.ID).Sentinel; got.Status != c.status {
					t.Errorf("after an event due in %s, a sentinel until %s is %s", c.delay, got.Until.Kind, got.Status)
				}
			}
		}
	})
}
