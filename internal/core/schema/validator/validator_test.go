package validator

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

func decode(text string) any {
	v, _ := jsonschema.UnmarshalJSON(strings.NewReader(text))
	return v
}

func mustCompile(t *testing.T, text string) *Schema {
	t.Helper()
	s, err := CompileNew(t.Context(), decode(text))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func nest(prefix, leaf, suffix string, n int) string {
	return strings.Repeat(prefix, n) + leaf + strings.Repeat(suffix, n)
}

func array(item string, n int) string { return "[" + strings.Repeat(item+",", n-1) + item + "]" }

func expressions(combinator string) string {
	const node = `{"type":"object","required":["op"],"properties":{"op":{"const":%q},"args":{"type":"array","items":{"$ref":"#"}}}},`
	return fmt.Sprintf(`{%q:[`+node+node+node+`{"type":"string"}]}`, combinator, "and", "or", "not")
}

func TestWorkIsProportionalToTheDocument(t *testing.T) {
	signs := []string{"1", "-1"}
	for range 12 {
		var longer []string
		for _, s := range signs {
			longer = append(longer, s+",1", s+",-1")
		}
		signs = longer
	}
	const twice = `{"type":"array","allOf":[{"items":{"$ref":"#"}},{"items":{"$ref":"#"}}]}`
	for name, c := range map[string]struct {
		schema, data string
		valid        bool
	}{
		"invalid oneOf":  {expressions("oneOf"), nest(`{"op":"and","args":[`, `1`, `]}`, 40), false},
		"invalid anyOf":  {expressions("anyOf"), nest(`{"op":"and","args":[`, `1`, `]}`, 400), false},
		"valid oneOf":    {expressions("oneOf"), nest(`{"op":"not","args":[`, `"x"`, `]}`, 4990), true},
		"valid allOf":    {twice, nest(`[`, ``, `]`, 100), true},
		"invalid allOf":  {twice, nest(`[`, `1`, `]`, 100), false},
		"if and not":     {`{"if":{"items":{"$ref":"#"}},"then":{"not":{"not":{"items":{"$ref":"#"}}}}}`, nest(`[`, ``, `]`, 100), true},
		"dynamic anchor": {`{"$dynamicAnchor":"a","items":{"$dynamicRef":"#a"},"contains":{"$dynamicRef":"#a"}}`, nest(`[`, `1`, `]`, 100), true},
		"wrong items":    {`{"items":{"type":"string"}}`, array("1", 50_000), false},
		"unique items":   {`{"uniqueItems":true}`, "[[" + strings.Join(signs, "],[") + "]]", true},
	} {
		var budget Budget
		got, err := mustCompile(t, c.schema).Validate(t.Context(), []byte(c.data), &budget)
		if err != nil || (len(got) == 0) != c.valid || len(got) > maxViolations || budget.spent > 20_000 {
			t.Errorf("%s: %d violations, %v, %d extra steps", name, len(got), err, budget.spent)
		}
	}
}

func TestCostlyValidationEndsAndSpendsTheRequestBudget(t *testing.T) {
	var defs strings.Builder
	for i := range 40 {
		fmt.Fprintf(&defs, `"%d":{"allOf":[{"$ref":"#/$defs/%d"},{"$ref":"#/$defs/%[2]d"}]},`, i, i+1)
	}
	s := mustCompile(t, `{"items":{"$ref":"#/$defs/0"},"$defs":{`+defs.String()+`"40":true}}`)
	budget := Budget{spent: requestSteps - 10_000}
	if _, err := s.Validate(t.Context(), []byte(`[1]`), &budget); !errors.Is(err, ErrTooCostly) || budget.spent < requestSteps {
		t.Errorf("%v after %d steps", err, budget.spent)
	}
	if got, err := s.Validate(t.Context(), []byte(`[]`), &budget); got != nil || err != nil {
		t.Errorf("a cheap document afterwards: %v, %v", got, err)
	}
}

func TestLargeSchemasAcceptEveryEventOfABatch(t *testing.T) {
	var choices []string
	for i := range 250 {
		choices = append(choices, fmt.Sprintf(`{"const":%d,"title":"t"}`, i))
	}
	s := mustCompile(t, `{"items":{"oneOf":[`+strings.Join(choices, ",")+`]}}`)
	for spent, want := range map[int]error{2 * requestSteps: nil, largeSchemaSteps: ErrTooCostly} {
		if got, err := s.Validate(t.Context(), []byte(array("5", 100)), &Budget{spent: spent}); got != nil || !errors.Is(err, want) {
			t.Errorf("after %d steps: %v, %v", spent, got, err)
		}
	}
}

func TestConcurrentValidationsReportTheirOwnViolations(t *testing.T) {
	s := mustCompile(t, `{"required":["id"],"additionalProperties":{"items":{"pattern":"^a+$"}}}`)
	var wg sync.WaitGroup
	for i := range 50 {
		wg.Go(func() {
			got, err := s.Validate(t.Context(), fmt.Appendf(nil, `{"%d":["%s","%[2]sb"]}`, i, strings.Repeat("a", 1+10*i)), new(Budget))
			if want := fmt.Sprintf("[{[id] required} {[%d 1] pattern}]", i); fmt.Sprint(got) != want || err != nil {
				t.Errorf("got %v, %v, want %s", got, err, want)
			}
		})
	}
	wg.Wait()
}

func TestComplexSchemasAreRefused(t *testing.T) {
	for name, schema := range map[string]string{
		"deep":       nest(`{"not":`, `{}`, `}`, 200),
		"wide":       `{"allOf":` + array("{}", 30_000) + `}`,
		"long paths": `{"properties":{"` + strings.Repeat("a", 50_000) + `":{"allOf":` + array("{}", 1000) + `}}}`,
		"repetition": `{"pattern":"` + strings.Repeat("a{1000}", 1000) + `"}`,
		"classes":    `{"pattern":"` + strings.Repeat(`\\pL`, 10_000) + `"}`,
	} {
		if _, err := CompileNew(t.Context(), decode(schema)); !errors.Is(err, ErrSchemaLimit) {
			t.Errorf("%s: %v", name, err)
		}
	}
	mustCompile(t, `{"enum":`+array(`"a"`, 30_000)+`}`)
}

func FuzzSameVerdictAsTheLibrary(f *testing.F) {
	for _, schema := range []string{expressions("oneOf"), `false`, `{"$ref":"#"}`, `{"uniqueItems":true}`,
		`{"anyOf":[{"properties":{"a":true}},{"required":["b"],"additionalProperties":true}],"unevaluatedProperties":false}`,
		`{"allOf":[{"prefixItems":[true]}],"contains":{"type":"string"},"unevaluatedItems":false}`,
		`{"propertyNames":{"maxLength":1},"patternProperties":{"^a":{"enum":[1,2]}},"dependentSchemas":{"b":false}}`,
		`{"$ref":"list","$defs":{"a b":{"$dynamicAnchor":"t","type":"number"},"l":{"$id":"list","items":{"$dynamicRef":"#t"},"$defs":{"t":{"$dynamicAnchor":"t"}}}}}`,
		`{"$schema":"https://json-schema.org/draft/2019-09/schema","$recursiveAnchor":true,"type":["array","number"],"items":{"$recursiveRef":"#"}}`,
		`{"$schema":"http://json-schema.org/draft-07/schema#","items":[{"type":"number"}],"additionalItems":{"format":"regex"}}`,
		`{"$ref":"https://json-schema.org/draft/2020-12/schema"}`,
	} {
		for _, data := range []string{`1`, `[1,1.0]`, `[1,"("]`, `[[1],[-1]]`, `{"a":1}`, `{"a":3,"b":2}`, `{"not":{"type":1}}`, `{"op":"or","args":["x"]}`, `[{"a":1,"b":null},{"b":null,"a":1e0}]`} {
			f.Add(schema, data)
		}
	}
	hugeNumber := regexp.MustCompile(`[eE][-+]?\d{4}`) // callers refuse these
	f.Fuzz(func(t *testing.T, schema, data string) {
		if hugeNumber.MatchString(schema+data) || strings.Count(data, "[")+strings.Count(data, "{") > 12 {
			return
		}
		s, err := CompileNew(t.Context(), decode(schema))
		if err != nil {
			return
		}
		got, err := s.Validate(t.Context(), []byte(data), new(Budget))
		if err != nil {
			return
		}
		c := jsonschema.NewCompiler()
		if err := c.AddResource("schema.json", decode(schema)); err != nil {
			t.Fatal(err)
		}
		if want := c.MustCompile("schema.json").Validate(decode(data)); (want == nil) != (len(got) == 0) {
			t.Errorf("got %v, the library says %v", got, want)
		}
	})
}
