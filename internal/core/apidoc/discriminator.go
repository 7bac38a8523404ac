package apidoc

import (
	"errors"
	"slices"
	"strings"
)

// JSON Schema has no discriminator, so an import spells out what it means: each subtype becomes
// an alternative that allows only its own tags. A schema that already does so stays as it is.

// maxTagSteps bounds the subtypes that are visited for one schema, since several parents can
// lead to the same subtypes on exponentially many paths.
const maxTagSteps = 50_000

var errTooManySubtypes = errors.New("there are too many subtypes")

// tags are the values of a discriminator's property that select one subtype.
type tags struct {
	values   []*node // nil if they are unknown
	implied  bool    // the subtype's own schema refuses other values
	guessed  bool    // a value is only the name of a schema, which many documents do not mean as a tag
	internal bool    // the subtype is marked x-internal, so its tags are private too
}

// tagger gives tags to the subtypes of one parent.
type tagger struct {
	*hierarchy
	*discriminator
	shared   []*node          // the values that the parent allows
	claims   map[string]*node // the schemas that have a tag by the mapping, or by their name in lower case
	visiting map[*node]bool
}

func (h *hierarchy) newTagger(parent *node, d *discriminator, subtypes []*node) *tagger {
	t := &tagger{hierarchy: h, discriminator: d, shared: h.allowed(parent, d.property), claims: map[string]*node{}, visiting: map[*node]bool{parent: true}}
	for _, s := range subtypes {
		if name := h.schemaName(s); name != "" && t.mapped(s) == nil {
			t.claims[strings.ToLower(name)] = s
		}
	}
	for _, m := range d.mapping {
		t.claims[m.key] = m.value
	}
	return t
}

// mapped returns the tags that the mapping of a parent at any level gives to a subtype.
func (t *tagger) mapped(subtype *node) (values []*node) {
	discriminators := []*discriminator{t.discriminator}
	for _, s := range t.conjuncts(subtype) {
		if s.has("discriminator") {
			discriminators = append(discriminators, t.discriminatorOf(s))
		}
	}
	for _, d := range discriminators {
		if d == nil || d.property != t.property {
			continue
		}
		for _, tag := range slices.Concat(d.tagsOf[subtype], d.tagsOf[t.unaliased(subtype)]) {
			values = joined(values, []*node{text(tag)})
		}
	}
	return values
}

func joined(a, b []*node) []*node { return append(slices.Clip(a), without(b, a)...) }

// own returns the tags of a subtype without those of its descendants. If the subtype shares an
// enum with others and has no name in it, a listed one gets the values that no other has.
func (t *tagger) own(subtype *node, listed bool) tags {
	allowed := t.allowed(subtype, t.property)
	mapped := t.mapped(subtype)
	if allowed == nil {
		switch name := t.schemaName(subtype); {
		case excludesType(t.fieldSchemas(subtype, t.property), "string"):
			return tags{}
		case mapped == nil && name != "":
			return tags{values: []*node{text(name)}, guessed: true}
		}
		return tags{values: mapped}
	}
	var claimed, free []*node
	isMapped := textSet(mapped)
	for _, value := range allowed {
		switch claimant := first(t.claims[value.text], t.claims[strings.ToLower(value.text)]); {
		case isMapped[value.text], claimant == subtype:
			claimed = append(claimed, value)
		case claimant == nil:
			free = append(free, value)
		}
	}
	inherited := t.shared != nil && len(without(t.shared, allowed)) == 0
	switch {
	case !inherited && len(claimed)+len(free) == len(allowed):
		return tags{values: allowed, implied: true}
	case claimed == nil && (listed || !inherited):
		return tags{values: free}
	}
	return tags{values: claimed}
}

// all returns the tags of a subtype and of its descendants.
func (t *tagger) all(subtype *node, listed bool) tags {
	own := t.own(subtype, listed)
	schema := t.unaliased(subtype)
	if t.visiting[schema] || own.implied {
		return own
	}
	t.visiting[schema] = true
	defer delete(t.visiting, schema)
	t.steps++
	if t.steps > maxTagSteps {
		return tags{}
	}
	list, d := t.listing(schema)
	if list == nil && own.guessed && t.fieldSchemas(schema, t.property) == nil { // a plain union of subtypes
		list = unionOf(schema)
	}
	switch {
	case d != nil && d.property != t.property:
		return own
	case list != nil:
		return t.ofUnion(schema, list)
	}
	if nearest := t.discriminatorOf(schema); nearest == nil || nearest.property != t.property {
		return own
	}
	for _, descendant := range t.unlisted(schema) {
		own.values = joined(own.values, descendant.values)
	}
	return own
}

