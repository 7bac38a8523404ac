package schemadiff

import (
	"maps"
	"slices"
	"strings"
)

// maxNesting limits the recursion of inclusion, in terms that are being compared at once.
const maxNesting = 5000

// inclusion proves that one term accepts every value of another. It fails when in doubt.
type inclusion struct {
	*expander
	results   map[pairKey]bool
	assumed   []pairKey // true in results, but possibly only because an enclosing pair was assumed to be
	nesting   int
	exclusive map[*union]bool
}

type pairKey struct{ was, now uint64 }

func newInclusion(steps budget) *inclusion {
	return &inclusion{expander: newExpander(steps), results: map[pairKey]bool{}, exclusive: map[*union]bool{}}
}

// holds reports whether now accepts every value that was accepts.
func (c *inclusion) holds(was, now term) bool {
	key := pairKey{was.key(), now.key()}
	if len(now) == 0 || key.was == key.now {
		return true
	}
	if result, known := c.results[key]; known {
		return result
	}
	if c.nesting >= maxNesting {
		return false
	}
	// A recursive schema meets the same pair again for a smaller value, where it may be assumed.
	mark := len(c.assumed)
	c.results[key] = true
	c.assumed = append(c.assumed, key)
	c.nesting++
	result := c.prove(was, now)
	c.nesting--
	if !result {
		for _, dependent := range c.assumed[mark:] {
			delete(c.results, dependent)
		}
		c.assumed = c.assumed[:mark]
		c.results[key] = false
	}
	return result
}

func (c *inclusion) prove(was, now term) bool {
	before, after, ok := c.both(was, now)
	if !ok {
		return false
	}
	for i, s := range before {
		// Branches usually keep their order, so the search starts at the same position.
		for text, t := range cases(s) {
			covered := false
			for j := 0; j < len(after) && !covered && c.spend(1); j++ {
				covered = c.covers(after[(i+j)%len(after)], s, t, text)
			}
			if !covered {
				return false
			}
		}
	}
	return true
}

// cases splits a shape into its listed values, or else into its types with an empty text.
func cases(s *shape) func(yield func(text string, t typeSet) bool) {
	if s.values != nil {
		return maps.All(s.values)
	}
	return func(yield func(string, typeSet) bool) {
		for t := objectType; t <= nullType; t <<= 1 {
			if s.types&t == 0 {
				continue
			}
			texts := []string{""}
			switch t {
			case nullType:
				texts = []string{"null"}
			case booleanType:
				texts = []string{"true", "false"}
			}
			for _, text := range texts {
				if !yield(text, t) {
					return
				}
			}
		}
	}
}

// covers reports whether now accepts the values of was that have type t, or only the value text if that is not empty.
func (c *inclusion) covers(now, was *shape, t typeSet, text string) bool {
	if now.types&t == 0 {
		return false
	}
	if now.values != nil && now.values[text] == 0 {
		return false
	}
	if t == objectType && c.differInTag(was, now, was.requires) {
		return false
	}
	if !c.afford(was, now) {
		return false
	}
	for _, n := range now.nodes {
		if !was.has(n.hash) && !c.satisfies(was, n, t) {
			return false
		}
	}
	return true
}

// satisfies reports whether the values of was that have type t pass the keywords of n other than type and enum.
func (c *inclusion) satisfies(was *shape, n *node, t typeSet) bool {
	for _, l := range n.limits {
		if limitTypes[l.keyword]&t != 0 && !was.implies(l) {
			return false
		}
	}
	for _, o := range n.opaque {
		if strings.HasPrefix(o.text, unevaluatedText) || !c.hasOpaque(was, o) {
			return false
		}
	}
	for _, u := range n.unions {
		if u.exclusive && !c.hasUnion(was, u) && !c.isExclusive(u) {
			return false
		}
	}
	switch t {
	case objectType:
		return c.satisfiesObject(was, n)
	case arrayType:
		for i := range max(was.tupleLength(), len(n.prefix)) + 1 {
			if !c.holds(was.item(i), termOf(n.item(i))) {
				return false
			}
		}
	}
	return true
}

