package apidoc

import (
	"path"
	"slices"
)

// OpenAPI describes inheritance with allOf in a subtype, and a discriminator in its parent. The
// parent may also list its subtypes in oneOf or anyOf. A reference to the parent then has two
// meanings: in a subtype it stands for the shared fields, and elsewhere for any of the subtypes.

// hierarchy finds the parents and subtypes among parsed schemas, and remembers its answers.
type hierarchy struct {
	*files
	conjunctsOf    map[*node][]*node
	discriminators map[*node]*discriminator // by the schema that has the keyword
	lineages       map[*node]map[*node]bool
	listings       map[*node]listing
	descendants    map[*node][]descendant
	children       map[*node][]*node
	indexed        map[*node]bool // the schemas and maps of schemas that children covers
	steps          int            // see maxTagSteps
}

func newHierarchy(f *files) *hierarchy {
	return &hierarchy{
		files: f, conjunctsOf: map[*node][]*node{}, discriminators: map[*node]*discriminator{},
		lineages: map[*node]map[*node]bool{}, children: map[*node][]*node{}, indexed: map[*node]bool{},
		listings: map[*node]listing{}, descendants: map[*node][]descendant{},
	}
}

// discriminator names the property whose value, the tag, selects a subtype.
type discriminator struct {
	property string
	parent   *node
	mapping  []member           // with the schemas as values
	tagsOf   map[*node][]string // the mapping in reverse

	listed []*node // the subtypes that the parent lists; set with tagger
	tagger *tagger // nil until it is needed
}

func (h *hierarchy) conjuncts(schema *node) []*node {
	if h.conjunctsOf[schema] == nil {
		h.conjunctsOf[schema] = h.inspect().conjuncts(schema)
	}
	return h.conjunctsOf[schema]
}

// discriminatorOf returns a schema's own discriminator, the nearest inherited one, or nil.
func (h *hierarchy) discriminatorOf(schema *node) *discriminator {
	for _, s := range h.conjuncts(schema) {
		keyword := s.get("discriminator")
		property := first(keyword.get("propertyName"), keyword) // AsyncAPI has only the name
		if !property.is(kindString) {
			continue
		}
		if h.discriminators[s] == nil {
			h.discriminators[s] = h.readDiscriminator(s, property.text)
		}
		return h.discriminators[s]
	}
	return nil
}

func (h *hierarchy) readDiscriminator(schema *node, property string) *discriminator {
	d := &discriminator{property: property, parent: enclosing(schema), tagsOf: map[*node][]string{}}
	for tag, ref := range schema.get("discriminator", "mapping").all() {
		target := h.documentOf(ref).root.get("components", "schemas", ref.text)
		if target == nil && ref.text != "" {
			target, _ = h.resolve(ref)
		}
		if !target.is(kindObject) {
			h.warnf(ref, "the mapping names no schema, and is ignored")
			continue
		}
		d.mapping = append(d.mapping, member{tag, target})
		d.tagsOf[target] = append(d.tagsOf[target], tag)
		for _, s := range h.conjuncts(target) {
			h.indexChild(s)
		}
	}
	return d
}

func isAllOfPart(schema *node) bool {
	return schema.parent.is(kindArray) && schema.parent.key() == "allOf"
}

// enclosing returns the schema that has a part in its allOf, or else the part itself.
func enclosing(part *node) *node {
	for isAllOfPart(part) {
		part = part.parent.parent
	}
	return part
}

// schemaName returns the name of a component, a definition or a file, and "" for an inline schema.
func (h *hierarchy) schemaName(schema *node) string {
	if schema.parent == nil {
		if doc := h.byRoot[schema]; doc != nil {
			return stem(path.Base(doc.path))
		}
		return ""
	}
	if key := schema.parent.key(); key == "schemas" || keywords[key] == definitionMap {
		return schema.key()
	}
	return ""
}

