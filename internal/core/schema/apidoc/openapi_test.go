package apidoc

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

const shopAPI = `openapi: 3.1.0
webhooks:
  order.paid:
    post:
      operationId: onPaid
      summary: Paid
      description: An order was **paid**.
      tags: [Orders, Money]
      deprecated: true
      x-svix-feature-flag: beta
      requestBody: {$ref: '#/components/requestBodies/Paid'}
  /order {id} refunded:
    $ref: '#/components/pathItems/Refunded'
components:
  pathItems:
    Refunded:
      post:
        summary: Refunded
        x-svix-group-name: Returns
        x-svix-feature-flags: [a, b]
  requestBodies:
    Paid:
      content:
        text/plain: {}
        application/cloudevents+json; charset=utf-8:
          schema: {$ref: '#/components/schemas/Order'}
          examples:
            small: {value: {total: 1.50}}
            large: {$ref: '#/components/examples/Large'}
            text: {value: '{"total": 3}'}
  examples:
    Large: {value: {total: 900, $ref: '#/data'}}
  schemas:
    Order: {type: object, properties: {total: {$ref: '#/components/schemas/Money'}, parent: {$ref: '#/components/schemas/Order'}}}
    Money: {type: number}
    Unused: {$ref: '#/nowhere'}
`

func TestOpenAPI(t *testing.T) {
	result := mustRead(t, shopAPI, Options{Prefix: "shop."})
	wantSameValue(t, result.Types, []EventType{{
		Name: "shop.order.paid", Description: "An order was **paid**.", Group: "Orders", Tags: []string{"Orders", "Money"}, Deprecated: true,
		Schema:       result.Types[0].Schema,
		Example:      []byte(`{"total":1.50}`),
		Examples:     map[string]json.RawMessage{"large": []byte(`{"total":900,"$ref":"#/data"}`), "text": []byte(`{"total":3}`)},
		FeatureFlags: []string{"beta"}, Source: "line 3 at /webhooks/order.paid", NameFrom: "webhook key",
	}, {
		Name: "shop.order_id_refunded", Description: "Refunded", Group: "Returns",
		FeatureFlags: []string{"a", "b"}, Source: "line 12 at /webhooks/~1order {id} refunded", NameFrom: "webhook key",
	}})
	wantText(t, result.Types[0].Schema, `{"type":"object","properties":{"total":{"$ref":"#/$defs/Money"},"parent":{"$ref":"#"}},"$defs":{"Money":{"type":"number"}}}`)
	wantWarnings(t, result, "describes no JSON body")
}

func TestOpenAPI30BecomesJSONSchema(t *testing.T) {
	const id = `{$ref: '#/components/schemas/ID'`
	for in, want := range map[string]string{
		`{type: string, nullable: true, example: a}`:                         `{"type":["string","null"],"examples":["a"]}`,
		`{type: string, enum: [a, a], nullable: true}`:                       `{"type":["string","null"],"enum":["a",null]}`,
		`{type: string, nullable: false, description: }`:                     `{"type":"string"}`,
		`{minimum: 1, exclusiveMinimum: true, exclusiveMaximum: false}`:      `{"exclusiveMinimum":1}`,
		`{description: d, nullable: true, allOf: [` + id + `}]}`:             `{"description":"d","anyOf":[{"allOf":[{"$ref":"#/$defs/ID"}]},{"type":"null"}],"$defs":{"ID":{"type":"string"}}}`,
		id + `, type: object, title: 404}`:                                   `{"$ref":"#/$defs/ID","title":"404","$defs":{"ID":{"type":"string"}}}`,
		`{discriminator: {propertyName: a}, x-a: ` + id + `}, x-b: 1}`:       `{"x-b":1}`,
		`{properties: {nullable: {type: null}, $ref: {const: ` + id + `}}}}`: `{"properties":{"nullable":{"type":"null"},"$ref":{"const":{"$ref":"#/components/schemas/ID"}}}}`,
		`{properties: {$ref: '#/components/schemas'}, required: []}`:         `{"properties":{"ID":{"type":"string"}}}`,
		`{items: {$ref: '#/$defs/A'}, $defs: {A: {type: integer}}}`:          `{"items":{"$ref":"#/$defs/A"},"$defs":{"A":{"type":"integer"}}}`,
	} {
		schema := mustRead(t, withBody("3.0.3", "{schema: "+in+"}", "{ID: {type: string}}"), Options{}).Types[0].Schema
		wantText(t, schema, want)
		compile(t, schema, "")
	}
}

