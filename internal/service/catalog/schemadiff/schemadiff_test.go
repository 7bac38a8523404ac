package schemadiff

import (
	"fmt"
	"strings"
	"testing"
)

// summary writes a result in one line.
func summary(r Result) string {
	var parts []string
	for _, c := range r.Breaking {
		parts = append(parts, c.Path+" "+c.Detail)
	}
	for _, path := range r.TooComplex {
		parts = append(parts, path+" ?")
	}
	if r.Tightened {
		parts = append(parts, "tightened")
	}
	return strings.Join(parts, "; ")
}

// expand lets tests write JSON with single quotes, and with the names of types for their schemas.
var expand = strings.NewReplacer("'", `"`, "STR", `{"type":"string"}`, "INT", `{"type":"integer"}`, "NUM", `{"type":"number"}`, "NULL", `{"type":"null"}`,
	"DRAFT7", `"$schema":"http://json-schema.org/draft-07/schema#"`, "DRAFT4", `"$schema":"http://json-schema.org/draft-04/schema#"`).Replace

func variant(tag, fields string) string {
	return `{'type':'object','required':['kind'],'properties':{'kind':{'const':'` + tag + `'},` + fields + `}}`
}

type comparisonCase struct{ name, before, after, want string }

func check(t *testing.T, cases []comparisonCase) {
	t.Helper()
	for _, c := range cases {
		if got := summary(Compare([]byte(expand(c.before)), []byte(expand(c.after)))); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.name, got, c.want)
		}
	}
}

func TestFieldsAndTypes(t *testing.T) {
	check(t, []comparisonCase{
		{"no schemas", ``, `null`, ""},
		{"first schema", ``, `STR`, "tightened"},
		{"first schema allows anything", ``, `{'title':'x'}`, ""},
		{"schema removed", `STR`, ``, "data no longer has a schema"},
		{"not JSON", `{`, `STR`, "data ?; tightened"},
		{"removed", `{'properties':{'a':STR,'b.c':STR}}`, `{'properties':{}}`, `data.a is removed; data["b.c"] is removed`},
		{"forbidden", `{'properties':{'a':STR}}`, `{'properties':{'a':false}}`, "data.a is removed; tightened"},
		{"optional", `{'required':['a'],'properties':{'a':STR}}`, `{'properties':{'a':STR}}`, "data.a is now optional"},
		{"required", `{'properties':{'a':STR}}`, `{'required':['a'],'properties':{'a':STR}}`, "tightened"},
		{"added to an open object", `{'type':'object'}`, `{'type':'object','properties':{'a':STR}}`, "tightened"},
		{"added to a closed object", `{'additionalProperties':false}`, `{'additionalProperties':false,'properties':{'a':STR}}`, ""},
		{"fields named like keywords", `{'properties':{'title':STR,'$ref':STR}}`, `{'properties':{'title':INT,'$ref':STR}}`, "data.title was string, is now integer; tightened"},
		{"widened", `{'items':{'properties':{'price':INT}}}`, `{'items':{'properties':{'price':NUM}}}`, "data[].price was integer, is now number"},
		{"narrowed", `NUM`, `INT`, "tightened"},
		{"untyped object", `{'properties':{'a':STR}}`, `STR`, "data was object, is now string; tightened"},
		{"type dropped", `STR`, `{}`, "data was string, is now of any type"},
		{"nullable", `STR`, `{'anyOf':[STR,NULL]}`, "data was string, is now string or null"},
		{"nullable forms", `{'type':['null','string']}`, `{'oneOf':[STR,NULL]}`, ""},
		{"null in an enum", `{'enum':['a']}`, `{'enum':['a',null]}`, "data was string, is now string or null"},
		{"enum grows", `{'enum':['a']}`, `{'enum':['b','a']}`, ""},
		{"enum shrinks", `{'enum':['a','b']}`, `{'const':'a'}`, "tightened"},
		{"nullable enum renamed", `{'enum':['open','paid',null]}`, `{'enum':['OPEN','PAID',null]}`,
			`data was "open" or "paid" or null, is now "OPEN" or "PAID" or null; tightened`},
		{"nullable union renamed", `{'anyOf':[{'const':'a'},NULL]}`, `{'anyOf':[{'const':'A'},NULL]}`, `data was "a" or null, is now "A" or null; tightened`},
		{"nullable enum keeps a value", `{'enum':['a','b',null]}`, `{'enum':['a','B',null]}`, "tightened"},
		{"enum as a union", `{'enum':[1,2.0]}`, `{'oneOf':[{'const':2,'title':'two'},{'const':1}]}`, ""},
		{"const", `{'const':'v1'}`, `{'const':'v2'}`, `data was "v1", is now "v2"; tightened`},
		{"map", `{'additionalProperties':INT}`, `{'additionalProperties':STR}`, "data.* was integer, is now string; tightened"},
		{"field in a map", `{'additionalProperties':INT}`, `{'additionalProperties':INT,'properties':{'a':STR}}`, "data.a was integer, is now string; tightened"},
		{"pattern map", `{'patternProperties':{'^a':INT}}`, `{'patternProperties':{'^a':NUM}}`, "data.* was integer, is now number"},
		{"other pattern", `{'patternProperties':{'^a':INT}}`, `{'patternProperties':{'^b':INT}}`, "data.* ?; tightened"},
		{"tuple", `{'prefixItems':[STR,INT],'minItems':2}`, `{'prefixItems':[STR,NUM],'minItems':1}`, "data[1] is now optional; data[1] was integer, is now number"},
		{"shorter tuple", `{'prefixItems':[STR,INT],'maxItems':2}`, `{'prefixItems':[STR],'maxItems':1}`, "data[1] is removed; tightened"},
	})
}

