package apidoc

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

var enveloped = Delivery{
	Title: "Shop", Headers: []Header{{Name: "webhook-id", Required: true}},
	Envelope:        []byte(`{"type":"object","required":["type","data"],"properties":{"type":{"type":"string"},"data":{}}}`),
	EnvelopeExample: []byte(`{"type":"","timestamp":"now","data":{}}`),
	DataPath:        "/data", TypePath: "/type",
}

func mustWrite(t *testing.T, types []EventType, d Delivery) []byte {
	t.Helper()
	document, err := Write(types, d)
	if err != nil {
		t.Fatal(err)
	}
	return document
}

func parsed(t *testing.T, document []byte) *node {
	t.Helper()
	root, err := new(parser).parse(".json", document)
	if err != nil {
		t.Fatal(err)
	}
	return root
}

// generator draws schemas and values from so few parts that definitions often repeat, and
// values are often valid.
type generator struct {
	*rand.Rand
	draft draft
}

func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

type jsonObject = map[string]any

func (g *generator) value(depth int) any {
	switch choice := g.IntN(6); {
	case depth > 0 && choice < 2:
		return jsonObject{pick(g, "a", "$ref"): g.value(depth - 1), pick(g, "b", "c"): g.value(depth - 1)}
	case depth > 0 && choice == 2:
		return []any{g.value(depth - 1), g.value(depth - 1)}[:1+g.IntN(2)]
	}
	return pick[any](g, nil, true, "#/x", 1, json.Number("2.50"))
}

// child is the schema of a part of a value, where references cannot form an endless loop.
func (g *generator) child(depth int) any {
	if g.IntN(2) == 0 {
		return g.schema(depth - 1)
	}
	definitions := "#/" + g.draft.definitionsKeyword()
	ref := jsonObject{"$ref": pick(g, "#", definitions+"/user", definitions+"/a~1b%20c")}
	if g.IntN(4) == 0 {
		ref["type"] = "string" // ignored until 2019-09
	}
	return ref
}

func (g *generator) schema(depth int) jsonObject {
	if depth <= 0 {
		return jsonObject{"type": pick[any](g, "string", "number", "object", []string{"array", "null"})}
	}
	tuple := jsonObject{"items": []any{g.child(depth)}, "additionalItems": g.child(depth)}
	if g.draft == draft2020 {
		tuple = jsonObject{"prefixItems": []any{g.child(depth)}, "items": g.child(depth)}
	}
	bound := jsonObject{"exclusiveMinimum": 1}
	if g.draft == draft4 {
		bound = jsonObject{"minimum": 1, "exclusiveMinimum": true}
	}
	closed := jsonObject{"dependencies": jsonObject{"a": []string{"b"}}}
	if g.draft >= draft2019 {
		closed = jsonObject{"allOf": []any{g.schema(depth - 1)}, "unevaluatedProperties": false}
	}
	return pick(g, tuple, bound, closed, g.schema(0),
		jsonObject{"items": g.child(depth)},
		jsonObject{"properties": jsonObject{"a": g.child(depth), "$ref": g.child(depth)}},
		jsonObject{"properties": jsonObject{"a": g.child(depth)}, "additionalProperties": pick(g, true, false, g.child(depth))},
		jsonObject{"type": []string{"object", "null"}, "oneOf": []any{g.schema(depth - 1), g.schema(depth - 1)}},
		jsonObject{"default": g.value(1), "nullable": true, "x-schema-title": 1, "x-a": g.value(1), "type": "string"},
	)
}

func (g *generator) root() any {
	uri := pick(g, "", "http://json-schema.org/draft-04/schema#", "http://json-schema.org/draft-06/schema", draft7URI,
		"https://json-schema.org/draft/2019-09/schema", "https://json-schema.org/draft/2020-12/schema")
	g.draft = defaultDialect.declared(uri).draft
	if g.IntN(20) == 0 {
		return g.IntN(2) == 0
	}
	root := g.schema(2)
	root[g.draft.definitionsKeyword()] = jsonObject{"user": g.schema(g.IntN(2)), "a/b c": g.schema(g.IntN(2))}
	if uri != "" {
		root["$schema"] = uri
	}
	if g.IntN(4) == 0 {
		root["$id"] = "https://a.example/schema"
	}
	return root
}

func (g *generator) eventType(t *testing.T, name string) EventType {
	e := EventType{
		Name: name, Description: pick(g, "", " <b>a</b>\n"), Group: pick(g, "", "A", "C"), Tags: pick(g, nil, []string{"A", "B"}),
		Deprecated: g.IntN(2) == 0, Validate: pick(g, nil, new(true), new(false)), Requires: pick(g, nil, new("mail:read")),
		FeatureFlags: pick(g, nil, []string{"beta"}), Example: pick(g, nil, encode(t, g.value(2))),
		Examples: pick(g, nil, map[string]json.RawMessage{"default": encode(t, g.value(2)), "b c": encode(t, g.value(2))}),
	}
	if g.IntN(8) > 0 {
		e.Schema = encode(t, g.root())
	}
	return e
}

func TestWrittenDocumentsReadBackAndDescribeTheSameValues(t *testing.T) {
	for seed := range uint64(100) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
			var types []EventType
			for _, name := range []string{"user", "order.paid", "/a:b", "a_b"} {
				types = append(types, g.eventType(t, name))
			}
			d := pick(g, enveloped, Delivery{ContentType: "text/plain"})
			document := mustWrite(t, types, d)
			wantText(t, mustWrite(t, types, d), string(document))
			sorted := encode(t, decode(t, document)) // as after a tool that sorts keys
			for _, input := range [][]byte{document, sorted} {
				wantSameTypes(t, mustRead(t, string(input), Options{}), types)
			}
			for _, e := range types {
				g.compareValidation(t, e, document, d)
			}
		})
	}
}

