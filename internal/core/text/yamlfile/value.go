package yamlfile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/surehook/surehook/internal/core/text/parse"
)

// These limits keep the problems of a document small, however often aliases repeat a mistake.
const (
	maxProblems = 20_000
	maxPath     = 500 // bytes
)

// decoder collects the errors that it finds while reading.
type decoder struct {
	bad []Problem
}

func (d *decoder) fault(n *yaml.Node, path, format string, args ...any) {
	if d.full() {
		return
	}
	line := 0
	if n != nil {
		line = n.Line
	}
	d.bad = append(d.bad, Problem{Line: line, Path: path, Message: fmt.Sprintf(format, args...)})
}

func (d *decoder) full() bool { return len(d.bad) >= maxProblems }

// Value is a position in the file: its path and its node. The node is nil if the value is absent or null.
type Value struct {
	d    *decoder
	Node *yaml.Node
	Path string
}

// Fault reports a problem with the value. The message must not quote a secret.
func (v Value) Fault(format string, args ...any) { v.FaultAt(v.Path, format, args...) }

// FaultAt reports a problem at the value's line under another path, such as a missing field's.
func (v Value) FaultAt(path, format string, args ...any) { v.d.fault(v.Node, path, format, args...) }

// Problems returns the problems of the whole document so far, ordered by line.
func (v Value) Problems() []Problem {
	SortByLine(v.d.bad)
	return v.d.bad
}

// Field returns the value of one of a mapping's pairs.
func (v Value) Field(name string, n *yaml.Node) Value { return place(v.d, n, join(v.Path, name)) }

// Given reports whether the file has a value here.
func (v Value) Given() bool { return v.Node != nil }

func place(d *decoder, n *yaml.Node, path string) Value {
	for n != nil && n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	if n != nil && n.Kind == yaml.ScalarNode && n.Tag == "!!null" {
		n = nil
	}
	return Value{d, n, path}
}

func join(path, name string) string {
	if len(path)+len(name) > maxPath {
		return path
	}
	if path == "" {
		return name
	}
	return path + "." + name
}

// Fields reads a mapping, and reports its unknown fields as errors. The returned function looks up a
// field by name, and may be called even if the mapping is absent.
func (v Value) Fields(known ...string) func(name string) Value {
	found := map[string]Value{}
	if v.Mapping() {
		for key, val := range v.Pairs() {
			if slices.Contains(known, key.Value) {
				found[key.Value] = place(v.d, val, join(v.Path, key.Value))
			} else if !v.d.full() {
				v.d.fault(key, join(v.Path, key.Value), "is not a known field%s", hint(key.Value, known))
			}
		}
	}
	return func(name string) Value {
		if f, ok := found[name]; ok {
			return f
		}
		return Value{v.d, nil, join(v.Path, name)}
	}
}

// Mapping reports whether the value is a mapping. Any other given value is a problem.
func (v Value) Mapping() bool {
	if v.Given() && v.Node.Kind != yaml.MappingNode {
		v.Fault("must be a mapping of names to values")
		return false
	}
	return v.Given()
}

// Pairs iterates over a mapping's keys and values. A key that is not a string, or is repeated, is an error.
func (v Value) Pairs() func(yield func(key, val *yaml.Node) bool) {
	return func(yield func(key, val *yaml.Node) bool) {
		seen := map[string]int{}
		for i := 0; i+1 < len(v.Node.Content); i += 2 {
			key, val := v.Node.Content[i], v.Node.Content[i+1]
			for key.Kind == yaml.AliasNode {
				key = key.Alias
			}
			switch {
			case key.Tag == "!!merge":
				v.d.fault(key, v.Path, "uses a YAML merge (<<), which is not supported; list the fields explicitly")
				continue
			case !isText(key):
				v.d.fault(key, v.Path, "has a key that is not a string; put it in quotes")
				continue
			}
			if first := seen[key.Value]; first != 0 {
				v.d.fault(key, join(v.Path, key.Value), "is already defined at line %d", first)
				continue
			}
			seen[key.Value] = key.Line
			if !yield(key, val) {
				return
			}
		}
	}
}

