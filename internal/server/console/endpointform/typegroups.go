package endpointform

import (
	"cmp"
	"maps"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/typepage"
	"github.com/surehook/surehook/internal/service/access"
)

// typeGroup is the event types that share a prefix.
type typeGroup struct {
	Pattern string // such as order.*; empty for the types that share none
	Types   []display.EventType
}

// groupTypes groups types by the prefixes of their names. A prefix of a refused type makes no group.
func groupTypes(types []display.EventType, refused ...string) []typeGroup {
	names := make([]string, len(types))
	for i, t := range types {
		names[i] = t.Name
	}
	patterns := typepage.PrefixPatterns(names)
	byPattern := map[string][]display.EventType{}
	for _, t := range types {
		pattern := patterns[t.Name]
		if slices.ContainsFunc(refused, func(name string) bool { return accept.MatchesType([]string{pattern}, name) }) {
			pattern = ""
		}
		byPattern[pattern] = append(byPattern[pattern], t)
	}
	var groups []typeGroup
	for _, pattern := range slices.Sorted(maps.Keys(byPattern)) {
		groups = append(groups, typeGroup{Pattern: pattern, Types: byPattern[pattern]})
	}
	if _, hasOthers := byPattern[""]; hasOthers {
		slices.SortFunc(groups[0].Types, func(a, b display.EventType) int { return cmp.Compare(a.Name, b.Name) })
		groups = append(groups[1:], groups[0])
	}
	return groups
}

// offerTypes fills the picker with the types that the session may subscribe to. It offers no
// pattern that also matches another type.
func (p *formPage) offerTypes(v *session.Visit, catalog []display.EventType) {
	var refused []string
	for _, t := range catalog {
		if t.UsableBy(v) {
			p.Types = append(p.Types, t)
		} else {
			refused = append(refused, t.Name)
		}
	}
	p.Restricted = len(refused) > 0
	p.Groups = groupTypes(p.Types, refused...)
	if v.Allows(access.FeatureOperationalEvents) {
		p.Operational = display.OperationalTypes()
	}
}

// shownTypes returns an endpoint's event types without those that the form leaves out.
// The service keeps them.
func shownTypes(v *session.Visit, e display.Endpoint) []string {
	return slices.DeleteFunc(slices.Clone(e.EventTypes), func(name string) bool {
		return surehook.IsOperational(name) && !v.Allows(access.FeatureOperationalEvents)
	})
}

// withoutCovered removes the selected types that a selected pattern includes.
func withoutCovered(selected []string) []string {
	patterns := slices.DeleteFunc(slices.Clone(selected), func(name string) bool { return !isTypePattern(name) })
	return slices.DeleteFunc(slices.Clone(selected), func(name string) bool {
		return !isTypePattern(name) && accept.MatchesType(patterns, name)
	})
}

func isTypePattern(name string) bool {
	_, ok := accept.TypePrefix(name)
	return ok
}

// withWholeGroups replaces each group whose types are all selected by its pattern.
func withWholeGroups(selected []string, groups []typeGroup) []string {
	selected = slices.Clone(selected)
	for _, g := range groups {
		partial := slices.ContainsFunc(g.Types, func(t display.EventType) bool { return !slices.Contains(selected, t.Name) })
		if g.Pattern != "" && !partial {
			selected = append(selected, g.Pattern)
		}
	}
	return withoutCovered(selected)
}

// Selected counts a group's types that the form selects.
func (p formPage) Selected(g typeGroup) (count int) {
	for _, t := range g.Types {
		if p.Ticked(g.Pattern) || p.Ticked(t.Name) {
			count++
		}
	}
	return count
}

// ManyTypes reports whether the picker starts folded.
func (p formPage) ManyTypes() bool { return len(p.Types) > typepage.FewTypes }

// offers reports whether the picker has a checkbox for a type or pattern.
func (p formPage) offers(name string) bool {
	named := func(t display.EventType) bool { return t.Name == name }
	if slices.ContainsFunc(p.Types, named) || slices.ContainsFunc(p.Operational, named) {
		return true
	}
	return slices.ContainsFunc(p.Groups, func(g typeGroup) bool { return g.Pattern == name })
}

// maxTypes is the number of entries that an endpoint's type filter may have.
const maxTypes = 200

// proposeGroups shortens a refused selection that is too long. Patterns also match future
// types, so the user has to submit the form again.
func (p *formPage) proposeGroups() {
	if p.Problems["event_types"] == "" || len(withoutCovered(p.Form.Types)) <= maxTypes {
		return
	}
	p.Problems["event_types"] = "can have at most 200 entries. Select whole groups, which count as one each"
	if shorter := withWholeGroups(p.Form.Types, p.Groups); len(shorter) <= maxTypes {
		p.Form.Types = shorter
		p.Problems["event_types"] = "can have at most 200 entries, so complete groups are now selected as a whole. " +
			"They will include types that are added later. Submit the form again to accept this"
	}
}