func wantSameTypes(t *testing.T, result *Result, types []EventType) {
	t.Helper()
	wantWarnings(t, result)
	got := map[string]EventType{}
	want := map[string]EventType{}
	for i, e := range result.Types {
		e.Source = ""
		e.NameFrom = ""
		e.DataPath = ""
		got[e.Name] = e
		want[types[i].Name] = types[i]
	}
	if len(got) != len(types) {
		t.Fatalf("read %d types, want %d", len(got), len(types))
	}
	wantSameValue(t, got, want)
}

func (g *generator) compareValidation(t *testing.T, e EventType, document []byte, d Delivery) {
	if e.Schema == nil {
		return
	}
	content := "/webhooks/" + tokenEscaper.Replace(e.Name) + "/post/requestBody/content"
	mediaType := firstKey(parsed(t, document).get(splitPointer(content)...))
	published := compile(t, document, content+"/"+tokenEscaper.Replace(mediaType)+"/schema")
	stored := compile(t, e.Schema, "")
	for range 30 {
		data := decode(t, encode(t, g.value(3)))
		body := data
		if d.DataPath != "" {
			body = jsonObject{"type": e.Name, "data": data}
		}
		if want, got := stored.Validate(data), published.Validate(body); (want == nil) != (got == nil) {
			t.Fatalf("%s: stored: %v; published: %v\n%s\n%s", encode(t, data), want, got, e.Schema, document)
		}
	}
}

func TestOnlyEqualDefinitionsAreShared(t *testing.T) {
	const schema = `{"title":"%d","items":{"$ref":"#/$defs/team"},"$defs":{"team":{"items":{"$ref":"#/$defs/user"}},
		"user":{"properties":{"team":{"$ref":"#/$defs/team"},"id":{"$ref":"#/$defs/id"}}},"id":{"type":%q}}}`
	var types []EventType
	for i, id := range []string{"string", "integer", "string"} {
		types = append(types, EventType{Name: "t" + strconv.Itoa(i), Schema: fmt.Appendf(nil, schema, i, id)})
	}
	document := mustWrite(t, types, enveloped)
	var got []string
	for name := range parsed(t, document).get("components", "schemas").all() {
		got = append(got, name)
	}
	wantText(t, []byte(strings.Join(got, " ")), "t0 team user id t1 team_2 user_2 id_2 t2")
	if bytes.Contains(document, []byte(`"patch"`)) {
		t.Errorf("a plain schema needs a patch: %s", document)
	}
}

func TestPublishedSchemasSuitLintersAndGenerators(t *testing.T) {
	const always = `"if":{"x-surehook-always":true},"then":`
	for stored, want := range map[string]string{
		`{"type":"object"}`: `{"type":"object","additionalProperties":true}`,
		`{"default":1,"tsType":"a","examples":[{"$ref":"a"}],"discriminator":{}}`: `{"x-schema-default":1,"x-schema-tsType":"a"}`,
		`{"prefixItems":[{}]}`:                            `{` + always + `{"prefixItems":[{}]}}`,
		`{"prefixItems":[{}],"minItems":1,"items":false}`: `{"prefixItems":[{}],"minItems":1,"items":false}`,
		`{"items":{"$ref":"#"}}`:                          `{` + always + `{"items":{"$ref":"#/components/schemas/a"}}}`,
		`{"$ref":"#"}`:                                    `{}`,
		`{"properties":{"a":true},"additionalProperties":{"type":"null"}}`: `{"properties":{"a":true},` + always +
			`{"additionalProperties":{"type":"null"},"properties":{"a":{}}},"additionalProperties":true}`,
	} {
		types := []EventType{{Name: "a", Schema: []byte(stored)}}
		document := mustWrite(t, types, enveloped)
		wantText(t, parsed(t, document).get("components", "schemas", "a").json(), want)
		wantSameTypes(t, mustRead(t, string(document), Options{}), types)
	}
}

func TestExamplesAreWholeBodies(t *testing.T) {
	document := mustWrite(t, []EventType{{Name: "a", Example: []byte(`{"id":1}`)}}, enveloped)
	media := parsed(t, document).get("webhooks", "a", "post", "requestBody", "content", "application/json")
	wantText(t, media.get("examples", "default", "value").json(), `{"type":"a","timestamp":"now","data":{"id":1}}`)
	wantText(t, media.get("schema", "properties", "type").json(), `{"type":"string","const":"a"}`)
}

func TestEditsOfAWrittenDocumentAreKept(t *testing.T) {
	types := []EventType{{Name: "a", Schema: []byte(`{` + draft7Member + `,"$id":"urn:a","items":[{"maximum":5}]}`)}, {Name: "b"}}
	edited := strings.NewReplacer(`"maximum":5`, `"maximum":6`, `"data":{}}`, `"data":{"type":"null"}}`).Replace(string(mustWrite(t, types, enveloped)))
	result := mustRead(t, edited, Options{})
	wantText(t, result.Types[0].Schema, `{"prefixItems":[{"maximum":6}]}`)
	wantText(t, result.Types[1].Schema, `{"type":"null"}`)
	wantWarnings(t, result, "edited after it was exported")
}
