package schemadiff

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

type object = map[string]any

// model is a data type, which render writes as a schema in many ways.
type model struct {
	kind     string // a JSON Schema type, "map", "union", or "root" for a reference to the whole model
	nullable bool
	optional bool // as a field
	fields   map[string]*model
	element  *model
	variants []*model // objects, which their position tags
}

type generator struct {
	*rand.Rand
	definitions object
}

func newGenerator(seed uint64) *generator { return &generator{Rand: rand.New(rand.NewPCG(seed, 0))} }

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

func (g *generator) object(depth int) *model {
	m := &model{kind: "object", fields: map[string]*model{}}
	for i := range 1 + g.IntN(3) {
		m.fields[fmt.Sprint("f", i)] = g.model(depth - 1)
	}
	return m
}

func (g *generator) model(depth int) *model {
	kinds := []string{"string", "integer", "boolean", "root", "object", "object", "array", "map", "union"}
	if depth <= 0 {
		kinds = kinds[:4]
	}
	m := &model{kind: kinds[g.IntN(len(kinds))]}
	switch m.kind {
	case "object":
		m = g.object(depth)
	case "array", "map":
		m.element = g.model(depth - 1)
	case "union":
		m.variants = []*model{g.object(depth), g.object(depth)}
	}
	m.nullable = g.oneIn(4)
	m.optional = g.oneIn(3)
	return m
}

// places calls f for each field, item and map value below m.
func (m *model) places(path string, f func(path string, m *model, remove func())) {
	for _, name := range slices.Sorted(maps.Keys(m.fields)) {
		f(path+"."+name, m.fields[name], func() { delete(m.fields, name) })
		m.fields[name].places(path+"."+name, f)
	}
	for _, variant := range m.variants {
		variant.places(path, f)
	}
	if m.element != nil {
		path += map[string]string{"array": "[]", "map": ".*"}[m.kind]
		f(path, m.element, nil)
		m.element.places(path, f)
	}
}

func (g *generator) document(m *model) []byte {
	g.definitions = object{}
	g.definitions["root"] = g.render(m)
	text, _ := json.Marshal(object{"$ref": "#/$defs/root", "$defs": g.definitions})
	return text
}

func (g *generator) render(m *model) object {
	schema := object{"type": m.kind}
	switch m.kind {
	case "root":
		schema = object{"$ref": "#/$defs/root"}
	case "array":
		schema["items"] = g.render(m.element)
	case "map":
		schema = object{"type": "object", "additionalProperties": g.render(m.element)}
	case "object":
		schema = g.renderObject(m, object{}, []string{})
	case "union":
		var branches []any
		for i, variant := range m.variants {
			branches = append(branches, g.disguise(g.renderObject(variant, object{"tag": object{"const": i}}, []string{"tag"})))
		}
		schema = g.union(branches...)
	}
	if !m.nullable {
		return g.disguise(schema)
	}
	if name, ok := schema["type"]; ok && g.oneIn(2) {
		schema["type"] = []any{"null", name}
		return g.disguise(schema)
	}
	return g.disguise(g.union(g.disguise(schema), object{"type": "null"}))
}

func (g *generator) union(branches ...any) object {
	if g.oneIn(2) {
		slices.Reverse(branches)
	}
	return object{[]string{"anyOf", "oneOf"}[g.IntN(2)]: branches}
}

func (g *generator) renderObject(m *model, properties object, required []string) object {
	schema := object{"type": "object", "properties": properties}
	inherited := object{}
	for _, name := range slices.Sorted(maps.Keys(m.fields)) {
		[]object{properties, inherited}[g.IntN(2)][name] = g.render(m.fields[name])
		if !m.fields[name].optional {
			required = append(required, name)
		}
	}
	schema["required"] = required
	if len(inherited) > 0 {
		schema["allOf"] = []any{g.disguise(object{"properties": inherited})}
	}
	return schema
}

// disguise rewrites a schema without changing its meaning.
func (g *generator) disguise(schema object) object {
	name := fmt.Sprint("d", len(g.definitions))
	switch g.IntN(8) {
	case 0:
		schema["description"] = name
	case 1:
		return object{"allOf": []any{schema}}
	case 2:
		g.definitions[name] = schema
		return object{"$ref": "#/$defs/" + name}
	case 3:
		g.definitions[name] = object{"$anchor": name, "allOf": []any{schema}}
		return object{"$ref": "#" + name, "title": name}
	}
	return schema
}

const seeds = 400

func TestRefactoringsAreNotReported(t *testing.T) {
	for seed := range uint64(seeds) {
		g := newGenerator(seed)
		m := g.object(4)
		before, after := g.document(m), g.document(m)
		if got := summary(Compare(before, after)); got != "" {
			t.Fatalf("seed %d: %s\n%s\n%s", seed, got, before, after)
		}
	}
}

type plant struct {
	path  string
	kind  Kind
	apply func()
}

// plants lists the breaking changes that can be made to a model.
func plants(root *model) (all []plant) {
	root.places("data", func(path string, m *model, remove func()) {
		if remove != nil {
			all = append(all, plant{path, Removed, remove})
		}
		if remove != nil && !m.optional {
			all = append(all, plant{path, MadeOptional, func() { m.optional = true }})
		}
		if !m.nullable {
			all = append(all, plant{path, TypeChanged, func() { m.nullable = true }})
		}
		if m.kind == "integer" {
			all = append(all, plant{path, TypeChanged, func() { m.kind = "number" }})
		}
	})
	return all
}

