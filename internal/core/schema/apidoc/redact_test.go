package apidoc

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

// In these tests, everything private has "secret" in its name or value.

func TestRedactionRemovesEveryTraceOfAPrivateField(t *testing.T) {
	const example = `{"id":1,"secret":"secret"}`
	for name, c := range map[string]struct{ schema, data, shown string }{
		"internal": {`{"required":["id","secret"],"additionalProperties":false,"properties":{"id":{},"secret":{"x-internal":true}},
			"examples":[` + example + `],"default":` + example + `,"x-sample":` + example + `,"dependentRequired":{"id":["secret"]}}`, example, `{"id":1}`},
		"escaped mark": {`{"properties":{"secret":{"\u0077riteOnly":true}}}`, example, `{"id":1}`},
		"beside a reference in draft 7": {`{"$schema":"http://json-schema.org/draft-07/schema#","definitions":{"secret":{"title":"secret"}},
			"properties":{"secret":{"$ref":"#/definitions/secret","writeOnly":true}}}`, example, `{"id":1}`},
		"nullable reference": {`{"$defs":{"a":{"x-internal":"yes"}},"properties":{"secret":{"anyOf":[{"$ref":"#/$defs/a"},{"type":"null"}]}}}`, example, `{"id":1}`},
		"mark in allOf":      {`{"properties":{"secret":{"allOf":[{"properties":{"secret2":{}}},{"writeOnly":true}]}}}`, example, `{"id":1}`},
		"mixin": {`{"allOf":[{"properties":{"id":{}}},{"x-internal":true,"properties":{"id":{},"secret":{}}}],"required":["secret"]}`,
			example, `{"id":1}`},
		"required elsewhere": {`{"allOf":[{"properties":{"a":{"properties":{"secret":{"writeOnly":true}}}}},{"properties":{"a":{"required":["secret"]}}}]}`,
			`{"a":` + example + `}`, `{"a":{"id":1}}`},
		"recursion": {`{"properties":{"secret":{"x-internal":true},"children":{"items":{"$ref":"#"}}}}`,
			`{"children":[{"children":[` + example + `]}]}`, `{"children":[{"children":[{"id":1}]}]}`},
		"map values":               {`{"additionalProperties":{"properties":{"secret":{"x-internal":true}}}}`, `{"a":` + example + `}`, `{"a":{"id":1}}`},
		"pattern":                  {`{"properties":{"id":{}},"patternProperties":{"^secret":{"x-internal":true}}}`, example, `{"id":1}`},
		"condition":                {`{"if":{"required":["secret"]},"then":{"properties":{"secret":{"x-internal":true}}}}`, example, `{"id":1}`},
		"example of another shape": {`{"properties":{"secret":{"writeOnly":true}}}`, `{"data":[` + example + `]}`, `{"data":[{"id":1}]}`},
		"encoded content":          {`{"properties":{"text":{"contentSchema":{"properties":{"secret":{"writeOnly":true}}}}}}`, `{"id":1,"text":"secret"}`, `{"id":1}`},
		"unused definition":        {`{"$defs":{"secret":{"x-internal":true}}}`, `{"id":1}`, `{"id":1}`},
		"overlapping alternatives": {`{"properties":{"secret":{"x-internal":true}},"oneOf":[{"required":["secret"]},{"required":["iban"]}]}`,
			`{"iban":1}`, `{"iban":1}`},
	} {
		t.Run(name, func(t *testing.T) {
			r := Redact([]byte(c.schema))
			if r.Schema == nil || bytes.Contains(r.Schema, []byte("secret")) {
				t.Fatalf("redacted schema: %s", r.Schema)
			}
			wantText(t, r.Example([]byte(c.data)), c.shown)
			wantValidation(t, r.Schema, map[string]bool{c.data: true, c.shown: true})
		})
	}
}

func TestRedactionRemovesAPrivateAlternativeAndItsExamples(t *testing.T) {
	r := Redact([]byte(`{"oneOf":[{"properties":{"kind":{"const":"card"}}},{"x-internal":true,"properties":{"kind":{"const":"secret"}}}]}`))
	wantText(t, r.Schema, `{"anyOf":[{"properties":{"kind":{"const":"card"}}}]}`)
	wantText(t, r.Example([]byte(`{"kind":"secret"}`)), "")
	wantText(t, r.Example([]byte(`{"kind":"card"}`)), `{"kind":"card"}`)
}

