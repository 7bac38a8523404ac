package apidoc

import (
	"slices"
	"strconv"
	"strings"
)

// A stored schema is published in the form that OpenAPI's tools understand: draft 2020-12, with
// its definitions in the document's components, and without the forms that Redocly and
// openapi-typescript misread. It allows the same values, with rare exceptions: a constant that
// contains a $ref and a reference to a metaschema are left out, and format is only an annotation.

const (
	hiddenPrefix    = "x-schema-"         // turns a keyword into an extension, which tools ignore
	extensionAlways = "x-surehook-always" // marks the condition that shield adds
)

// publish converts a stored schema. One that cannot be converted is published as any value.
func publish(f *files, schema *node) *bundle {
	b, err := f.bundleLatest(schema)
	if err != nil {
		return &bundle{definitions: []*definition{{schema: object()}}}
	}
	g := newGraph(b)
	evaluated := g.evaluated()
	circular := g.circularItems()
	for _, d := range b.definitions {
		if d.schema.kind == kindBool { // some tools expect a component to be an object
			d.schema = objectSchema(d.schema)
		}
		eachSchema(d.schema, func(s *node) {
			hideKeywords(s)
			open := isObjectSchema(s) && !evaluated[s]
			shield(s, misreadKeywords(s, circular[s], evaluated[s]))
			if open && !s.has("additionalProperties") { // generators assume the opposite default
				s.add("additionalProperties", boolean(true))
			}
		})
	}
	return b
}

// unpublish bundles a published schema, and undoes the changes of publish.
func (f *files) unpublish(schema *node) (*bundle, int, error) {
	b, work, err := f.bundleSchema(schema, defaultDialect)
	if err != nil {
		return nil, 0, err
	}
	evaluated := newGraph(b).evaluated()
	for _, d := range b.definitions {
		eachSchema(d.schema, func(s *node) {
			if s.get("additionalProperties").isTrue() && !evaluated[s] {
				s.take("additionalProperties")
			}
			unshield(s)
			unhideKeywords(s)
		})
	}
	return b, work, nil
}

func objectSchema(allows *node) *node {
	if allows.isTrue() {
		return object()
	}
	return object(member{"not", object()})
}

func isObjectSchema(schema *node) bool {
	types := schema.get("type")
	for _, name := range types.all() {
		if name.text == "object" {
			return true
		}
	}
	return types.str() == "object" || schema.has("properties")
}

// hideKeywords deals with annotations. Linters refuse unknown keywords, and follow every $ref,
// even in an example. Type generators take a property with a default for a required one.
func hideKeywords(schema *node) {
	schema.members = slices.DeleteFunc(schema.members, func(m member) bool {
		switch keywords[m.key] {
		case reference:
			return isMetaschema(m.value.text)
		case anyValue, valueList:
			return containsReference(m.value)
		default:
			return strings.HasPrefix(m.key, hiddenPrefix)
		}
	})
	for i, m := range schema.members {
		unknown := keywords[m.key] == unknownKeyword && !strings.HasPrefix(m.key, "x-")
		if unknown || m.key == "default" {
			schema.members[i].key = hiddenPrefix + m.key
		}
	}
}

func unhideKeywords(schema *node) {
	for i, m := range schema.members {
		keyword, hidden := strings.CutPrefix(m.key, hiddenPrefix)
		switch {
		case !hidden:
		case keywords[keyword] == unknownKeyword, keyword == "default" && !schema.has(keyword):
			schema.members[i].key = keyword
		}
	}
}

