package validator

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// keywordsOfAllDrafts has each name that a metaschema constrains, and one that none does.
var keywordsOfAllDrafts = strings.Fields(`$id id $schema $ref $comment $anchor $recursiveRef $recursiveAnchor $dynamicRef $dynamicAnchor $vocabulary $defs
	definitions title description default readOnly writeOnly deprecated examples multipleOf maximum exclusiveMaximum minimum exclusiveMinimum maxLength
	minLength pattern items prefixItems additionalItems unevaluatedItems maxItems minItems uniqueItems contains maxContains minContains maxProperties
	minProperties required properties patternProperties additionalProperties unevaluatedProperties propertyNames dependencies dependentSchemas
	dependentRequired const enum type format contentMediaType contentEncoding contentSchema if then else allOf anyOf oneOf not x-unknown`)

func TestPlainSchemasCompile(t *testing.T) {
	values := strings.Fields(`null true 0 1 -1 1.5 "string" "(" "#" "#/$defs/a" "#/definitions/a" "#/$defs/%62" "#/$defs/c" "#/$defs/d%2Fe"
		"#/$defs/%20%23%25%3F%5C" "#a" "a.json"
		"https://a.example/a" "https://json-schema.org/draft/2020-12/schema" [] {} ["string"] ["a","a"] [1,1.0] [0,-0] [null,1] [{}] [[]] [true] {"a":1} {"a":{}} {"(":{}} {"a":["b"]} {"a":["b","b"]}
		{"type":1} {"$ref":"#/$defs/c"} [{"type":1}] {"a":{"type":1}}`)
	drafts := []string{"draft-04", "draft-06", "draft-07", "draft/2019-09", "draft/2020-12"}
	places := []string{`%s`, `"properties":{"a":{%s}}`, `"$ref":"#/definitions/a","definitions":{"a":{%s}}`, `"$id":"https://a.example/a","not":{"$ref":"#/$defs/a",%s}`}
	random := rand.New(rand.NewPCG(1, 0))
	plain := 0
	for _, keyword := range keywordsOfAllDrafts {
		for _, value := range values {
			for range 2 {
				draft := drafts[random.IntN(len(drafts))]
				content := fmt.Sprintf(places[random.IntN(len(places))], quote(keyword)+":"+value)
				schema := `{"$schema":"http://json-schema.org/` + draft + `/schema#","$defs":{"a":{},"b":false,"d/e":{}," #%?\\":{}},` + content + `}`
				if !isPlain(decode(schema)) {
					continue
				}
				plain++
				if _, err := Compile(decode(schema)); err != nil {
					t.Errorf("%s: %v", schema, err)
				}
			}
		}
	}
	if plain < 400 {
		t.Errorf("only %d schemas are plain", plain)
	}
}

func TestCheckAdmitsLargeBundlesAndKeepsTheLimits(t *testing.T) {
	const field = `"field_%d":{"type":["string","null"],"description":"a","maxLength":5000,"title":"a"}`
	var fields, definitions []string
	for i := range 15 {
		fields = append(fields, fmt.Sprintf(field, i))
	}
	for i := range 1000 {
		definitions = append(definitions, fmt.Sprintf(`"a_definition_with_a_long_name_%d":{"properties":{%s}}`, i, strings.Join(fields, ",")))
	}
	if err := Check(t.Context(), decode(`{"$defs":{`+strings.Join(definitions, ",")+`}}`)); err != nil {
		t.Error(err)
	}
	for name, schema := range map[string]string{
		"subschemas": `{"allOf":` + array("true", maxSchemaObjects) + `}`,
		"values":     `{"examples":` + array("1", maxSchemaValues) + `}`,
		"patterns":   patternSchema(strings.Repeat("a{1000}", 1000)),
	} {
		if err := Check(t.Context(), decode(schema)); !errors.Is(err, ErrSchemaLimit) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
