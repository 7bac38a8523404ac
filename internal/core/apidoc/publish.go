package apidoc

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash"
	"slices"
	"strconv"
	"strings"
)

// A stored schema is published in the form that OpenAPI's tools understand: draft 2020-12, with
// its definitions in the document's components. Reading undoes that. Whatever still differs from
// the stored schema, such as an $id or an unused definition, travels as a patch in an extension,
// with a digest that shows whether someone has edited the schema since.

// hiddenPrefix turns a keyword into an extension, which tools ignore.
const hiddenPrefix = "x-schema-"

// publish converts a stored schema. One that cannot be converted is published as any value.
func publish(f *files, schema *node) *bundle {
	b, err := f.bundleLatest(schema)
	if err != nil {
		return &bundle{definitions: []*definition{{schema: object()}}}
	}
	tracksEvaluated := b.tracksEvaluated()
	for _, d := range b.definitions {
		if d.schema.kind == kindBool { // some tools expect a component to be an object
			d.schema = objectSchema(d.schema)
		}
		eachSchema(d.schema, func(s *node) {
			hideKeywords(s)
			if !tracksEvaluated {
				markOpen(s)
			}
		})
	}
	return b
}

// tracksEvaluated reports whether "additionalProperties": true would change the schema's meaning.
func (b *bundle) tracksEvaluated() (found bool) {
	for _, d := range b.definitions {
		eachSchema(d.schema, func(s *node) { found = found || s.has("unevaluatedProperties") })
	}
	return found
}

func (f *files) bundleLatest(schema *node) (*bundle, error) {
	schema, err := f.followWhile(schema, isAlias)
	if err != nil {
		return nil, err
	}
	b, _, err := f.bundleAs(schema, defaultDialect, defaultDialect)
	return b, err
}

func objectSchema(allows *node) *node {
	if allows.isTrue() {
		return object()
	}
	return object(member{"not", object()})
}

// hideKeywords deals with what tools misread. Linters refuse unknown keywords, and follow every
// $ref, even in an example. Type generators take a property with a default for a required one.
func hideKeywords(schema *node) {
	schema.members = slices.DeleteFunc(schema.members, func(m member) bool {
		switch keywords[m.key] {
		case reference:
			return isMetaschema(m.value.text)
		case anyValue, valueList:
			return containsReference(m.value)
		default:
			return strings.HasPrefix(m.key, hiddenPrefix)
		}
	})
	for i, m := range schema.members {
		unknown := keywords[m.key] == unknownKeyword && !strings.HasPrefix(m.key, "x-")
		if unknown || m.key == "default" {
			schema.members[i].key = hiddenPrefix + m.key
		}
	}
}

// markOpen states the default, because type generators assume the opposite.
func markOpen(schema *node) {
	types := schema.get("type")
	isObject := types.str() == "object" || schema.has("properties")
	for _, name := range types.all() {
		isObject = isObject || name.text == "object"
	}
	if isObject && !schema.has("additionalProperties") {
		schema.add("additionalProperties", boolean(true))
	}
}

// unpublish bundles a published schema, and undoes hideKeywords and markOpen.
func (f *files) unpublish(schema *node) (*bundle, int, error) {
	b, work, err := f.bundleSchema(schema, defaultDialect)
	if err != nil {
		return nil, 0, err
	}
	tracksEvaluated := b.tracksEvaluated()
	for _, d := range b.definitions {
		eachSchema(d.schema, func(s *node) {
			if !tracksEvaluated && s.get("additionalProperties").isTrue() {
				s.take("additionalProperties")
			}
			for i, m := range s.members {
				if keyword, hidden := strings.CutPrefix(m.key, hiddenPrefix); hidden && mayUnhide(s, keyword) {
					s.members[i].key = keyword
				}
			}
		})
	}
	return b, work, nil
}

func mayUnhide(schema *node, keyword string) bool {
	if keyword == "default" {
		return !schema.has(keyword)
	}
	return keywords[keyword] == unknownKeyword
}

// restoration returns the extension that leads from a published schema to the stored one,
// or nil if reading gives the stored one anyway.
func (f *files) restoration(published, stored *node) *node {
	uri := stored.get("$schema").str()
	patch := array(patchOperation("replace", "", stored))
	if b, _, err := f.unpublish(published); err == nil {
		b.dialect = defaultDialect.declared(uri)
		if small := diff(b.assemble(), stored); small.len() <= maxOperations {
			patch = small
		}
	}
	if patch.len() == 0 && uri == "" {
		return nil
	}
	extension := object(member{"digest", text(digest(stored))})
	extension.addText("draft", uri)
	if patch.len() > 0 {
		extension.add("patch", text(string(patch.json()))) // a string, so that no tool follows its references
	}
	return extension
}

