package apidoc

import (
	"fmt"
	"strings"
	"testing"
)

// withWebhooks returns a document whose webhooks all have the schema Event.
func withWebhooks(event string, keys ...string) string {
	document := "openapi: 3.1.0\ncomponents: {schemas: {Event: " + event + "}}\nwebhooks:\n"
	for _, key := range keys {
		document += fmt.Sprintf("  %s: {post: {requestBody: {content: {application/json: {schema: {$ref: '#/components/schemas/Event'}}}}}}\n", key)
	}
	return document
}

func TestANameThatContradictsTheBodyGivesAWarning(t *testing.T) {
	document := withWebhooks(`{properties: {webhook_type: {const: refund.failed}}}`, "refund_provider_failure")
	wantWarnings(t, mustRead(t, document, Options{}), "refund_provider_failure (refund.failed); correct the document, or set --name-from /webhook_type")
	wantWarnings(t, mustRead(t, document, Options{NameFrom: "key"}))
	wantWarnings(t, mustRead(t, withWebhooks(`{properties: {type: {const: notification}}}`, "a", "b"), Options{}))
	wantWarnings(t, mustRead(t, withWebhooks(`{properties: {type: {enum: [card, bank]}}}`, "payment.made"), Options{}))
	wantWarnings(t, mustRead(t, withWebhooks(`{properties: {type: {enum: [a.b, a.c]}}}`, "a.b", "a.c"), Options{Prefix: "x."}))
}

func TestAnEnumOfNamesGivesATypeForEach(t *testing.T) {
	const event = `{properties: {type: {enum: [card.created, card.deleted]}}, examples: [{type: card.deleted, n: 1}, {type: card.created, n: 2}]}`
	for _, keys := range [][]string{{"card"}, {"CardCreated", "CardDeleted"}} {
		result := mustRead(t, withWebhooks(event, keys...), Options{NameFrom: "/type"})
		wantNames(t, result, "card.created", "card.deleted")
		wantText(t, result.Types[0].Example, `{"type":"card.created","n":2}`)
		wantText(t, result.Types[1].Example, `{"type":"card.deleted","n":1}`)
	}
}

func TestASharedExampleGetsEachTypesName(t *testing.T) {
	const event = `{properties: {type: {enum: [card.created, card.deleted]}}, example: {type: card.created, n: 1}}`
	result := mustRead(t, withWebhooks(event, "card.created", "card.deleted"), Options{Prefix: "x."})
	wantText(t, result.Types[0].Example, `{"type":"card.created","n":1}`)
	wantText(t, result.Types[1].Example, `{"type":"card.deleted","n":1}`)
}

func TestAnExampleInAMissingFileIsLeftOut(t *testing.T) {
	result := mustRead(t, withBody("3.1.0", `{schema: {type: object}, example: {$ref: gone.json}}`, "{}"), Options{})
	wantWarnings(t, result, "the example is left out")
	wantText(t, result.Types[0].Example, "")
}

func TestASharedEnumDoesNotShowAnInternalType(t *testing.T) {
	const event = `{properties: {type: {enum: [card.created, card.secret], example: card.secret}}, example: {type: card.secret}}`
	document := strings.Replace(withWebhooks(event, "card.created", "card.secret"), "card.secret: {", "card.secret: {x-internal: true, ", 1)
	public := mustRead(t, document, Options{}).Types[0]
	wantValidation(t, public.Schema, map[string]bool{`{"type":"card.created"}`: true, `{"type":"card.secret"}`: true, `{"type":"x"}`: false})
	r := Redact(public.Schema)
	wantText(t, r.Schema, `{"properties":{"type":{"anyOf":[{"enum":["card.created"]}]}}}`)
	wantText(t, r.Example(public.Example), `{"type":"card.created"}`)
}
