package apidoc

import "slices"

// OpenAPI describes inheritance with allOf in a subtype, and oneOf or anyOf in its parent. Read as
// JSON Schema, that is a cycle which no value satisfies. A reference to the parent therefore has
// two meanings: in a subtype it stands for the shared fields, and elsewhere for any of the subtypes.

// unionOf returns the oneOf or anyOf of a schema or of one of its inline parts, or nil.
func unionOf(schema *node) *node {
	union := first(schema.get("oneOf"), schema.get("anyOf"))
	for _, part := range schema.get("allOf").all() {
		union = first(union, unionOf(part))
	}
	if !union.is(kindArray) {
		return nil
	}
	return union
}

// enclosing returns the schema that has a part in its allOf, or else the part itself.
func enclosing(part *node) *node {
	for part.parent.is(kindArray) && part.parent.key() == "allOf" {
		part = part.parent.parent
	}
	return part
}

// subject returns the schema that a branch of a union refers to, or the branch if it is inline.
func (in *inspector) subject(branch *node) *node {
	asserts := func(m member) bool { return m.key != "allOf" && !isAnnotation(m.key) }
	if branch.get("allOf").len() == 1 && !slices.ContainsFunc(branch.members, asserts) {
		return in.subject(branch.get("allOf", "0"))
	}
	return first(in.target(branch), branch)
}

func (in *inspector) unaliased(schema *node) *node {
	target, _ := in.followWhile(schema, isAlias) // bundling reports the error
	return first(target, schema)
}

// lineage returns the subtypes that a parent lists at any level, with all that they include.
// It has the parent itself if they inherit from it.
func (in *inspector) lineage(parent *node) map[*node]bool {
	if lineage, known := in.lineages[parent]; known || unionOf(parent) == nil {
		return lineage
	}
	lineage := map[*node]bool{}
	queued := map[*node]bool{parent: true}
	for queue := []*node{parent}; len(queue) > 0 && len(lineage) < maxLineage; queue = queue[1:] {
		for _, branch := range unionOf(queue[0]).all() {
			for _, s := range in.inspect().conjuncts(branch) {
				lineage[s] = true
			}
			if next := in.unaliased(in.subject(branch)); !queued[next] {
				queued[next] = true
				queue = append(queue, next)
			}
		}
	}
	if !lineage[parent] { // only inheritance matters, and most unions have none
		lineage = nil
	}
	in.lineages[parent] = lineage
	return lineage
}

// maxLineage bounds the schemas that are remembered for one parent.
const maxLineage = 10_000

// inheritedParent returns the target of a schema's $ref if the schema is part of one of its subtypes, or nil.
func (in *inspector) inheritedParent(schema *node) *node {
	target := in.target(schema)
	if target == nil {
		return nil
	}
	if parent := in.unaliased(target); in.lineage(parent)[schema] {
		return parent
	}
	return nil
}

// inherited returns the parents whose lists of subtypes do not apply to some conjuncts.
func (in *inspector) inherited(conjuncts []*node) (parents []*node) {
	for _, s := range conjuncts {
		if parent := in.inheritedParent(s); parent != nil {
			parents = append(parents, parent)
		}
	}
	return parents
}
