package apidoc

import (
	"bytes"
	"encoding/json"
	"slices"
)

// Redaction is a schema as its readers may see it.
type Redaction struct {
	// Schema has no private part. It is nil if the whole schema is private, and if the private
	// parts cannot be found because the schema is broken or too complex.
	Schema json.RawMessage
	// Private means that the whole schema is marked, so its event type is private too.
	Private bool

	unchanged bool
	root      *valuePosition
}

// Redact removes what a stored schema marks x-internal or writeOnly. The result accepts at least
// the data that the schema accepts, except for private alternatives. A schema without such a
// mark is returned as it is.
func Redact(schema json.RawMessage) *Redaction { return redact(schema, isPrivate) }

// RedactWriteOnly is Redact for the operator, who may see internal fields.
func RedactWriteOnly(schema json.RawMessage) *Redaction { return redact(schema, isWriteOnly) }

func redact(schema json.RawMessage, marked func(*node) bool) *Redaction {
	mayBeMarked := slices.ContainsFunc([]string{extensionInternal, "writeOnly", `\u00`}, func(s string) bool { return bytes.Contains(schema, []byte(s)) })
	if !mayBeMarked {
		return &Redaction{Schema: schema, unchanged: true}
	}
	f, root, _ := parseStored(schema)
	if root == nil {
		return &Redaction{}
	}
	if !containsMark(root, marked) {
		return &Redaction{Schema: schema, unchanged: true}
	}
	b, err := f.bundleLatest(root)
	if err != nil {
		return &Redaction{Private: marked(root)}
	}
	p := newPrivacy(b, marked)
	if p.hides(b.definitions[0].schema) {
		return &Redaction{Private: true}
	}
	at := p.position([]*node{b.definitions[0].schema}, nil)
	if p.exhausted() {
		return &Redaction{}
	}
	p.removePrivateParts()
	if p.exhausted() {
		return &Redaction{}
	}
	return &Redaction{Schema: withoutUnusedDefinitions(b.assemble()), root: at}
}

func containsMark(n *node, marked func(*node) bool) bool {
	return marked(n) || slices.ContainsFunc(n.members, func(m member) bool { return containsMark(m.value, marked) })
}

func withoutUnusedDefinitions(schema *node) json.RawMessage {
	f, root, _ := parseStored(schema.json())
	if root == nil {
		return nil
	}
	b, err := f.bundleLatest(root)
	if err != nil {
		return nil
	}
	return b.assemble().json()
}

// Example returns event data without its private fields, or nil if none of it may be shown.
func (r *Redaction) Example(data json.RawMessage) json.RawMessage {
	if r.unchanged {
		return data
	}
	_, value, _ := parseStored(data)
	if value == nil {
		return nil
	}
	return r.root.prune(value).json()
}

// Examples is Example for named examples.
func (r *Redaction) Examples(named map[string]json.RawMessage) map[string]json.RawMessage {
	if r.unchanged {
		return named
	}
	shown := map[string]json.RawMessage{}
	for name, data := range named {
		if data = r.Example(data); data != nil {
			shown[name] = data
		}
	}
	return shown
}

// prune returns a copy of a value without its private fields, or nil if the value is private.
func (at *valuePosition) prune(value *node) *node {
	switch {
	case at == nil, at.isPrivateValue(value):
		return nil
	case !value.isContainer():
		return value
	}
	out := &node{kind: value.kind}
	for name, child := range value.all() {
		field := at.fields[name]
		switch {
		case value.kind == kindArray:
			out.add("", at.items.prune(child))
		case field == nil && at.privateNames[name]: // also where an example departs from its schema
		case field == nil:
			out.add(name, at.others.prune(child))
		case field.isPrivateValue(child): // the tag of a private alternative
			return nil
		default:
			out.add(name, field.prune(child))
		}
	}
	return out
}

func (at *valuePosition) isPrivateValue(value *node) bool {
	return value.is(kindString) && at.privateValues[value.text]
}

// crossFieldKeywords relate fields to each other, or count them. They could name a private
// field, or be wrong without it.
var crossFieldKeywords = []string{"if", "then", "else", "not", "dependentRequired", "dependentSchemas", "propertyNames",
	"contains", "minContains", "maxContains", "contentSchema", "unevaluatedProperties", "unevaluatedItems", "minProperties"}

// removePrivateParts modifies the bundle, after position has visited its root.
func (p *privacy) removePrivateParts() {
	var all []*node
	for _, d := range p.definitions {
		eachSchema(d.schema, func(s *node) {
			p.hides(s) // remembers the answer from before the changes
			all = append(all, s)
		})
	}
	for _, at := range p.positions {
		hidesFields := at.hidesFields()
		for _, s := range at.visible {
			if hidesFields {
				at.removeFields(s)
			}
			p.work += at.pruneValues(s)
		}
		if p.exhausted() {
			return
		}
	}
	for _, s := range all {
		p.removeMarked(s)
	}
}

func (at *valuePosition) removeFields(schema *node) {
	deleteFrom(schema, "properties", func(m member) bool { return at.hidden[m.key] })
	deleteFrom(schema, "required", at.isHiddenName)
	schema.take("additionalProperties") // an internal field is still sent
}

// pruneValues removes private fields from the values in a schema, and returns their number.
func (at *valuePosition) pruneValues(schema *node) (count int) {
	for i, m := range schema.members {
		switch keywords[m.key] {
		case anyValue:
			schema.members[i].value = at.prune(m.value)
			count++
		case valueList:
			list := array()
			for _, value := range m.value.all() {
				list.add("", at.prune(value))
			}
			schema.members[i].value = list
			count += m.value.len()
		default:
		}
	}
	schema.members = slices.DeleteFunc(schema.members, func(m member) bool {
		return m.value == nil || keywords[m.key] == valueList && m.value.len() == 0
	})
	return count
}

// removeMarked removes a schema's private subschemas. Unknown keywords go too, because extensions
// such as x-examples repeat the fields.
func (p *privacy) removeMarked(schema *node) {
	if p.hides(schema) {
		schema.members = nil
		return
	}
	for _, keyword := range []string{"allOf", "anyOf", "oneOf", "properties", "patternProperties"} {
		deleteFrom(schema, keyword, func(m member) bool { return p.hides(m.value) })
	}
	schema.members = slices.DeleteFunc(schema.members, func(m member) bool {
		return keywords[m.key] == unknownKeyword || slices.Contains(crossFieldKeywords, m.key)
	})
	allowOverlap(schema)
}
