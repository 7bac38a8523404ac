package apidoc

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"strconv"

	"github.com/surehook/surehook/internal/core/rawjson"
)

const componentPrefix = "#/components/schemas/"

// maxRefinements bounds the rounds of comparison. A round is needed for each reference between
// a definition and the nearest difference, so real schemas need about ten.
const maxRefinements = 100

// componentSet merges the definitions of many bundles into OpenAPI's components. Two definitions
// share a component if they have the same name and text, and their references lead to
// definitions that share one too.
type componentSet struct {
	bodies  map[string]*definition // the first with each name and text, whose tree serves for all
	classes map[*definition]int    // the position of each of these among them
	entries []component
	uses    []componentUse
}

// component is one definition of one bundle.
type component struct {
	body    *definition
	name    string // the preferred name
	targets []int  // in entries, one for each link of the body
}

// componentUse is an object that gets a reference to a bundle's root.
type componentUse struct {
	ref   *node
	entry int
}

func (s *componentSet) add(name string, b *bundle, ref *node) {
	if s.bodies == nil {
		s.bodies = map[string]*definition{}
		s.classes = map[*definition]int{}
	}
	positions := make(map[*definition]int, len(b.definitions))
	for i, d := range b.definitions {
		positions[d] = len(s.entries) + i
	}
	s.uses = append(s.uses, componentUse{ref, len(s.entries)})
	for _, d := range b.definitions {
		c := component{name: cmp.Or(d.name, componentName(name))}
		for i, l := range d.links {
			c.targets = append(c.targets, positions[l.to])
			d.links[i].to = nil // frees the rest of the bundle
			l.text.text = strconv.Itoa(i)
		}
		d.source = nil
		key := fmt.Sprintf("%s %d %s", d.name, len(d.links), d.schema.json())
		if s.bodies[key] == nil {
			s.bodies[key] = d
			s.classes[d] = len(s.classes)
		}
		c.body = s.bodies[key]
		s.entries = append(s.entries, c)
	}
}

// partition returns a number for each entry, which is equal for entries that can share a
// component. It splits the groups of equal text until no reference tells two members apart.
func (s *componentSet) partition() []int {
	class := make([]int, len(s.entries))
	for i, c := range s.entries {
		class[i] = s.classes[c.body]
	}
	count := len(s.classes)
	for range maxRefinements {
		next := make([]int, len(class))
		seen := map[string]int{}
		var key []byte
		for i, c := range s.entries {
			key = binary.AppendVarint(key[:0], int64(class[i]))
			for _, target := range c.targets {
				key = binary.AppendVarint(key, int64(class[target]))
			}
			if _, ok := seen[string(key)]; !ok {
				seen[string(key)] = len(seen)
			}
			next[i] = seen[string(key)]
		}
		if len(seen) == count {
			return class
		}
		class = next
		count = len(seen)
	}
	for i := range class { // sharing nothing is always correct
		class[i] = i
	}
	return class
}

// finish completes the references that add was given, and returns the JSON of components/schemas.
func (s *componentSet) finish() []byte {
	class := s.partition()
	used := names{}
	named := map[int]string{}
	var representatives []int
	for i, c := range s.entries {
		if named[class[i]] == "" {
			named[class[i]] = used.unique(c.name)
			representatives = append(representatives, i)
		}
	}
	for _, u := range s.uses {
		u.ref.add("$ref", text(componentPrefix+named[class[u.entry]]))
	}
	out := []byte{'{'}
	for n, i := range representatives {
		c := s.entries[i]
		for j, l := range c.body.links {
			l.text.text = componentPrefix + named[class[c.targets[j]]]
		}
		schema := c.body.schema
		if c.body.name != "" && c.body.name != named[class[i]] {
			schema = schema.with([]string{extensionName}, text(c.body.name))
		}
		if n > 0 {
			out = append(out, ',')
		}
		out = schema.appendJSON(append(rawjson.AppendReadableString(out, named[class[i]]), ':'))
	}
	return append(out, '}')
}
