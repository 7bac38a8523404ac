package changeset

import (
	"fmt"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/usertext"
)

// maxUnlisted limits the names in one warning. --json has them all.
const maxUnlisted = 5

func (p *plan) unlisted() int {
	return len(p.UnlistedEventTypes) + len(p.UnlistedProfiles) + len(p.UnlistedEndpoints)
}

// unlistedWarnings names the objects that stay on the server although the input lacks them.
func (p *plan) unlistedWarnings(canPrune bool) (warnings []string) {
	source := "document"
	if canPrune {
		source = "file"
	}
	add := func(kind string, names []string, advice string) {
		if len(names) > 0 {
			count := kit.Plural(len(names), kind, kind+"s")
			warnings = append(warnings, fmt.Sprintf("the server has %s that the %s lacks: %s; %s", count, source, firstNames(names), advice))
		}
	}
	const prune = "remove with --prune --yes"
	const kept = "--prune removes only what apply created, so copy from surehook export, or remove with "
	const deleteType = "surehook event-types delete NAME"
	types := map[bool][]string{} // by whether --prune removes them
	for _, t := range p.UnlistedEventTypes {
		prunable := canPrune && t.Managed
		types[prunable] = append(types[prunable], fmt.Sprintf("%s (%s)", t.Name, kit.Plural(t.Subscribers, "subscriber", "subscribers")))
	}
	add("event type", types[true], "after a rename, move the subscribers; "+prune)
	if canPrune {
		add("event type", types[false], kept+deleteType)
	} else {
		add("event type", types[false], "after a rename, move the subscribers; remove with "+deleteType)
	}
	add("profile", p.UnlistedProfiles, "profiles are never pruned, so copy from surehook export, or remove with surehook profiles delete NAME")
	endpoints := map[bool][]string{}
	for _, e := range p.UnlistedEndpoints {
		name := scopedName(e.UID, e.TenantID, e.PartnerID)
		if !e.Managed && e.UID != e.ID {
			name += " (" + e.ID + ")"
		}
		endpoints[e.Managed] = append(endpoints[e.Managed], name)
	}
	add("endpoint", endpoints[true], prune)
	add("endpoint", endpoints[false], kept+"surehook endpoints delete ID")
	return warnings
}

func firstNames(names []string) string {
	list := usertext.FirstFew(names, maxUnlisted)
	if len(names) > maxUnlisted {
		list += " (see --json)"
	}
	return list
}
