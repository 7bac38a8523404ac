package operations

import (
	"fmt"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// These tests change the restored store before a carry-over, or carry over more than once.

func (r *restoration) pausedEndpoint(tenant, more string) string {
	id := r.endpoint(tenant, more)
	r.Call("PATCH", "/v1/webhooks/"+id, `{"paused":true}`)
	return id
}

func (r *restoration) enqueue(tenant, id string) {
	column(r.t, r.dsn, fmt.Sprintf(`SELECT surehook.enqueue('a.b', '{}', tenant => '%s', owner => 'o', id => '%s')`, tenant, id))
}

// awaitRouted waits until the store's only event has left the outbox.
func (r *restoration) awaitRouted() {
	r.t.Helper()
	testkit.WaitFor(r.t, patience, "the event to be routed", func() bool { return r.Call("GET", "/v1/events", "").Get("items.#").Int() == 1 })
}

func (r *restoration) expectList(path, members, want string) {
	r.t.Helper()
	if got := r.Call("GET", path, "").Get("items.#." + members).Raw; got != want {
		r.t.Errorf("%s lists %s, want %s", path, got, want)
	}
}

func TestACarryOverBringsNothingBackThatTheRestoredStoreHasErased(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		r := newRestoration(t, dsn)
		r.publish("leaving", "in-the-backup")
		r.backUp()
		r.publish("leaving", "since")
		r.publish("acme", "kept")
		publish(t, r.Node, `{"id":"personal","type":"a.b","tenant_id":"acme","identity_id":"ann","data":1}`)
		r.Stop()
		r.restore()

		r.Start()
		r.Call("POST", "/v1/erasures", `{"tenant_id":"acme","identity_id":"ann"}`)
		r.Stop()
		r.carry("", "events", "2")
		r.Start()
		r.Call("POST", "/v1/erasures", `{"tenant_id":"leaving","delete":true}`)
		r.Stop()
		r.carry("", "events", "0")
		r.Start()
		r.expectList("/v1/events", "id", `["kept"]`)
	})
}

func TestADeletedTenantStaysDeletedWhenTheSameBackupIsRestoredAgain(t *testing.T) {
	t.Parallel()
	r := newRestoration(t, "")
	r.Call("POST", "/api/v1/app", `{"name":"Leaving","uid":"leaving"}`)
	r.pausedEndpoint("leaving", "")
	r.publish("leaving", "deleted")
	r.backUp()
	r.Call("DELETE", "/api/v1/app/leaving", "")
	for range 2 {
		r.Stop()
		r.restore()
		r.carry("", "[erased_events,offboarded_endpoints]", "[1,1]")
		r.Start()
		resume(t, r.Node)
		r.expectList("/v1/events", "id", `[]`)
		r.expectList("/v1/webhooks", "id", `[]`)
	}
}

func TestAnEnqueuedEventStaysDeletedIfANodeRoutesItBeforeTheCarryOver(t *testing.T) {
	t.Parallel()
	r := newRestoration(t, enginetest.Database(t))
	r.pausedEndpoint("leaving", "")
	r.Stop()
	r.enqueue("leaving", "deleted")
	r.backUp()
	r.Start()
	r.Call("POST", "/v1/erasures", `{"tenant_id":"leaving","delete":true}`)
	r.Stop()
	r.restore()
	r.Start()
	r.awaitRouted()
	r.Stop()
	r.carry("", "erased_events", "1")
	r.Start()
	r.expectList("/v1/events", "id", `[]`)
}

func TestAnEventThatWasEnqueuedWithItsTenantsUIDStaysCanceled(t *testing.T) {
	t.Parallel()
	r := newRestoration(t, enginetest.Database(t))
	r.Call("POST", "/api/v1/app", `{"name":"Acme","uid":"acme"}`)
	r.pausedEndpoint("acme", "")
	r.Stop()
	r.enqueue("acme", "canceled")
	r.backUp()
	r.Start()
	r.awaitRouted()
	r.Call("POST", "/v1/deliveries/cancel", `{"ids":["canceled"]}`)
	r.Stop()
	r.restore()
	r.carry("--skip events", "events", "1")
	r.Start()
	r.expectList("/v1/events?status=canceled", "id", `["canceled"]`)
}

func TestEventsThatAreEnqueuedDuringARestoreKeepTheirOrderAndReachNewEndpoints(t *testing.T) {
	t.Parallel()
	r := newRestoration(t, enginetest.Database(t))
	r.backUp()
	r.endpoint("acme", `,"ordering":"sequence"`)
	r.Stop()
	r.enqueue("acme", "first")
	r.enqueue("acme", "second")
	r.restore()
	r.enqueue("acme", "third")
	r.enqueue("acme", "fourth")
	r.carry("", "events", "2")
	r.carry("", "events", "0")
	r.Start()
	resume(t, r.Node)
	r.expectSent(0, "first", "second", "third", "fourth")
}

func TestAnInboxReturnsCarriedEventsBeforeNewerOnes(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		r := newRestoration(t, dsn)
		inbox := "/v1/webhooks/" + r.Call("POST", "/v1/webhooks", `{"tenant_id":"acme","target":"pull"}`).Get("id").Str + "/events"
		r.publish("acme", "a1")
		r.expectList(inbox, "id", `["a1"]`)
		r.backUp()
		r.publish("acme", "a2", "a3")
		r.Stop()
		r.restore()
		r.Start()
		r.publish("acme", "a4")
		r.Stop()
		r.carry("", "[events,newer_events]", "[2,1]")
		r.Start()
		resume(t, r.Node)
		r.expectList(inbox, "id", `["a1","a2","a3","a4"]`)
	})
}

func TestANewEndpointAndANewTenantTakeTheirUIDsFromDeletedOnes(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		r := newRestoration(t, dsn)
		application := func() string {
			r.Call("POST", "/api/v1/app", `{"name":"Globex","uid":"globex"}`)
			return r.endpoint("globex", "")
		}
		old := r.endpoint("acme", `,"uid":"main"`)
		application()
		r.backUp()
		r.Call("DELETE", "/v1/webhooks/"+old, "")
		r.Call("DELETE", "/api/v1/app/globex", "")
		replacement, ofApplication := r.endpoint("acme", `,"uid":"main"`), application()
		r.Stop()
		r.restore()
		r.carry("", "endpoints.#", "2")
		r.Start()
		r.expectList("/v1/webhooks?tenant_id=globex", "id", `["`+ofApplication+`"]`)
		if got := r.Call("GET", "/v1/webhooks?tenant_id=acme", "").Get(`items.#(uid=="main")#.id`).Raw; got != `["`+replacement+`"]` {
			t.Errorf("%s have the uid, want only %s", got, replacement)
		}
	})
}

func TestARepeatedCarryOverAddsTheDeliveriesOfSkippedEndpoints(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		r := newRestoration(t, dsn)
		r.backUp()
		endpoint := r.pausedEndpoint("acme", `,"ordering":"sequence"`)
		r.publish("acme", "first", "canceled", "second")
		r.Call("POST", "/v1/deliveries/cancel", `{"ids":["canceled"]}`)
		r.Stop()
		r.restore()
		const counts = "[events,pending_deliveries]"
		r.carry("--skip endpoints", counts, "[3,0]")
		r.carry("--dry-run", counts, "[0,2]")
		r.carry("", counts, "[0,2]")
		r.carry("", counts, "[0,0]")
		r.Start()
		r.Call("PATCH", "/v1/webhooks/"+endpoint, `{"paused":false}`)
		resume(t, r.Node)
		r.expectSent(0, "first", "second")
	})
}
