package schemadiff

import (
	"slices"
	"strconv"
)

// reader fills one node from its keywords.
type reader struct {
	*parser
	n        *node
	keywords *value
}

func (r reader) read() {
	if r.keywords.Text() == "false" {
		r.n.types = 0
	}
	for name, v := range r.keywords.All() {
		r.valueKeyword(name, v)
		r.structureKeyword(name, v)
		r.opaqueKeyword(name, v)
	}
	// In a fixed order, so that results do not depend on the order of the keywords.
	for _, name := range []string{"anyOf", "oneOf"} {
		if v := r.keywords.Get(name); v != nil {
			r.union(r.list(v), name == "oneOf")
		}
	}
	r.unevaluated("unevaluatedProperties", &r.n.additional)
	r.unevaluated("unevaluatedItems", &r.n.items)
}

func (r reader) valueKeyword(name string, v *value) {
	switch name {
	case "type":
		r.n.types = typeNamed(v.Text())
		for _, t := range v.All() {
			r.n.types |= typeNamed(t.Text())
		}
	case "enum":
		r.restrictValues(items(v))
	case "const":
		r.restrictValues([]*value{v})
	case "format":
		if r.schema.EnforcesFormat(r.keywords) {
			r.limit(name, v)
		}
	case "uniqueItems", "minLength", "minItems", "minProperties":
		if v.Text() == "true" || number(v) != 0 { // false and 0 allow everything
			r.limit(name, v)
		}
	case "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "maxLength", "maxItems", "maxProperties", "multipleOf", "pattern":
		r.limit(name, v)
	}
}

func (r reader) structureKeyword(name string, v *value) {
	switch name {
	case "properties":
		r.n.properties = r.named(v)
	case "patternProperties":
		r.n.patterns = r.named(v)
	case "additionalProperties":
		r.n.additional = r.node(v)
	case "required":
		r.n.required = map[string]bool{}
		for _, field := range v.All() {
			r.n.required[field.Text()] = true
		}
	case "prefixItems":
		r.n.prefix = r.list(v)
	case "items":
		r.n.items = r.node(v)
	case "allOf":
		r.n.all = append(r.n.all, r.list(v)...)
	case "$ref":
		if target := r.schema.Target(r.keywords); target != nil {
			r.n.all = append(r.n.all, r.node(target))
		} else {
			r.opaque(references, v.Text())
		}
	}
}

func (r reader) opaqueKeyword(name string, v *value) {
	switch name {
	case "not":
		r.opaque(describes, name, v)
	case "if":
		r.opaque(describes, name, v, r.keywords.Get("then"), r.keywords.Get("else"))
	case "propertyNames":
		r.opaque(restricts, name, v)
	case "contains":
		r.opaque(restricts, name+r.keywords.Get("minContains").Text()+"-"+r.keywords.Get("maxContains").Text(), v)
	case "dependentSchemas":
		for field, dependency := range v.All() {
			r.opaque(describes, "dependency "+strconv.Quote(field), dependency)
		}
	case "dependentRequired":
		for field, dependency := range v.All() {
			for _, needed := range dependency.All() {
				r.opaque(describes, "dependency "+strconv.Quote(field)+canonical(needed))
			}
		}
	}
}

// unevaluatedText starts the text of the opaque keywords whose meaning depends on their whole subschema.
const unevaluatedText = "unevaluated"

// unevaluated reads unevaluatedProperties or unevaluatedItems. rest is the node's schema for the remaining properties or items.
func (r reader) unevaluated(name string, rest **node) {
	has := func(keyword string) bool { return r.keywords.Get(keyword) != nil }
	evaluating := []string{"$ref", "allOf", "anyOf", "oneOf", "if", "dependentSchemas", "contains", "additionalProperties", "items"}
	switch v := r.keywords.Get(name); {
	case v == nil:
	case !slices.ContainsFunc(evaluating, has):
		*rest = r.node(v)
	case v.Type() == "object":
		r.opaque(describes, name, v)
	default:
		r.opaque(restricts, name, v)
	}
}

func (r reader) restrictValues(allowed []*value) {
	values := make(map[string]typeSet, len(allowed))
	for _, v := range allowed {
		text := canonical(v)
		if r.n.values == nil || r.n.values[text] != 0 {
			values[text] = typeOf(v)
		}
	}
	r.n.values = values
}

func (r reader) limit(name string, v *value) {
	r.n.limits = append(r.n.limits, limit{keyword: name, text: canonical(v), number: number(v)})
}

func (r reader) union(branches []*node, exclusive bool) {
	if len(branches) == 1 {
		r.n.all = append(r.n.all, branches[0])
		return
	}
	r.n.unions = append(r.n.unions, &union{branches: branches, exclusive: exclusive})
}

func (r reader) opaque(role role, text string, subschemas ...*value) {
	o := &opaque{role: role, text: text}
	for _, v := range subschemas {
		o.subs = append(o.subs, r.node(v))
	}
	r.n.opaque = append(r.n.opaque, o)
}

func (r reader) list(v *value) (nodes []*node) {
	for _, item := range v.All() {
		nodes = append(nodes, r.node(item))
	}
	return nodes
}

func (r reader) named(v *value) map[string]*node {
	nodes := map[string]*node{}
	for name, member := range v.All() {
		nodes[name] = r.node(member)
	}
	return nodes
}

func items(v *value) (list []*value) {
	for _, item := range v.All() {
		list = append(list, item)
	}
	return list
}
