package apidoc

import (
	"slices"
	"strings"
	"testing"
)

func TestEveryInternalMarkArchivesItsType(t *testing.T) {
	const openAPI = "openapi: 3.1.0\ncomponents: {item: {post: {}}, operation: {}, body: {content: {application/json: {schema: {}}}}, schema: {}}\n"
	const asyncAPI2 = "asyncapi: 2.6.0\ncomponents: {messages: {m: {payload: {}}}, channel: {subscribe: {message: {$ref: '#/components/messages/m'}}}}\n"
	const asyncAPI3 = "asyncapi: 3.0.0\nchannels: {c: {messages: {m: {payload: {}}}}}\ncomponents: {send: {action: send, channel: {$ref: '#/channels/c'}}}\n"
	for name, document := range map[string]string{
		"webhook reference":     openAPI + "webhooks: {a: {$ref: '#/components/item', x-internal: true}}",
		"operation reference":   openAPI + "webhooks: {a: {post: {$ref: '#/components/operation', x-internal: true}}}",
		"public operation":      openAPI + "webhooks: {a: {x-internal: true, post: {x-internal: false}}}",
		"body reference":        openAPI + "webhooks: {a: {post: {requestBody: {$ref: '#/components/body', x-internal: true}}}}",
		"schema reference":      openAPI + "webhooks: {a: {post: {requestBody: {content: {application/json: {schema: {$ref: '#/components/schema', x-internal: true}}}}}}}",
		"text":                  openAPI + "webhooks: {a: {post: {x-internal: 'true'}}}",
		"tag":                   openAPI + "tags: [{name: Ops, x-internal: true}]\nwebhooks: {a: {post: {tags: [Ops]}}}",
		"document":              openAPI + "info: {x-internal: true}\nwebhooks: {a: {post: {}}}",
		"second channel":        asyncAPI2 + "channels: {a: {$ref: '#/components/channel'}, b: {$ref: '#/components/channel', x-internal: true}}",
		"message reference":     asyncAPI2 + "channels: {a: {subscribe: {message: {oneOf: [{$ref: '#/components/messages/m', x-internal: true}]}}}}",
		"trait":                 asyncAPI2 + "channels: {a: {subscribe: {traits: [{x-internal: true}], message: {$ref: '#/components/messages/m'}}}}",
		"payload with a format": "asyncapi: 3.0.0\nchannels: {c: {messages: {m: {payload: {x-internal: true, schema: {}}}}}}",
		"part of the schema":    openAPI + "webhooks: {a: {post: {requestBody: {content: {application/json: {schema: {allOf: [x-internal: true]}}}}}}}",
		"second operation":      asyncAPI3 + "operations: {a: {$ref: '#/components/send'}, b: {$ref: '#/components/send', x-internal: true}}",
	} {
		if types := mustRead(t, document, Options{}).Types; len(types) != 1 || !types[0].Archived {
			t.Errorf("%s: got %+v, want one archived type", name, types)
		}
	}
	if mustRead(t, openAPI+"webhooks: {a: {post: {x-internal: false}}}", Options{}).Types[0].Archived {
		t.Error("x-internal: false archives a type")
	}
}

func TestFeatureFlagsBesideAReferenceAreRead(t *testing.T) {
	const document = "openapi: 3.1.0\ncomponents: {item: {post: {}}}\nwebhooks: {a: {$ref: '#/components/item', x-svix-feature-flags: [beta]}}"
	if got := mustRead(t, document, Options{}).Types[0].FeatureFlags; !slices.Equal(got, []string{"beta"}) {
		t.Errorf("flags = %q", got)
	}
}

func TestTheDataOfAnInternalBranchStaysInternal(t *testing.T) {
	for _, keyword := range []string{"oneOf", "allOf"} {
		document := withBody("3.1.0", `{schema: {`+keyword+`: [{properties: {data: {properties: {shown: {}}}}}, $ref: '#/components/schemas/B']}}`,
			`{B: {x-internal: true, allOf: [properties: {data: {properties: {secret: {}}}}]}}`)
		shown := string(Redact(mustRead(t, document, Options{DataPath: new("/data")}).Types[0].Schema).Schema)
		if strings.Contains(shown, "secret") || !strings.Contains(shown, "shown") {
			t.Errorf("%s: readers see %s", keyword, shown)
		}
	}
}

func TestAnInternalExampleIsLeftOut(t *testing.T) {
	got := mustRead(t, withBody("3.1.0", `{schema: {}, examples: {a: {x-internal: true, value: 1}, b: {value: 2}}}`, "{}"), Options{}).Types[0]
	wantText(t, got.Example, "2")
	if len(got.Examples) > 0 {
		t.Errorf("further examples: %s", got.Examples)
	}
}

func TestAnImportDoesNotRequireWriteOnlyFields(t *testing.T) {
	document := withBody("3.0.3", `{schema: {allOf: [$ref: '#/components/schemas/Card', {required: [number, cvv]}]}}`,
		`{Card: {properties: {number: {type: string}, cvv: {type: string, writeOnly: true}}}}`)
	wantValidation(t, mustRead(t, document, Options{}).Types[0].Schema, map[string]bool{`{"number":"1"}`: true, `{"number":"1","cvv":"2"}`: true, `{"cvv":"2"}`: false})
}
