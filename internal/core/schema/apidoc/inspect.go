package apidoc

import (
	"slices"
	"strconv"
)

// maxInspected bounds the subschemas that one question about a schema looks at, since references
// can form loops, and trees of exponential size.
const maxInspected = 2000

// inspector answers questions about parsed schemas. It skips broken references, which
// bundling reports.
type inspector struct {
	*files
	steps int
}

func (f *files) inspect() *inspector { return &inspector{files: f} }

func (in *inspector) step() bool {
	in.steps++
	return in.steps <= maxInspected
}

// conjuncts returns the schema and those that it includes through $ref and allOf.
func (in *inspector) conjuncts(schema *node) (all []*node) {
	if !schema.is(kindObject) {
		return nil
	}
	all = []*node{schema}
	include := func(n *node) {
		if !slices.Contains(all, n) {
			all = append(all, n)
		}
	}
	for i := 0; i < len(all) && in.step(); i++ {
		if target := in.target(all[i]); target != nil {
			include(target)
		}
		for _, part := range all[i].get("allOf").all() {
			if !in.step() {
				break
			}
			include(part)
		}
	}
	return all
}

func (in *inspector) target(schema *node) *node {
	ref := schema.get("$ref")
	if !ref.is(kindString) {
		return nil
	}
	target, _ := in.resolve(ref)
	return target
}

// annotation returns a keyword of a schema or of the schema that it refers to.
func (in *inspector) annotation(schema *node, keyword string) *node {
	for ; schema != nil && in.step(); schema = in.target(schema) {
		if value := schema.get(keyword); value != nil {
			return value
		}
	}
	return nil
}

// part returns a schema for the value at a path, or nil if the schema does not describe it.
func (in *inspector) part(schema *node, path []string) *node {
	for _, token := range path {
		schema = in.child(schema, token)
	}
	return schema
}

func (in *inspector) child(schema *node, token string) *node {
	var parts []*node
	conjuncts := in.conjuncts(schema)
	parents := in.inherited(conjuncts)
	var private []*node
	for _, s := range conjuncts {
		if isPrivate(s) {
			private = append(private, in.conjuncts(s)...)
		}
		own := []*node{s.get("properties", token), itemSchema(s, token)}
		if !slices.Contains(parents, enclosing(s)) { // a parent's union would lead back here
			own = append(own, in.childOfEach(s.get("oneOf"), token), in.childOfEach(s.get("anyOf"), token))
		}
		for _, part := range own {
			if part != nil && slices.Contains(private, s) { // the part is as private as the schema that has it
				part = object(member{"allOf", array(part)}, member{extensionInternal, boolean(true)})
			}
			parts = append(parts, part)
		}
	}
	return combine("allOf", parts)
}

// childOfEach uses anyOf even for oneOf, because the alternatives may differ only outside the part.
func (in *inspector) childOfEach(alternatives *node, token string) *node {
	var parts []*node
	for _, alternative := range alternatives.all() {
		if !in.step() {
			break
		}
		parts = append(parts, in.child(alternative, token))
	}
	return combine("anyOf", parts)
}

func itemSchema(schema *node, token string) *node {
	if _, err := strconv.Atoi(token); err != nil {
		return nil
	}
	items := schema.get("items")
	if items.is(kindArray) {
		return items.get(token)
	}
	return first(schema.get("prefixItems", token), items)
}

func combine(keyword string, parts []*node) *node {
	parts = slices.DeleteFunc(parts, func(n *node) bool { return n == nil })
	if len(parts) <= 1 {
		return first(parts...)
	}
	return object(member{keyword, array(parts...)})
}

// constant returns the only string that a schema allows at a path, or "".
func (in *inspector) constant(schema *node, path ...string) string {
	if values := in.constants(schema, path...); len(values) == 1 {
		return values[0]
	}
	return ""
}

// constants returns the strings that a schema allows at a path, or nil if it does not list them.
func (in *inspector) constants(schema *node, path ...string) (values []string) {
	for _, s := range in.conjuncts(in.part(schema, path)) {
		for _, listed := range [][]string{listedStrings(s), in.constantsOfEach(s.get("oneOf")), in.constantsOfEach(s.get("anyOf"))} {
			if len(listed) > 0 && (values == nil || len(listed) < len(values)) { // the narrowest refines the others
				values = listed
			}
		}
	}
	return values
}

func (in *inspector) constantsOfEach(alternatives *node) (values []string) {
	for _, alternative := range alternatives.all() {
		if !in.step() {
			return nil
		}
		listed := in.constants(alternative)
		if listed == nil && alternative.get("type").str() != "null" {
			return nil
		}
		values = append(values, listed...)
	}
	seen := map[string]bool{}
	return slices.DeleteFunc(values, func(value string) bool {
		repeated := seen[value]
		seen[value] = true
		return repeated
	})
}

// branches returns the schema's conjuncts, and those of all its alternatives.
func (in *inspector) branches(schema *node) []*node {
	all := in.conjuncts(schema)
	for i := 0; i < len(all) && in.step(); i++ {
		for _, alternative := range appendChildren(nil, all[i], "oneOf", "anyOf") {
			for _, s := range in.conjuncts(alternative) {
				if in.step() && !slices.Contains(all, s) {
					all = append(all, s)
				}
			}
		}
	}
	return all
}

// chain returns a value and, if it is a reference, the values that it leads through.
func (f *files) chain(n *node) (all []*node) {
	for in := f.inspect(); n != nil && len(all) < maxReferenceChain; n = in.target(n) {
		all = append(all, n)
	}
	return all
}

// isInternal reports whether one of some objects is marked, beside a reference or at its target.
func (f *files) isInternal(objects ...*node) bool {
	return slices.ContainsFunc(objects, func(n *node) bool { return slices.ContainsFunc(f.chain(n), isInternal) })
}

// wantsScalar reports whether a schema describes neither an object nor an array.
func (in *inspector) wantsScalar(schema *node) bool {
	return slices.ContainsFunc(in.conjuncts(schema), func(s *node) bool {
		name := s.get("type").str()
		return name != "" && name != "object" && name != "array"
	})
}

// wantsContainer reports whether a schema describes an object or an array.
func (in *inspector) wantsContainer(schema *node) bool {
	return slices.ContainsFunc(in.conjuncts(schema), func(s *node) bool {
		name := s.get("type").str()
		return name == "object" || name == "array" || s.has("properties")
	})
}

// listedStrings returns the strings of a schema's own const or enum.
func listedStrings(schema *node) (values []string) {
	if value := schema.get("const"); value.is(kindString) {
		return []string{value.text}
	}
	for _, value := range schema.get("enum").all() {
		if value.is(kindString) {
			values = append(values, value.text)
		}
	}
	return values
}
