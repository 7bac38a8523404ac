// Package outline reads a JSON Schema as documentation: the type and the fields of each
// value, in the schema's own order. It does not validate, and it ignores keywords that
// it cannot read. Its work is bounded on any input, including recursive references.
package outline

import (
	"bytes"
	"encoding/json"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook/internal/core/rawjson"
)

// maxNesting bounds the levels of JSON that are read. Each level scans its text again.
const maxNesting = 128

// Document is a schema that is parsed on demand. It is not safe for concurrent use.
type Document struct {
	root    *node
	shapes  map[*node]*Shape
	targets map[string]*node // by the absolute URL of an $id or an anchor
	work    int              // see maxWork
}

// Parse returns the document of a schema. Text that is not JSON is an empty schema.
func Parse(schema []byte) *Document {
	var compact bytes.Buffer
	if json.Compact(&compact, schema) != nil {
		compact.Reset()
		compact.WriteString("{}")
	}
	return &Document{root: &node{raw: compact.Bytes()}, shapes: map[*node]*Shape{}}
}

// Root returns the shape of the whole document.
func (d *Document) Root() *Shape { return d.shape(d.root, 0) }

// At returns the field whose Pointers are given, or false if one of them leads nowhere.
func (d *Document) At(pointers []string) (Field, bool) {
	var field Field
	for _, pointer := range pointers {
		n := d.root.at(pointer)
		if n == nil {
			return Field{}, false
		}
		field.schemas = append(field.schemas, n)
		field.Name = n.fieldName()
	}
	return field, len(pointers) > 0
}

// node is a JSON value without white space. Its methods accept a nil node.
type node struct {
	raw    []byte
	parent *node
	key    string // the member's name, or the element's index
	depth  int

	children []*node
	byKey    map[string]*node // nil until the children are parsed
}

func (n *node) startsWith(c byte) bool { return n != nil && n.raw[0] == c }
func (n *node) isObject() bool         { return n.startsWith('{') }
func (n *node) isArray() bool          { return n.startsWith('[') }
func (n *node) isTrue() bool           { return n.startsWith('t') }
func (n *node) isFalse() bool          { return n.startsWith('f') }

// text returns a string's value, and "" for other values.
func (n *node) text() string {
	if !n.startsWith('"') {
		return ""
	}
	return unquote(n.raw)
}

func unquote(quoted []byte) (s string) {
	_ = json.Unmarshal(quoted, &s) // Parse has checked the syntax
	return s
}

// list returns an object's members or an array's elements.
func (n *node) list() []*node {
	if !n.isObject() && !n.isArray() {
		return nil
	}
	if n.byKey != nil || n.depth >= maxNesting {
		return n.children
	}
	n.byKey = map[string]*node{}
	for i := 1; i < len(n.raw)-1; {
		child := &node{parent: n, depth: n.depth + 1, key: strconv.Itoa(len(n.children))}
		if n.isObject() {
			end, _ := rawjson.StringEnd(n.raw, i)
			child.key = unquote(n.raw[i:end])
			i = end + len(":")
		}
		end := rawjson.ValueEnd(n.raw, i)
		child.raw = n.raw[i:end]
		n.children = append(n.children, child)
		n.byKey[child.key] = child
		i = end + len(",")
	}
	return n.children
}

func (n *node) get(key string) *node {
	if len(n.list()) == 0 {
		return nil
	}
	return n.byKey[key]
}

var (
	escapeToken   = strings.NewReplacer("~", "~0", "/", "~1")
	unescapeToken = strings.NewReplacer("~1", "/", "~0", "~")
)

// at follows a JSON pointer.
func (n *node) at(pointer string) *node {
	tokens := strings.Split(pointer, "/")
	if tokens[0] != "" {
		return nil
	}
	for _, token := range tokens[1:] {
		n = n.get(unescapeToken.Replace(token))
	}
	return n
}

func (n *node) pointer() string {
	if n.parent == nil {
		return ""
	}
	return n.parent.pointer() + "/" + escapeToken.Replace(n.key)
}

// fieldName returns the name of the nearest property or definition that contains n.
func (n *node) fieldName() string {
	for ; n.parent != nil; n = n.parent {
		if slices.Contains([]string{"properties", "$defs", "definitions"}, n.parent.key) {
			return n.key
		}
	}
	return ""
}

// base returns the URL against which references in n are resolved.
func (n *node) base() *url.URL {
	base := &url.URL{Scheme: "schema", Path: "/"}
	if n.parent != nil {
		base = n.parent.base()
	}
	id, err := base.Parse(n.get("$id").text())
	if err != nil {
		return base
	}
	id.Fragment = ""
	return id
}

// resolve returns the target of a reference in n, or nil if it is not in the document.
func (d *Document) resolve(n *node, ref string) *node {
	base := n.base()
	to, err := base.Parse(ref)
	if err != nil {
		return nil
	}
	pointer := to.Fragment
	if pointer != "" && pointer[0] != '/' {
		return d.target(to)
	}
	to.Fragment = ""
	if to.String() == d.root.base().String() {
		return d.root.at(pointer)
	}
	return d.target(to).at(pointer)
}

// target finds an embedded schema or an anchor. Few schemas have either, so the
// document is searched only when a reference needs it.
func (d *Document) target(u *url.URL) *node {
	if d.targets == nil {
		d.targets = map[string]*node{}
		d.indexTargets(d.root)
	}
	return d.targets[u.String()]
}

func (d *Document) indexTargets(n *node) {
	for _, child := range n.list() {
		name := child.text()
		switch child.key {
		case "$anchor", "$dynamicAnchor":
			d.addTarget(n, n.base(), "#"+name)
		case "$id":
			if n.parent != nil && name != "" {
				d.addTarget(n, n.parent.base(), name)
			}
		}
		d.indexTargets(child)
	}
}

func (d *Document) addTarget(n *node, base *url.URL, ref string) {
	if u, err := base.Parse(ref); err == nil {
		d.targets[u.String()] = n
	}
}
