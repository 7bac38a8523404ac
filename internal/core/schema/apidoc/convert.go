package apidoc

import (
	"errors"
	"slices"
	"strings"
)

// convert copies a schema in the bundle's draft. It checks the form of each keyword, since only
// here is its place known, and repairs common mistakes whose meaning is clear.
func (b *bundler) convert(source *node, d dialect) (*node, error) {
	defer func(outer *scope) { b.scope = outer }(b.scope)
	b.enter(source)
	out, converted := b.normalized.copyOf(origin{source: source, scope: b.scope})
	switch {
	case converted:
		return out, nil
	case source.kind == kindBool:
		return source, nil
	case source.kind != kindObject:
		return out, b.tolerate(out, b.errorf(source, "a schema must be an object, not %s", source.kind))
	case source.parent == nil && !d.stored && isAPIDescription(source):
		return nil, b.errorf(source, "a schema refers to this whole document, which is not a schema")
	}
	d = b.checkDeclaration(source, d)
	if d.draft != b.dialect.draft && b.dialect.draft != draft2020 {
		return nil, errMixedDrafts
	}
	for keyword, value := range source.all() {
		err := b.spend(len(keyword) + 1)
		if err == nil && !d.ignores(source, keyword) && !b.omits(value) {
			err = b.convertKeyword(out, keyword, value, d)
		}
		if err := b.tolerate(out, err); err != nil {
			return nil, err
		}
	}
	if !d.stored {
		b.discriminate(out, source)
	}
	renameDynamic(out)
	b.upgrade(out, d)
	if d.inAPI {
		return convertOpenAPI(out), nil
	}
	return out, nil
}

// omits reports whether a keyword's value lists the subtypes of a definition that has only the shared fields.
func (b *bundler) omits(value *node) bool {
	return b.current.sharedFields && value == unionOf(b.current.source)
}

// spend stops early at twice the limit. The exact size is checked on the result.
func (b *bundler) spend(bytes int) error {
	b.work += bytes
	if b.work > 2*maxSchemaBytes {
		return errSchemaTooLarge
	}
	return nil
}

func (b *bundler) checkDeclaration(source *node, d dialect) dialect {
	uri := source.get("$schema")
	if uri == nil {
		return d
	}
	if draftOf(uri.text) == unknownDraft && !strings.HasPrefix(uri.text, "https://spec.openapis.org/") {
		b.warnf(uri, "%s is not a known draft of JSON Schema, and is ignored", quote(uri.text))
	}
	if !d.changesAt(source) {
		return d
	}
	return d.declared(uri.text)
}

func (b *bundler) convertKeyword(out *node, keyword string, value *node, d dialect) (err error) {
	s := keywords[keyword]
	if value, err = b.followMisplaced(s, value); err != nil {
		return err
	}
	var converted *node
	switch {
	case s == identifier, s == definitionMap, keyword == "id", keyword == extensionName:
	case keyword == "discriminator": // names schemas by their old places; see discriminate
	case value.kind == kindNull && s != anyValue && s != typeNames && s != reference: // YAML for a key without a value
	case s == reference:
		return b.convertReference(out, keyword, value, d)
	case s == schemaList, keyword == "items" && value.kind == kindArray:
		converted, err = b.convertChildren(keyword, value, kindArray, d)
	case s == schemaMap:
		converted, err = b.convertChildren(keyword, value, kindObject, d)
	case keyword == "propertyNames" && d.stored: // the validator checks each name in a new scope
		outer := b.scope
		b.scope = nil
		converted, err = b.convert(value, d)
		b.scope = outer
	case s == oneSchema:
		converted, err = b.convert(value, d)
	default:
		if err := b.spend(value.size()); err != nil {
			return err
		}
		converted, err = b.convertValue(keyword, value)
	}
	out.add(keyword, converted)
	return err
}

// followMisplaced follows a reference that stands for a list of properties, an enum or a text.
// JSON Schema does not allow that, but the tools for API descriptions do.
func (b *bundler) followMisplaced(s shape, value *node) (*node, error) {
	switch s {
	case schemaMap, schemaList, nameList, valueList:
		return b.follow(value)
	case stringValue:
		return b.followText(value), nil
	default:
		return value, nil
	}
}

