package engine_test

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func allOperational() (names []string) {
	for _, t := range surehook.OperationalEventTypes() {
		names = append(names, t.Name)
	}
	return names
}

// emitted checks the last parts of the types in the outbox, and returns the events' data.
func (s scriptedBed) emitted(want string) []surehook.OperationalData {
	s.t.Helper()
	rows, err := s.store.ReadOutbox(s.t.Context(), 1000)
	s.ok(err)
	names, data := make([]string, len(rows)), make([]surehook.OperationalData, len(rows))
	for i, r := range rows {
		_, names[i], _ = strings.Cut(r.Event.Type, ".")
		s.ok(json.Unmarshal(r.Event.Data, &data[i]))
	}
	s.equal(names, strings.Fields(want))
	return data
}

func TestOperationalEventsFollowEndpointChanges(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newScriptedBed(t, dsn)
		ctx, by := t.Context(), engine.Actor{}
		s.create(engine.Webhook{EventTypes: allOperational()})
		ep := s.create(engine.Webhook{Tenant: "acme"})
		for range 2 { // the second update changes nothing
			_, err := s.UpdateWebhook(ctx, ep.ID, engine.Patch{Headers: &map[string]string{"X-Token": "hidden"}}, by)
			s.ok(err)
		}
		_, _, err := s.RotateSecret(ctx, ep.ID, time.Hour, by)
		s.ok(err)
		_, err = s.RevokePrevious(ctx, ep.ID, by)
		s.ok(err)
		_, err = s.store.UpdateEndpoint(ctx, storage.EndpointChange{ID: ep.ID, Change: func(e *surehook.Endpoint) error { e.Secrets.Current += "resealed"; return nil }})
		s.ok(err)
		s.ok(s.DeleteWebhook(ctx, ep.ID, by))
		data := s.emitted("created updated secret_rotated updated deleted")
		s.equal(data[1], surehook.OperationalData{WebhookID: ep.ID, TenantID: "acme", Changed: []string{"headers"}})
		s.equal(data[2].PreviousSecretExpiresAt.After(s.now()), true)
		s.equal(data[3].Changed, []string{"previous_secret"})
	})
}

func TestOperationalEventsNeedASubscriberInScope(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newScriptedBed(t, dsn)
		s.ok(s.PutTenant(t.Context(), &surehook.Tenant{ID: "resold", Partner: "p"}, "tenant.put", engine.Actor{}))
		tenant := s.create(engine.Webhook{Tenant: "acme", EventTypes: allOperational()})
		partner := s.create(engine.Webhook{Partner: "p", EventTypes: allOperational()})
		wildcard := s.create(engine.Webhook{})
		s.create(engine.Webhook{Tenant: "other"})
		s.create(engine.Webhook{Partner: "q"})
		s.record(s.outcomes(wildcard, 12, surehook.DecisionFail)...)
		s.emitted("")
		s.create(engine.Webhook{Tenant: "acme"})
		s.create(engine.Webhook{Tenant: "resold"})
		s.emitted("created created")

		sentinel := &surehook.Endpoint{Key: 1, ID: "sen_1", Enabled: true,
			Sentinel: &surehook.Sentinel{Status: surehook.SentinelActive, Match: []surehook.Clause{{Subject: "whk_*"}}}}
		all, index := []*surehook.Endpoint{tenant, partner, wildcard, sentinel}, fanout.New()
		index.Apply(all, 1)
		rows, err := s.store.ReadOutbox(t.Context(), 10)
		s.ok(err)
		for i, r := range rows {
			matched, _ := index.Match(r.Event)
			s.equal(matched, all[i:i+1])
			for j, ep := range all {
				s.equal(fanout.Wants(ep, r.Event), i == j)
			}
		}
	})
}

