package apidoc

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/surehook/surehook/internal/core/schema/validator"
)

var draftURIs = []string{
	"http://json-schema.org/draft-04/schema#", "http://json-schema.org/draft-06/schema#", draft7URI,
	"https://json-schema.org/draft/2019-09/schema", "https://json-schema.org/draft/2020-12/schema",
}

// schemaGenerator mixes the keywords of all drafts. The validator refuses some of its schemas.
type schemaGenerator struct{ *rand.Rand }

func (g schemaGenerator) pick(words string) string {
	choices := strings.Fields(words)
	return choices[g.IntN(len(choices))]
}

func (g schemaGenerator) draft() string { return draftURIs[g.IntN(len(draftURIs))] }

// reference stands only below a property or an item, so that it never forms a loop on one value.
func (g schemaGenerator) reference() map[string]any {
	schema := g.schema(0)
	switch keyword := g.pick("$ref $ref $ref $dynamicRef $recursiveRef"); keyword {
	case "$recursiveRef":
		schema[keyword] = "#"
	case "$dynamicRef":
		schema[keyword] = g.pick("#name #name urn:inner#name #")
	default:
		schema[keyword] = g.pick("# #/definitions/leaf #/definitions/leaf #name urn:inner urn:inner#/definitions/leaf")
	}
	return schema
}

func (g schemaGenerator) schema(depth int) map[string]any {
	schema := map[string]any{}
	for range 1 + g.IntN(2) {
		switch choice := g.IntN(4); {
		case depth > 0 && choice > 0:
			g.addApplicator(schema, depth-1)
		default:
			g.addAssertion(schema)
		}
	}
	return schema
}

func (g schemaGenerator) addAssertion(schema map[string]any) {
	values := map[string]any{
		"type": g.pick("object array string integer"), "const": 1, "enum": []any{1, "s", nil}, "format": "email", "nullable": true,
		"minimum": 1, "required": []any{"a"}, "minContains": 2, "dependentRequired": map[string]any{"a": []any{"b"}},
		"dependencies": map[string]any{"b": []any{"a"}}, "$schema": g.draft(), "discriminator": map[string]any{"propertyName": "a"},
	}
	keyword := g.pick("type type const enum format nullable minimum required minContains dependentRequired dependencies $schema discriminator")
	schema[keyword] = values[keyword]
	if keyword == "minimum" && g.IntN(4) == 0 {
		schema["exclusiveMinimum"] = []any{true, false, 1}[g.IntN(3)]
	}
}

func (g schemaGenerator) addApplicator(schema map[string]any, depth int) {
	child := g.schema(depth)
	if g.IntN(2) == 0 {
		child = g.reference()
	}
	switch g.IntN(7) {
	case 0:
		schema[g.pick("allOf anyOf oneOf")] = []any{g.schema(depth), g.schema(depth)}
	case 1:
		schema[g.pick("not if then else")] = g.schema(depth)
	case 2:
		schema[g.pick("dependencies dependentSchemas")] = map[string]any{"a": g.schema(depth)}
	case 3:
		schema[g.pick("items prefixItems")] = []any{child}
	case 4:
		schema["properties"] = map[string]any{"a": child}
	default:
		schema[g.pick("items additionalItems contains contains unevaluatedItems unevaluatedItems additionalProperties unevaluatedProperties propertyNames")] = child
	}
}

// resource returns a schema with a draft, and with the targets of references.
func (g schemaGenerator) resource() map[string]any {
	schema := g.schema(2)
	uri := g.draft()
	schema["$schema"] = uri
	named := g.schema(1)
	switch draftOf(uri) {
	case draft4:
		named["id"] = "#name"
		named["$id"] = "urn:ignored"
	case draft6, draft7:
		named["$id"] = "#name"
	case draft2019:
		named["$anchor"] = "name"
		schema["$recursiveAnchor"] = g.IntN(3) > 0
	default:
		named[g.pick("$anchor $dynamicAnchor $dynamicAnchor")] = "name"
	}
	schema["definitions"] = map[string]any{"leaf": g.schema(1), "named": named}
	return schema
}

func (g schemaGenerator) document() map[string]any {
	root := g.resource()
	inner := g.resource()
	inner["id"] = "urn:inner"
	inner["$id"] = "urn:inner"
	root["definitions"].(map[string]any)["inner"] = inner
	if g.IntN(3) == 0 {
		root["$ref"] = g.pick("urn:inner #/definitions/inner/definitions/leaf #/definitions/leaf")
	}
	return root
}

func (g schemaGenerator) value(depth int) string {
	if depth == 0 {
		return g.pick(`null 0 1 2 "s" "a@example.com" {} []`)
	}
	form := g.pick(`X [X] [X,Y] {"a":X} {"b":X} {"a":X,"b":Y}`)
	return strings.NewReplacer("X", g.value(g.IntN(depth)), "Y", g.value(depth-1)).Replace(form)
}

