package outline

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// describe writes the fields of a shape, down to a depth. A star marks a required field.
func describe(d *Document, s *Shape, depth int) string {
	text := d.Type(s)
	if enum := d.Element(s).Enum; len(enum) > 0 {
		text += "=" + strings.Join(enum, "|")
	}
	fields := d.Fields(s)
	if depth == 0 || len(fields) == 0 {
		return text
	}
	var rows []string
	for _, f := range fields {
		name := f.Name
		if f.Required {
			name += "*"
		}
		rows = append(rows, name+":"+describe(d, d.Shape(f), depth-1))
	}
	return text + "{" + strings.Join(rows, ", ") + "}"
}

func TestOutlines(t *testing.T) {
	for schema, want := range map[string]string{
		`{"properties":{"z":{"type":"string"},"gone":false,"a":true},"required":["z"]}`: `object{z*:string, a:any}`,
		`{"type":"object","required":["b","a"]}`:                                        `object{a*:any, b*:any}`,
		`{"type":["null","string"]}`:                                                    `string or null`,
		`{"type":"integer","nullable":true}`:                                            `integer`,
		`{"enum":["a",null]}`:                                                           `string or null="a"|null`,
		`{"oneOf":[{"const":1},{"const":2},{"type":"null"}]}`:                           `integer or null=1|2`,
		`{"type":"array","items":{"type":["string","null"]}}`:                           `array of (string or null)`,
		`{"additionalProperties":{"items":{"properties":{"a":{}}}}}`:                    `map of array of object{a:any}`,
		`{"prefixItems":[{"type":"number"},{"type":"string"}]}`:                         `array{0:number, 1:string}`,
		`{"patternProperties":{"^x-":{"type":"string"}}}`:                               `object{^x-:string}`,
		`{"type":"object","anyOf":[{"required":["a"]},{"not":{}}]}`:                     `object`,
		`{"anyOf":[{"type":"string"},{"properties":{"id":{}}},{"type":"null"}]}`:        `string or object or null{1:string, 2:object{id:any}}`,

		`{"oneOf":[{"$ref":"#/$defs/a~1b%20c"},{"type":"null"}],"$defs":{"a/b c":{"properties":{"id":{}}}}}`: `object or null{id:any}`,
		`{"properties":{"next":{"$ref":"#"}}}`:                                             `object{next:object{next:object}}`,
		`{"$ref":"#/$defs/a","$defs":{"a":{"$ref":"#/$defs/b"},"b":{"$ref":"#/$defs/a"}}}`: `any`,
		`{"$ref":"#user","$defs":{"u":{"$anchor":"user","type":"string"}}}`:                `string`,

		`{"$id":"https://a.test/root","$ref":"user","$defs":{"n":{"type":"null"},` +
			`"u":{"$id":"user","items":{"$ref":"#/$defs/n"},"$defs":{"n":{"type":"number"}}}}}`: `array of number`,
		`{"allOf":[{"properties":{"state":{"type":["string","null"],"enum":["a","b",null]},"id":{}}},` +
			`{"properties":{"extra":{},"state":{"type":"string","const":"b"}},"required":["id"]}]}`: `object{state:string="b", id*:any, extra:any}`,
	} {
		d := Parse([]byte(schema))
		if got := describe(d, d.Root(), 2); got != want {
			t.Errorf("%s\n got %s\nwant %s", schema, got, want)
		}
	}
}

func TestAFieldIsFoundAgainByItsPointers(t *testing.T) {
	d := Parse([]byte(`{"allOf":[{"properties":{"a/~b":{"properties":{"x":{}}}}},{"properties":{"a/~b":{"properties":{"y":{}}}}}]}`))
	found, ok := d.At(d.Fields(d.Root())[0].Pointers())
	if got := describe(d, d.Shape(found), 1); !ok || found.Name != "a/~b" || got != "object{x:any, y:any}" {
		t.Errorf("%v %q %s", ok, found.Name, got)
	}
	for _, pointer := range []string{"/absent", "allOf", "/allOf/2/properties"} {
		if _, ok := d.At([]string{pointer}); ok {
			t.Errorf("found %s", pointer)
		}
	}
}

func TestOptionsAreToldApart(t *testing.T) {
	d := Parse([]byte(`{"oneOf":[{"properties":{"v":{"const":1},"last4":{},"kind":{"const":"card"}}},
		{"properties":{"v":{"const":1},"kind":{"enum":["bank","wire"]},"iban":{}}},{"properties":{"v":{"const":1},"kind":{}}}]}`))
	options := d.Fields(d.Root())
	for i, want := range []string{`kind is "card"`, "with iban", ""} {
		if got := d.Distinction(options[i]); got != want {
			t.Errorf("option %d: got %q, want %q", i+1, got, want)
		}
	}
}