func TestLimitsAndDrafts(t *testing.T) {
	check(t, []comparisonCase{
		{"looser", `{'minimum':2,'exclusiveMaximum':5,'maxLength':3}`, `{'exclusiveMinimum':1,'maximum':5,'maxLength':4,'minItems':0}`, ""},
		{"stricter", `{'minimum':2}`, `{'exclusiveMinimum':2}`, "tightened"},
		{"beyond float64", `{'maximum':9007199254740993}`, `{'maximum':9007199254740992}`, "tightened"},
		{"pattern", `{'pattern':'a'}`, `{'pattern':'b'}`, "tightened"},
		{"limit of another type", `INT`, `{'type':'integer','maxLength':1}`, ""},
		{"format as an annotation", `STR`, `{'type':'string','format':'uri'}`, ""},
		{"format as an assertion", `{'format':'uri'}`, `{DRAFT7,'format':'uri'}`, "tightened"},
		{"draft 4 bounds", `{DRAFT4,'minimum':1,'exclusiveMinimum':true}`, `{'exclusiveMinimum':1}`, ""},
		{"draft 7 tuples", `{DRAFT7,'items':[STR],'additionalItems':INT}`, `{'prefixItems':[STR],'items':INT}`, ""},
		{"keywords beside $ref", `{DRAFT7,'$ref':'#/definitions/a','maxLength':1,'definitions':{'a':STR}}`, `{'$ref':'#/$defs/a','maxLength':1,'$defs':{'a':STR}}`, "tightened"},
	})
}

func TestReferences(t *testing.T) {
	tree := func(ref, value string) string {
		return `'type':'object','properties':{'value':` + value + `,'children':{'items':{'$ref':'` + ref + `'}}}`
	}
	users := func(id string) string {
		return `{'properties':{'a':{'$ref':'#/x/a~1b%20c'},'b':{'$ref':'#/x/a~1b%20c'}},'x':{'a/b c':{'properties':{'id':` + id + `}}}}`
	}
	check(t, []comparisonCase{
		{"recursive", `{` + tree("#", "INT") + `}`, `{` + tree("#", "NUM") + `}`, "data.value was integer, is now number"},
		{"moved to an anchor", `{` + tree("#", "INT") + `}`, `{'$ref':'#t','$defs':{'x':{'$anchor':'t',` + tree("#t", "INT") + `}}}`, ""},
		{"moved to an $id", `{` + tree("#", "INT") + `}`, `{'$id':'https://a.example/s/a','$ref':'b','$defs':{'x':{'$id':'/s/b',` + tree("#", "INT") + `}}}`, ""},
		{"dynamic", `{` + tree("#", "INT") + `}`, `{'$dynamicAnchor':'t',` + strings.Replace(tree("#t", "INT"), "$ref", "$dynamicRef", 1) + `}`, ""},
		{"each use is listed", users("INT"), users("NUM"), "data.a.id was integer, is now number; data.b.id was integer, is now number"},
		{"unused definition", `{'$defs':{'a':STR}}`, `{'$defs':{'a':INT}}`, ""},
		{"same external", `{'$ref':'https://a.example/a','title':'a'}`, `{'$ref':'https://a.example/a'}`, ""},
		{"other external", `{'properties':{'a':STR}}`, `{'properties':{'a':{'$ref':'b.json'}}}`, "data.a ?; tightened"},
		{"merged allOf", `{'allOf':[{'properties':{'a':STR}},{'required':['a']}]}`, `{'properties':{'a':STR},'required':['a']}`, ""},
		{"allOf loses a part", `{'allOf':[{'properties':{'a':{'type':['string','null']}}},{'properties':{'a':STR}}]}`,
			`{'properties':{'a':{'type':['string','null']}}}`, "data.a was string, is now string or null"},
	})
}

