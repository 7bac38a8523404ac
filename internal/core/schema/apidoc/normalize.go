package apidoc

import (
	"encoding/json"
	"iter"
)

// The normalized form of a stored schema is in draft 2020-12, and its references lead to the root
// or to a definition. It keeps the annotations, and accepts the values that the validator accepts
// for the stored schema. Only a reference to a metaschema stays as it was written.

var storedDialect = dialect{draft: draft2020, stored: true}

// bundleLatest returns the normalized form of a stored schema as a tree that may be modified.
func (f *files) bundleLatest(schema *node) (*bundle, error) {
	if !f.stored {
		f.references = newReferences()
		f.stored = true
		for _, doc := range f.documents {
			f.indexDocument(doc)
		}
	}
	b := newBundler(f, defaultDialect)
	if err := b.run(schema, storedDialect); err != nil {
		return nil, err
	}
	return b.result(), nil
}

// Normalized is the normalized form of a stored schema, for reading. Each subschema remembers
// its place in the stored schema.
type Normalized struct {
	Root *Node
	// Exact is false if a part could not be read, so that the form may accept other values.
	Exact bool

	stored     *node
	targets    map[*node]*node // by the reference's text
	copies     map[origin]*node
	firstCopy  map[*node]*node // by the stored subschema
	incomplete map[*node]bool
}

// Normalize reads a stored schema. It leaves out the parts that it cannot read, and keeps a
// reference to another document as it was written.
func Normalize(schema json.RawMessage) *Normalized {
	n := &Normalized{Root: object(), copies: map[origin]*node{}, firstCopy: map[*node]*node{}, incomplete: map[*node]bool{}}
	n.incomplete[n.Root] = true
	f := newFiles()
	f.stored = true
	doc, err := f.add(".json", "", schema)
	if err != nil {
		return n
	}
	n.stored = doc.root
	n.Exact = !f.ambiguous
	b := newBundler(f, defaultDialect)
	b.normalized = n
	if b.run(doc.root, storedDialect) != nil {
		n.Exact = false
		return n
	}
	n.Root = b.definitions[0].schema
	n.targets = newGraph(b.result()).targets
	return n
}

// copyOf returns the object into which a schema is converted, and whether that has happened.
// Sharing it keeps the form small if references lead into each other's targets. n may be nil.
func (n *Normalized) copyOf(o origin) (out *node, converted bool) {
	if n == nil || o.source.kind == kindBool {
		return object(), false
	}
	if out := n.copies[o]; out != nil {
		return out, true
	}
	out = &node{kind: kindObject, parent: o.source.parent, slot: o.source.slot, members: make([]member, 0, o.source.len())}
	n.copies[o] = out
	n.firstCopy[o.source] = first(n.firstCopy[o.source], out)
	return out, false
}

// tolerate returns err, unless Normalize is running, which marks the converted schema instead.
func (b *bundler) tolerate(schema *node, err error) error {
	if err == nil || b.normalized == nil {
		return err
	}
	b.normalized.Exact = false
	b.normalized.incomplete[schema] = true
	return nil
}

// Target returns the target of a subschema's $ref, or nil if it has none in this document.
func (n *Normalized) Target(schema *Node) *Node { return n.targets[schema.get("$ref")] }

// Incomplete reports whether a subschema lacks a keyword that could not be read, or refers to another document.
func (n *Normalized) Incomplete(schema *Node) bool {
	return n.incomplete[schema] || schema.has("$ref") && n.Target(schema) == nil
}

// EnforcesFormat reports whether the validator checks a subschema's format. In 2020-12 itself,
// format is only an annotation.
func (n *Normalized) EnforcesFormat(schema *Node) bool {
	return schema.has("format") && dialectAt(schema.get("format"), storedDialect).draft <= draft7
}

// At returns the subschema at a JSON pointer into the stored schema, or nil.
func (n *Normalized) At(pointer string) *Node {
	if pointer != "" && pointer[0] != '/' {
		return nil
	}
	source := n.stored.get(splitPointer(pointer)...)
	if source.is(kindBool) {
		return source
	}
	return n.firstCopy[source]
}

// Node is a JSON value in a normalized schema. Its methods accept nil, which is a missing value.
type Node = node

// Get returns a member of an object, or nil.
func (n *Node) Get(key string) *Node { return n.get(key) }

// All yields the members of an object in their order, or the items of an array with empty keys.
func (n *Node) All() iter.Seq2[string, *Node] { return n.all() }

// Len returns the number of members or items.
func (n *Node) Len() int { return n.len() }

// Text returns a string's value or the spelling of a number or boolean, and otherwise "".
func (n *Node) Text() string { return n.str() }

// JSON returns the value without white space, or "" if it is missing.
func (n *Node) JSON() string { return string(n.json()) }

// Type returns the name of the value's JSON type, or "" if it is missing.
func (n *Node) Type() string {
	if n == nil {
		return ""
	}
	return [...]string{"null", "boolean", "number", "string", "array", "object"}[n.kind]
}

// Pointer returns the JSON pointer of a value in the stored schema.
func (n *Node) Pointer() string {
	if n.parent == nil {
		return ""
	}
	return n.parent.Pointer() + "/" + tokenEscaper.Replace(n.key())
}

// Name returns the name of the nearest property or definition of the stored schema that contains a value.
func (n *Node) Name() string {
	for ; n.parent != nil; n = n.parent {
		if key := n.parent.key(); key == "properties" || keywords[key] == definitionMap {
			return n.key()
		}
	}
	return ""
}