// ofUnion returns the tags of a subtype that lists its own subtypes.
func (t *tagger) ofUnion(schema, list *node) tags {
	subjects := t.subjects(list)
	nested := t.newTagger(schema, t.discriminator, subjects)
	nested.visiting = t.visiting
	result := tags{values: t.mapped(schema), implied: true}
	for _, s := range subjects {
		child := nested.all(s, true)
		if child.values == nil {
			return tags{values: t.mapped(schema)}
		}
		result.values = joined(result.values, child.values)
		result.implied = result.implied && child.implied
		result.guessed = result.guessed || child.guessed
	}
	return result
}

// descendant is a subtype at any level below a parent that lists none.
type descendant struct {
	origin
	tags
}

// unlisted returns the descendants of a schema that lists none. It leaves out those that have
// no tag, are internal or refuse their own fields. Their values then count as the parent's.
func (h *hierarchy) unlisted(parent *node) (all []descendant) {
	d := h.discriminatorOf(parent)
	if d == nil || parent != d.parent && !h.isSubtype(parent, d) {
		return nil
	}
	if known, ok := h.descendants[parent]; ok {
		return known
	}
	h.descendants[parent] = nil // ends a cycle
	children := h.subtypes(parent)
	if children == nil {
		return nil
	}
	t := h.newTagger(parent, d, children)
	seen := map[*node]bool{parent: true}
	for _, child := range children {
		for _, next := range t.withDescendants(child) {
			if len(next.values) > 0 && !seen[next.source] {
				seen[next.source] = true
				all = append(all, next)
			}
		}
	}
	h.descendants[parent] = all
	return all
}

// withDescendants returns a subtype, followed by its descendants unless it selects them itself.
func (t *tagger) withDescendants(subtype *node) []descendant {
	if t.isInternal(subtype) || t.refusesOwnFields(subtype) {
		return nil
	}
	list, _ := t.listing(subtype)
	if nearest := t.discriminatorOf(subtype); list != nil || nearest == nil || nearest.property != t.property {
		return []descendant{{origin{source: subtype}, t.all(subtype, false)}}
	}
	own := t.own(subtype, false)
	nested := t.unlisted(subtype)
	for _, next := range nested {
		own.values = without(own.values, next.values)
		own.implied = false
	}
	return append([]descendant{{origin{source: subtype, sharedFields: t.isNarrowed(subtype)}, own}}, nested...)
}

// isNarrowed reports whether addSubtypes adds anything to a schema.
func (h *hierarchy) isNarrowed(schema *node) bool {
	return h.unlisted(schema) != nil || h.stated(schema) != nil
}

// stated returns the tags that the document states for a subtype whose own schema allows others:
// it is mapped, or its parent lists it.
func (h *hierarchy) stated(subtype *node) []*node {
	d := h.discriminatorOf(subtype)
	if d == nil || !h.isSubtype(subtype, d) {
		return nil
	}
	if d.tagger == nil {
		d.listed = h.subjects(unionOf(d.parent))
		d.tagger = h.newTagger(d.parent, d, d.listed)
	}
	if d.tagsOf[subtype] == nil && !slices.Contains(d.listed, subtype) {
		return nil
	}
	found := d.tagger.all(subtype, false)
	if found.implied {
		return nil
	}
	return found.values
}

// inherits reports whether a schema with a $ref means only the shared fields of its target, where
// that makes a difference.
func (h *hierarchy) inherits(ref, target *node) bool {
	if h.discriminatorOf(target) == nil {
		return false
	}
	if list, _ := h.listing(target); list != nil {
		return h.lineage(target)[ref]
	}
	return h.extends(ref) && h.isNarrowed(target)
}

// omits reports whether a keyword's value is the list of subtypes of a definition that has only the shared fields.
func (b *bundler) omits(value *node) bool {
	if !b.current.sharedFields || !value.is(kindArray) {
		return false
	}
	list, _ := b.hierarchy.listing(b.current.source)
	return value == list
}

// discriminate adds to a converted schema what its discriminator means.
func (b *bundler) discriminate(out, source *node, from dialect) error {
	b.discriminated = b.discriminated || source.has("discriminator")
	if b.hierarchy == nil {
		return nil
	}
	if b.hierarchy.steps > maxTagSteps {
		return errTooManySubtypes
	}
	if source.has("oneOf") || source.has("anyOf") {
		for _, parent := range []*node{enclosing(source), source} {
			if list, d := b.hierarchy.listing(parent); list != nil && list.parent == source {
				return b.tagBranches(out, parent, list, d, from)
			}
		}
	}
	if source != b.current.source || b.current.sharedFields {
		return nil
	}
	if list, _ := b.hierarchy.listing(source); list != nil {
		return nil
	}
	return b.addSubtypes(out, source, from)
}

