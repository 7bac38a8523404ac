package apidoc

import (
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook/internal/core/text/rawjson"
)

// Reading a published schema undoes what publish did. Whatever still differs from the stored
// schema, such as an $id or an unused definition, travels as a patch in an extension, with a
// digest that shows whether someone has edited the schema since.

// restoration returns the extension that leads from a published schema to the stored one,
// or nil if reading gives the stored one anyway.
func (f *files) restoration(published, stored *node) *node {
	uri := stored.get("$schema").str()
	b, _, err := f.unpublish(published)
	if err != nil { // it has outgrown the limit, and reading will say so
		return nil
	}
	b.dialect = defaultDialect.declared(uri)
	read := b.assemble()
	patch := diff(read, stored)
	if patch.len() > maxOperations {
		patch = array(patchOperation("replace", "", stored))
	}
	if patch.len() == 0 && uri == "" {
		return nil
	}
	extension := object(member{"digest", text(digest(read))})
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
	if schema := b.assemble(); digest(schema) == e.restore.get("digest").str() {
		if stored := applyPatch(schema, e.restore.get("patch").str()); stored != nil {
			return stored, nil
		}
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
	_, _ = h.Write(rawjson.AppendReadableString([]byte{byte(n.kind)}, value))
	members := n.members
	if n.kind == kindObject {
		members = slices.SortedFunc(slices.Values(members), func(a, b member) int { return strings.Compare(a.key, b.key) })
	}
	for _, m := range members {
		_, _ = h.Write(rawjson.AppendReadableString(nil, m.key))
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

// applyPatch applies a result of diff, and returns nil for a damaged one.
func applyPatch(n *node, encoded string) *node {
	if encoded == "" {
		return n
	}
	patch, _ := new(parser).parse(".json", []byte(encoded))
	if patch == nil || patch.len() > maxOperations {
		return nil
	}
	for _, op := range patch.all() {
		path := splitPointer(op.get("path").str())
		if len(path) > maxDepth {
			return nil
		}
		n = n.with(path, op.get("value"))
	}
	return n
}
