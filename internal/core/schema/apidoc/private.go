package apidoc

import (
	"cmp"
	"fmt"
	"slices"
)

// extensionInternal is the usual mark of what a company leaves out of its public documentation.
const extensionInternal = "x-internal"

// maxPrivacyWork bounds the subschemas and fields that the search for private fields visits in
// one schema.
const maxPrivacyWork = 2_000_000

// isInternal reports whether an object is marked x-internal. An unusual value, such as "yes" or
// a list of audiences, counts as a mark.
func isInternal(n *node) bool {
	mark := n.get(extensionInternal)
	if mark == nil || mark.kind == kindNull {
		return false
	}
	return mark.text != "false"
}

func isWriteOnly(schema *node) bool { return schema.get("writeOnly").isTrue() }

func isPrivate(schema *node) bool { return isInternal(schema) || isWriteOnly(schema) }

// privacy finds the private fields of a bundle.
type privacy struct {
	graph
	marked    func(*node) bool
	hidden    map[*node]bool
	ids       map[*node]int
	positions map[string]*valuePosition // by the IDs of their schemas
	names     map[string]bool           // of all private fields
	work      int
}

// valuePosition is a place in the data, with every subschema that can apply there.
type valuePosition struct {
	visible []*node
	private []*node         // marked alternatives and mixins, with all that they include
	hidden  map[string]bool // the names of private fields
	fields  map[string]*valuePosition
	others  *valuePosition // the values of the fields that no schema names; nil if they are private
	items   *valuePosition // nil if they are private

	privateValues map[string]bool // the strings that only a private schema lists
	privateNames  map[string]bool // the fields that are private at any place
}

func newPrivacy(b *bundle, marked func(*node) bool) *privacy {
	return &privacy{graph: newGraph(b), marked: marked, hidden: map[*node]bool{}, ids: map[*node]int{}, positions: map[string]*valuePosition{},
		names: map[string]bool{}}
}

func (p *privacy) exhausted() bool { return p.work > maxPrivacyWork }

// hides reports whether the whole value that a schema describes is private.
func (p *privacy) hides(schema *node) bool {
	if !schema.is(kindObject) {
		return false
	}
	hidden, known := p.hidden[schema]
	if !known {
		p.hidden[schema] = false // ends a cycle
		hidden = p.findMark(schema)
		p.hidden[schema] = hidden
	}
	return hidden
}

func (p *privacy) findMark(schema *node) bool {
	switch {
	case p.marked(schema), p.hides(p.targets[schema.get("$ref")]), p.hides(schema.get("items")):
		return true
	case p.hidesAlternatives(schema.get("oneOf")), p.hidesAlternatives(schema.get("anyOf")):
		return true
	}
	if content := schema.get("contentSchema"); content != nil && containsMark(first(p.targets[content.get("$ref")], content), p.marked) {
		return true // a field cannot be removed from an example's encoded text
	}
	if !schema.has("allOf") {
		return false
	}
	// A marked branch of allOf is a mixin, which hides only its own fields, if both it and the rest have fields.
	mixin := false
	otherFields := schema.get("properties").len() > 0 || p.hasFields(p.targets[schema.get("$ref")])
	for _, branch := range schema.get("allOf").all() {
		switch {
		case !p.hides(branch):
			otherFields = otherFields || p.hasFields(branch)
		case p.hasFields(branch):
			mixin = true
		default:
			return true
		}
	}
	return mixin && !otherFields
}

// hidesAlternatives reports whether all alternatives other than null are private.
func (p *privacy) hidesAlternatives(alternatives *node) bool {
	found := false
	for _, alternative := range alternatives.all() {
		if p.hides(alternative) {
			found = true
		} else if alternative.get("type").str() != "null" {
			return false
		}
	}
	return found
}

func (p *privacy) hasFields(schema *node) bool {
	all, _ := p.included([]*node{schema}, func(*node) bool { return false })
	return slices.ContainsFunc(all, func(s *node) bool { return s.get("properties").len() > 0 })
}

// included returns some schemas with those that they apply to the same value. It does not enter
// the schemas that skip selects, and returns them apart.
func (p *privacy) included(schemas []*node, skip func(*node) bool) (all, skipped []*node) {
	seen := map[*node]bool{}
	queue := slices.Clone(schemas)
	for i := 0; i < len(queue) && !p.exhausted(); i++ {
		p.work++
		s := queue[i]
		if !s.is(kindObject) || seen[s] {
			continue
		}
		seen[s] = true
		if skip(s) {
			skipped = append(skipped, s)
			continue
		}
		all = append(all, s)
		queue = append(queue, p.targets[s.get("$ref")], s.get("then"), s.get("else"))
		queue = appendChildren(queue, s, "allOf", "anyOf", "oneOf", "dependentSchemas")
	}
	return all, skipped
}

func appendChildren(list []*node, schema *node, keywords ...string) []*node {
	for _, keyword := range keywords {
		for _, child := range schema.get(keyword).all() {
			list = append(list, child)
		}
	}
	return list
}