// onlyHas reports whether a schema has no other assertion than one keyword.
func onlyHas(schema *node, keyword string) bool {
	return !slices.ContainsFunc(schema.members, func(m member) bool { return m.key != keyword && !isAnnotation(m.key) })
}

// extends reports whether a schema with a $ref adds to its target, or gives it a new name in allOf.
func (h *hierarchy) extends(ref *node) bool {
	if !onlyHas(ref, "$ref") {
		return true
	}
	if !isAllOfPart(ref) {
		return false
	}
	return ref.parent.len() > 1 || !onlyHas(ref.parent.parent, "allOf") || h.schemaName(enclosing(ref)) != ""
}

// subject returns the schema that a branch of a union refers to, or the branch if it is inline.
func (h *hierarchy) subject(branch *node) *node {
	if branch.get("allOf").len() == 1 && onlyHas(branch, "allOf") {
		return h.subject(branch.get("allOf", "0"))
	}
	return first(h.inspect().target(branch), branch)
}

func (h *hierarchy) subjects(union *node) (all []*node) {
	for _, branch := range union.all() {
		all = append(all, h.subject(branch))
	}
	return all
}

func (h *hierarchy) unaliased(schema *node) *node {
	target, _ := h.followWhile(schema, isAlias) // bundling reports the error
	return first(target, schema)
}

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

type listing struct {
	union *node
	by    *discriminator
}

// listing returns the union in which a schema lists subtypes, with the discriminator that selects one.
func (h *hierarchy) listing(schema *node) (*node, *discriminator) {
	l, known := h.listings[schema]
	if !known {
		l.union, l.by = h.findListing(schema)
		h.listings[schema] = l
	}
	return l.union, l.by
}

func (h *hierarchy) findListing(schema *node) (*node, *discriminator) {
	union := unionOf(schema)
	if union.len() == 0 {
		return nil, nil
	}
	subjects := h.subjects(union)
	d := h.discriminatorOf(schema)
	if union.parent.has("discriminator") {
		d = h.discriminatorOf(union.parent)
	}
	switch {
	case d == nil:
		d = h.sharedDiscriminator(subjects)
	case d.parent != enclosing(schema) && !h.lineage(schema)[schema]:
		return nil, nil
	}
	if d == nil {
		return nil, nil
	}
	isSubtype := func(s *node) bool { return h.schemaName(s) != "" || h.allowed(s, d.property) != nil }
	if !slices.ContainsFunc(subjects, isSubtype) { // the union is a rule, such as one of two required fields
		return nil, nil
	}
	return union, d
}

// sharedDiscriminator returns the discriminator that all the schemas inherit, or nil.
func (h *hierarchy) sharedDiscriminator(schemas []*node) *discriminator {
	d := h.discriminatorOf(schemas[0])
	for _, s := range schemas {
		if d == nil || h.discriminatorOf(s) != d || !h.isSubtype(s, d) {
			return nil
		}
	}
	return d
}

// isSubtype reports whether a schema that includes a parent is one of its subtypes. If the parent
// lists them, another schema that includes it adds to all of them.
func (h *hierarchy) isSubtype(schema *node, d *discriminator) bool {
	if schema == d.parent {
		return false
	}
	return unionOf(d.parent) == nil || slices.ContainsFunc(h.conjuncts(schema), func(s *node) bool {
		return h.lineage(d.parent)[s] && h.inspect().target(s) != nil && h.unaliased(h.subject(s)) == d.parent
	})
}

