package schemadiff

import (
	"maps"
	"slices"
)

// term is the subschemas that all apply to one value. The empty term accepts anything.
type term []*node

func termOf(n *node) term { return term{}.and(n) }

// and returns t with n, which may be nil. It can reuse the memory of t, like append.
func (t term) and(n *node) term {
	if n == nil || n.acceptsAnything() {
		return t
	}
	return append(t, n)
}

// key is equal for terms of equal subschemas.
func (t term) key() (sum uint64) {
	for _, n := range t {
		sum += mix('&', n.hash)
	}
	return sum
}

// never is the term that accepts nothing.
var never = term{{hash: hashText("never")}}

func (t term) isNever() bool {
	return slices.ContainsFunc(t, func(n *node) bool { return n.types == 0 })
}

// shape is one alternative of a term: a choice of one branch in each of its unions.
// Only the nodes' own keywords count, because their allOf and the chosen branches are among the nodes.
type shape struct {
	nodes  []*node
	types  typeSet
	values map[string]typeSet // nil allows any value
	size   int                // the steps for reading its keywords once
	tags   []string           // cached by expander.tags
}

func (s *shape) has(hash uint64) bool {
	return slices.ContainsFunc(s.nodes, func(n *node) bool { return n.hash == hash })
}

// key is equal for shapes with equal keywords.
func (s *shape) key() (sum uint64) {
	for _, n := range s.nodes {
		if n.hasOwnKeywords() {
			sum += mix('&', n.hash)
		}
	}
	return sum
}

func (s *shape) collect(sub func(*node) *node) (t term) {
	for _, n := range s.nodes {
		t = t.and(sub(n))
	}
	return t
}

// field returns the schema of a property. It leaves out patternProperties, so it may accept too much.
func (s *shape) field(name string) term {
	return s.collect(func(n *node) *node {
		if declared := n.properties[name]; declared != nil || len(n.patterns) > 0 {
			return declared
		}
		return n.additional
	})
}

// rest returns the schema of the properties that no name or pattern covers.
func (s *shape) rest() term { return s.collect(func(n *node) *node { return n.additional }) }

func (s *shape) pattern(expr string) term {
	return s.collect(func(n *node) *node { return n.patterns[expr] })
}

func (s *shape) item(index int) term {
	for _, n := range s.nodes {
		for _, l := range n.limits {
			if l.keyword == "maxItems" && l.number <= float64(index) {
				return never
			}
		}
	}
	return s.collect(func(n *node) *node { return n.item(index) })
}

func (s *shape) tupleLength() (length int) {
	for _, n := range s.nodes {
		length = max(length, len(n.prefix))
	}
	return length
}

func (s *shape) requiresItem(index int) bool {
	return slices.ContainsFunc(s.nodes, func(n *node) bool {
		return slices.ContainsFunc(n.limits, func(l limit) bool { return l.keyword == "minItems" && l.number > float64(index) })
	})
}

func (s *shape) requires(name string) bool {
	return slices.ContainsFunc(s.nodes, func(n *node) bool { return n.required[name] })
}

// declares reports whether the shape names a field, and allows it.
func (s *shape) declares(name string) bool {
	named := slices.ContainsFunc(s.nodes, func(n *node) bool { return n.properties[name] != nil || n.required[name] })
	return named && !s.field(name).isNever()
}

