package apidoc

import (
	"path"
	"slices"
	"strings"
)

// JSON Schema has no discriminator, so an import spells out what it means for a union: each
// branch becomes an alternative that allows only its own tags. A union whose branches already
// have distinct constants stays as it is.

// maxTaggedBranches bounds a union whose branches get tags. The branches of a larger one may only overlap.
const maxTaggedBranches = 1000

// discriminator names the property whose value, the tag, selects a branch of a union.
type discriminator struct {
	*inspector
	property string
	subjects []*node            // of the branches
	mapped   map[*node][]string // by subject
}

// discriminatorOf returns the discriminator of the schema that has a union, or else the one
// that all its branches inherit, or nil.
func (in *inspector) discriminatorOf(schema, union *node) *discriminator {
	d := &discriminator{inspector: in, mapped: map[*node][]string{}}
	for _, branch := range union.all() {
		d.subjects = append(d.subjects, in.subject(branch))
	}
	keyword := first(schema.get("discriminator"), enclosing(schema).get("discriminator"))
	if keyword == nil {
		keyword = in.nearestDiscriminator(d.subjects[0])
		if keyword == nil || slices.ContainsFunc(d.subjects, func(s *node) bool { return in.nearestDiscriminator(s) != keyword }) {
			return nil
		}
	}
	property := first(keyword.get("propertyName"), keyword) // AsyncAPI has only the name
	if !property.is(kindString) {
		return nil
	}
	d.property = property.text
	d.readMapping(keyword.get("mapping"))
	return d
}

func (in *inspector) nearestDiscriminator(schema *node) *node {
	for _, s := range in.inspect().conjuncts(schema) {
		if keyword := s.get("discriminator"); keyword != nil {
			return keyword
		}
	}
	return nil
}

// readMapping gives each tag to the branch that has its schema, or the nearest ancestor of that.
func (d *discriminator) readMapping(mapping *node) {
	for i := range min(mapping.len(), maxTaggedBranches) {
		tag, ref := mapping.members[i].key, mapping.members[i].value
		target := d.documentOf(ref).root.get("components", "schemas", ref.text)
		if target == nil && ref.text != "" {
			target, _ = d.resolve(ref)
		}
		if target == nil {
			d.warnf(ref, "the mapping names no schema, and is ignored")
		}
		for _, s := range d.inspect().conjuncts(target) {
			if slices.Contains(d.subjects, s) {
				d.mapped[s] = append(d.mapped[s], tag)
				break
			}
		}
	}
}

// areDistinct reports whether the branches' own constants tell them apart.
func (d *discriminator) areDistinct() bool {
	seen := map[string]bool{}
	for _, s := range d.subjects {
		values := d.inspect().constants(s, d.property)
		if values == nil && !d.inspect().wantsScalar(s) && s.get("type").str() != "array" {
			return false
		}
		for _, value := range values {
			if seen[value] {
				return false
			}
			seen[value] = true
		}
	}
	return true
}

// tags returns the values that select a branch, or nil if they are unknown. guessed means
// that the value is only the name of the schema, which many documents do not mean as a tag.
func (d *discriminator) tags(subject *node) (tags []string, guessed bool) {
	for _, s := range d.inspect().conjuncts(d.inspect().child(subject, d.property)) {
		if s.has("type") && !namesType(s.get("type"), "string") { // a mapping can only have strings
			return nil, false
		}
	}
	name := d.schemaName(subject)
	if d.mapped[subject] != nil || name == "" || unionOf(subject) != nil && !subject.has("discriminator") {
		return d.mapped[subject], false
	}
	if subject.get("discriminator", "propertyName").str() == d.property { // its own branches have the tags
		return nil, false
	}
	listed := d.inspect().constants(subject, d.property)
	if listed != nil {
		return slices.DeleteFunc(slices.Clone(listed), func(value string) bool { return !strings.EqualFold(value, name) }), false
	}
	return []string{name}, true
}

// schemaName returns the name of a component, a definition or a file, and "" for an inline schema.
func (in *inspector) schemaName(schema *node) string {
	if doc := in.byRoot[schema]; doc != nil {
		return stem(path.Base(doc.path))
	}
	if schema.parent == nil {
		return ""
	}
	if key := schema.parent.key(); key == "schemas" || keywords[key] == definitionMap {
		return schema.key()
	}
	return ""
}

// discriminate replaces the union of a converted schema with tagged alternatives.
func (b *bundler) discriminate(out, source *node) {
	union := first(source.get("oneOf"), source.get("anyOf"))
	if union.len() == 0 || !out.has(union.key()) {
		return
	}
	d := b.inspect().discriminatorOf(source, union)
	switch {
	case d == nil, !slices.ContainsFunc(d.subjects, d.isSubtype), d.areDistinct():
		return
	case union.len() > maxTaggedBranches:
		allowOverlap(out)
		return
	}
	branches := out.take(union.key())
	alternatives := array()
	var taken []string
	guessed := false
	for i, subject := range d.subjects {
		tags, isGuess := d.tags(subject)
		alternatives.add("", tagged(branches.members[i].value, d.property, tags, b.isInternal(union.members[i].value)))
		taken = append(taken, tags...)
		guessed = guessed || isGuess
	}
	if guessed && d.lineage(enclosing(source)) == nil { // with other tags, any branch may apply
		other := withProperty(d.property, object(member{"not", enumOf(taken)}))
		other.add("title", text("Any other "+d.property))
		other.add("anyOf", branches)
		alternatives.add("", other)
	}
	addAlternatives(out, alternatives)
}

// isSubtype tells a branch from a rule, such as one of two required fields.
func (d *discriminator) isSubtype(subject *node) bool {
	return d.schemaName(subject) != "" || d.inspect().constants(subject, d.property) != nil
}

func tagged(branch *node, property string, tags []string, internal bool) *node {
	if len(tags) == 0 {
		return branch
	}
	alternative := object(member{"allOf", array(branch, withProperty(property, enumOf(tags)))})
	if internal { // the tags are as private as their branch
		alternative.add(extensionInternal, boolean(true))
	}
	return alternative
}

// addAlternatives uses anyOf, since a value without a tag may fit several branches.
func addAlternatives(schema, alternatives *node) {
	if schema.has("anyOf") {
		addConjunct(schema, object(member{"anyOf", alternatives}))
		return
	}
	schema.add("anyOf", alternatives)
}

func enumOf(values []string) *node {
	return object(member{"enum", distinct("enum", textArray(values))})
}

func withProperty(name string, schema *node) *node {
	return object(member{"properties", object(member{name, schema})})
}