// lineage returns the subtypes that a parent lists or maps at any level, with all that they include.
// It has the parent itself if they inherit from it.
func (h *hierarchy) lineage(parent *node) map[*node]bool {
	if h.lineages[parent] != nil {
		return h.lineages[parent]
	}
	lineage := map[*node]bool{}
	queued := map[*node]bool{parent: true}
	for queue := []*node{parent}; len(queue) > 0; queue = queue[1:] {
		for _, branch := range slices.Concat(first(unionOf(queue[0]), array()).members, h.ownMapping(queue[0])) {
			for _, s := range h.conjuncts(branch.value) {
				lineage[s] = true
			}
			if next := h.unaliased(h.subject(branch.value)); !queued[next] {
				queued[next] = true
				queue = append(queue, next)
			}
		}
	}
	h.lineages[parent] = lineage
	return lineage
}

func (h *hierarchy) ownMapping(schema *node) []member {
	if d := h.discriminatorOf(schema); d != nil && d.parent == schema {
		return d.mapping
	}
	return nil
}

// subtypes returns the named schemas that extend a parent directly: those in a mapping, beside
// the parent, or among the components of a document that was read.
func (h *hierarchy) subtypes(parent *node) []*node {
	if parent.parent != nil && h.schemaName(parent) != "" {
		h.indexAll(parent.parent)
	}
	for _, doc := range h.documents {
		h.indexAll(doc.root.get("components", "schemas"))
	}
	return h.children[parent]
}

func (h *hierarchy) indexAll(schemas *node) {
	if h.indexed[schemas] {
		return
	}
	h.indexed[schemas] = true
	for _, schema := range schemas.all() {
		h.indexChild(h.unaliased(schema))
	}
}

func (h *hierarchy) indexChild(child *node) {
	if h.indexed[child] || h.schemaName(child) == "" {
		return
	}
	h.indexed[child] = true
	for _, part := range append([]member{{value: child}}, first(child.get("allOf"), array()).members...) {
		if target := h.inspect().target(part.value); target != nil && h.extends(part.value) {
			parent := h.unaliased(target)
			h.children[parent] = append(h.children[parent], child)
		}
	}
}

func (h *hierarchy) isInternal(schema *node) bool {
	return h.inspect().annotation(schema, extensionInternal).isTrue()
}

// refusesOwnFields reports whether one part of a schema applies additionalProperties to the
// fields of another. Generators write that, although it refuses the values that they describe.
func (h *hierarchy) refusesOwnFields(schema *node) bool {
	fields := map[string]bool{}
	for _, s := range h.conjuncts(schema) {
		for name := range s.get("properties").all() {
			fields[name] = true
		}
	}
	return slices.ContainsFunc(h.conjuncts(schema), func(s *node) bool {
		others := s.get("additionalProperties")
		return (others.str() == "false" || others.has("type")) && s.get("properties").len() < len(fields)
	})
}

// allowed returns the values to which a schema's const and enum limit a property, or nil.
func (h *hierarchy) allowed(schema *node, property string) (values []*node) {
	for _, field := range h.fieldSchemas(schema, property) {
		list := field.get("enum")
		if value := field.get("const"); value != nil {
			list = array(value)
		}
		var common []*node
		known := textSet(values)
		for _, value := range list.all() {
			if value.kind != kindNull && (values == nil || known[value.text]) {
				common = append(common, value)
			}
		}
		if common != nil {
			values = common
		}
	}
	return values
}

func (h *hierarchy) fieldSchemas(schema *node, property string) (all []*node) {
	for _, s := range h.conjuncts(schema) {
		all = append(all, h.conjuncts(s.get("properties", property))...)
	}
	return all
}

func textSet(values []*node) map[string]bool {
	set := make(map[string]bool, len(values))
	for _, value := range values {
		set[value.text] = true
	}
	return set
}

// without returns the values that are not among the others.
func without(values, others []*node) []*node {
	set := textSet(others)
	return slices.DeleteFunc(slices.Clone(values), func(value *node) bool { return set[value.text] })
}

// excludesType reports whether one of the schemas declares a single type other than the given one.
func excludesType(schemas []*node, name string) bool {
	return slices.ContainsFunc(schemas, func(s *node) bool {
		return s.get("type").is(kindString) && s.get("type").text != name
	})
}