// names returns the sorted names of properties and required.
func (s *shape) names() (names []string) {
	for _, n := range s.nodes {
		names = slices.AppendSeq(names, maps.Keys(n.properties))
		names = slices.AppendSeq(names, maps.Keys(n.required))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (s *shape) patterns() (exprs []string) {
	for _, n := range s.nodes {
		exprs = slices.AppendSeq(exprs, maps.Keys(n.patterns))
	}
	slices.Sort(exprs)
	return slices.Compact(exprs)
}

// impliedTypes returns the types that the author meant: a schema with properties and no type describes an object.
func (s *shape) impliedTypes() (types typeSet) {
	if s.types != anyType {
		return s.types
	}
	if slices.ContainsFunc(s.nodes, (*node).describesObject) {
		types |= objectType
	}
	if slices.ContainsFunc(s.nodes, (*node).describesArray) {
		types |= arrayType
	}
	if types == 0 {
		return anyType
	}
	return types
}

// Limits of one term's expansion.
const (
	maxShapes  = 2000 // enough for a union of all time zones or currencies
	maxChoices = 500  // steps of one shape: the subschemas and unions that make it up
)

// expander turns terms into shapes, and counts the steps of a phase.
type expander struct {
	budget
	expanded map[uint64]expansion
}

type expansion struct {
	shapes []*shape
	ok     bool
}

func newExpander(steps budget) *expander {
	return &expander{budget: steps, expanded: map[uint64]expansion{}}
}

// shapes returns the alternatives of t that accept some value, or false if there are too many.
func (e *expander) shapes(t term) ([]*shape, bool) {
	key := t.key()
	result, known := e.expanded[key]
	if !known {
		result.ok = e.expand(&result.shapes, flatten(partial{}, t...))
		e.expanded[key] = result
	}
	return result.shapes, result.ok
}

// both returns the shapes of two terms. If there are too many, it leaves out the unions that
// the terms have in common, which restrict both in the same way.
func (e *expander) both(was, now term) (before, after []*shape, ok bool) {
	before, okBefore := e.shapes(was)
	after, okAfter := e.shapes(now)
	if okBefore && okAfter {
		return before, after, true
	}
	a, b := flatten(partial{}, was...), flatten(partial{}, now...)
	if !e.spend(len(a.nodes) + len(b.nodes)) {
		return nil, nil, false
	}
	digests := func(p partial) map[uint64]bool {
		set := map[uint64]bool{}
		for _, u := range p.open {
			e.spend(len(u.branches))
			set[u.digest()] = true
		}
		return set
	}
	inA, inB := digests(a), digests(b)
	a.open = slices.DeleteFunc(a.open, func(u *union) bool { return inB[u.digest()] })
	b.open = slices.DeleteFunc(b.open, func(u *union) bool { return inA[u.digest()] })
	before, after = nil, nil
	ok = e.expand(&before, a) && e.expand(&after, b)
	return before, after, ok
}

// partial is a shape with unions whose branch is still to be chosen.
type partial struct {
	nodes []*node
	open  []*union
}

func (p partial) combinations() int {
	n := 1
	for _, u := range p.open {
		n = min(n*len(u.branches), maxShapes+1)
	}
	return n
}

// flatten returns p with the nodes, and everything that they include through allOf and $ref. It stops after maxChoices nodes.
func flatten(p partial, nodes ...*node) partial {
	for _, n := range nodes {
		if len(p.nodes) > maxChoices {
			break
		}
		if slices.Contains(p.nodes, n) {
			continue
		}
		p.nodes = append(p.nodes, n)
		p.open = append(p.open, n.unions...)
		p = flatten(p, n.all...)
	}
	return p
}

func (e *expander) expand(out *[]*shape, p partial) bool {
	for _, n := range p.nodes {
		e.spend(1 + len(n.all))
	}
	if !e.spend(1) || len(p.nodes) > maxChoices {
		return false
	}
	if p.combinations() > maxShapes {
		return false // without spending the steps
	}
	if len(p.open) == 0 {
		if s := e.newShape(p.nodes); s.types != 0 {
			*out = append(*out, s)
		}
		return len(*out) <= maxShapes
	}
	for _, branch := range p.open[0].branches {
		chosen := partial{nodes: slices.Clip(p.nodes), open: slices.Clip(p.open[1:])}
		if !e.expand(out, flatten(chosen, branch)) {
			return false
		}
	}
	return true
}

func (e *expander) newShape(nodes []*node) *shape {
	s := &shape{nodes: nodes, types: anyType}
	for _, n := range nodes {
		s.types &= n.types
		s.size += 1 + len(n.properties) + len(n.patterns) + len(n.required) + len(n.prefix) + len(n.opaque)
	}
	for _, n := range nodes {
		if n.values == nil {
			continue
		}
		e.spend(len(n.values))
		allowed := s.values
		s.values = maps.Clone(n.values)
		maps.DeleteFunc(s.values, func(text string, t typeSet) bool {
			return t&s.types == 0 || allowed != nil && allowed[text] == 0
		})
	}
	if s.values != nil {
		s.types = 0
		for _, t := range s.values {
			s.types |= t
		}
	}
	return s
}

// afford spends the steps for looking up each keyword of a in b, and the reverse.
func (e *expander) afford(a, b *shape) bool {
	const lookupsPerStep = 8
	return e.spend(1 + (a.size+b.size)*(len(a.nodes)+len(b.nodes))/lookupsPerStep)
}

// values returns all values that t accepts, or nil if it does not list them.
func (e *expander) values(t term) map[string]typeSet {
	shapes, ok := e.shapes(t)
	if !ok {
		return nil
	}
	if len(shapes) == 1 {
		return shapes[0].values
	}
	values := map[string]typeSet{}
	for _, s := range shapes {
		if s.values == nil && s.types != nullType {
			return nil
		}
		e.spend(1 + len(s.values))
		maps.Copy(values, s.values)
		if s.types == nullType {
			values["null"] = nullType
		}
	}
	return values
}

// disjoint reports whether two lists of values are known, and have no value in common.
func (e *expander) disjoint(a, b map[string]typeSet) bool {
	if a == nil || b == nil {
		return false
	}
	if len(a) > len(b) {
		a, b = b, a
	}
	e.spend(len(a))
	for text := range a {
		if b[text] != 0 {
			return false
		}
	}
	return true
}

// differInTag reports whether a field tells two object shapes apart by its value, as in a
// discriminated union. Only fields for which counts returns true are considered.
func (e *expander) differInTag(a, b *shape, counts func(name string) bool) bool {
	for _, name := range e.tags(a) {
		if !e.spend(1) {
			return false
		}
		if counts(name) && e.disjoint(e.values(a.field(name)), e.values(b.field(name))) {
			return true
		}
	}
	return false
}

// tags returns the names of the fields that list their values.
func (e *expander) tags(s *shape) []string {
	if s.tags == nil && e.afford(s, s) {
		s.tags = slices.DeleteFunc(append([]string{}, s.names()...), func(name string) bool { return len(e.values(s.field(name))) == 0 })
	}
	return s.tags
}