// tagBranches limits each branch of a union to its tags, and adds the subtypes that only the mapping names.
func (b *bundler) tagBranches(out, parent, list *node, d *discriminator, from dialect) error {
	h := b.hierarchy
	branches := out.get(list.key())
	if branches == nil { // omitted, or beside a $ref
		return nil
	}
	subjects := h.subjects(list)
	t := h.newTagger(parent, d, subjects)
	alternatives := array()
	var taken, private []*node
	exclusive := true
	guessed := false
	for i, s := range subjects {
		found := t.all(s, true)
		found.implied = found.implied || excludesType(h.conjuncts(s), "object")
		found.internal = h.isInternal(list.members[i].value)
		alternatives.add("", tagged(branches.members[i].value, d.property, found))
		exclusive = exclusive && found.implied && len(without(found.values, taken)) == len(found.values)
		guessed = guessed || found.guessed
		taken = joined(taken, found.values)
		if found.internal {
			private = append(private, found.values...)
		}
	}
	for _, s := range h.onlyMapped(parent, d, subjects) {
		found := t.all(s, true)
		if len(without(found.values, taken)) == 0 || exclusive && !h.lineage(parent)[parent] {
			continue
		}
		ref, err := b.referenceTo(origin{source: s}, from)
		if err != nil {
			return err
		}
		found.internal = h.isInternal(s)
		alternatives.add("", tagged(ref, d.property, found))
		taken = joined(taken, found.values)
		if found.internal {
			private = append(private, found.values...)
		}
	}
	if exclusive && alternatives.len() == branches.len() {
		return nil
	}
	if guessed && !h.lineage(parent)[parent] { // with other tags, the union applies as it was written
		other := otherTags(d.property, nil, without(taken, private))
		other.add(list.key(), branches)
		alternatives.add("", other)
	}
	out.take(list.key())
	addAlternatives(out, alternatives)
	return nil
}

// onlyMapped returns the subtypes that a parent maps, but does not list.
func (h *hierarchy) onlyMapped(parent *node, d *discriminator, listed []*node) (subtypes []*node) {
	known := map[*node]bool{parent: true}
	for _, s := range listed {
		known[s] = true
	}
	for _, m := range d.mapping {
		if !known[m.value] && slices.ContainsFunc(h.conjuncts(m.value), func(s *node) bool { return known[s] }) {
			subtypes = append(subtypes, m.value)
		}
	}
	return subtypes
}

// addSubtypes limits a subtype to its stated tags, and gives a parent that lists no subtypes an
// alternative for each. A value with another tag has only the parent's fields.
func (b *bundler) addSubtypes(out, source *node, from dialect) error {
	h := b.hierarchy
	d := h.discriminatorOf(source)
	if d == nil || from.draft <= draft7 && source.has("$ref") {
		return nil
	}
	allowed := h.allowed(source, d.property)
	if stated := h.stated(source); stated != nil {
		allowed = stated
		addConjunct(out, withProperty(d.property, enumOf(stated)))
	}
	alternatives := array()
	var taken []*node
	for _, s := range h.unlisted(source) {
		ref, err := b.referenceTo(s.origin, from)
		if err != nil {
			return err
		}
		alternatives.add("", tagged(ref, d.property, s.tags))
		taken = append(taken, s.values...)
	}
	if taken != nil {
		alternatives.add("", otherTags(d.property, allowed, taken))
		addAlternatives(out, alternatives)
	}
	return nil
}

func (b *bundler) referenceTo(target origin, from dialect) (*node, error) {
	target.scope = b.scope
	ref, err := b.linkTo(target, from)
	return object(member{"$ref", ref}), err
}

// addAlternatives uses anyOf, since a value without a tag may fit several subtypes.
func addAlternatives(schema, alternatives *node) {
	if schema.has("anyOf") {
		addConjunct(schema, object(member{"anyOf", alternatives}))
		return
	}
	schema.add("anyOf", alternatives)
}

func tagged(subtype *node, property string, t tags) *node {
	if t.implied || t.values == nil {
		return subtype
	}
	alternative := object(member{"allOf", array(subtype, withProperty(property, enumOf(t.values)))})
	if t.internal {
		alternative.add(extensionInternal, boolean(true))
	}
	return alternative
}

// otherTags returns the alternative for the tags that no subtype has taken, or nil if none is allowed.
func otherTags(property string, allowed, taken []*node) *node {
	field := object()
	if len(taken) > 0 {
		field.add("not", enumOf(taken))
	}
	if allowed != nil {
		rest := without(allowed, taken)
		if len(rest) == 0 {
			return nil
		}
		field = enumOf(rest)
	}
	alternative := withProperty(property, field)
	alternative.addText("title", "Any other "+property)
	return alternative
}

func enumOf(values []*node) *node { return object(member{"enum", distinct("enum", array(values...))}) }

func withProperty(name string, schema *node) *node {
	return object(member{"properties", object(member{name, schema})})
}