// misreadKeywords returns the assertions from which a generator would make a TypeScript type that
// refuses valid values, or that does not compile.
func misreadKeywords(s *node, circular, evaluated bool) []string {
	switch {
	case s.has("prefixItems") && !isFixedTuple(s): // would become a tuple of exactly that length
		return []string{"prefixItems", "items"}
	case circular: // TypeScript allows recursion only through an object
		return []string{"items", "prefixItems"}
	case s.get("properties").len() > 0 && s.get("additionalProperties").len() > 0: // would also apply to the named properties
		return []string{"additionalProperties"}
	case s.get("type").is(kindArray) && (s.has("oneOf") || s.has("anyOf")) && !s.has("properties") && !s.has("items"): // would lose null
		return []string{"type"}
	case evaluated && isObjectSchema(s) && !s.has("properties") && !s.has("additionalProperties"): // would allow no property
		return []string{"type"}
	}
	return nil
}

func isFixedTuple(s *node) bool {
	length := strconv.Itoa(s.get("prefixItems").len())
	return s.get("minItems").str() == length && (s.get("maxItems").str() == length || s.get("items").str() == "false")
}

// shield moves keywords under a condition that always holds. Validators apply them as before,
// and generators ignore them.
func shield(schema *node, moved []string) {
	if len(moved) == 0 || slices.ContainsFunc([]string{"if", "then", "else"}, schema.has) {
		return
	}
	then := object()
	for _, keyword := range moved {
		then.add(keyword, schema.take(keyword))
	}
	if then.has("additionalProperties") { // its meaning depends on its neighbors
		for _, keyword := range []string{"properties", "patternProperties"} {
			then.add(keyword, withAnyValues(schema.get(keyword)))
		}
	}
	schema.add("if", object(member{extensionAlways, boolean(true)}))
	schema.add("then", then)
}

func withAnyValues(properties *node) *node {
	if properties == nil {
		return nil
	}
	out := object()
	for name := range properties.all() {
		out.add(name, object())
	}
	return out
}

func unshield(schema *node) {
	if !schema.get("if").has(extensionAlways) {
		return
	}
	schema.take("if")
	then := schema.take("then")
	for _, keyword := range []string{"prefixItems", "items", "additionalProperties", "type"} {
		if value := then.get(keyword); value != nil {
			schema.set(keyword, value)
		}
	}
}

// graph follows the references of a bundle that is not yet assembled.
type graph struct {
	*bundle
	targets map[*node]*node // by the reference's text
}

func newGraph(b *bundle) graph {
	g := graph{b, map[*node]*node{}}
	for _, d := range b.definitions {
		for _, l := range d.links {
			g.targets[l.text] = l.to.schema
		}
	}
	return g
}

// reach adds to seen a schema and those that it reaches through references and some keywords.
func (g graph) reach(seen map[*node]bool, schema *node, through []string) {
	if schema == nil || seen[schema] {
		return
	}
	seen[schema] = true
	g.reach(seen, g.targets[schema.get("$ref")], through)
	for _, keyword := range through {
		value := schema.get(keyword)
		if keywords[keyword] == oneSchema {
			g.reach(seen, value, through)
			continue
		}
		for _, child := range value.all() {
			g.reach(seen, child, through)
		}
	}
}

// evaluated returns the schemas in which "additionalProperties": true would disable an
// unevaluatedProperties.
func (g graph) evaluated() map[*node]bool {
	seen := map[*node]bool{}
	for _, d := range g.definitions {
		eachSchema(d.schema, func(s *node) {
			if s.has("unevaluatedProperties") {
				g.reach(seen, s, []string{"allOf", "anyOf", "oneOf", "if", "then", "else", "dependentSchemas"})
			}
		})
	}
	return seen
}

// circularItems returns the arrays that can contain themselves without an object in between.
func (g graph) circularItems() map[*node]bool {
	through := []string{"allOf", "anyOf", "oneOf", "items", "prefixItems"}
	outsideObjects := map[*node]bool{}
	for _, d := range g.definitions {
		g.reach(outsideObjects, d.schema, through)
	}
	circular := map[*node]bool{}
	for s := range outsideObjects {
		seen := map[*node]bool{}
		g.reach(seen, s.get("items"), through)
		for _, item := range s.get("prefixItems").all() {
			g.reach(seen, item, through)
		}
		circular[s] = seen[s]
	}
	return circular
}
