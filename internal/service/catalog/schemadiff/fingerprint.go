package schemadiff

import "hash/maphash"

// visitState is the progress of fingerprint at a node.
type visitState uint8

const (
	unvisited visitState = iota
	recursive            // being visited, or leads to a cycle
	finite
)

var seed = maphash.MakeSeed()

func hashText(s string) uint64 { return maphash.String(seed, s) }

func mix(a, b uint64) uint64 { return maphash.Comparable(seed, [2]uint64{a, b}) }

// fingerprint gives equal hashes to the nodes that are equal when their references are
// followed without end. It returns false if the steps run out.
//
// A node that leads to no cycle is hashed once, after its children. The others start with
// the same hash, and are hashed again until a round tells no more of them apart.
func fingerprint(steps budget, roots ...*node) bool {
	var cyclic []*node
	var visit func(n *node)
	visit = func(n *node) {
		n.state = recursive
		state := finite
		n.replaceChildren(func(child *node) *node {
			if child.state == unvisited {
				visit(child)
			}
			state = min(state, child.state)
			return child
		})
		n.state = state
		if state == finite {
			n.hash, _ = n.digest()
		} else {
			cyclic = append(cyclic, n)
		}
	}
	for _, root := range roots {
		visit(root)
	}
	const digestsPerStep = 4 // hashing a keyword is cheaper than the steps of other phases
	next := make([]uint64, len(cyclic))
	distinct := map[uint64]bool{}
	for classes := -1; len(distinct) > classes; {
		classes = len(distinct)
		clear(distinct)
		work := 0
		for i, n := range cyclic {
			hash, size := n.digest()
			next[i] = mix(n.hash, hash)
			distinct[next[i]] = true
			work += size
		}
		if !steps.spend(work / digestsPerStep) {
			return false
		}
		for i, n := range cyclic {
			n.hash = next[i]
		}
	}
	return true
}

// digest hashes the keywords of n and the current hashes of its children, in any order where order has no meaning.
// size measures the work.
func (n *node) digest() (sum uint64, size int) {
	const bytesPerUnit = 256
	add := func(tag rune, text string, value uint64) {
		sum += mix(hashText(text)+uint64(tag), value)
		size += 1 + len(text)/bytesPerUnit
	}
	add('t', "", uint64(n.types))
	if n.values != nil {
		add('e', "", 0)
	}
	for text := range n.values {
		add('v', text, 0)
	}
	for _, l := range n.limits {
		add('l', l.text, hashText(l.keyword))
	}
	for name, child := range n.properties {
		add('p', name, child.hash)
	}
	for pattern, child := range n.patterns {
		add('x', pattern, child.hash)
	}
	for name := range n.required {
		add('r', name, 0)
	}
	if n.additional != nil {
		add('a', "", n.additional.hash)
	}
	for i, child := range n.prefix {
		add('n', "", mix(uint64(i), child.hash))
	}
	if n.items != nil {
		add('i', "", n.items.hash)
	}
	for _, child := range n.all {
		add('&', "", child.hash)
	}
	for _, u := range n.unions {
		add('|', "", u.digest())
		size += len(u.branches)
	}
	for _, o := range n.opaque {
		add('o', o.text, o.digest())
		size += len(o.subs)
	}
	return sum, size
}

func (u *union) digest() (sum uint64) {
	if u.exclusive {
		sum = 1
	}
	for _, branch := range u.branches {
		sum += mix('|', branch.hash)
	}
	return sum
}

func (o *opaque) digest() uint64 {
	sum := hashText(o.text)
	for _, sub := range o.subs {
		sum = mix(sum, sub.hash)
	}
	return sum
}
