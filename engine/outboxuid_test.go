package engine_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/store/postgres"
	"github.com/surehook/surehook/store/sqlite"
)

// heldOutbox is a store whose outbox looks empty until it is released.
type heldOutbox struct {
	storage.Store
	released atomic.Bool
}

func (s *heldOutbox) ReadOutbox(ctx context.Context, limit int) ([]storage.OutboxEvent, error) {
	if !s.released.Load() {
		return nil, nil
	}
	return s.Store.ReadOutbox(ctx, limit)
}

// uidOutbox is an engine with an application that has the uid initech and one endpoint.
type uidOutbox struct {
	*engine.Engine
	t        *testing.T
	dsn      string
	store    *heldOutbox
	app      string
	receiver *receivertest.Receiver
}

func startUIDOutbox(t *testing.T, dsn string) *uidOutbox {
	t.Helper()
	u := &uidOutbox{t: t, dsn: dsn, store: &heldOutbox{Store: enginetest.Open(t, dsn)}, app: svixid.New(svixid.App)}
	u.Engine = enginetest.Start(t, engine.Options{Store: u.store, AllowNetworks: enginetest.Loopback()})
	_, err := u.SaveApplication(t.Context(), u.app, engine.ApplicationPatch{Create: true, UID: new("initech")}, engine.Actor{})
	u.check(err)
	u.receiver = u.endpoint(u.app)
	return u
}

func (u *uidOutbox) check(err error) {
	u.t.Helper()
	if err != nil {
		u.t.Fatal(err)
	}
}

func (u *uidOutbox) endpoint(tenant string) *receivertest.Receiver {
	u.t.Helper()
	r := receivertest.New(u.t, nil)
	_, _, err := u.CreateWebhook(u.t.Context(), engine.Webhook{Tenant: tenant, URL: r.URL}, engine.Actor{})
	u.check(err)
	return r
}

func orderEvent(tenant, id string) surehook.Event {
	return surehook.Event{Tenant: tenant, ID: id, Type: "order.paid", Owner: "A-17", Data: []byte(`1`)}
}

// commit adds events in a transaction of the application.
func (u *uidOutbox) commit(events ...surehook.Event) {
	u.t.Helper()
	u.check(u.tryCommit(events...))
}

func (u *uidOutbox) tryCommit(events ...surehook.Event) error {
	u.t.Helper()
	ctx := u.t.Context()
	if s, ok := u.store.Store.(*sqlite.Store); ok {
		return s.Tx(ctx, func(tx *sqlite.Tx) error {
			_, err := tx.Enqueue(events...)
			return err
		})
	}
	conn, err := pgx.Connect(ctx, u.dsn)
	u.check(err)
	defer func() { u.check(conn.Close(ctx)) }()
	return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		_, err := postgres.EnqueueTx(ctx, tx, events...)
		return err
	})
}

func (u *uidOutbox) drain() {
	u.t.Helper()
	u.store.released.Store(true)
	enginetest.RunJob(u.t, u.Engine, "outbox")
}

// stored returns the IDs of a tenant's events, sorted.
func (u *uidOutbox) stored(tenant string) (ids []string) {
	u.t.Helper()
	events, err := u.store.ListEvents(u.t.Context(), surehook.EventFilter{Tenant: tenant}, surehook.Page{Limit: 100})
	u.check(err)
	for _, ev := range events {
		ids = append(ids, ev.ID)
	}
	slices.Sort(ids)
	return ids
}

func (u *uidOutbox) expectStored(tenant string, want ...string) {
	u.t.Helper()
	if got := u.stored(tenant); !slices.Equal(got, want) {
		u.t.Fatalf("the tenant %s has the events %q, want %q", tenant, got, want)
	}
}

func TestOutboxEventsForAUIDReachItsApplication(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		u := startUIDOutbox(t, dsn)
		scheduled := orderEvent("initech", "scheduled")
		scheduled.DeliverAt = time.Now().Add(time.Hour)
		u.commit(orderEvent("initech", "now"), scheduled, orderEvent("globex", "other"))
		u.drain()
		u.expectStored(u.app, "now", "scheduled")
		u.expectStored("globex", "other")
		if got := u.receiver.Wait(t, 1)[0].ID(); got != "now" {
			t.Errorf("the application's endpoint received %s, want the event that is not scheduled", got)
		}
	})
}

func TestOutboxPrefersATenantWithEndpointsToAUID(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		u := startUIDOutbox(t, dsn)
		u.endpoint("initech")
		u.commit(orderEvent("initech", "own"))
		u.drain()
		u.expectStored("initech", "own")
		u.expectStored(u.app)
	})
}

func TestOutboxKeepsOneOrderUnderAUIDAndItsID(t *testing.T) {
	for _, field := range []string{"owner", "identity"} {
		t.Run(field, func(t *testing.T) {
			event := func(tenant, id string) surehook.Event {
				ev := orderEvent(tenant, id)
				if field == "identity" {
					ev.Identity = ev.Owner
					ev.Owner = ""
				}
				return ev
			}
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				u := startUIDOutbox(t, dsn)
				u.commit(event("initech", "first"))
				_, err := u.Publish(t.Context(), event(u.app, "second"))
				u.check(err)
				u.commit(event("initech", "third"))
				u.drain()
				for i, id := range []string{"first", "second", "third"} {
					ev, err := u.store.Event(t.Context(), &u.app, id)
					u.check(err)
					if ev.Sequence != int64(i+1) {
						t.Errorf("the %s event has the sequence number %d, want %d", id, ev.Sequence, i+1)
					}
				}
			})
		})
	}
}

func TestARepeatUnderAUIDAndItsIDIsOneEvent(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		u := startUIDOutbox(t, dsn)
		publish := func() engine.Receipt {
			receipt, err := u.Publish(t.Context(), orderEvent(u.app, "once"))
			u.check(err)
			return receipt
		}
		u.commit(orderEvent("initech", "once"), orderEvent(u.app, "once"))
		publish()
		u.drain()
		u.commit(orderEvent("initech", "once"))
		u.drain()
		if !publish().Duplicate {
			t.Error("a published repeat is not reported as a duplicate")
		}
		u.expectStored(u.app, "once")
		u.expectStored("initech")
	})
}

func TestErasingAnApplicationCoversOutboxEventsForItsUID(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		u := startUIDOutbox(t, dsn)
		u.commit(orderEvent("initech", "personal"), orderEvent("globex", "other"))
		for _, ids := range [][]string{nil, {"personal"}} {
			n, _, err := u.store.UnroutedErasures(t.Context(), storage.Erasure{Tenant: u.app}, ids, 0)
			u.check(err)
			if n != 1 {
				t.Errorf("an erasure of the IDs %q waits for %d events, want 1", ids, n)
			}
		}
		_, err := u.Erase(t.Context(), engine.EraseRequest{Tenant: u.app, Delete: true}, engine.Actor{})
		u.check(err)
		u.drain()
		u.expectStored(u.app)
		u.expectStored("initech")
		u.expectStored("globex", "other")
	})
}
