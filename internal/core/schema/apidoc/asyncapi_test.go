package apidoc

import (
	"encoding/json"
	"testing"
)

const asyncAPI2 = `asyncapi: 2.6.0
channels:
  user/{id}/created:
    subscribe:
      summary: A user was created.
      tags: [name: Users]
      message:
        payload: {type: object, properties: {pair: {items: [{type: string}]}}}
  orders:
    subscribe:
      message:
        oneOf:
          - $ref: '#/components/messages/Paid'
          - payload: {properties: {event: {const: order.lost}}}
          - {name: order.avro, schemaFormat: 'application/vnd.apache.avro;version=1.9.0', payload: {$ref: order.avsc}}
    publish:
      message: {name: order.cancel, payload: {}}
  archive:
    subscribe:
      message: {$ref: '#/components/messages/Paid'}
components:
  messages:
    Paid:
      description: From the message.
      schemaFormat: application/vnd.oai.openapi;version=3.0.0
      traits: [{description: From the trait., deprecated: true}]
      payload: {type: integer, nullable: true}
      examples: [{payload: 1}, {name: two, payload: 2}, {payload: 3}, {headers: {}}]
`

func TestAsyncAPI2(t *testing.T) {
	result := mustRead(t, asyncAPI2, Options{})
	wantNames(t, result, "user/id/created", "Paid", "order.lost", "order.avro")
	wantWarnings(t, result, "only receives are left out: order.cancel", "several channels have it: orders, archive; for a type on each, set --name-from channel",
		`"application/vnd.apache.avro;version=1.9.0" is not JSON Schema`)
	wantSameValue(t, result.Types[:2], []EventType{{
		Name: "user/id/created", Description: "A user was created.", Group: "Users", Tags: []string{"Users"},
		Schema: []byte(`{"$schema":"http://json-schema.org/draft-07/schema#","type":"object","properties":{"pair":{"items":[{"type":"string"}]}}}`),
		Source: "line 7 at /channels/user~1{id}~1created/subscribe/message", NameFrom: "channel",
	}, {
		Name: "Paid", Description: "From the trait.", Deprecated: true, Schema: []byte(`{"type":["integer","null"]}`),
		Example: []byte("1"), Examples: map[string]json.RawMessage{"two": []byte("2"), "example-3": []byte("3")},
		Source: "line 23 at /components/messages/Paid", NameFrom: "message key",
	}})
	wantNames(t, mustRead(t, asyncAPI2, Options{Received: true}), "user/id/created", "Paid", "order.lost", "order.avro", "order.cancel")
}

const asyncAPI3 = `asyncapi: 3.0.0
channels:
  paid: {address: order.paid, messages: {order: {$ref: '#/components/messages/Order'}}}
  lost: {address: order.lost, messages: {order: {$ref: '#/components/messages/Order'}}}
  users: {messages: {created: {payload: {type: object}}}}
operations:
  onPaid:
    action: receive
    channel: {$ref: '#/channels/paid'}
    messages: [$ref: '#/channels/paid/messages/order']
components:
  tags:
    orders: {name: Orders}
  messages:
    Order:
      description: From the message.
      traits: [{description: From the trait., tags: [$ref: '#/components/tags/orders']}]
      payload:
        schemaFormat: application/schema+yaml;version=draft-04
        schema: {minimum: 1, exclusiveMinimum: true}
`

func TestAsyncAPI3(t *testing.T) {
	result := mustRead(t, asyncAPI3, Options{})
	wantNames(t, result, "Order", "created") // nothing is sent, so the document is a receiver's
	order := result.Types[0]
	wantSameValue(t, []string{order.Description, order.Group}, []string{"From the message.", "Orders"})
	wantText(t, order.Schema, `{"$schema":"http://json-schema.org/draft-04/schema#","minimum":1,"exclusiveMinimum":true}`)
	wantNames(t, mustRead(t, asyncAPI3, Options{NameFrom: "channel"}), "order.paid", "order.lost", "users")
}

func TestOtherAsyncAPIDocuments(t *testing.T) {
	wantNames(t, mustRead(t, "asyncapi: 1.2.0\ntopics: {app.mention: {subscribe: {payload: {}}}}", Options{}), "app.mention")
	wantNames(t, mustRead(t, "asyncapi: 3.0.0\ncomponents: {messages: {Paid: {payload: {}}}}", Options{}), "Paid")
	_, err := Read([]byte("asyncapi: 4.0.0"), Options{})
	wantError(t, err, "line 1 at /asyncapi", "not supported")
	_, err = Read([]byte("asyncapi: 2.0.0\nchannels: {a: {subscribe: {message: {$ref: '#/m'}}}}\nm: {oneOf: [$ref: '#/m']}"), Options{})
	wantError(t, err, "form a loop")
}

func TestAMessageWithSeveralKeysIsReportedOrSplit(t *testing.T) {
	const order = "{$ref: '#/components/messages/Order'}"
	const keys = "order.paid: " + order + ", order.refunded: " + order
	for name, document := range map[string]string{
		"channel": "asyncapi: 3.0.0\nchannels: {orders: {messages: {" + keys + "}}}\ncomponents: {messages: {Order: {payload: {}}}}",
		"operation": "asyncapi: 3.0.0\nchannels: {orders: {messages: {" + keys + "}}}\ncomponents: {messages: {Order: {name: Order, payload: {}}}}\n" +
			"operations: {send: {action: send, channel: {$ref: '#/channels/orders'}, messages: [$ref: '#/channels/orders/messages/order.paid']}}",
		"components": "asyncapi: 2.6.0\ncomponents: {messages: {Order: {payload: {}}, " + keys + "}}\n" +
			"channels: {orders: {subscribe: {message: {oneOf: [$ref: '#/components/messages/order.paid', $ref: '#/components/messages/order.refunded']}}}}",
	} {
		t.Run(name, func(t *testing.T) {
			result := mustRead(t, document, Options{})
			wantNames(t, result, "Order")
			wantWarnings(t, result, "several keys: order.paid, order.refunded; for a type for each, set --name-from key")
			result = mustRead(t, document, Options{NameFrom: "key"})
			wantNames(t, result, "order.paid", "order.refunded")
			wantWarnings(t, result)
		})
	}
}
