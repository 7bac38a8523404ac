package apidoc

import (
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook/internal/core/text/rawjson"
)

type kind uint8

const (
	kindNull kind = iota
	kindBool
	kindNumber
	kindString
	kindArray
	kindObject
)

func (k kind) String() string {
	return [...]string{"null", "a boolean", "a number", "a string", "an array", "an object"}[k]
}

// node is a JSON value that keeps the order of its members and the spelling of its numbers.
// Methods that only read accept nil, which stands for a missing value.
//
// Parsed nodes know their place and are never modified. Trees that are built from them may
// share them, so a parent is always the parent in the parsed file.
type node struct {
	kind    kind
	line    int32
	slot    int32  // position among the parent's members
	text    string // of a string, number or boolean
	members []member
	index   map[string]int32 // positions of the keys of a large parsed object
	parent  *node
}

// member is a member of an object, or an item of an array if it has no key.
type member struct {
	key   string
	value *node
}

func text(s string) *node { return &node{kind: kindString, text: s} }

func boolean(b bool) *node { return &node{kind: kindBool, text: strconv.FormatBool(b)} }

func object(members ...member) *node { return &node{kind: kindObject, members: members} }

func array(items ...*node) *node {
	n := &node{kind: kindArray}
	for _, item := range items {
		n.add("", item)
	}
	return n
}

func textArray(items []string) *node {
	n := array()
	for _, item := range items {
		n.add("", text(item))
	}
	return n
}

func (n *node) is(k kind) bool { return n != nil && n.kind == k }

func (n *node) isTrue() bool { return n.is(kindBool) && n.text == "true" }

func (n *node) isContainer() bool { return n.is(kindObject) || n.is(kindArray) }

// str returns a scalar as text, because YAML authors write titles and tags such as 404 without quotes.
func (n *node) str() string {
	if n == nil {
		return ""
	}
	return n.text
}

func (n *node) len() int {
	if n == nil {
		return 0
	}
	return len(n.members)
}

// all yields the members of an object or the items of an array.
func (n *node) all() iter.Seq2[string, *node] {
	return func(yield func(string, *node) bool) {
		for i := range n.len() {
			if !yield(n.members[i].key, n.members[i].value) {
				return
			}
		}
	}
}

// find returns the position of a key in an object, or -1.
func (n *node) find(key string) int {
	if !n.is(kindObject) {
		return -1
	}
	if n.index == nil {
		return slices.IndexFunc(n.members, func(m member) bool { return m.key == key })
	}
	if i, ok := n.index[key]; ok {
		return int(i)
	}
	return -1
}

// position is find for a token of a JSON pointer, which may also be an array index.
func (n *node) position(token string) int {
	if !n.is(kindArray) {
		return n.find(token)
	}
	i, err := strconv.ParseUint(token, 10, 31)
	if err != nil {
		return -1
	}
	if int(i) >= len(n.members) {
		return -1
	}
	return int(i)
}

// get follows the tokens of a JSON pointer, and returns nil if there is no such value.
func (n *node) get(tokens ...string) *node {
	for _, token := range tokens {
		i := n.position(token)
		if i < 0 {
			return nil
		}
		n = n.members[i].value
	}
	return n
}

func (n *node) has(key string) bool { return n.find(key) >= 0 }

// key returns the key under which a parsed node stands in its parent.
func (n *node) key() string {
	switch {
	case n.parent == nil:
		return ""
	case n.parent.kind == kindArray:
		return strconv.Itoa(int(n.slot))
	}
	return n.parent.members[n.slot].key
}

// add appends a member whose key is new, unless its value is nil.
func (n *node) add(key string, value *node) {
	if value != nil {
		n.members = append(n.members, member{key, value})
	}
}

// addText adds a string unless it is empty.
func (n *node) addText(key, value string) {
	if value != "" {
		n.add(key, text(value))
	}
}

func (n *node) set(key string, value *node) {
	if i := n.position(key); i >= 0 {
		n.members[i].value = value
		return
	}
	n.add(key, value)
}

// take removes a member and returns its value.
func (n *node) take(key string) *node {
	i := n.find(key)
	if i < 0 {
		return nil
	}
	value := n.members[i].value
	n.members = slices.Delete(n.members, i, i+1)
	return value
}

// clone returns a copy whose own members may be modified.
func (n *node) clone() *node {
	return &node{kind: n.kind, text: n.text, members: slices.Clone(n.members)}
}

// with returns a copy in which the value at a path is replaced, or removed if value is nil.
// It creates missing objects on the way.
func (n *node) with(path []string, value *node) *node {
	if len(path) == 0 {
		return value
	}
	out := object()
	if n.isContainer() {
		out = n.clone()
	}
	name, rest := path[0], path[1:] //nolint:gosec // an empty path has returned above
	if child := n.get(name).with(rest, value); child != nil {
		out.set(name, child)
	} else {
		out.take(name)
	}
	return out
}

// size estimates the length of the JSON text. It is never too large.
func (n *node) size() int {
	size := len(n.text) + 1
	for _, m := range n.members {
		size += len(m.key) + m.value.size()
	}
	return size
}

func (n *node) json() []byte {
	if n == nil {
		return nil
	}
	return slices.Clone(n.appendJSON(make([]byte, 0, 2*n.size())))
}

func (n *node) appendJSON(b []byte) []byte {
	switch n.kind {
	case kindNull:
		return append(b, "null"...)
	case kindBool, kindNumber:
		return append(b, n.text...)
	case kindString:
		return rawjson.AppendReadableString(b, n.text)
	case kindArray:
		return append(n.appendMembers(append(b, '[')), ']')
	default:
		return append(n.appendMembers(append(b, '{')), '}')
	}
}

func (n *node) appendMembers(b []byte) []byte {
	for i, m := range n.members {
		if i > 0 {
			b = append(b, ',')
		}
		if n.kind == kindObject {
			b = append(rawjson.AppendReadableString(b, m.key), ':')
		}
		b = m.value.appendJSON(b)
	}
	return b
}

var (
	tokenEscaper   = strings.NewReplacer("~", "~0", "/", "~1")
	tokenUnescaper = strings.NewReplacer("~1", "/", "~0", "~")
)

// splitPointer returns the tokens of a JSON pointer.
func splitPointer(pointer string) []string {
	if pointer == "" {
		return nil
	}
	tokens := strings.Split(strings.TrimPrefix(pointer, "/"), "/")
	for i, token := range tokens {
		tokens[i] = tokenUnescaper.Replace(token)
	}
	return tokens
}

// pointer returns the JSON pointer of a parsed node, shortened for messages.
func (n *node) pointer() string {
	if n.parent == nil {
		return ""
	}
	return n.parent.pointer() + "/" + tokenEscaper.Replace(clip(n.key(), maxQuoted))
}

// maxQuoted is how many characters of a user's text a message repeats.
const maxQuoted = 200

func quote(s string) string { return strconv.Quote(clip(s, maxQuoted)) }

// clip shortens s to a number of characters, the last of which is then an ellipsis.
func clip(s string, limit int) string {
	count := 0
	last := 0
	for i := range s {
		if count == limit {
			return s[:last] + "…"
		}
		count++
		last = i
	}
	return s
}

// first returns the first value that is not missing.
func first(nodes ...*node) *node {
	for _, n := range nodes {
		if n != nil {
			return n
		}
	}
	return nil
}