func (b *bundler) convertReference(out *node, keyword string, ref *node, d dialect) error {
	if ref.kind != kindString {
		return b.errorf(ref, "must be a string, not %s; in YAML, put a reference that starts with # in quotes", ref.kind)
	}
	if isMetaschema(ref.text) {
		out.add(keyword, ref)
		return nil
	}
	linked, err := b.link(keyword, ref, d)
	if errors.Is(err, errExternal) && b.normalized != nil {
		out.add(keyword, ref)
		return nil
	}
	out.add(keyword, linked)
	return err
}

// renameDynamic turns the dynamic references, which now have fixed targets, into plain ones.
func renameDynamic(schema *node) {
	for _, keyword := range []string{"$dynamicRef", "$recursiveRef"} {
		switch ref := schema.take(keyword); {
		case ref == nil:
		case schema.has("$ref"):
			addConjunct(schema, object(member{"$ref", ref}))
		default:
			schema.add("$ref", ref)
		}
	}
}

// addConjunct adds a part to the allOf of a converted schema.
func addConjunct(schema, part *node) {
	all := first(schema.get("allOf"), array())
	all.add("", part)
	schema.set("allOf", all)
}

func (b *bundler) convertChildren(keyword string, value *node, want kind, d dialect) (*node, error) {
	if value.kind != want {
		return nil, b.errorf(value, "must be %s, not %s", want, value.kind)
	}
	if want == kindArray && value.len() == 0 {
		return nil, nil //nolint:nilnil // an empty list is left out
	}
	out := &node{kind: want, members: make([]member, 0, value.len())}
	for name, child := range value.all() {
		err := b.spend(len(name) + 1)
		switch {
		case err != nil:
		case keyword == "dependencies" && child.kind == kindArray:
			err = b.spend(child.size())
		case child.kind == kindNull:
			b.warnf(child, "the schema is empty, so any value is allowed")
			child = object()
		default:
			child, err = b.convert(child, d)
		}
		if err != nil {
			return nil, err
		}
		out.add(name, child)
	}
	return out, nil
}

// convertValue checks a keyword that holds no schema. It returns nil to leave the keyword out.
func (b *bundler) convertValue(keyword string, value *node) (*node, error) {
	want := value.kind
	switch keywords[keyword] {
	case unknownKeyword:
		if containsReference(value) { // it would lead nowhere
			value = nil
		}
		return value, nil
	case typeNames:
		return b.convertType(value)
	case nameList, valueList:
		if value.kind == kindArray {
			return distinct(keyword, value), nil
		}
		want = kindArray
	case stringValue:
		if value.kind == kindString {
			return value, nil
		}
		if !value.isContainer() {
			return text(value.text), nil
		}
		want = kindString
	case numberValue:
		if value.kind != kindBool || !strings.HasPrefix(keyword, "exclusive") {
			want = kindNumber
		}
	case booleanValue:
		want = kindBool
	default:
	}
	switch {
	case value.kind == want:
		return value, nil
	case isAnnotation(keyword), keyword == "required" && value.kind == kindBool:
		b.warnf(value, "must be %s, not %s, and is ignored", want, value.kind)
		return nil, nil //nolint:nilnil // left out
	}
	return nil, b.errorf(value, "must be %s, not %s", want, value.kind)
}

func containsReference(n *node) bool {
	return n.get("$ref").is(kindString) || slices.ContainsFunc(n.members, func(m member) bool { return containsReference(m.value) })
}

// distinct removes the duplicates and empty lists that some drafts forbid. It also turns
// required names that YAML took for numbers into strings.
func distinct(keyword string, list *node) *node {
	if keyword == "examples" {
		return list
	}
	if list.len() == 0 && keyword == "required" {
		return nil
	}
	type scalar struct {
		kind kind
		text string
	}
	seen := make(map[scalar]bool, list.len())
	out := array()
	for _, item := range list.all() {
		if keyword == "required" && item.kind == kindNumber {
			item = text(item.text)
		}
		if item.isContainer() || !seen[scalar{item.kind, item.text}] {
			out.add("", item)
		}
		seen[scalar{item.kind, item.text}] = true
	}
	return out
}