func TestASubtypeHasItsOwnNameAndItsParentsFields(t *testing.T) {
	d := Parse([]byte(`{"anyOf":[{"$ref":"#/$defs/Cat"},{"type":"string"}],"$defs":{"Pet":{"title":"A pet","properties":{"name":{}}},
		"Cat":{"allOf":[{"$ref":"#/$defs/Pet"},{"properties":{"lives":{}}}]}}}`))
	cat := d.Shape(d.Fields(d.Root())[0])
	if got := cat.Name() + " " + describe(d, cat, 1); got != "Cat object{name:any, lives:any}" {
		t.Error(got)
	}
}

func TestPointersLeadIntoTheStoredSchema(t *testing.T) {
	const pointer = "/definitions/pair/items/0"
	d := Parse([]byte(`{"$schema":"http://json-schema.org/draft-07/schema#","$ref":"#/definitions/pair","definitions":{"pair":{"items":[{"type":"string"}]}}}`))
	if _, ok := d.At([]string{pointer}); !ok || d.Fields(d.Root())[0].Pointers()[0] != pointer {
		t.Errorf("found: %t, pointers: %q", ok, d.Fields(d.Root())[0].Pointers())
	}
}

func TestAReferenceToAnotherDocumentIsIncomplete(t *testing.T) {
	if !Parse([]byte(`{"$ref":"https://a.test/other.json"}`)).Root().Incomplete {
		t.Error("the shape claims to be complete")
	}
}

func TestSamplesAreValid(t *testing.T) {
	for _, schema := range []string{
		`{"properties":{"at":{"type":"string","format":"date-time"},"mail":{"type":"string","format":"email"},"id":{"type":"string","format":"uuid"}}}`,
		`{"prefixItems":[{"type":"string","minLength":9},{"type":"string","maxLength":2},{"enum":[null,"a"]},{"type":"boolean"}]}`,
		`{"prefixItems":[{"type":"integer","minimum":7,"multipleOf":5},{"type":"integer","exclusiveMaximum":0},{"type":"number","exclusiveMinimum":0,"exclusiveMaximum":1}]}`,
		`{"required":["id","userEmail"],"properties":{"userEmail":{"type":"string","pattern":"@"}}}`,
		`{"prefixItems":[{"type":"string","pattern":"^cus_[A-Za-z0-9]+$","minLength":12},{"type":"string","pattern":"^\\+[1-9]\\d{7,14}$"}]}`,
		`{"prefixItems":[{"type":"string","pattern":"^(EUR|GBP)-[^a-z]{2}x*$","minLength":9},{"type":"string","pattern":"^[ą-ż]\\.?.$"}]}`,
		`{"type":"array","minItems":3,"items":{"type":"string","pattern":"^x$","examples":["x"]}}`,
		`{"type":"object","required":["parent","children"],"properties":{"parent":{"oneOf":[{"$ref":"#"},{"type":"null"}]},"children":{"items":{"$ref":"#"}}}}`,
		`{"required":["id"],"properties":{"id":{"type":"string"}},"oneOf":[{"required":["a"],"properties":{"a":{"const":1}}},{"required":["b"],"properties":{"b":{}}}]}`,
	} {
		compiler := jsonschema.NewCompiler()
		compiler.AssertFormat()
		if err := compiler.AddResource("urn:schema", decode(t, []byte(schema))); err != nil {
			t.Fatal(err)
		}
		sample := Parse([]byte(schema)).Sample("card.deleted")
		if err := compiler.MustCompile("urn:schema").Validate(decode(t, sample)); err != nil {
			t.Errorf("%s\n%s: %v", schema, sample, err)
		}
	}
}

func TestSamplesRespectEnumsAndPreferTheTypesName(t *testing.T) {
	const names = `"enum":["card.created","card.deleted"]`
	const cat = `{"properties":{"kind":{"const":"cat"}}}`
	for schema, want := range map[string]string{
		`{` + names + `}`: `"card.deleted"`,
		`{` + names + `,"examples":["card.created"],"default":"card.created"}`:               `"card.deleted"`,
		`{"properties":{"type":{` + names + `}},"example":{"id":7,"type":"card.created"}}`:   `{"id":7,"type":"card.deleted"}`,
		`{"oneOf":[` + cat + `,{"properties":{"type":{` + names + `}}}],"examples":[{}]}`:    `{"type":"card.deleted"}`,
		`{"enum":["a","b"],"default":"b"}`:                                                   `"b"`,
		`{"allOf":[{"properties":{"kind":{"examples":["dog"],"default":"x"}}},` + cat + `]}`: `{"kind":"cat"}`,
		`{"allOf":[{"examples":[{"kind":"dog","name":"Rex"}]},` + cat + `]}`:                 `{"kind":"cat","name":"Rex"}`,
		`{"allOf":[{"examples":[{"name":"Rex"}]},` + cat + `],"required":["kind"]}`:          `{"kind":"cat"}`,
	} {
		if got := string(Parse([]byte(schema)).Sample("card.deleted")); got != want {
			t.Errorf("%s\n got %s\nwant %s", schema, got, want)
		}
	}
}