func TestNames(t *testing.T) {
	const hook = `{"openapi":"3.1.0","webhooks":{%q:{"post":{"operationId":"op","requestBody":{"content":{"application/json":
		{"schema":{"title":"A title","allOf":[{"properties":{"type":{"enum":["batch.done"]}}}]}}}}}}}}`
	for _, c := range []struct{ key, from, want, wantFrom string }{
		{"batch_done", "", "batch.done", "constant at /type"},
		{"BatchDoneEvent", "", "batch.done", "constant at /type"},
		{"Batch.Done", "", "Batch.Done", "webhook key"},
		{"newBatch", "", "newBatch", "webhook key"},
		{"/AUTHORISATION", "", "AUTHORISATION", "webhook key"},
		{"batch_done", "key", "batch_done", "webhook key"},
		{"a", "operationId", "op", "operationId"},
		{"a", "title", "A_title", "schema title"},
		{"a", "/type", "batch.done", "constant at /type"},
	} {
		got := mustRead(t, fmt.Sprintf(hook, c.key), Options{NameFrom: c.from}).Types[0]
		if got.Name != c.want || got.NameFrom != c.wantFrom {
			t.Errorf("%+v: got %s from %s", c, got.Name, got.NameFrom)
		}
	}
	for from, want := range map[string]string{"/event": "has no constant at /event", "id": `names cannot come from "id"`, "key": `the name "größe"`} {
		_, err := Read(fmt.Appendf(nil, hook, "größe"), Options{NameFrom: from})
		wantError(t, err, want)
	}
}

func TestDataPath(t *testing.T) {
	document := withBody("3.1.0", `{schema: {allOf: [$ref: '#/components/schemas/Envelope'], oneOf: [
			{properties: {data: {required: [a]}}}, {properties: {data: {required: [b]}}}]},
			examples: {full: {value: {type: t, data: {a: 1}}}, bare: {value: {type: t}}}}`,
		`{Envelope: {required: [type], properties: {type: {type: string}, data: {type: object}}}}`)
	document = strings.ReplaceAll(document, "\t", "    ")
	result := mustRead(t, document, Options{DataPath: new("data")})
	wantValidation(t, result.Types[0].Schema, map[string]bool{`{"a":1}`: true, `{"a":1,"b":2}`: true, `{}`: false, `1`: false})
	wantText(t, result.Types[0].Example, `{"a":1}`)
	wantText(t, []byte(result.Types[0].DataPath), "/data")
	wantWarnings(t, result, `the example has nothing at "/data"`)

	_, err := Read([]byte(document), Options{DataPath: new("/payload")})
	wantError(t, err, `no body has a field at the data path "/payload"`)

	batch := withBody("3.1.0", `{schema: {items: {properties: {data: {type: string}}}}, example: [{data: x}]}`, "{}")
	got := mustRead(t, batch, Options{DataPath: new("/0/data")}).Types[0]
	wantText(t, append(got.Schema, got.Example...), `{"type":"string"}"x"`)
}

