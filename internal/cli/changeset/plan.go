package changeset

import (
	"fmt"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// maxListedPaths limits the lines of one kind for one type. --json has them all.
const maxListedPaths = 10

// plan is the result of apply or event-types import. It holds no setting's value.
type plan struct {
	EventTypes        []client.PlannedEventType `json:"event_types,omitzero"`
	Profiles          []client.PlannedProfile   `json:"profiles,omitzero"`
	Endpoints         []client.PlannedWebhook   `json:"endpoints,omitzero"`
	Breaking          bool                      `json:"breaking"`
	AffectedEndpoints int                       `json:"affected_endpoints"`
	Applied           bool                      `json:"applied"`

	UnlistedEventTypes []client.UnlistedEventType `json:"unlisted_event_types,omitempty"`
	UnlistedProfiles   []string                   `json:"unlisted_profiles,omitempty"`
	UnlistedEndpoints  []client.UnlistedWebhook   `json:"unlisted_endpoints,omitempty"`
}

// actions counts the entries by their action.
func (p *plan) actions() map[string]int {
	counts := map[string]int{}
	for _, t := range p.EventTypes {
		counts[t.Action]++
	}
	for _, profile := range p.Profiles {
		counts[profile.Action]++
	}
	for _, endpoint := range p.Endpoints {
		counts[endpoint.Action]++
	}
	return counts
}

func (p *plan) hasChanges() bool {
	return p.actions()["none"] < len(p.EventTypes)+len(p.Profiles)+len(p.Endpoints)
}

func (p *plan) hasOldSecrets() bool {
	return slices.ContainsFunc(p.Endpoints, func(e client.PlannedWebhook) bool { return len(e.OldSecrets) > 0 })
}

func (p *plan) summary() string {
	n := p.actions()
	switch {
	case !p.hasChanges():
		return fmt.Sprintf("no changes; %d unchanged", n["none"])
	case p.Applied:
		return fmt.Sprintf("%d created, %d updated, %d removed, %d unchanged", n["create"], n["update"], n["remove"], n["none"])
	}
	return fmt.Sprintf("%d to create, %d to update, %d to remove, %d unchanged", n["create"], n["update"], n["remove"], n["none"])
}

func (p *plan) print(out *kit.Output) {
	for i := range p.EventTypes {
		if t := &p.EventTypes[i]; t.Action != "none" {
			printAction(out, t.Action, "event type "+t.Name, t.Changed)
			printImpact(out, t)
		}
	}
	for _, profile := range p.Profiles {
		if profile.Action != "none" {
			printAction(out, profile.Action, "profile "+profile.Name, profile.Changed)
		}
	}
	for _, endpoint := range p.Endpoints {
		if endpoint.Action == "none" {
			continue
		}
		printAction(out, endpoint.Action, "endpoint "+scopedName(endpoint.UID, endpoint.TenantID, endpoint.PartnerID), endpoint.Changed)
		printPaths(out, kit.Red, "old secret", endpoint.OldSecrets)
	}
	if n := p.unlisted(); n > 0 {
		out.Line("%s only on the server; see the warnings", kit.Plural(n, "entry is", "entries are"))
	}
}

func scopedName(uid, tenant, partner string) string {
	switch {
	case tenant != "":
		return uid + " of tenant " + tenant
	case partner != "":
		return uid + " of partner " + partner
	}
	return uid
}

// warnings describes what a reader of the plan could otherwise overlook.
func (p *plan) warnings() []string {
	var warnings []string
	var archived, unchecked int
	for _, t := range p.EventTypes {
		warnings = append(warnings, t.Warnings...)
		if t.Archived {
			archived++
		}
		if t.RecentEvents != nil && t.RecentEvents.Forbidden {
			unchecked++
		}
	}
	for _, planned := range p.Profiles {
		warnings = append(warnings, planned.Warnings...)
	}
	if archived > 0 {
		warnings = append(warnings, "customers cannot see "+kit.Plural(archived, "archived type", "archived types"))
	}
	if unchecked > 0 {
		warnings = append(warnings, fmt.Sprintf("the recent events of %s were not validated, because the key lacks the read permission or one that the type requires", kit.Plural(unchecked, "type", "types")))
	}
	for _, endpoint := range p.Endpoints {
		warnings = append(warnings, DisablingWarnings(endpoint.UID, endpoint.ID, endpoint.WasDisabled, endpoint.DisabledReason)...)
	}
	return warnings
}

func printAction(out *kit.Output, action, subject string, changed []string) {
	if len(changed) > 0 {
		subject += ": " + strings.Join(changed, ", ")
	}
	colours := map[string]kit.Colour{"create": kit.Green, "update": kit.Yellow, "remove": kit.Red}
	out.Line("%s %s", out.Paint(colours[action], action), subject)
}

func printImpact(out *kit.Output, t *client.PlannedEventType) {
	if t.Exposed {
		out.Line("    %s: the type is no longer restricted or archived, so every customer can see it", out.Paint(kit.Yellow, "exposed"))
	}
	printPaths(out, kit.Plain, "added", t.Added)
	var breaking []string
	for _, change := range t.Breaking {
		breaking = append(breaking, strings.TrimSpace(change.Path+" "+change.Detail))
	}
	printPaths(out, kit.Red, "breaking", breaking)
	printPaths(out, kit.Yellow, "too complex to compare", t.TooComplex)
	if t.Subscribers != nil {
		out.Line("    %s", affected(*t.Subscribers))
	}
	recent := t.RecentEvents
	switch {
	case recent == nil, recent.Forbidden:
	case recent.Checked > 0:
		out.Line("    validation: %d of %s would have been refused", recent.Refused, kit.Plural(recent.Checked, "recent event", "recent events"))
		for _, reason := range recent.Reasons {
			out.Line("      %s", reason)
		}
	case t.Action == "update":
		out.Line("    validation: no recent events to check")
	}
}

func printPaths(out *kit.Output, tint kit.Colour, label string, paths []string) {
	for i, path := range paths {
		if i == maxListedPaths {
			out.Line("    %s: %d more; see them with --json", out.Paint(tint, label), len(paths)-i)
			return
		}
		out.Line("    %s: %s", out.Paint(tint, label), path)
	}
}

func affected(endpoints int) string {
	if endpoints == 1 {
		return "1 endpoint is affected"
	}
	return fmt.Sprintf("%d endpoints are affected", endpoints)
}

// DisablingWarnings reports an endpoint that the server has disabled. It takes the reason that a
// change ends, and the reason afterward.
func DisablingWarnings(uid, id, was, is string) (warnings []string) {
	if was != "" {
		warnings = append(warnings, fmt.Sprintf("the server had disabled endpoint %s (%s); check that its receiver works again", uid, was))
	}
	switch is {
	case "", surehook.ReasonManual:
	case surehook.ReasonURLChanged:
		warnings = append(warnings, fmt.Sprintf("endpoint %s is disabled until this passes: surehook endpoints test %s", uid, id))
	default:
		warnings = append(warnings, fmt.Sprintf("endpoint %s is disabled (%s); set enabled: true to enable it", uid, is))
	}
	return warnings
}
