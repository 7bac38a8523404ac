package schemadiff

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// tooComplex marks the findings that go to Result.TooComplex.
const tooComplex Kind = ""

// pair is the comparison of an old term with a new one. A definition that several fields use is compared once.
type pair struct {
	was, now term
	findings []Change // with paths relative to the pair
	children []edge
}

type edge struct {
	step string // what it adds to a path
	to   *pair
}

func (p *pair) report(step string, kind Kind, detail string) {
	p.findings = append(p.findings, Change{Path: step, Kind: kind, Detail: detail})
}

// comparison finds the changes that can break a receiver.
type comparison struct {
	*expander
	pairs map[pairKey]*pair
	queue []*pair
}

func breakingChanges(steps budget, was, now term) Result {
	root := &pair{was: was, now: now}
	c := comparison{expander: newExpander(steps), pairs: map[pairKey]*pair{{was.key(), now.key()}: root}, queue: []*pair{root}}
	found := false
	for len(c.queue) > 0 { // breadth first, so that the steps go to the shortest paths
		p := c.queue[0]
		c.queue = c.queue[1:]
		c.compare(p)
		if !c.spend(1) { // its findings may rest on incomplete work
			*p = pair{findings: []Change{{Kind: tooComplex}}}
		}
		found = found || len(p.findings) > 0
	}
	if !found {
		return Result{}
	}
	return list(root)
}

// descend schedules the comparison of a field or item of p.
func (c *comparison) descend(p *pair, step string, was, now term) {
	key := pairKey{was.key(), now.key()}
	if len(was) == 0 || key.was == key.now {
		return
	}
	child := c.pairs[key]
	if child == nil {
		child = &pair{was: was, now: now}
		c.pairs[key] = child
		c.queue = append(c.queue, child)
	}
	c.spend(1)
	p.children = append(p.children, edge{step, child})
}

func (c *comparison) compare(p *pair) {
	before, after, ok := c.both(p.was, p.now)
	if !ok || !c.spend(len(before)+len(after)) {
		p.report("", tooComplex, "")
		return
	}
	if len(before) == 0 {
		return // the value was never sent, so it is new
	}
	if len(after) == 0 {
		p.report("", Removed, "is removed")
		return
	}
	was, now := c.opaqueKeywords(before), c.opaqueKeywords(after)
	if lacks(now, was, references) || lacks(was, now, references) {
		p.report("", tooComplex, "")
		return
	}
	c.compareConditions(p, before, after)
	c.compareTypes(p, before, after)
	c.compareObjects(p, ofType(before, objectType), ofType(after, objectType))
	c.compareArrays(p, ofType(before, arrayType), ofType(after, arrayType))
}

// compareConditions reports a condition that was changed or removed. An additional one only narrows the data.
func (c *comparison) compareConditions(p *pair, before, after []*shape) {
	if lacks(c.opaqueKeywords(after), c.opaqueKeywords(before), describes) {
		p.report("", tooComplex, "")
	}
}

// opaqueKeywords returns the roles of the shapes' opaque keywords by their digests.
func (c *comparison) opaqueKeywords(shapes []*shape) map[uint64]role {
	roles := map[uint64]role{}
	for _, s := range shapes {
		for _, n := range s.nodes {
			if !c.spend(len(n.opaque)) {
				return nil
			}
			for _, o := range n.opaque {
				roles[o.digest()] = o.role
			}
		}
	}
	return roles
}

// lacks reports whether other has an opaque keyword of the role that keywords does not have.
func lacks(keywords, other map[uint64]role, r role) bool {
	for digest, otherRole := range other {
		if _, ok := keywords[digest]; !ok && otherRole == r {
			return true
		}
	}
	return false
}

func ofType(shapes []*shape, t typeSet) []*shape {
	return slices.DeleteFunc(slices.Clone(shapes), func(s *shape) bool { return s.impliedTypes()&t == 0 })
}

func (c *comparison) compareTypes(p *pair, before, after []*shape) {
	var was, now typeSet
	untyped := false
	for _, s := range before {
		was |= s.impliedTypes()
		untyped = untyped || s.types == anyType
	}
	for _, s := range after {
		if !untyped {
			now |= s.types
		} else if implied := s.impliedTypes(); implied != anyType { // neither has a type, so only its fields can differ
			now |= implied
		}
	}
	if was&fractionType != 0 {
		was |= integerType
	}
	if now&^was != 0 {
		p.report("", TypeChanged, fmt.Sprintf("was %s, is now %s", was, now))
		return
	}
	if oldValues, newValues := c.values(p.was), c.values(p.now); c.disjoint(c.withoutNull(oldValues), newValues) {
		c.spend(len(oldValues) + len(newValues))
		p.report("", ValueChanged, fmt.Sprintf("was %s, is now %s", listValues(oldValues), listValues(newValues)))
	}
}

