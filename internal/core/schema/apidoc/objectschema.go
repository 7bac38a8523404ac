package apidoc

import (
	"encoding/json"
	"slices"

	"github.com/tidwall/gjson"
)

const anyObject = `{"type":"object"}`

// ObjectSchema converts a stored schema for a format that sends an object as it is, and any other
// value as {"value": …}. A schema that allows only objects is returned unchanged. If there is no
// schema, or it cannot be read, the result allows any object.
func ObjectSchema(schema json.RawMessage) json.RawMessage {
	// The usual case needs no parsing. Before draft 2019-09, a $ref overrides the type beside it.
	if gjson.GetBytes(schema, "type").Str == "object" && !gjson.GetBytes(schema, "$ref").Exists() {
		return schema
	}
	f, root, _ := parseStored(schema)
	if !root.is(kindObject) {
		return []byte(anyObject)
	}
	b, err := f.bundleLatest(root)
	if err != nil {
		return []byte(anyObject)
	}
	data := b.definitions[0]
	if newGraph(b).onlyObjects(data.schema, map[*node]bool{}) {
		return schema
	}
	used := names{}
	for _, d := range b.definitions[1:] {
		used.unique(d.name)
	}
	data.name = used.unique("data")
	ref := text("") // assemble sets it
	reference := object(member{"$ref", ref})
	wrapped := object(member{"required", array(text("value"))}, member{"properties", object(member{"value", reference})})
	wrapper := &definition{
		schema: object(member{"type", text("object")}, member{"anyOf", array(wrapped, reference)}),
		links:  []link{{text: ref, to: data}},
	}
	b.definitions = slices.Insert(b.definitions, 0, wrapper)
	return b.assemble().json()
}

// onlyObjects reports whether a schema is certain to refuse every value but objects. known has
// the results so far.
func (g graph) onlyObjects(schema *node, known map[*node]bool) bool {
	if result, ok := known[schema]; ok {
		return result
	}
	known[schema] = false // ends a cycle
	if !schema.is(kindObject) {
		return false
	}
	holds := func(m member) bool { return g.onlyObjects(m.value, known) }
	holdsForAll := func(list *node) bool {
		return list.len() > 0 && !slices.ContainsFunc(list.members, func(m member) bool { return !holds(m) })
	}
	switch {
	case schema.get("type").str() == "object":
	case g.onlyObjects(g.targets[schema.get("$ref")], known):
	case schema.has("allOf") && slices.ContainsFunc(schema.get("allOf").members, holds):
	case holdsForAll(schema.get("anyOf")), holdsForAll(schema.get("oneOf")):
	default:
		return false
	}
	known[schema] = true
	return true
}
