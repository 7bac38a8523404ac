package service

import (
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

func TestThePayloadSchemaDescribesTheDeliveredData(t *testing.T) {
	decode := func(text string) any {
		value, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
	for _, c := range []struct{ schema, valid, invalid string }{
		{``, `{"value":1}`, `1`},
		{`true`, `{}`, `1`},
		{`{"type":"object","required":["id"]}`, `{"id":1}`, `{}`},
		{`{"type":"array","items":{"$ref":"#/$defs/n"},"$defs":{"n":{"type":"number"}}}`, `{"value":[1]}`, `{"value":["x"]}`},
		{`{"type":["object","null"],"required":["id"]}`, `{"value":null}`, `{}`},
		{`{"type":["object","null"],"required":["id"]}`, `{"id":1}`, `{"value":1}`},
	} {
		compiler := jsonschema.NewCompiler()
		if err := compiler.AddResource("urn:test", decode(string(payloadSchema([]byte(c.schema))))); err != nil {
			t.Fatal(err)
		}
		listed := compiler.MustCompile("urn:test")
		if listed.Validate(decode(c.valid)) != nil || listed.Validate(decode(c.invalid)) == nil {
			t.Errorf("%s is listed as %s, want it to accept %s and refuse %s", c.schema, payloadSchema([]byte(c.schema)), c.valid, c.invalid)
		}
	}
}