func TestTheTagOfAPrivateSubtypeLeavesItsParentsEnum(t *testing.T) {
	r := Redact([]byte(`{"$defs":{"parent":{"properties":{"kind":{"enum":["card","secret"]},"status":{"enum":["open","paid"]}}}},"oneOf":[
		{"$ref":"#/$defs/parent","properties":{"kind":{"const":"card"}}},
		{"$ref":"#/$defs/parent","properties":{"kind":{"const":"secret"},"status":{"const":"open"}},"x-internal":true}]}`))
	if bytes.Contains(r.Schema, []byte("secret")) {
		t.Errorf("redacted schema: %s", r.Schema)
	}
	wantText(t, r.Example([]byte(`{"kind":"secret"}`)), "")
	wantText(t, r.Example([]byte(`{"kind":"card","status":"open"}`)), `{"kind":"card","status":"open"}`)
}

func TestRedactionShowsNothingOfASchemaThatIsPrivateOrBroken(t *testing.T) {
	for schema, private := range map[string]bool{
		`{"x-internal":true}`: true,
		`{"allOf":[{"$ref":"#/$defs/a"}],"$defs":{"a":{"x-internal":true,"properties":{"a":{}}}}}`: true,
		`{"properties":{"a":{"$ref":"#/nowhere"},"b":{"writeOnly":true}}}`:                         false,
	} {
		if r := Redact([]byte(schema)); r.Schema != nil || r.Example([]byte(`{"b":1}`)) != nil || r.Private != private {
			t.Errorf("%s gives %+v", schema, r)
		}
	}
}

func TestRedactionKeepsASchemaWithoutMarks(t *testing.T) {
	const schema = `{ "properties": {"writeOnly": {"x-internal": false}, "a": {"writeOnly": false}}, "oneOf": [true] }`
	wantText(t, Redact([]byte(schema)).Schema, schema)
	const internal = `{"properties":{"a":{"x-internal":true}}}`
	wantText(t, RedactWriteOnly([]byte(internal)).Schema, internal)
}

// markedSchemas generates a schema with private fields, and a value that it accepts.
type markedSchemas struct {
	*rand.Rand
	definitions []string
	public      []string // the names of the fields that must remain
	count       int
}

func (g *markedSchemas) value(depth int, private bool) (schema, value string) {
	switch kind := g.IntN(6); {
	case depth > 3, kind == 0:
		return `{"type":"integer"}`, "1"
	case kind == 1:
		schema, value = g.value(depth+1, private)
		return `{"type":"array","items":` + schema + `}`, "[" + value + "]"
	case kind == 2:
		schema, value = g.value(depth+1, private)
		g.definitions = append(g.definitions, fmt.Sprintf(`"d%d":%s`, len(g.definitions), schema))
		return fmt.Sprintf(`{"$ref":"#/$defs/d%d"}`, len(g.definitions)-1), value
	case kind == 3:
		schema, value = g.value(depth+1, private)
		return `{"oneOf":[` + schema + `,{"type":"null"}],"examples":[` + value + `]}`, value
	}
	return g.object(depth, private)
}

func (g *markedSchemas) object(depth int, private bool) (schema, value string) {
	var names, properties, members []string
	for range 1 + g.IntN(3) {
		marked := g.IntN(3) == 0
		g.count++
		name := strconv.Quote("secret" + strconv.Itoa(g.count))
		if !private && !marked {
			name = strconv.Quote("field" + strconv.Itoa(g.count))
			g.public = append(g.public, name)
		}
		schema, value := g.value(depth+1, private || marked)
		if marked {
			schema = []string{`{"x-internal":true,`, `{"writeOnly":true,`}[g.IntN(2)] + schema[1:]
		}
		names = append(names, name)
		properties = append(properties, name+":"+schema)
		members = append(members, name+":"+value)
	}
	value = "{" + strings.Join(members, ",") + "}"
	fields := `"type":"object","additionalProperties":false,"properties":{` + strings.Join(properties, ",") + "}"
	required := `"required":[` + strings.Join(names, ",") + `],"default":` + value
	if g.IntN(2) == 0 {
		return `{"allOf":[{` + fields + `},{` + required + `}]}`, value
	}
	return "{" + fields + "," + required + "}", value
}

func TestRedactionKeepsExactlyThePublicFields(t *testing.T) {
	for seed := range uint64(300) {
		g := &markedSchemas{Rand: rand.New(rand.NewPCG(seed, 0))}
		schema, value := g.object(0, false)
		schema = `{"$defs":{` + strings.Join(g.definitions, ",") + "}," + schema[1:]
		wantValidation(t, []byte(schema), map[string]bool{value: true})

		r := Redact([]byte(schema))
		shown := r.Example([]byte(value))
		for _, text := range []string{string(r.Schema), string(shown)} {
			if strings.Contains(text, "secret") {
				t.Fatalf("seed %d: %s shows a private field of %s", seed, text, schema)
			}
			for _, name := range g.public {
				if !strings.Contains(text, name) {
					t.Fatalf("seed %d: %s lacks %s of %s", seed, text, name, schema)
				}
			}
		}
		wantValidation(t, r.Schema, map[string]bool{value: true, string(shown): true})
	}
}