func TestADefaultThatTheEnumExcludesIsNotShown(t *testing.T) {
	if got := Parse([]byte(`{"allOf":[{"default":"dog"},{"const":"cat"}]}`)).Root().Constraints(); len(got) > 0 {
		t.Errorf("constraints: %v", got)
	}
}

func TestAnUnreadableFieldLeavesTheOthers(t *testing.T) {
	d := Parse([]byte(`{"properties":{"a":{"$ref":"#/absent"},"b":{"type":"string"}}}`))
	if got := describe(d, d.Root(), 1); got != "object{a:any, b:string}" || !d.Shape(d.Fields(d.Root())[0]).Incomplete {
		t.Error(got)
	}
}

func TestAnUnsolvedPatternLeavesThePlaceholder(t *testing.T) {
	for _, pattern := range []string{`(?=x)y`, `a^b`, `[^\s\S]`, `(x{30}y){33}`, `(`} {
		if got := matching(pattern, "string", maxRepeats); got != "string" {
			t.Errorf("%s gives %q", pattern, got)
		}
	}
}

func decode(t *testing.T, text []byte) any {
	t.Helper()
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return value
}

// randomSchema uses keywords with values of any kind, and references in any direction.
func randomSchema(r *rand.Rand, depth int) string {
	leaves := []string{`true`, `null`, `-3`, `1e999`, `""`, `"object"`, `"array"`, `"string"`, `"number"`, `[]`, `{}`, `["a"]`,
		`{"$ref":"#"}`, `{"$ref":"#/properties/a"}`, `{"$ref":"#/allOf/0"}`, `{"$ref":"#a"}`, `{"$ref":"%"}`}
	keywords := strings.Fields("a $id $anchor type enum const nullable required properties properties items prefixItems " +
		"additionalProperties allOf oneOf anyOf examples minimum exclusiveMaximum multipleOf minItems maxItems maxLength")
	if depth == 0 || r.IntN(4) == 0 {
		return leaves[r.IntN(len(leaves))]
	}
	if r.IntN(4) == 0 {
		return "[" + randomSchema(r, depth-1) + "," + randomSchema(r, depth-1) + "]"
	}
	var members []string
	for range 1 + r.IntN(4) {
		members = append(members, fmt.Sprintf("%q: %s", keywords[r.IntN(len(keywords))], randomSchema(r, depth-1)))
	}
	return "{" + strings.Join(members, ",") + "}"
}

func TestAnyJSONHasAnOutlineAndASample(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 3000 {
		schema := randomSchema(r, 4)
		d := Parse([]byte(schema))
		if sample := d.Sample("card.deleted"); !json.Valid(sample) || describe(d, d.Root(), 3) == "" {
			t.Fatalf("%s: %s", schema, sample)
		}
	}
}

func TestReferencesThatDoubleAtEveryLevelStaySmall(t *testing.T) {
	for _, level := range []string{
		`{"allOf":[NEXT,NEXT],"additionalProperties":{"type":"string"}}`,
		`{"oneOf":[NEXT,NEXT]}`,
		`{"required":["a","b"],"properties":{"a":NEXT,"b":NEXT}}`,
		`{"minItems":200,"items":NEXT}`,
	} {
		schema := `{"$ref":"#/$defs/0","$defs":{`
		for i := range 20 {
			schema += fmt.Sprintf(`"%d":%s,`, i, strings.ReplaceAll(level, "NEXT", fmt.Sprintf(`{"$ref":"#/$defs/%d"}`, i+1)))
		}
		d := Parse([]byte(schema + `"20":{"type":"string"}}}`))
		if sample := d.Sample("card.deleted"); len(sample) > 2*maxSampleBytes || !json.Valid(sample) {
			t.Errorf("%s: a sample of %d bytes", level, len(sample))
		}
		if fields := d.Fields(d.Root()); len(fields) > 2 {
			t.Errorf("%s: %d fields", level, len(fields))
		}
	}
}

func TestANullExampleIsNoSample(t *testing.T) {
	got := Parse([]byte(`{"type":"object","examples":[null],"properties":{"ok":{"type":"boolean","examples":[null]}}}`)).Sample("")
	if string(got) != `{"ok":true}` {
		t.Errorf("sample = %s", got)
	}
}