// hint suggests a known field with a similar name, if there is one.
func hint(name string, known []string) string {
	if best := parse.Closest(name, known); best != "" {
		return "; did you mean " + best + "?"
	}
	return "; valid fields are " + strings.Join(known, ", ")
}

// List returns the entries of a sequence.
func (v Value) List() []Value {
	if !v.Given() {
		return nil
	}
	if v.Node.Kind != yaml.SequenceNode {
		v.Fault("must be a list")
		return nil
	}
	out := make([]Value, len(v.Node.Content))
	for i, n := range v.Node.Content {
		out[i] = place(v.d, n, fmt.Sprintf("%s[%d]", v.Path, i))
		if !out[i].Given() {
			v.d.fault(n, out[i].Path, "is empty")
		}
	}
	return out
}

// isText accepts scalars that YAML would convert, such as 0123, 1.10 or a date, since
// their Value keeps the characters as written.
func isText(n *yaml.Node) bool {
	converted := slices.Contains([]string{"!!int", "!!float", "!!bool", "!!timestamp"}, n.Tag)
	return n.Kind == yaml.ScalarNode && (n.Tag == "!!str" || converted && n.Value != "")
}

// Text reads a string. It returns "" if the value is absent.
func (v Value) Text() string {
	if !v.Given() {
		return ""
	}
	if !isText(v.Node) {
		v.Fault("must be a string; put it in quotes")
		return ""
	}
	return v.Node.Value
}

// Required reads a string that must be present.
func (v Value) Required(parent Value) string {
	if !v.Given() {
		parent.FaultAt(v.Path, "is required")
		return ""
	}
	s := v.Text()
	if s == "" && v.Node.Kind == yaml.ScalarNode && v.Node.Tag == "!!str" {
		v.Fault("is required")
	}
	return s
}

// Number reads a whole number within bounds.
func (v Value) Number(low, high, otherwise int) int {
	if !v.Given() {
		return otherwise
	}
	n, err := strconv.ParseInt(v.Node.Value, 10, 64)
	if v.Node.Kind != yaml.ScalarNode || v.Node.Tag != "!!int" || err != nil || n < int64(low) || n > int64(high) {
		v.Fault("must be a whole number from %d to %d", low, high)
		return otherwise
	}
	return int(n)
}

// Flag reads true or false.
func (v Value) Flag(otherwise bool) bool {
	if !v.Given() {
		return otherwise
	}
	b, err := strconv.ParseBool(strings.ToLower(v.Node.Value))
	if v.Node.Kind != yaml.ScalarNode || v.Node.Tag != "!!bool" || err != nil {
		v.Fault("must be true or false")
		return otherwise
	}
	return b
}

// Texts reads a mapping of strings.
func (v Value) Texts() map[string]string {
	if !v.Mapping() {
		return nil
	}
	out := make(map[string]string, len(v.Node.Content)/2)
	for key, val := range v.Pairs() {
		at := place(v.d, val, join(v.Path, key.Value))
		if !at.Given() {
			v.d.fault(val, at.Path, "is empty")
			continue
		}
		out[key.Value] = at.Text()
	}
	return out
}

// Kind reads the field "type" of a mapping. It returns "" after a problem.
func (v Value) Kind(known ...string) string {
	if !v.Mapping() {
		return ""
	}
	for key, val := range (Value{&decoder{}, v.Node, v.Path}).Pairs() { // Fields reports bad keys
		if key.Value == "type" {
			t := v.Field("type", val)
			if s, err := parse.Choice(t.Text(), known...); err == nil {
				return s
			}
			t.Fault("must be %s", strings.Join(known, " or "))
			return ""
		}
	}
	v.FaultAt(join(v.Path, "type"), "is required: %s", strings.Join(known, " or "))
	return ""
}