func TestOdditiesAreWarnings(t *testing.T) {
	for media, want := range map[string]string{
		`{schema: {type: object}, example: https://a.example/order.json}`:   "the example is a string",
		`{schema: {}, examples: {a: {$ref: '#/gone'}}}`:                     "the example is left out",
		`{schema: {}, examples: {a: {externalValue: 'https://a.example'}}}`: "no file or URL is fetched",
		`{schema: {}, examples: {a: {summary: s}}}`:                         `has no "value"`,
		`{schema: {properties: {a: {required: true}}}}`:                     "/properties/a/required: must be an array",
		`{schema: {x-internal: true}}`:                                      "the type is archived",
		`{schema: {properties: {a: }}}`:                                     "any value is allowed",
		`{schema: {type: string, type: object}}`:                            "the key appears twice",
		`{schema: {$schema: 'http://json-schema.org/draft-03/schema#'}}`:    "not a known draft",
		`{schema: {description: ` + strings.Repeat("é", 65_537) + `}}`:      "cut to 65536 characters",
		`{schema: {examples: [` + strings.Repeat("1,", 30) + `]}}`:          "only the first 21 examples",
	} {
		result := mustRead(t, withBody("3.1.0", media, "{}"), Options{})
		wantWarnings(t, result, want)
		compile(t, result.Types[0].Schema, "")
	}
}

func TestErrorsGiveThePlace(t *testing.T) {
	const ref = `{schema: {$ref: '#/components/schemas/A'}}`
	for document, want := range map[string]string{
		withBody("3.1.0", ref, `{A: {items: {$ref: '#/B'}}}`):                  `line 9 at /components/schemas/A/items/$ref: cannot follow the reference "#/B"`,
		withBody("3.1.0", ref, `{A: {$ref: 'b.yaml'}}`):                        "no file or URL is fetched",
		withBody("3.1.0", ref, `{A: {$ref: '#/components/schemas/A'}}`):        "the references form a loop",
		withBody("3.1.0", ref, `{A: {items: {$ref: '#'}}}`):                    "refers to this whole document",
		withBody("3.1.0", ref, `{A: {type: text}}`):                            `/components/schemas/A/type: "text" is not a type`,
		withBody("3.1.0", ref, `{A: {minimum: low}}`):                          "/A/minimum: must be a number, not a string",
		withBody("3.1.0", ref, `{A: {allOf: {}}}`):                             "/A/allOf: must be an array",
		withBody("3.1.0", ref, "\n    A:\n      $ref: #/components/schemas/B"): "put a reference that starts with # in quotes",
		"openapi: 3.1.0\nwebhooks:\n  a b: {post: {}}\n  a_b: {post: {}}":      `line 4 at /webhooks/a_b: the name "a_b" is also given to line 3 at /webhooks/a b`,
		"openapi: 3.1.0\nwebhooks:\n  a: {post: {}}\n  a: {post: {}}":          "line 4 at /webhooks/a: an earlier webhook has the same key",
		"openapi: 3.1.0\nwebhooks:\n  a: {post: {x-svix-feature-flags: [{}]}}": "a feature flag must be a string",
		"openapi: 3.1.0\nwebhooks: [a]":                                        "line 2 at /webhooks: must be an object",
		"openapi: 3.1.0\npaths: {}":                                            "describes no event types",
		"swagger: '2.0'":                                                       "convert the document to OpenAPI 3",
		"a: 1":                                                                 "not OpenAPI, AsyncAPI, a JSON Schema",
	} {
		_, err := Read([]byte(document), Options{})
		wantError(t, err, want)
	}
}

// manyWebhooks returns a document whose webhooks share a schema with a description of some length.
func manyWebhooks(count, length int) []byte {
	var hooks []string
	for i := range count {
		hooks = append(hooks, fmt.Sprintf(`"t%d":{"$ref":"#/item"}`, i))
	}
	return fmt.Appendf(nil, `{"openapi":"3.1.0","webhooks":{%s},"item":{"post":{"requestBody":{"content":{"*/*":{"schema":{"$comment":"%s"}}}}}}}`,
		strings.Join(hooks, ","), strings.Repeat("x", length))
}

func TestLimitsOfTheResult(t *testing.T) {
	for want, document := range map[string][]byte{
		"limited to 5000 event types":            manyWebhooks(maxTypes+1, 0),
		"/webhooks/t0: the schema with its":      manyWebhooks(1, maxSchemaBytes),
		"references is larger than the limit of": manyWebhooks(1, 2*maxSchemaBytes),
		"limit of 64 MiB":                        manyWebhooks(70, 1<<20),
	} {
		_, err := Read(document, Options{})
		wantError(t, err, want)
	}
}