func TestUnionsAndConditions(t *testing.T) {
	cat, dog := variant("cat", `'lives':INT`), variant("dog", `'tricks':INT`)
	condition := func(then string) string { return `'if':{'required':['a']},'then':{'properties':{'b':` + then + `}}` }
	var choices string
	for i := range 30 {
		choices += fmt.Sprintf(`{'anyOf':[{'required':['a%d']},{'required':['b%[1]d']}]},`, i)
	}
	check(t, []comparisonCase{
		{"reordered", `{'oneOf':[` + cat + `,` + dog + `]}`, `{'anyOf':[` + dog + `,` + cat + `]}`, ""},
		{"tagged", `{'oneOf':[` + cat + `,` + dog + `]}`, `{'oneOf':[` + variant("dog", `'tricks':NUM`) + `,` + cat + `]}`, "data.tricks was integer, is now number"},
		{"variant added", cat, `{'oneOf':[` + cat + `,` + dog + `]}`, "data has a new variant"},
		{"variant removed", `{'oneOf':[` + cat + `,` + dog + `]}`, cat, "tightened"},
		{"variants merged", `{'oneOf':[` + cat + `,` + dog + `]}`, `{'type':'object','required':['kind'],'properties':{'kind':{'enum':['cat','dog']},'lives':INT}}`,
			"data.tricks is removed; tightened"},
		{"untagged", `{'anyOf':[{'properties':{'a':INT,'b':INT}},{'properties':{'c':INT}}]}`, `{'anyOf':[{'properties':{'c':INT}},{'properties':{'a':INT}}]}`, "data.b is removed"},
		{"arrays", `{'anyOf':[{'type':'array','items':STR},{'type':'array','items':INT}]}`, `{'anyOf':[{'type':'array','items':NUM},{'type':'array','items':STR}]}`,
			"data[] was integer, is now number"},
		{"alike but for their position", `{'anyOf':[{'properties':{'a':{'items':INT}}},{'properties':{'a':{'items':STR}}}]}`,
			`{'anyOf':[{'properties':{'a':{'items':NUM}}},{'properties':{'a':{'items':STR,'minItems':1}}}]}`, "data.a[] was integer, is now number; tightened"},
		{"ambiguous", `{'anyOf':[{'properties':{'a':INT}},{'properties':{'a':STR}}]}`, `{'properties':{'a':NULL}}`, "data ?; tightened"},
		{"a wider branch of oneOf overlaps", `{'oneOf':[{'maximum':1},{'minimum':2}]}`, `{'oneOf':[{'maximum':3},{'minimum':2}]}`, "tightened"},
		{"same condition", `{` + condition("INT") + `,'properties':{'c':INT}}`, `{` + condition("INT") + `,'properties':{'c':NUM}}`, "data.c was integer, is now number"},
		{"changed condition", `{` + condition("INT") + `}`, `{` + condition("STR") + `}`, "data ?; tightened"},
		{"condition lost by one variant", `{'anyOf':[{'required':['x'],` + condition("INT") + `},{'required':['y'],` + condition("INT") + `}]}`,
			`{'anyOf':[{'required':['x'],` + condition("INT") + `},{'required':['y']}]}`, "data ?"},
		{"added condition", `{'type':'object'}`, `{'type':'object',` + condition("STR") + `}`, "tightened"},
		{"unevaluated", `{'allOf':[{'properties':{'a':true}}],'unevaluatedProperties':false}`, `{'allOf':[{}],'unevaluatedProperties':false}`, "data.a is removed; tightened"},
		{"a billion equal alternatives", `{'allOf':[` + choices + `{'properties':{'c':INT}}]}`, `{'allOf':[` + choices + `{'properties':{'c':NUM}}]}`, "data.c was integer, is now number"},
		{"a billion other alternatives", `{'allOf':[` + choices + `true]}`, `{'allOf':[` + strings.ReplaceAll(choices, "'b", "'c") + `true]}`, "data ?; tightened"},
	})
}

// chain returns a schema of n definitions. Each is link with the reference to the next, and the last is end.
func chain(n int, link, end string) []byte {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, `'%d':%s,`, i, strings.ReplaceAll(link, "NEXT", fmt.Sprintf(`{'$ref':'#/$defs/%d'}`, i+1)))
	}
	return []byte(expand(fmt.Sprintf(`{'$ref':'#/$defs/0','$defs':{%s'%d':%s}}`, b.String(), n, end)))
}

func TestLargeInputGivesASmallResultThatIsNotSafe(t *testing.T) {
	for name, link := range map[string]string{
		"exponential paths": `{'properties':{'a':NEXT,'b':NEXT}}`,
		"exponential allOf": `{'allOf':[NEXT,NEXT]}`,
		"exponential anyOf": `{'anyOf':[NEXT,NEXT]}`,
		"long cycle":        `{'properties':{'a':NEXT,'root':{'$ref':'#'}}}`,
		"aliases":           `NEXT`,
	} {
		r := Compare(chain(2000, link, "INT"), chain(2000, link, "STR"))
		if n := len(r.Breaking) + len(r.TooComplex); n == 0 || n > 2*maxEntries || !r.Tightened {
			t.Errorf("%s: %d entries, tightened: %v", name, n, r.Tightened)
		}
		if size := len(summary(r)); size > 4*maxEntries*maxPathBytes {
			t.Errorf("%s: %d bytes", name, size)
		}
	}
	var fields []string
	for i := range 3 * maxEntries {
		fields = append(fields, fmt.Sprintf(`"f%d":{}`, i))
	}
	r := Compare([]byte(`{"properties":{`+strings.Join(fields, ",")+`}}`), []byte(`{"type":"object"}`))
	if len(r.Breaking) != maxEntries || !r.Truncated {
		t.Errorf("%d changes, truncated: %v", len(r.Breaking), r.Truncated)
	}
}
