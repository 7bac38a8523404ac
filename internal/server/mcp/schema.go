package mcp

import (
	"encoding/json"
	"reflect"
	"slices"

	"github.com/google/jsonschema-go/jsonschema"
)

// refinement adds a rule that Go's types cannot express to the properties of a schema.
type refinement func(properties map[string]*jsonschema.Schema)

func oneOf(name string, values ...any) refinement {
	return func(p map[string]*jsonschema.Schema) { p[name].Enum = values }
}

func between(name string, minimum, maximum float64) refinement {
	return func(p map[string]*jsonschema.Schema) {
		p[name].Minimum = &minimum
		p[name].Maximum = &maximum
	}
}

// nonEmpty refuses "" for an optional argument whose absence selects something else.
func nonEmpty(name string) refinement {
	return func(p map[string]*jsonschema.Schema) { p[name].MinLength = new(1) }
}

// schemaOf returns the exact schema of one of this package's types. It refuses unknown properties.
func schemaOf[T any](refinements ...refinement) *jsonschema.Resolved {
	objects := map[reflect.Type]*jsonschema.Schema{
		reflect.TypeFor[json.RawMessage](): {Type: "object"},
	}
	schema, err := jsonschema.For[T](&jsonschema.ForOptions{TypeSchemas: objects})
	if err != nil {
		panic(err)
	}
	for _, refine := range refinements {
		refine(schema.Properties)
	}
	resolved, err := schema.Resolve(nil)
	if err != nil {
		panic(err)
	}
	return resolved
}

// portable reduces a schema to the keywords that the usual model APIs accept. Hosts often pass
// a tool's schema on unchanged, and one refused keyword fails every prompt. Gemini's API, for
// example, refuses a list of types and additionalProperties.
func portable(s *jsonschema.Schema) *jsonschema.Schema {
	out := &jsonschema.Schema{
		Type:          s.Type,
		Description:   s.Description,
		Enum:          s.Enum,
		Minimum:       s.Minimum,
		Maximum:       s.Maximum,
		Required:      s.Required,
		PropertyOrder: s.PropertyOrder,
	}
	if i := slices.IndexFunc(s.Types, func(name string) bool { return name != "null" }); i >= 0 {
		out.Type = s.Types[i]
	}
	if s.Items != nil {
		out.Items = portable(s.Items)
	}
	if out.Type == "object" {
		out.Properties = map[string]*jsonschema.Schema{}
		for name, property := range s.Properties {
			out.Properties[name] = portable(property)
		}
	}
	return out
}
