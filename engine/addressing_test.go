package engine_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func addressed(tenant, id string, names ...string) surehook.Event {
	return surehook.Event{Tenant: tenant, ID: id, Type: "order.paid", Data: []byte(`1`), WebhookIDs: append([]string{}, names...)}
}

// inbox creates a pull endpoint, whose deliveries stay pending.
func (u *uidOutbox) inbox(w engine.Webhook) *surehook.Endpoint {
	u.t.Helper()
	w.Pull = true
	ep, _, err := u.CreateWebhook(u.t.Context(), enginetest.Scoped(w), engine.Actor{})
	u.check(err)
	return ep
}

func (u *uidOutbox) expectPending(want int, endpoints ...*surehook.Endpoint) {
	u.t.Helper()
	for _, ep := range endpoints {
		waiting, err := u.store.WaitingDeliveries(u.t.Context(), ep.Key, 100)
		u.check(err)
		if waiting.Deliveries != want {
			u.t.Errorf("the endpoint %q of tenant %q has %d deliveries, want %d", ep.UID, ep.Tenant, waiting.Deliveries, want)
		}
	}
}

// intake is a way to publish an event.
type intake func(*uidOutbox, surehook.Event) error

// eachIntake runs a test for Publish and for the application's transaction.
func eachIntake(t *testing.T, test func(*testing.T, intake)) {
	t.Run("publish", func(t *testing.T) {
		test(t, func(u *uidOutbox, ev surehook.Event) error {
			_, err := u.Publish(u.t.Context(), ev)
			return err
		})
	})
	t.Run("transaction", func(t *testing.T) {
		test(t, func(u *uidOutbox, ev surehook.Event) error { return u.tryCommit(ev) })
	})
}

func TestAnEventReachesOnlyTheEndpointsThatItNames(t *testing.T) {
	eachIntake(t, func(t *testing.T, publish intake) {
		enginetest.EachStore(t, func(t *testing.T, dsn string) {
			u := startUIDOutbox(t, dsn)
			deleted := u.inbox(engine.Webhook{Tenant: "acme", UID: "deleted"})
			for _, ep := range []*surehook.Endpoint{deleted, u.inbox(engine.Webhook{Tenant: "acme", UID: "reused"})} {
				u.check(u.DeleteWebhook(t.Context(), ep.ID, engine.Actor{}))
			}
			byUID := u.inbox(engine.Webhook{Tenant: "acme", UID: "reused"})
			byID := u.inbox(engine.Webhook{Tenant: "acme"})
			others := []*surehook.Endpoint{
				u.inbox(engine.Webhook{Tenant: "acme", UID: "unsubscribed", EventTypes: []string{"user.*"}}),
				u.inbox(engine.Webhook{Tenant: "acme", UID: "unnamed"}),
				u.inbox(engine.Webhook{Tenant: "globex", UID: "reused"}),
				u.inbox(engine.Webhook{UID: "reused"}),
			}
			ev := addressed("acme", "job", "reused", byID.ID, byUID.ID, "deleted", "unsubscribed")
			u.check(publish(u, ev))
			u.check(publish(u, addressed("acme", "for-nobody", deleted.ID)))
			u.drain()
			if ev.WebhookIDs[0] != "reused" {
				t.Errorf("the caller's list became %q, want it unchanged", ev.WebhookIDs)
			}
			u.expectStored("acme", "for-nobody", "job")
			u.expectPending(1, byUID, byID)

			others = append(others, u.inbox(engine.Webhook{Tenant: "acme", UID: "deleted"}))
			for _, ep := range others {
				_, err := u.Replay(t.Context(), ep.ID, engine.ReplayRequest{Since: time.Now().Add(-time.Hour)}, engine.Actor{})
				u.check(err)
				if _, err := u.Replay(t.Context(), ep.ID, engine.ReplayRequest{IDs: []string{"job"}}, engine.Actor{}); err == nil {
					t.Errorf("a replay by ID to %q was accepted, want a refusal", ep.UID)
				}
			}
			stored, err := u.store.Event(t.Context(), new("acme"), "job")
			u.check(err)
			if err := u.Resend(t.Context(), others[1], stored, engine.Actor{}); surehook.CodeOf(err) != surehook.Conflict {
				t.Errorf("a resend to an unnamed endpoint returned %v, want a conflict", err)
			}
			u.expectPending(0, others...)
		})
	})
}