// position returns the place that some schemas describe, with all places below it. A field that
// one alternative marks is private in all, since an example does not say which one it follows.
func (p *privacy) position(visible, private []*node) *valuePosition {
	at := &valuePosition{hidden: map[string]bool{}, fields: map[string]*valuePosition{}, privateNames: p.names}
	visible, marked := p.included(visible, p.hides)
	at.visible = visible
	at.private, _ = p.included(append(marked, private...), func(*node) bool { return false })
	key := p.key(at.visible) + p.key(at.private)
	if known := p.positions[key]; known != nil {
		return known
	}
	p.positions[key] = at
	at.privateValues = privateValues(at)
	shown := p.properties(at.visible)
	withheld := p.properties(at.private)
	for name := range withheld {
		at.hidden[name] = shown[name] == nil
	}
	for name, schemas := range shown {
		at.hidden[name] = slices.ContainsFunc(schemas, p.hides)
		if !at.hidden[name] {
			at.fields[name] = p.position(schemas, withheld[name])
		}
	}
	for name, hidden := range at.hidden {
		p.names[name] = p.names[name] || hidden
	}
	var others, items []*node
	for _, s := range at.visible {
		others = appendChildren(append(others, s.get("additionalProperties"), s.get("unevaluatedProperties")), s, "patternProperties")
		items = appendChildren(append(items, s.get("items"), s.get("contains"), s.get("unevaluatedItems")), s, "prefixItems")
	}
	at.others = p.positionUnlessHidden(others)
	at.items = p.positionUnlessHidden(items)
	return at
}

func (p *privacy) positionUnlessHidden(schemas []*node) *valuePosition {
	if slices.ContainsFunc(schemas, p.hides) {
		return nil
	}
	return p.position(schemas, nil)
}

// privateValues returns the strings that only private schemas list. The enum of a parent, which
// has the tags of all its subtypes, does not make a tag public.
func privateValues(at *valuePosition) map[string]bool {
	if len(at.private) == 0 {
		return nil
	}
	values := map[string]bool{}
	shortest := map[string]int{} // of the visible lists that have a value
	visible := map[*node]bool{}
	for _, s := range at.visible {
		visible[s] = true
		listed := listedStrings(s)
		for _, value := range listed {
			shortest[value] = min(cmp.Or(shortest[value], len(listed)), len(listed))
		}
	}
	for _, s := range at.private {
		for _, value := range listedStrings(s) {
			values[value] = values[value] || !visible[s]
		}
	}
	for _, s := range at.visible {
		listed := listedStrings(s)
		if slices.ContainsFunc(listed, func(value string) bool { return shortest[value] < len(listed) }) {
			continue
		}
		for _, value := range listed {
			delete(values, value)
		}
	}
	return values
}

func (p *privacy) properties(schemas []*node) map[string][]*node {
	byName := map[string][]*node{}
	for _, s := range schemas {
		for name, property := range s.get("properties").all() {
			p.work++
			byName[name] = append(byName[name], property)
		}
	}
	return byName
}

func (p *privacy) key(schemas []*node) string {
	ids := make([]int, len(schemas))
	for i, s := range schemas {
		if p.ids[s] == 0 {
			p.ids[s] = len(p.ids) + 1
		}
		ids[i] = p.ids[s]
	}
	slices.Sort(ids)
	return fmt.Sprint(ids)
}

// hidesFields reports whether an object at this place can have a private field.
func (at *valuePosition) hidesFields() bool {
	for _, hidden := range at.hidden {
		if hidden {
			return true
		}
	}
	return at.others == nil
}

func (at *valuePosition) isHiddenName(m member) bool { return at.hidden[m.value.text] }

func (at *valuePosition) requiresHidden() bool {
	return slices.ContainsFunc(at.visible, func(s *node) bool {
		return s.has("required") && slices.ContainsFunc(s.get("required").members, at.isHiddenName)
	})
}

// deleteFrom removes members from a keyword's value, and the keyword if none remain. It keeps
// the order of the keywords, and does not modify the value, which may be a parsed node.
func deleteFrom(schema *node, keyword string, selected func(member) bool) {
	value := schema.get(keyword)
	if value.len() == 0 {
		return
	}
	value = value.clone()
	value.members = slices.DeleteFunc(value.members, selected)
	schema.set(keyword, value)
	if value.len() == 0 {
		schema.take(keyword)
	}
}

// allowOverlap turns oneOf into anyOf, for alternatives that may have lost what told them apart.
func allowOverlap(schema *node) {
	if alternatives := schema.take("oneOf"); alternatives != nil {
		addAlternatives(schema, alternatives)
	}
}

// excuseWriteOnly makes the writeOnly fields of an API's schema optional. An API requires them
// in the requests that it receives, and never sends them.
func excuseWriteOnly(b *bundle) {
	found := false
	for _, d := range b.definitions {
		eachSchema(d.schema, func(s *node) { found = found || isWriteOnly(s) })
	}
	if !found {
		return
	}
	p := newPrivacy(b, isWriteOnly)
	p.position([]*node{b.definitions[0].schema}, nil)
	var loosened []*valuePosition
	for _, at := range p.positions {
		if at.requiresHidden() {
			loosened = append(loosened, at)
		}
	}
	for _, at := range loosened {
		for _, s := range at.visible {
			deleteFrom(s, "required", at.isHiddenName)
			allowOverlap(s)
		}
	}
}