func (b *bundler) convertType(value *node) (*node, error) {
	if value.kind == kindArray {
		out := array()
		for _, item := range value.all() {
			name, err := b.typeName(item)
			if err != nil {
				return nil, err
			}
			out.add("", name)
		}
		return distinct("type", out), nil
	}
	return b.typeName(value)
}

func (b *bundler) typeName(value *node) (*node, error) {
	if value.kind == kindNull { // YAML for null without quotes
		return text("null"), nil
	}
	if !slices.Contains(jsonTypes, value.text) {
		return nil, b.errorf(value, "%s is not a type; use %s", clip(string(value.json()), maxQuoted), strings.Join(jsonTypes, ", "))
	}
	return value, nil
}

// upgrade rewrites the keywords that later drafts replaced. The old forms cannot be mistaken
// for new ones, so they are also rewritten in schemas that claim a later draft.
func (b *bundler) upgrade(schema *node, from dialect) {
	if b.dialect.draft > draft4 {
		upgradeBound(schema, "exclusiveMinimum", "minimum")
		upgradeBound(schema, "exclusiveMaximum", "maximum")
	}
	if b.dialect.draft < draft2020 {
		return
	}
	additional := schema.take("additionalItems")
	if schema.get("items").is(kindArray) {
		schema.set("prefixItems", schema.take("items"))
		schema.add("items", additional)
	}
	upgradeDependencies(schema)
	if from.stored && from.draft < draft2020 && b.unevaluatedItems {
		upgradeContains(schema)
	}
}

// upgradeContains hides contains from unevaluatedItems, which sees its matches only since 2020-12.
func upgradeContains(schema *node) {
	if !schema.has("contains") {
		return
	}
	moved := object()
	for _, keyword := range []string{"contains", "minContains", "maxContains"} {
		moved.add(keyword, schema.take(keyword))
	}
	addConjunct(schema, object(member{"not", object(member{"not", moved})}))
}

func upgradeDependencies(schema *node) {
	dependencies := schema.take("dependencies")
	if dependencies == nil {
		return
	}
	if schema.has("dependentRequired") || schema.has("dependentSchemas") {
		part := object()
		addConjunct(schema, part)
		schema = part
	}
	required := object()
	schemas := object()
	for name, dependency := range dependencies.all() {
		if dependency.kind == kindArray {
			required.add(name, dependency)
		} else {
			schemas.add(name, dependency)
		}
	}
	if required.len() > 0 {
		schema.add("dependentRequired", required)
	}
	if schemas.len() > 0 {
		schema.add("dependentSchemas", schemas)
	}
}

func upgradeBound(schema *node, exclusive, inclusive string) {
	if !schema.get(exclusive).is(kindBool) {
		return
	}
	if schema.take(exclusive).isTrue() {
		schema.add(exclusive, schema.take(inclusive))
	}
}

// convertOpenAPI replaces example and nullable. It reads nullable as authors mean it: null is
// allowed even if an enum or a referenced schema does not mention it.
func convertOpenAPI(schema *node) *node {
	if example := schema.take("example"); example != nil && !schema.has("examples") {
		schema.add("examples", array(example))
	}
	if !schema.take("nullable").isTrue() {
		return schema
	}
	if slices.ContainsFunc([]string{"$ref", "allOf", "anyOf", "oneOf", "not", "const", "if"}, schema.has) {
		return orNull(schema)
	}
	if types := schema.get("type"); types != nil {
		if types.kind != kindArray {
			types = array(types)
		}
		schema.set("type", including(types, text("null")))
	}
	if values := schema.get("enum"); values != nil {
		schema.set("enum", including(values, &node{kind: kindNull}))
	}
	return schema
}

func including(list, item *node) *node {
	list = list.clone()
	list.add("", item)
	return distinct("", list)
}

// orNull moves the assertions into one of two alternatives, and leaves the annotations in place.
func orNull(schema *node) *node {
	out := object()
	assertions := object()
	for keyword, value := range schema.all() {
		if isAnnotation(keyword) {
			out.add(keyword, value)
		} else {
			assertions.add(keyword, value)
		}
	}
	out.add("anyOf", array(assertions, object(member{"type", text("null")})))
	return out
}