func (c *inclusion) satisfiesObject(was *shape, n *node) bool {
	for name := range n.required {
		if !was.requires(name) {
			return false
		}
	}
	for _, name := range slices.Sorted(maps.Keys(n.properties)) {
		if !c.holds(was.field(name), termOf(n.properties[name])) {
			return false
		}
	}
	for expr, sub := range n.patterns {
		if !c.holds(was.pattern(expr), termOf(sub)) {
			return false
		}
	}
	rest := termOf(n.additional)
	if len(rest) == 0 {
		return true
	}
	c.afford(was, was)
	for _, name := range was.names() {
		if n.properties[name] == nil && !c.holds(was.field(name), rest) {
			return false
		}
	}
	for _, expr := range was.patterns() {
		if n.patterns[expr] == nil && !c.holds(was.pattern(expr), rest) {
			return false
		}
	}
	return c.holds(was.rest(), rest)
}

func (e *expander) hasOpaque(s *shape, o *opaque) bool {
	digest := o.digest()
	for _, n := range s.nodes {
		if !e.spend(len(n.opaque)) {
			return false
		}
		if slices.ContainsFunc(n.opaque, func(other *opaque) bool { return other.text == o.text && other.digest() == digest }) {
			return true
		}
	}
	return false
}

func (c *inclusion) hasUnion(s *shape, u *union) bool {
	const branchesPerStep = 16
	if c.exclusive[u] {
		return true // it makes no difference
	}
	for _, n := range s.nodes {
		for _, other := range n.unions {
			if len(other.branches) != len(u.branches) || !c.spend(len(u.branches)/branchesPerStep) {
				continue
			}
			if other.digest() == u.digest() {
				return true
			}
		}
	}
	return false
}

// isExclusive reports whether no value can match two branches, so that oneOf means the same as anyOf.
func (c *inclusion) isExclusive(u *union) bool {
	result, known := c.exclusive[u]
	if !known {
		result = c.proveExclusive(u)
		c.exclusive[u] = result
	}
	return result
}

func (c *inclusion) proveExclusive(u *union) bool {
	var earlier []*shape
	for _, branch := range u.branches {
		shapes, ok := c.shapes(termOf(branch))
		if !ok {
			return false
		}
		for _, a := range shapes {
			if slices.ContainsFunc(earlier, func(b *shape) bool { return c.mayOverlap(a, b) }) {
				return false
			}
		}
		earlier = append(earlier, shapes...)
	}
	return true
}

func (c *inclusion) mayOverlap(a, b *shape) bool {
	if !c.spend(1) {
		return true
	}
	common := a.types & b.types
	if common == 0 || c.disjoint(a.values, b.values) {
		return false
	}
	required := func(name string) bool { return a.requires(name) || b.requires(name) }
	return common != objectType || !c.differInTag(a, b, required)
}

// limitTypes has the types that each limit applies to.
var limitTypes = map[string]typeSet{
	"minimum": numberType, "maximum": numberType, "exclusiveMinimum": numberType, "exclusiveMaximum": numberType, "multipleOf": numberType,
	"minLength": stringType, "maxLength": stringType, "pattern": stringType, "format": stringType,
	"minItems": arrayType, "maxItems": arrayType, "uniqueItems": arrayType, "minProperties": objectType, "maxProperties": objectType,
}

// implies reports whether the shape has a limit that is at least as strict as l.
func (s *shape) implies(l limit) bool {
	return slices.ContainsFunc(s.nodes, func(n *node) bool {
		return slices.ContainsFunc(n.limits, func(own limit) bool { return own.implies(l) })
	})
}

func (l limit) implies(other limit) bool {
	if l == other {
		return true
	}
	bound, exclusive := l.bound()
	otherBound, _ := other.bound()
	switch {
	case bound != otherBound:
		return false
	case l.text == other.text:
		return exclusive
	case strings.HasPrefix(bound, "min"):
		return l.number > other.number
	case strings.HasPrefix(bound, "max"):
		return l.number < other.number
	}
	return false
}

// bound returns the keyword without "exclusive".
func (l limit) bound() (keyword string, exclusive bool) {
	switch l.keyword {
	case "exclusiveMinimum":
		return "minimum", true
	case "exclusiveMaximum":
		return "maximum", true
	}
	return l.keyword, false
}
