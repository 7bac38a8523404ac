package apidoc

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"strconv"
	"strings"

	"github.com/surehook/surehook/internal/core/text/rawjson"
)

const componentPrefix = "#/components/schemas/"

// maxRefinements bounds the rounds of comparison. A round is needed for each reference between
// a definition and the nearest difference, so real schemas need about ten.
const maxRefinements = 100

// componentSet merges the definitions of many bundles into OpenAPI's components. Two definitions
// share a component if they have the same name and text, and their references lead to
// definitions that share one too.
//
// It keeps only text. A tree takes about twenty times the memory, and keeps the whole schema
// from which it was converted alive.
type componentSet struct {
	bodies  map[componentBody]int // numbered in the order of their first use
	list    []componentBody       // by number
	entries []component
}

// componentBody is the text of a definition, with a placeholder for each reference.
type componentBody struct {
	name, json string
	links      int
}

// linkMark surrounds the number of a link in a componentBody. JSON text cannot contain it.
const linkMark = "\x00"

// component is one definition of one bundle.
type component struct {
	body    int
	name    string // the preferred name
	targets []int  // in entries, one for each link of the body
}

// publishedComponent is a member of components/schemas.
type publishedComponent struct {
	name    string
	json    string
	targets []*publishedComponent
}

// add returns the position of the bundle's root in the entries.
func (s *componentSet) add(name string, b *bundle) int {
	if s.bodies == nil {
		s.bodies = map[componentBody]int{}
	}
	root := len(s.entries)
	positions := make(map[*definition]int, len(b.definitions))
	for i, d := range b.definitions {
		positions[d] = root + i
	}
	for _, d := range b.definitions {
		var c component
		for i, l := range d.links {
			c.targets = append(c.targets, positions[l.to])
			*l.text = *verbatim(linkMark + strconv.Itoa(i) + linkMark)
		}
		body := componentBody{name: strings.Clone(d.name), json: string(d.schema.appendJSON(nil)), links: len(d.links)}
		if _, known := s.bodies[body]; !known {
			s.bodies[body] = len(s.list)
			s.list = append(s.list, body)
		}
		c.body = s.bodies[body]
		c.name = cmp.Or(body.name, componentName(name))
		s.entries = append(s.entries, c)
	}
	return root
}

// verbatim returns a value that can only be written, as the given text.
func verbatim(json string) *node { return &node{kind: kindNumber, text: json} }

// partition returns a number for each entry, which is equal for entries that can share a
// component. It splits the groups of equal text until no reference tells two members apart.
func (s *componentSet) partition() []int {
	class := make([]int, len(s.entries))
	for i, c := range s.entries {
		class[i] = c.body
	}
	count := len(s.list)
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

// finish returns the component of each entry, and the object components/schemas.
func (s *componentSet) finish() ([]*publishedComponent, *node) {
	used := names{}
	byClass := map[int]*publishedComponent{}
	byEntry := make([]*publishedComponent, len(s.entries))
	var representatives []int
	for i, class := range s.partition() {
		if byClass[class] == nil {
			byClass[class] = &publishedComponent{name: used.unique(s.entries[i].name)}
			representatives = append(representatives, i)
		}
		byEntry[i] = byClass[class]
	}
	schemas := object()
	for _, i := range representatives {
		p := byEntry[i]
		for _, target := range s.entries[i].targets {
			p.targets = append(p.targets, byEntry[target])
		}
		p.json = s.list[s.entries[i].body].render(p)
		schemas.add(p.name, verbatim(p.json))
	}
	return byEntry, schemas
}

// render fills in the references, and records the definition's name if the component has another.
func (b componentBody) render(p *publishedComponent) string {
	var out []byte
	for i, part := range strings.Split(b.json, linkMark) {
		if i%2 == 0 {
			out = append(out, part...)
			continue
		}
		link, _ := strconv.Atoi(part) // add wrote it
		out = rawjson.AppendReadableString(out, componentPrefix+p.targets[link].name)
	}
	if b.name == "" || b.name == p.name {
		return string(out)
	}
	out = bytes.TrimSuffix(out, []byte("}")) // a published schema is an object
	if len(out) > len("{") {
		out = append(out, ',')
	}
	return string(append(object(member{extensionName, text(b.name)}).appendMembers(out), '}'))
}

// reachable returns components/schemas with only p and the components that it can reach.
func (p *publishedComponent) reachable() *node {
	schemas := object()
	queue := []*publishedComponent{p}
	seen := map[*publishedComponent]bool{p: true}
	for i := 0; i < len(queue); i++ {
		schemas.add(queue[i].name, verbatim(queue[i].json))
		for _, target := range queue[i].targets {
			if !seen[target] {
				seen[target] = true
				queue = append(queue, target)
			}
		}
	}
	return schemas
}