func TestAnEventCannotNameEndpointsOutsideItsScope(t *testing.T) {
	eachIntake(t, func(t *testing.T, publish intake) {
		enginetest.EachStore(t, func(t *testing.T, dsn string) {
			u := startUIDOutbox(t, dsn)
			own := u.inbox(engine.Webhook{Tenant: "acme", UID: "own"})
			foreign := u.inbox(engine.Webhook{Tenant: "globex", UID: "foreign"})
			platform := u.inbox(engine.Webhook{UID: "platform"})
			unknown := fmt.Sprint(publish(u, addressed("acme", "e", "own", "unknown")))
			for _, name := range []string{foreign.ID, foreign.UID, platform.ID, platform.UID} {
				if err := publish(u, addressed("acme", "e", "own", name)); fmt.Sprint(err) != unknown {
					t.Errorf("naming %s returned %v, want %s", name, err, unknown)
				}
			}
			for _, ev := range []surehook.Event{addressed("acme", "e"), addressed("acme", "e", ""), addressed("acme", "e", "unknown"),
				addressed("acme", "e", slices.Repeat([]string{"own"}, 21)...), addressed("", "e", own.ID)} {
				if err := publish(u, ev); surehook.CodeOf(err) != surehook.InvalidRequest {
					t.Errorf("naming %q returned %v, want an invalid request", ev.WebhookIDs, err)
				}
			}
			u.check(publish(u, addressed("", "e", slices.Repeat([]string{"platform"}, 20)...)))
			u.drain()
			u.expectStored("acme")
			u.expectPending(1, platform)
		})
	})
}

// If it were a duplicate, the second endpoint would silently get nothing.
func TestARepeatForOtherEndpointsIsAConflict(t *testing.T) {
	eachIntake(t, func(t *testing.T, publish intake) {
		enginetest.EachStore(t, func(t *testing.T, dsn string) {
			u := startUIDOutbox(t, dsn)
			a := u.inbox(engine.Webhook{Tenant: "acme", UID: "a"})
			b := u.inbox(engine.Webhook{Tenant: "acme", UID: "b"})
			u.check(publish(u, addressed("acme", "e", "a", "b")))
			toAll := addressed("acme", "e")
			toAll.WebhookIDs = nil
			for range 2 { // before and after the event leaves the outbox
				u.check(publish(u, addressed("acme", "e", b.ID, "a", "a")))
				for _, ev := range []surehook.Event{addressed("acme", "e", "a"), toAll} {
					if err := publish(u, ev); surehook.CodeOf(err) != surehook.Conflict {
						t.Errorf("a repeat for %q returned %v, want a conflict", ev.WebhookIDs, err)
					}
				}
				u.drain()
			}
			u.expectPending(1, a, b)
		})
	})
}

func TestAnEventKeepsItsEndpointsBehindItsOwnersOutboxEvents(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		u := startUIDOutbox(t, dsn)
		a := u.inbox(engine.Webhook{Tenant: u.app, UID: "a"})
		b := u.inbox(engine.Webhook{Tenant: u.app, UID: "b"})
		events := []surehook.Event{addressed("initech", "first", "a"), addressed(u.app, "refused", "c"), addressed(u.app, "second", "b")}
		for i := range events {
			events[i].Owner = "A-17"
		}
		u.commit(events[0])
		receipts, err := u.Enqueue(t.Context(), events[1:]...)
		u.check(err)
		if receipts[0].Err == nil || receipts[1].Err != nil {
			t.Errorf("the receipts are %+v, want only the first refused", receipts)
		}
		u.drain()
		u.expectPending(1, a, b)
	})
}
