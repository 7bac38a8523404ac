package schemadiff

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Limits of a Result.
const (
	maxEntries   = 100 // of each list
	maxPathBytes = 300
	maxNameBytes = 100
	maxUses      = 25     // paths at which the changes of one definition are listed
	maxRepeats   = 20_000 // visits of pairs that are already listed at another path
)

// visit is a pair at one of its paths.
type visit struct {
	parent *visit
	edge
}

// path returns the path of v with one more step. A long path loses its middle.
func (v *visit) path(last string) string {
	steps := []string{last}
	size := len(last)
	for ; v.parent != nil; v = v.parent {
		size += len(v.step)
		if size > maxPathBytes {
			steps = append(steps, "…")
			break
		}
		steps = append(steps, v.step)
	}
	slices.Reverse(steps)
	return rootPath + strings.Join(steps, "")
}

// within reports whether p encloses v. It looks no further than a path is shown.
func (v *visit) within(p *pair) bool {
	for i := 0; v != nil && i < maxPathBytes; i++ {
		if v.to == p {
			return true
		}
		v = v.parent
	}
	return false
}

// lister collects the findings of pairs under their paths.
type lister struct {
	Result
	seen map[Change]bool
}

// list returns the findings below root. Each gets its shortest path before any gets a second one.
func list(root *pair) Result {
	l := lister{seen: map[Change]bool{}}
	l.walk(root, 1)
	l.walk(root, maxUses)
	slices.SortFunc(l.Breaking, func(a, b Change) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Detail, b.Detail))
	})
	slices.Sort(l.TooComplex)
	return l.Result
}

// walk visits each pair at up to uses paths, and never inside itself.
func (l *lister) walk(root *pair, uses int) {
	visits := map[*pair]int{root: 1}
	repeats := 0
	queue := []*visit{{edge: edge{to: root}}}
	for i := 0; i < len(queue); i++ {
		v := queue[i]
		for _, finding := range v.to.findings {
			finding.Path = v.path(finding.Path)
			l.add(finding)
		}
		if uses > 1 && l.Truncated {
			return
		}
		for _, child := range v.to.children {
			if visits[child.to] > 0 {
				if visits[child.to] >= uses || repeats >= maxRepeats {
					continue
				}
				repeats++
				if v.within(child.to) {
					continue
				}
			}
			visits[child.to]++
			queue = append(queue, &visit{parent: v, edge: child})
		}
	}
}

func (l *lister) add(c Change) {
	switch {
	case l.seen[c]:
		return
	case c.Kind == tooComplex && len(l.TooComplex) < maxEntries:
		l.TooComplex = append(l.TooComplex, c.Path)
	case c.Kind != tooComplex && len(l.Breaking) < maxEntries:
		l.Breaking = append(l.Breaking, c)
	default:
		l.Truncated = true
		return
	}
	l.seen[c] = true
}

// fieldStep returns what a field adds to a path.
func fieldStep(name string) string {
	name = clip(name, maxNameBytes)
	unusual := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_-$@", r)
	}
	if name == "" || strings.ContainsFunc(name, unusual) {
		return "[" + strconv.Quote(name) + "]"
	}
	return "." + name
}

func clip(s string, maxBytes int) string {
	if len(s) <= maxBytes {
		return s
	}
	return strings.ToValidUTF8(s[:maxBytes], "") + "…"
}
