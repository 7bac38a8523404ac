package schemadiff

import (
	"maps"
	"slices"
)

// similarity rates how likely now is a later version of was, from 0 to 1, or is unrelated.
type similarity func(was, now *shape) float64

// unrelated is the similarity of shapes that a receiver tells apart.
const unrelated = -1

// Additions to a similarity that decide ties.
const (
	missingBonus  = 0.001  // for a branch that would otherwise have disappeared
	positionBonus = 0.0005 // for the branch at the same position
)

// match returns the new shapes that take the place of each old one. It reports the new shapes that have no predecessor.
//
// A wrong match cannot hide a breaking change: data that is compatible with any old branch is data that the receiver handles.
func (c *comparison) match(p *pair, before, after []*shape, similar similarity) map[*shape][]*shape {
	if len(before) == 0 || len(after) == 0 {
		return nil
	}
	if len(before) == 1 && len(after) == 1 {
		return map[*shape][]*shape{before[0]: after}
	}
	unchanged := map[uint64]*shape{}
	for _, was := range before {
		c.spend(len(was.nodes))
		unchanged[was.key()] = was
	}
	successors := map[*shape][]*shape{}
	var changed []int
	for i, now := range after {
		c.spend(len(now.nodes))
		if was := unchanged[now.key()]; was != nil {
			successors[was] = append(successors[was], now)
		} else {
			changed = append(changed, i)
		}
	}
	taken := maps.Clone(successors)
	for _, i := range changed {
		preference := func(was *shape) (bonus float64) {
			if taken[was] == nil {
				bonus += missingBonus
			}
			if len(before) == len(after) && was == before[i] {
				bonus += positionBonus
			}
			return bonus
		}
		for _, was := range c.predecessors(p, before, after[i], similar, preference) {
			successors[was] = append(successors[was], after[i])
		}
	}
	return successors
}

// predecessors returns the old shapes that a receiver would take now for.
func (c *comparison) predecessors(p *pair, before []*shape, now *shape, similar similarity, preference func(*shape) float64) []*shape {
	scores := map[*shape]float64{}
	var related []*shape
	var best *shape
	for _, was := range before {
		if !c.spend(1) {
			return nil
		}
		score := similar(was, now)
		if score == unrelated {
			continue
		}
		score += preference(was)
		scores[was] = score
		related = append(related, was)
		if best == nil || score > scores[best] {
			best = was
		}
	}
	if best == nil || scores[best] == 0 {
		p.report("", TypeChanged, "has a new variant")
		return nil
	}
	chosen := []*shape{best}
	for _, was := range related {
		if was.key() == best.key() {
			continue
		}
		if c.differInTag(was, best, anyField) { // now has the tags of both
			chosen = append(chosen, was)
		} else if scores[was] == scores[best] {
			p.report("", tooComplex, "")
			return nil
		}
	}
	return chosen
}

func anyField(string) bool { return true }

// objectSimilarity is the share of fields that two objects have in common, with extra weight for unchanged ones.
func (c *comparison) objectSimilarity(was, now *shape) float64 {
	if c.differInTag(was, now, anyField) || !c.afford(was, now) {
		return unrelated
	}
	oldNames, newNames := was.names(), now.names()
	if len(oldNames) == 0 {
		const weakest = 0.0001 // a map or a free-form object can become any object
		if len(newNames) == 0 && was.rest().key() == now.rest().key() {
			return 1
		}
		return weakest
	}
	const pointsPerField = 3
	shared, points := 0, 0
	for _, name := range oldNames {
		if _, ok := slices.BinarySearch(newNames, name); !ok {
			continue
		}
		shared++
		points++
		if was.requires(name) == now.requires(name) {
			points++
		}
		if was.field(name).key() == now.field(name).key() {
			points++
		}
	}
	return float64(points) / float64(pointsPerField*(len(oldNames)+len(newNames)-shared))
}

// arraySimilarity compares the first items of two arrays.
func (c *comparison) arraySimilarity(was, now *shape) float64 {
	before, after, ok := c.both(was.item(0), now.item(0))
	if !ok {
		return 0
	}
	const sameType = 0.1 // the least for items of the same type
	best := 0.0
	for _, a := range before {
		for _, b := range after {
			if !c.spend(1) {
				return 0
			}
			common := a.impliedTypes() & b.impliedTypes()
			if common != 0 {
				best = max(best, sameType)
			}
			if common == objectType {
				best = max(best, c.objectSimilarity(a, b))
			}
		}
	}
	if was.tupleLength() != now.tupleLength() {
		return best / 2
	}
	return best
}