func TestOperationalHealthEventsAreLimitedAndEndWithTheLatestState(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newScriptedBed(t, dsn)
		ep := s.create(engine.Webhook{})
		s.create(engine.Webhook{EventTypes: []string{surehook.TypeEndpointFailing, surehook.TypeEndpointRecovered}})
		s.record(s.outcomes(ep, 3, surehook.DecisionRetry)...)
		s.record(s.outcomes(ep, 1, surehook.DecisionComplete)...)
		s.emitted("")
		for range 4 {
			var wg sync.WaitGroup
			for batch := range slices.Chunk(s.outcomes(ep, 12, surehook.DecisionRetry), 2) {
				wg.Go(func() { s.record(batch...) })
			}
			wg.Wait()
			_, err := s.UpdateWebhook(t.Context(), ep.ID, engine.Patch{Enabled: new(true)}, engine.Actor{}) // resets the count
			s.ok(err)
			s.record(s.outcomes(ep, 1, surehook.DecisionComplete)...)
		}
		s.equal(s.emitted("failing recovered failing recovered")[0].ConsecutiveFailures, 4)
		s.leap(5 * time.Minute)
		s.restart()
		s.equal(s.emitted("failing recovered failing recovered recovered")[4].Suppressed, 3)
	})
}

func TestOperationalEventsAccountForEveryExhaustedDelivery(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newScriptedBed(t, dsn)
		ep := s.create(engine.Webhook{})
		s.create(engine.Webhook{EventTypes: []string{surehook.TypeDeliveryExhausted}})
		var wg sync.WaitGroup
		for batch := range slices.Chunk(s.outcomes(ep, 40, surehook.DecisionFail), 7) {
			wg.Go(func() { s.record(batch...) })
		}
		wg.Wait()
		s.emitted(strings.Repeat("exhausted ", 10))
		s.leap(time.Minute)
		last := s.outcomes(ep, 1, surehook.DecisionFail)[0]
		s.record(last)
		data := s.emitted(strings.Repeat("exhausted ", 12))
		s.equal([]int{data[10].Suppressed, data[11].Suppressed}, []int{29, 0})
		a := data[11].LastAttempt
		s.equal([]any{a.ID, a.EventID, a.HTTPStatus}, []any{last.Attempt.ID, last.Attempt.EventID, 503})
	})
}

func TestOperationalDeliveriesThatFailCauseNoEvents(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newScriptedBed(t, dsn)
		ep := s.create(engine.Webhook{})
		s.create(engine.Webhook{EventTypes: allOperational()})
		failures := s.outcomes(ep, 12, surehook.DecisionFail)
		for i, o := range failures {
			o.Attempt.EventType = []string{surehook.TypeDeliveryExhausted, surehook.TypeDisabled}[i%2]
		}
		s.record(failures...)
		s.emitted("")
		s.record(s.outcomes(ep, 1, surehook.DecisionRetry)...)
		s.emitted("failing")
	})
}

func TestOperationalEventsAreDeliveredAndCannotBePublished(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		s, watcher := scriptedBed{b}, receivertest.New(t, nil)
		b.hook(receivertest.New(t, always(receivertest.Answer{Status: 410})))
		_, secret := b.hook(watcher, func(w *engine.Webhook) { w.EventTypes = allOperational() })
		event := b.publish("webhook.created", "1")
		var bodies string
		// The 410 causes three events: delivery.exhausted, endpoint.disabled and endpoint.updated.
		for _, r := range watcher.Wait(t, 3) {
			verify(t, secret, r)
			bodies += string(r.Body)
		}
		if !strings.Contains(bodies, event.ID) || !strings.Contains(bodies, `"disabled_reason":"gone"`) {
			t.Errorf("received %s", bodies)
		}
		for _, typ := range surehook.OperationalEventTypes() {
			_, err := b.Publish(t.Context(), surehook.Event{Type: typ.Name, Data: typ.Example})
			s.equal(surehook.CodeOf(err), surehook.InvalidRequest)
			example := json.NewDecoder(bytes.NewReader(typ.Example))
			example.DisallowUnknownFields()
			s.ok(example.Decode(new(surehook.OperationalData)))
		}
		for _, pattern := range []string{"surehook:*", "surehook:endpoint.faling"} {
			_, _, err := b.CreateWebhook(t.Context(), engine.Webhook{Platform: true, URL: watcher.URL, EventTypes: []string{pattern}}, engine.Actor{})
			s.equal(surehook.CodeOf(err), surehook.InvalidRequest)
		}
		if b.dsn != "" {
			b.sql(`DO $$ BEGIN PERFORM surehook.enqueue('surehook:endpoint.created', '1'); RAISE 'the event was accepted';
				EXCEPTION WHEN invalid_parameter_value THEN END $$`)
		}
	})
}
