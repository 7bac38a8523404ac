package apidoc

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/core/schema/validator"
)

func TestObjectSchemaKeepsASchemaOfObjects(t *testing.T) {
	for _, schema := range []string{
		`{"type":"object","required":["id"]}`,
		`{"$ref":"#/$defs/order","$defs":{"order":{"type":"object"}}}`,
		`{"oneOf":[{"type":"object"},{"allOf":[{},{"type":"object"}]}]}`,
	} {
		wantText(t, ObjectSchema([]byte(schema)), schema)
	}
}

func TestObjectSchemaAllowsAnyObjectWithoutAUsableSchema(t *testing.T) {
	for _, schema := range []string{``, `null`, `true`, `false`, `{"$ref":"#/missing"}`} {
		wantText(t, ObjectSchema([]byte(schema)), `{"type":"object"}`)
	}
}

func TestObjectSchemaAcceptsWrappedDataIfTheSchemaAcceptsTheData(t *testing.T) {
	schemas := [][]byte{
		[]byte(`{"type":["object","null"],"required":["a"]}`),
		[]byte(`{"$ref":"#/$defs/data","$defs":{"data":{"type":"array","items":{"$ref":"#"}}}}`),
		[]byte(`{"$schema":"` + draft7URI + `","type":"object","$ref":"#/definitions/a","definitions":{"a":{"type":"string"}}}`),
	}
	g := schemaGenerator{rand.New(rand.NewPCG(1, 0))}
	for range 400 {
		// Validators differ in the formats that they enforce.
		schemas = append(schemas, bytes.ReplaceAll(encode(t, g.document()), []byte(`"format"`), []byte(`"title"`)))
	}
	compiled := 0
	for _, schema := range schemas {
		original, err := validator.Compile(decode(t, schema))
		if err != nil {
			continue
		}
		compiled++
		accepts := func(value string) bool {
			violations, err := original.Validate(t.Context(), []byte(value), &validator.Budget{})
			if err != nil {
				t.Fatal(err)
			}
			return len(violations) == 0
		}
		converted := ObjectSchema(schema)
		listed := compile(t, converted, "")
		for range 40 {
			value := g.value(g.IntN(3))
			sent := value
			if !strings.HasPrefix(value, "{") {
				sent = `{"value":` + value + `}`
			}
			want := accepts(value) || accepts(sent) // the wrapped form could also have been published
			if got := listed.Validate(decode(t, []byte(sent))) == nil; got != want {
				t.Fatalf("%s became %s, for which %s is valid: %t, want %t", schema, converted, sent, got, want)
			}
		}
	}
	if compiled < len(schemas)/3 {
		t.Errorf("%d of %d schemas compiled, want at least a third", compiled, len(schemas))
	}
}
