package destinations

import (
	"net/http"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit/motoserver"
)

func testEventBridge(t *testing.T, moto *motoserver.Server) {
	a := admin(t, startNode(t, ""))
	credentials := fullAccess(t, moto)
	bus := moto.NewBus(t)
	to := busTarget(moto, bus)

	for source, settings := range map[string]object{
		"surehook":         {},
		"com.example.shop": {"source": "com.example.shop", "event_bus": bus.ARN},
	} {
		ep := a.tenant(source).create(to.input(credentials.with(settings)))
		id := a.publish(object{"tenant_id": source, "data": object{"note": "Zoë <&>"}})
		ep.awaitDelivered(1)
		event := gjson.Parse(exactly(t, 1, to.received(t))[0].Body)
		equal(t, "source", event.Get("source").Str, source)
		equal(t, "detail-type", event.Get("detail-type").Str, "order.paid")
		equal(t, "type", event.Get("detail.type").Str, "order.paid")
		equal(t, "data", event.Get("detail.data.note").Str, "Zoë <&>")
		equal(t, "resource", event.Get("resources.0").Str, "webhook-id="+id)
	}

	// Moto accepts an array, and AWS does not.
	ep := a.tenant("arrays").create(to.input(credentials).with(object{"envelope": "payload"}))
	a.publish(object{"tenant_id": "arrays", "data": []int{1, 2}})
	ep.expectDeadLetter("message_rejected", "not a JSON object")
	exactly(t, 0, to.received(t))
}

func testBusCheck(t *testing.T, moto *motoserver.Server) {
	a := admin(t, startNode(t, ""))
	to := busTarget(moto, moto.NewBus(t))
	credentials := fullAccess(t, moto)
	equal(t, "warning", a.create(to.input(credentials)).testSucceeds(), "")

	putOnly := keys(moto.NewUser(t, motoserver.Allow("events:PutEvents")))
	contains(t, a.create(to.input(putOnly)).testSucceeds(), "could not check", "allow events:DescribeEventBus")
	exactly(t, 2, to.received(t))

	// Unlike AWS, moto fails PutEvents for a missing bus. These keys may not call it, so
	// only the check can find that the bus is missing.
	describeOnly := keys(moto.NewUser(t, motoserver.Allow("events:DescribeEventBus")))
	missing := a.create(to.input(describeOnly.with(object{"event_bus": "missing"})))
	missing.testFails("status_4xx", "ResourceNotFoundException", "check event_bus")
}

func testSvixEditsKeepTheHold(t *testing.T, moto *motoserver.Server) {
	a := admin(t, startNode(t, ""))
	credentials := fullAccess(t, moto)
	app := a.call(http.MethodPost, "/api/v1/app", object{"name": "Acme"}).Get("id").Str
	for _, profile := range []string{"standard", "svix"} {
		first, second := queueTarget(moto.NewQueue(t)), queueTarget(moto.NewQueue(t))
		ep := a.create(first.input(credentials).with(object{"tenant_id": app, "profile": profile}))
		path := "/api/v1/app/" + app + "/endpoint/" + ep.id
		expectHold := func(method string, body object) {
			t.Helper()
			a.call(method, path, body)
			equal(t, profile+": the reason after "+method, a.get(ep.path).Get("disabled_reason").Str, "url_changed")
		}
		expectHold(http.MethodPatch, object{"url": second.url})
		a.publish(object{"tenant_id": app, "data": object{}})
		expectHold(http.MethodPut, object{"url": second.url, "description": "edited"})
		expectHold(http.MethodPut, object{"url": second.url, "disabled": false})
		exactly(t, 0, second.received(t))
		a.call(http.MethodPatch, path, object{"disabled": false})
		ep.awaitDelivered(1)
		expectHold(http.MethodPut, object{"url": first.url})
	}
}