// compileNormalized compiles the normalized form as 2020-12, with the formats that are enforced.
func compileNormalized(t *testing.T, stored []byte) (*jsonschema.Schema, []byte) {
	t.Helper()
	f, root, err := parseStored(stored)
	if err != nil {
		t.Fatal(err)
	}
	b, err := f.bundleLatest(root)
	normalized := Normalize(stored)
	if err != nil || !normalized.Exact {
		t.Fatalf("%v, exact: %t in %s", err, normalized.Exact, stored)
	}
	for _, d := range b.definitions {
		eachSchema(d.schema, func(s *node) {
			if !normalized.EnforcesFormat(s) {
				s.take("format")
			}
		})
	}
	text := b.assemble().json()
	c := jsonschema.NewCompiler()
	c.AssertFormat()
	if err := c.AddResource("urn:normalized", decode(t, text)); err != nil {
		t.Fatal(err)
	}
	return c.MustCompile("urn:normalized"), text
}

func TestTheNormalizedFormAcceptsWhatTheValidatorAccepts(t *testing.T) {
	const seeds = 600
	compiled := 0
	for seed := range uint64(seeds) {
		g := schemaGenerator{rand.New(rand.NewPCG(seed, 0))}
		stored := encode(t, g.document())
		original, err := validator.Compile(decode(t, stored))
		if err != nil {
			continue
		}
		compiled++
		normalized, text := compileNormalized(t, stored)
		for range 60 {
			value := g.value(3)
			violations, err := original.Validate(t.Context(), []byte(value), &validator.Budget{})
			if err != nil {
				t.Fatal(err)
			}
			if valid := normalized.Validate(decode(t, []byte(value))) == nil; valid != (len(violations) == 0) {
				t.Fatalf("seed %d: the normalized form says %t for %s\n%s\n%s", seed, valid, value, stored, text)
			}
		}
	}
	if compiled < seeds/3 {
		t.Errorf("only %d schemas compiled", compiled)
	}
}

func TestADynamicReferenceFollowsEachPath(t *testing.T) {
	const list = `{"$id":"%[1]s","$ref":"list","$defs":{"item":{"$dynamicAnchor":"item","type":"%[1]s"}}}`
	_, text := compileNormalized(t, fmt.Appendf(nil, `{"$id":"https://a.test/","properties":{"a":%s,"b":%s},
		"$defs":{"list":{"$id":"list","items":{"$dynamicRef":"#item"},"$defs":{"item":{"$dynamicAnchor":"item"}}}}}`,
		fmt.Sprintf(list, "string"), fmt.Sprintf(list, "integer")))
	wantValidation(t, text, map[string]bool{`{"a":["s"],"b":[1]}`: true, `{"a":[1]}`: false, `{"b":["s"]}`: false})
}

func TestAnnotationsSurviveNormalization(t *testing.T) {
	_, text := compileNormalized(t, []byte(`{"$schema":"`+draftURIs[0]+`","definitions":{"a":{"deprecated":true}},
		"items":{"$ref":"#/definitions/a","type":"string","x-internal":true,"writeOnly":true}}`))
	wantText(t, text, `{"items":{"$ref":"#/$defs/a","x-internal":true,"writeOnly":true},"$defs":{"a":{"deprecated":true}}}`)
}

func TestUnreadablePartsAreMarked(t *testing.T) {
	for _, part := range []string{`{"type":"int"}`, `{"$ref":"#/absent"}`, `{"$ref":"#/properties/a"}`, `7`} {
		n := Normalize([]byte(`{"properties":{"a":` + part + `,"b":{"type":"string"}}}`))
		if n.Exact || !n.Incomplete(n.At("/properties/a")) || n.At("/properties/b").JSON() != `{"type":"string"}` {
			t.Errorf("%s: exact: %t, %s", part, n.Exact, n.Root.JSON())
		}
	}
	for _, schema := range []string{``, `{`, `{"$ref":"#"}`, `{"$ref":"#a","$defs":{"a":{"$anchor":"a"}},"x-b":{"$anchor":"a"}}`} {
		if Normalize([]byte(schema)).Exact {
			t.Errorf("%s is exact", schema)
		}
	}
}

func TestReferencesIntoEachOtherAreNotCopied(t *testing.T) {
	const depth = 50
	var references []string
	for i := range depth {
		references = append(references, `{"$ref":"#`+strings.Repeat("/items", i+1)+`"}`)
	}
	innermost := `{"description":` + strconv.Quote(strings.Repeat("x", maxSchemaBytes/8)) + `}`
	schema := `{"anyOf":[` + strings.Join(references, ",") + `],"items":` + strings.Repeat(`{"items":`, depth) + innermost + strings.Repeat("}", depth+1)
	if !Normalize([]byte(schema)).Exact {
		t.Error("the schema outgrew the limit")
	}
}

func TestOnlyConstAppliesBesideAReferenceInDraft7(t *testing.T) {
	stored := []byte(`{"$schema":"` + draft7URI + `","$ref":"#/definitions/a","const":1,"type":"string","definitions":{"a":{}}}`)
	_, text := compileNormalized(t, stored)
	for _, schema := range [][]byte{stored, text} {
		wantValidation(t, schema, map[string]bool{`1`: true, `2`: false})
	}
}
