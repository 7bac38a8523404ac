package mcpevents

import (
	"encoding/json"
	"fmt"
	"strconv"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
)

const (
	eventType = "order.paid"

	// The envelope of other sentinels would overwrite subject, and add summary.
	eventData = `{"subject":"Your order <A-17> für 5 €","lines":[{"price":4.5,"note":null}]}`

	// Each agent subscribes to both subjects, and every event matches both.
	oneOrder  = "order:A-17"
	allOrders = "order:*"
)

func TestRealClients(t *testing.T) {
	testkit.Program(t, "node")
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		node := nodetest.New(t, dsn)
		node.Args = append(node.Args, "--gh-command", "off")
		node.Start()
		node.Call("PUT", "/v1/event-types/"+eventType, `{"description":"An order was paid.","schema":{"type":"object","required":["lines"]}}`)
		node.Call("PUT", "/v1/event-types/order.shipped", `{}`) // both clients must accept a type without a schema

		// The agents take each step together, so that they share the waits and the restart.
		agents := startAgents(t, node)
		each := func(step func(*testing.T, *agent)) {
			for _, a := range agents {
				step(t, a)
			}
		}
		each(list)
		each(getErrors)
		each(subscribe)
		each(replaceSecrets)
		each(leaveEventPending)
		node.Kill()
		each(seeOutage)
		node.Start()
		each(receivePendingEvent)
		each(shortenLifetime)
		each(expireAndResume)
		each(unsubscribe)
		each(loseAccess)
	})
}

func list(t *testing.T, a *agent) {
	types := a.do(t, "list", nil).Get("events")
	a.expect(t, "listed types", types.Get("#.name").Raw, `["order.paid","order.shipped"]`)
	a.expect(t, "description", types.Get("0.description").Str, "An order was paid.")
	a.expect(t, "required fields", types.Get("0.payloadSchema.required").Raw, `["lines"]`)
}

func getErrors(t *testing.T, a *agent) {
	refusal := a.try(t, "subscribe", object{"name": eventType, "arguments": object{"color": "red"}}).Get("error")
	a.expect(t, "message for an unknown argument", refusal.Get("message").Str, `unknown argument "color"; this event type takes subject and identity`)
	a.expect(t, "code for an unknown argument", refusal.Get("code").Raw, "-32602")

	a.do(t, "accept", object{"accepting": false})
	refusal = a.try(t, "subscribe", object{"name": eventType, "arguments": object{}}).Get("error")
	a.expect(t, "code for a failed challenge", refusal.Get("code").Raw, "-32027")
	a.expect(t, "reason for a failed challenge", refusal.Get("data.reason").Str, "http_5xx")
	a.do(t, "accept", object{"accepting": true})
}

func subscribe(t *testing.T, a *agent) {
	a.ids = map[string]string{}
	for _, subject := range []string{oneOrder, allOrders} {
		a.ids[subject] = a.do(t, "subscribe", object{"name": eventType, "arguments": object{"subject": subject}}).Str
		a.expect(t, "status of a new subscription", a.status(subject), "active")
	}
	a.deliver(t, oneOrder, allOrders)
}

func replaceSecrets(t *testing.T, a *agent) {
	renewed := a.do(t, "replaceSecrets", nil).Map()
	for subject, id := range a.ids {
		a.expect(t, "ID after a new secret", renewed[subject].Str, id)
	}
	a.deliver(t, oneOrder, allOrders) // the clients now accept only the new secrets
}

func leaveEventPending(t *testing.T, a *agent) {
	a.do(t, "accept", object{"accepting": false})
	a.pending = a.publish(t, 2)
}

func seeOutage(t *testing.T, a *agent) {
	a.expect(t, "code while Surehook is down", a.try(t, "list", nil).Get("error.code").Raw, "-32603")
	a.do(t, "accept", object{"accepting": true})
}

func receivePendingEvent(t *testing.T, a *agent) {
	a.receive(t, a.pending, oneOrder, allOrders)
}

func shortenLifetime(t *testing.T, a *agent) {
	renewed := a.do(t, "renew", object{"subject": oneOrder, "ttlMs": 1000})
	a.expect(t, "ID after a restart", renewed.Get("id").Str, a.ids[oneOrder])
	if !renewed.Get("deliveryStatus.active").IsBool() {
		t.Fatalf("%s: a renewal returned %s, want a deliveryStatus", a.tenant, renewed.Raw)
	}
}

func expireAndResume(t *testing.T, a *agent) {
	testkit.WaitFor(t, patience, a.tenant+": the subscription to expire", func() bool { return a.status(oneOrder) == "expired" })
	a.deliver(t, allOrders)

	resumed := a.do(t, "renew", object{"subject": oneOrder})
	a.expect(t, "ID after expiry", resumed.Get("id").Str, a.ids[oneOrder])
	a.deliver(t, oneOrder, allOrders)
}

func unsubscribe(t *testing.T, a *agent) {
	a.do(t, "unsubscribe", object{"subject": oneOrder})
	a.deliver(t, allOrders)
}

func loseAccess(t *testing.T, a *agent) {
	a.revoke()
	a.publish(t, 0)
	a.await(t, allOrders, "error.code==-32024") // no renewal is due, so only terminated can bring it
}

// status returns the status of a subscription's sentinel.
func (a *agent) status(subject string) string {
	return a.node.Call("GET", "/sentinels", "").Get(fmt.Sprintf("sentinels.#(subscription.id==%q).status", a.ids[subject])).Str
}

// publish returns the ID of a new event, which must have the given number of deliveries.
func (a *agent) publish(t *testing.T, deliveries int) string {
	t.Helper()
	event := object{"type": eventType, "tenant_id": a.tenant, "subjects": []string{oneOrder}, "data": json.RawMessage(eventData)}
	receipt := a.node.Call("POST", "/v1/events", encode(t, event))
	a.expect(t, "deliveries of an event", receipt.Get("deliveries").Raw, strconv.Itoa(deliveries))
	return receipt.Get("id").Str
}

// receive waits until the subscriptions to the subjects have got an event.
func (a *agent) receive(t *testing.T, id string, subjects ...string) {
	t.Helper()
	for _, subject := range subjects {
		event := a.await(t, subject, fmt.Sprintf("eventId==%q", id))
		a.expect(t, "name of an event", event.Get("name").Str, eventType)
		a.expect(t, "data of an event", event.Get("data").Raw, eventData)
	}
}

// deliver publishes an event that must reach the subscriptions to the subjects, and no other.
func (a *agent) deliver(t *testing.T, subjects ...string) {
	t.Helper()
	a.receive(t, a.publish(t, len(subjects)), subjects...)
}
