package engine_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestAnInterruptedAttemptIsRecordedAndCostsNothing(t *testing.T) {
	for name, batch := range map[string]surehook.Batch{"alone": {}, "in a batch": {MaxEvents: 2, MaxWait: 10 * time.Millisecond}} {
		t.Run(name, func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				store := enginetest.Open(t, dsn)
				m := startMetered(t, engine.Options{Store: store})
				receiver := receivertest.New(t, always(receivertest.Answer{Hang: true}))
				ep, _, err := m.CreateWebhook(t.Context(), engine.Webhook{Platform: true, URL: receiver.URL, Batch: batch, Limits: surehook.Limits{Attempts: 1}}, engine.Actor{})
				m.check(err)
				m.publish("", "a", "ok")
				receiver.Wait(t, 1)
				noGrace, cancel := context.WithCancel(t.Context())
				cancel()
				m.check(m.Stop(noGrace))
				ep, err = store.Endpoint(t.Context(), ep.ID)
				m.check(err)
				if ep.Health.ConsecutiveFailures != 0 {
					t.Errorf("the endpoint's health is %+v", ep.Health)
				}

				receiver.Use(nil)
				startMetered(t, m.opt)
				var codes []surehook.Code
				testkit.WaitFor(t, time.Minute, "the second attempt", func() bool {
					attempts, err := store.EndpointAttempts(t.Context(), ep.Key, surehook.Page{Limit: 10})
					m.check(err)
					codes = nil
					for _, a := range attempts {
						codes = append(codes, a.Code)
					}
					return slices.Contains(codes, surehook.OK)
				})
				if !slices.Equal(codes, []surehook.Code{surehook.OK, surehook.Interrupted}) {
					t.Errorf("the attempts, newest first, have the codes %q", codes)
				}
			})
		})
	}
}