func TestPlantedChangesAreFound(t *testing.T) {
	for seed := range uint64(seeds) {
		g := newGenerator(seed)
		m := g.object(4)
		before := g.document(m)
		all := plants(m)
		p := all[g.IntN(len(all))]
		p.apply()
		after := g.document(m)
		got := Compare(before, after)
		if !slices.ContainsFunc(got.Breaking, func(c Change) bool { return c.Path == p.path && c.Kind == p.kind }) {
			t.Fatalf("seed %d: %s is not %s in: %s\n%s\n%s", seed, p.path, p.kind, summary(got), before, after)
		}
		if slices.ContainsFunc(got.Breaking, func(c Change) bool { return c.Kind != p.kind }) || got.Tightened || len(got.TooComplex) > 0 {
			t.Fatalf("seed %d: more than %s %s: %s", seed, p.path, p.kind, summary(got))
		}
		if undone := Compare(after, before); len(undone.Breaking)+len(undone.TooComplex) > 0 || !undone.Tightened {
			t.Fatalf("seed %d: undoing %s %s: %s", seed, p.path, p.kind, summary(undone))
		}
	}
}

// anySchema combines keywords in ways that no model would.
func (g *generator) anySchema(depth int) any {
	if depth == 0 {
		return []any{true, false, object{"type": "integer"}, object{"type": "string"}, object{"const": 1}, object{"minimum": 1}}[g.IntN(6)]
	}
	sub := func() any { return g.anySchema(g.IntN(depth)) }
	name := func() string { return []string{"a", "b"}[g.IntN(2)] }
	schema := object{}
	for range 1 + g.IntN(3) {
		switch keyword := g.IntN(8); keyword {
		case 0:
			schema["type"] = []string{"object", "array", "number", "integer"}[g.IntN(4)]
		case 1:
			schema["required"] = []string{name()}
		case 2:
			schema[[]string{"properties", "patternProperties"}[g.IntN(2)]] = object{name(): []any{sub(), object{"$ref": "#"}}[g.IntN(2)]}
		case 3:
			schema[[]string{"allOf", "anyOf", "oneOf", "prefixItems"}[g.IntN(4)]] = []any{sub(), sub()}
		case 4:
			schema[[]string{"minimum", "exclusiveMaximum", "maxItems", "minItems"}[g.IntN(4)]] = g.IntN(3)
		default:
			keywords := []string{"additionalProperties", "items", "not", "if", "then", "contains", "unevaluatedProperties", "unevaluatedItems"}
			schema[keywords[g.IntN(len(keywords))]] = sub()
		}
	}
	return schema
}

// mutate adds, replaces or removes keywords somewhere in a schema.
func (g *generator) mutate(schema object) {
	keyword := slices.Sorted(maps.Keys(schema))[g.IntN(len(schema))]
	child := schema[keyword]
	if list, ok := child.([]any); ok {
		child = list[g.IntN(len(list))]
	}
	if sub, ok := child.(object); ok && keyword != "properties" && keyword != "patternProperties" && g.oneIn(2) {
		g.mutate(sub)
	} else if g.oneIn(2) {
		delete(schema, keyword)
	} else {
		maps.Copy(schema, g.anySchema(1).(object))
	}
}

func compile(t *testing.T, schema any) ([]byte, *jsonschema.Schema) {
	t.Helper()
	text, _ := json.Marshal(schema)
	doc, _ := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	c := jsonschema.NewCompiler()
	if err := c.AddResource("schema.json", doc); err != nil {
		t.Fatal(err)
	}
	return text, c.MustCompile("schema.json")
}

func TestDataStaysValidUnlessTightened(t *testing.T) {
	leaves := []any{nil, 0, 1, 1.5, 2, "s", object{}, []any{}, object{"a": 1}}
	values := slices.Clone(leaves)
	for _, a := range leaves {
		values = append(values, []any{a}, object{"a": a}, object{"b": a}, object{"c": a}, []any{1, a}, []any{a, "s", 1}, object{"a": 1, "b": a})
	}
	proved := 0
	for seed := range uint64(4 * seeds) {
		g := newGenerator(seed)
		schema := g.anySchema(3).(object)
		before, was := compile(t, schema)
		g.mutate(schema)
		after, now := compile(t, schema)
		if Compare(before, after).Tightened {
			continue
		}
		proved++
		for _, v := range values {
			if was.Validate(v) == nil && now.Validate(v) != nil {
				t.Fatalf("seed %d: %v is refused\n%s\n%s", seed, v, before, after)
			}
		}
	}
	if proved < seeds {
		t.Errorf("only %d schemas were not tightened", proved)
	}
}

func BenchmarkCompare(b *testing.B) {
	g := newGenerator(1)
	m := &model{kind: "object", fields: map[string]*model{}}
	for len(g.document(m)) < 100<<10 {
		m.fields[fmt.Sprint("f", len(m.fields))] = g.object(4)
	}
	before, after := g.document(m), g.document(m)
	b.SetBytes(int64(len(before) + len(after)))
	for b.Loop() {
		Compare(before, after)
	}
}
