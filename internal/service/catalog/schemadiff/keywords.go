package schemadiff

import (
	"maps"
	"slices"

	"github.com/tidwall/gjson"
)

// reader fills one node from its keywords.
type reader struct {
	*parser
	in *resource
	n  *node
}

// firstDraft has the keywords that older drafts ignore.
var firstDraft = map[string]int{
	"const": draft6, "contains": draft6, "propertyNames": draft6, "if": draft7,
	"dependentRequired": draft2019, "dependentSchemas": draft2019, "unevaluatedItems": draft2019, "unevaluatedProperties": draft2019,
	"minContains": draft2019, "maxContains": draft2019, "$recursiveRef": draft2019, "$dynamicRef": draft2020, "prefixItems": draft2020,
}

func (r reader) read(keywords map[string]gjson.Result) {
	if r.in.draft < draft2020 {
		maps.DeleteFunc(keywords, func(name string, _ gjson.Result) bool { return r.in.draft < firstDraft[name] })
	}
	for name, v := range keywords {
		r.valueKeyword(name, v, keywords)
		r.structureKeyword(name, v, keywords)
		r.opaqueKeyword(name, v, keywords)
	}
	// In a fixed order, so that results do not depend on the order of a map.
	for _, name := range []string{"anyOf", "oneOf"} {
		if v, ok := keywords[name]; ok {
			r.union(r.list(v), name == "oneOf")
		}
	}
	r.unevaluated(keywords, "unevaluatedProperties", &r.n.additional)
	r.unevaluated(keywords, "unevaluatedItems", &r.n.items)
}

func (r reader) valueKeyword(name string, v gjson.Result, keywords map[string]gjson.Result) {
	switch name {
	case "type":
		r.n.types = 0
		for _, t := range v.ForEach { // a string is its own only item
			r.n.types |= typeNamed(t.Str)
		}
	case "enum":
		r.restrictValues(v.Array())
	case "const":
		r.restrictValues([]gjson.Result{v})
	case "minimum":
		r.bound(name, "exclusiveMinimum", v, keywords)
	case "maximum":
		r.bound(name, "exclusiveMaximum", v, keywords)
	case "format":
		if r.in.draft < draft2019 { // an annotation in later drafts
			r.limit(name, v)
		}
	case "exclusiveMinimum", "exclusiveMaximum":
		if v.Type == gjson.Number {
			r.limit(name, v)
		}
	case "uniqueItems", "minLength", "minItems", "minProperties":
		if v.Bool() { // false and 0 allow everything
			r.limit(name, v)
		}
	case "maxLength", "maxItems", "maxProperties", "multipleOf", "pattern":
		r.limit(name, v)
	}
}

func (r reader) structureKeyword(name string, v gjson.Result, keywords map[string]gjson.Result) {
	switch name {
	case "properties":
		r.n.properties = r.named(v)
	case "patternProperties":
		r.n.patterns = r.named(v)
	case "additionalProperties":
		r.n.additional = r.optional(v)
	case "required":
		r.n.required = map[string]bool{}
		for _, field := range v.ForEach {
			r.n.required[field.Str] = true
		}
	case "prefixItems":
		r.n.prefix = r.list(v)
	case "items":
		if !v.IsArray() {
			r.n.items = r.optional(v)
			return
		}
		r.n.prefix = r.list(v)
		r.n.items = r.optional(keywords["additionalItems"])
	case "allOf":
		r.n.all = append(r.n.all, r.list(v)...)
	case "$dynamicRef", "$recursiveRef":
		r.references = append(r.references, reference{from: r.n, in: r.in, target: v.Str, dynamic: true})
	}
}

func (r reader) opaqueKeyword(name string, v gjson.Result, keywords map[string]gjson.Result) {
	switch name {
	case "not":
		r.opaque(describes, name, v)
	case "if":
		r.opaque(describes, name, v, keywords["then"], keywords["else"])
	case "propertyNames":
		r.opaque(restricts, name, v)
	case "contains":
		r.opaque(restricts, name+keywords["minContains"].Raw+"-"+keywords["maxContains"].Raw, v)
	case "dependencies", "dependentRequired", "dependentSchemas":
		for field, dependency := range v.ForEach {
			text := "dependency " + canonical(field)
			if !dependency.IsArray() {
				r.opaque(describes, text, dependency)
				continue
			}
			for _, needed := range dependency.ForEach {
				r.opaque(describes, text+canonical(needed))
			}
		}
	}
}

// unevaluatedText starts the text of the opaque keywords whose meaning depends on their whole subschema.
const unevaluatedText = "unevaluated"

// unevaluated reads unevaluatedProperties or unevaluatedItems. rest is the node's schema for the remaining properties or items.
func (r reader) unevaluated(keywords map[string]gjson.Result, name string, rest **node) {
	v, ok := keywords[name]
	if !ok {
		return
	}
	has := func(keyword string) bool { return keywords[keyword].Exists() }
	evaluating := []string{"$ref", "$dynamicRef", "$recursiveRef", "allOf", "anyOf", "oneOf", "if", "dependentSchemas", "dependencies",
		"contains", "additionalProperties", "additionalItems", "items"}
	switch {
	case !slices.ContainsFunc(evaluating, has):
		*rest = r.optional(v)
	case v.IsObject():
		r.opaque(describes, name, v)
	default:
		r.opaque(restricts, name, v)
	}
}

func (r reader) restrictValues(allowed []gjson.Result) {
	values := make(map[string]typeSet, len(allowed))
	for _, v := range allowed {
		text := canonical(v)
		if r.n.values == nil || r.n.values[text] != 0 {
			values[text] = typeOf(v)
		}
	}
	r.n.values = values
}

// bound reads minimum or maximum, which draft 4 makes exclusive with a boolean.
func (r reader) bound(name, exclusive string, v gjson.Result, keywords map[string]gjson.Result) {
	if keywords[exclusive].Type == gjson.True {
		name = exclusive
	}
	r.limit(name, v)
}

func (r reader) limit(name string, v gjson.Result) {
	r.n.limits = append(r.n.limits, limit{keyword: name, text: canonical(v), number: v.Num})
}

func (r reader) union(branches []*node, exclusive bool) {
	if len(branches) == 1 {
		r.n.all = append(r.n.all, branches[0])
		return
	}
	r.n.unions = append(r.n.unions, &union{branches: branches, exclusive: exclusive})
}

func (r reader) opaque(role role, text string, subschemas ...gjson.Result) {
	o := &opaque{role: role, text: text}
	for _, v := range subschemas {
		if v.Exists() {
			o.subs = append(o.subs, r.node(v, r.in))
		} else {
			o.subs = append(o.subs, &node{types: anyType})
		}
	}
	r.n.opaque = append(r.n.opaque, o)
}

// optional returns nil for an absent subschema.
func (r reader) optional(v gjson.Result) *node {
	if !v.Exists() {
		return nil
	}
	return r.node(v, r.in)
}

func (r reader) list(v gjson.Result) (nodes []*node) {
	for _, item := range v.ForEach {
		nodes = append(nodes, r.node(item, r.in))
	}
	return nodes
}

func (r reader) named(v gjson.Result) map[string]*node {
	nodes := map[string]*node{}
	for name, member := range v.ForEach {
		nodes[name.Str] = r.node(member, r.in)
	}
	return nodes
}

// definitions reads the subschemas of $defs for their anchors. Some drafts allow other values there.
func (r reader) definitions(v gjson.Result) {
	for _, member := range v.ForEach {
		if member.IsObject() {
			r.node(member, r.in)
		}
	}
}