// restoreSchema returns the stored schema from which Write made a published one, or else the
// published schema, if it was edited or another part of the body is wanted.
func (r *reader) restoreSchema(e *entry, published *node) (*node, error) {
	b, work, err := r.unpublish(published)
	if err != nil {
		return nil, err
	}
	r.spent += max(work-b.assemble().size(), 0)
	if !e.restore.is(kindObject) || e.DataPath != e.restore.parent.get("data_path").str() {
		return b.assemble(), nil
	}
	read := b.dialect
	b.dialect = defaultDialect.declared(e.restore.get("draft").str())
	r.spent += len(e.restore.get("patch").str())
	stored, err := applyPatch(b.assemble(), e.restore.get("patch").str())
	if err == nil && digest(stored) == e.restore.get("digest").str() {
		return stored, nil
	}
	r.warnf(e.at, "the schema was edited after it was exported, so it is read as it stands, in draft 2020-12")
	b.dialect = read
	return b.assemble(), nil
}

// digest identifies a JSON value. It survives tools that sort keys or respell numbers.
func digest(n *node) string {
	const digestBytes = 8 // it detects edits, and is no signature
	h := sha256.New()
	writeCanonical(h, n)
	return hex.EncodeToString(h.Sum(nil)[:digestBytes])
}

func writeCanonical(h hash.Hash, n *node) {
	value := n.text
	if n.kind == kindNumber {
		number, _ := strconv.ParseFloat(value, 64) // infinite if out of range
		value = strconv.FormatFloat(number, 'g', -1, 64)
	}
	_, _ = h.Write(appendString([]byte{byte(n.kind)}, value))
	members := n.members
	if n.kind == kindObject {
		members = slices.SortedFunc(slices.Values(members), func(a, b member) int { return strings.Compare(a.key, b.key) })
	}
	for _, m := range members {
		_, _ = h.Write(appendString(nil, m.key))
		writeCanonical(h, m.value)
	}
	_, _ = h.Write([]byte{'.'})
}

// maxOperations bounds the cost of a patch, each of whose operations copies the objects on its path.
const maxOperations = 500

// diff returns a JSON Patch (RFC 6902) that makes two values equal.
func diff(from, to *node) *node {
	patch := array()
	appendDiff(patch, "", from, to)
	return patch
}

func patchOperation(op, pointer string, value *node) *node {
	n := object(member{"op", text(op)}, member{"path", text(pointer)})
	n.add("value", value)
	return n
}

// appendDiff looks up keys only in to, which is parsed and therefore indexed.
func appendDiff(patch *node, pointer string, from, to *node) {
	switch {
	case from.kind != to.kind, from.text != to.text, from.kind == kindArray && from.len() != to.len():
		patch.add("", patchOperation("replace", pointer, to))
	case from.kind == kindArray:
		for i, m := range from.members {
			appendDiff(patch, pointer+"/"+strconv.Itoa(i), m.value, to.members[i].value)
		}
	case from.kind == kindObject:
		kept := make([]bool, to.len())
		for key, value := range from.all() {
			at := pointer + "/" + tokenEscaper.Replace(key)
			if i := to.find(key); i < 0 {
				patch.add("", patchOperation("remove", at, nil))
			} else {
				kept[i] = true
				appendDiff(patch, at, value, to.members[i].value)
			}
		}
		for i, m := range to.members {
			if !kept[i] {
				patch.add("", patchOperation("add", pointer+"/"+tokenEscaper.Replace(m.key), m.value))
			}
		}
	}
}

// applyPatch applies a result of diff. The caller checks the outcome against a digest.
func applyPatch(n *node, encoded string) (*node, error) {
	if encoded == "" {
		return n, nil
	}
	patch, err := new(parser).parse(".json", []byte(encoded))
	if err != nil {
		return nil, err
	}
	if patch.len() > maxOperations {
		return nil, errors.New("the patch is too long")
	}
	for _, op := range patch.all() {
		path := splitPointer(op.get("path").str())
		if len(path) > maxDepth {
			return nil, errTooDeep
		}
		n = n.with(path, op.get("value"))
	}
	if n == nil {
		return nil, errors.New("the patch removes the schema")
	}
	return n, nil
}