// withoutNull removes null from a list that has other values. A receiver that knows none of the
// new values breaks, even if the field can still be null.
func (c *comparison) withoutNull(values map[string]typeSet) map[string]typeSet {
	if values["null"] == 0 || len(values) == 1 {
		return values
	}
	c.spend(len(values))
	values = maps.Clone(values)
	delete(values, "null")
	return values
}

func listValues(values map[string]typeSet) string {
	const maxBytes = 80
	return clip(strings.Join(slices.Sorted(maps.Keys(values)), " or "), maxBytes)
}

func (c *comparison) compareObjects(p *pair, before, after []*shape) {
	successors := c.match(p, before, after, c.objectSimilarity)
	for _, was := range before {
		for _, now := range successors[was] {
			if !c.afford(was, now) {
				return
			}
			if was.key() != now.key() {
				c.compareConditions(p, []*shape{was}, []*shape{now})
				c.compareFields(p, was, now, successors[was])
				c.compareMaps(p, was, now)
			}
		}
	}
}

// compareFields compares the named fields of was with now, which is one of its successors.
func (c *comparison) compareFields(p *pair, was, now *shape, successors []*shape) {
	for _, name := range was.names() {
		if !was.declares(name) {
			continue
		}
		step := fieldStep(name)
		if now.declares(name) {
			c.descend(p, step, was.field(name), now.field(name))
		} else if !slices.ContainsFunc(successors, func(s *shape) bool { return c.spend(len(s.nodes)) && s.declares(name) }) {
			p.report(step, Removed, "is removed")
			continue
		}
		if was.requires(name) && !now.requires(name) {
			p.report(step, MadeOptional, "is now optional")
		}
	}
}

// compareMaps compares the properties that was does not name.
func (c *comparison) compareMaps(p *pair, was, now *shape) {
	const step = ".*"
	patterns := was.patterns()
	rest := was.rest()
	isMap := len(rest) > 0 && !rest.isNever()
	if !isMap && len(patterns) == 0 {
		return // new fields are not breaking
	}
	for _, expr := range patterns {
		if next := now.pattern(expr); len(next) > 0 {
			c.descend(p, step, was.pattern(expr), next)
		} else if len(was.pattern(expr)) > 0 {
			p.report(step, tooComplex, "")
		}
	}
	for _, name := range now.names() {
		if was.declares(name) || !now.declares(name) {
			continue
		}
		if len(patterns) > 0 && !fitsPatterns(was, now, name) {
			p.report(fieldStep(name), tooComplex, "")
		}
		c.descend(p, fieldStep(name), was.field(name), now.field(name))
	}
	if !isMap {
		return
	}
	if !now.rest().isNever() {
		c.descend(p, step, rest, now.rest())
	} else if len(now.names())+len(now.patterns()) == 0 {
		p.report(step, Removed, "is removed")
	}
	for _, expr := range now.patterns() {
		if _, old := slices.BinarySearch(patterns, expr); !old {
			c.descend(p, step, rest, now.pattern(expr))
		}
	}
}

// fitsPatterns reports whether a new field is harmless without knowing which patterns match its name.
// The patterns still apply to it, so only the old schema of the remaining properties can be violated.
func fitsPatterns(was, now *shape, name string) bool {
	rest := was.rest()
	return len(rest) == 0 || rest.isNever() || rest.key() == now.field(name).key()
}

func (c *comparison) compareArrays(p *pair, before, after []*shape) {
	successors := c.match(p, before, after, c.arraySimilarity)
	for _, was := range before {
		for _, now := range successors[was] {
			if !c.afford(was, now) {
				return
			}
			c.compareConditions(p, []*shape{was}, []*shape{now})
			c.compareItems(p, was, now)
		}
	}
}

func (c *comparison) compareItems(p *pair, was, now *shape) {
	length := max(was.tupleLength(), now.tupleLength())
	for i := range length {
		step := "[" + strconv.Itoa(i) + "]"
		c.descend(p, step, was.item(i), now.item(i))
		if i >= was.tupleLength() || now.item(i).isNever() {
			continue
		}
		if was.requiresItem(i) && !now.requiresItem(i) {
			p.report(step, MadeOptional, "is now optional")
		}
	}
	if rest := now.item(length); !rest.isNever() {
		c.descend(p, "[]", was.item(length), rest)
	}
}
