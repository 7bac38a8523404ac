package service

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/operation"
)

// A warning reports input that is valid but probably a mistake. It never fails a request,
// so a catalog that cannot be read gives no warnings.

// maxSuggestedPatterns limits how many unknown patterns are compared with the whole catalog.
const maxSuggestedPatterns = 5

// SubscriptionWarnings reports the patterns that match no event type in the caller's view of the
// catalog. A type that is hidden from the caller is treated exactly like one that does not exist.
func (s *Service) SubscriptionWarnings(ctx context.Context, c *access.Principal, patterns []string) []string {
	patterns = slices.DeleteFunc(slices.Clone(patterns), needsNoCatalog)
	if len(patterns) == 0 || !c.Allowed(operation.ListEventTypes) {
		return nil
	}
	current, err := s.types.Current(ctx)
	if err != nil {
		return nil
	}
	listed := slices.DeleteFunc(slices.Clone(current.Types), func(t *surehook.EventType) bool { return !c.ListsType(t) })
	if len(listed) == 0 {
		return nil
	}
	unknown := slices.DeleteFunc(patterns, matchesCatalog(listed))
	if len(unknown) == 0 {
		return nil
	}
	warning := "The catalog has no event type that matches " + strings.Join(unknown, ", ") + ". Check the spelling."
	if nearest := nearestPatterns(c, unknown, listed); len(nearest) > 0 {
		warning += apitypes.DidYouMean(nearest...)
	}
	return []string{warning}
}

// matchesCatalog returns a test for entries of event_types, which searches the types once for each.
func matchesCatalog(types []*surehook.EventType) func(pattern string) bool {
	known := map[string]bool{}
	return func(pattern string) bool {
		if _, ok := known[pattern]; !ok {
			selected := func(t *surehook.EventType) bool { return accept.MatchesType([]string{pattern}, t.Name) }
			known[pattern] = needsNoCatalog(pattern) || slices.ContainsFunc(types, selected)
		}
		return known[pattern]
	}
}

// scopeWarnings reports a new endpoint that has no tenant, and so receives the events of several.
// Naming a partner, or subscribing only to the server's own events, shows that this is intended.
func scopeWarnings(in *WebhookInput, ep *surehook.Endpoint) []string {
	wantsTenantEvents := slices.ContainsFunc(ep.EventTypes, func(pattern string) bool {
		return pattern != surehook.TypeDisabled && !surehook.IsOperational(pattern)
	})
	if ep.Tenant != "" || in.PartnerID != "" || !wantsTenantEvents {
		return nil
	}
	whose := "all tenants"
	if ep.Partner != "" {
		whose = "all of the partner's tenants"
	}
	return []string{"This endpoint has no tenant, so it receives the events of " + whose +
		". If it belongs to one customer, delete it and create it with tenant_id (--tenant in the CLI)."}
}

// envelopeWarnings reports that an endpoint's profile replaces the envelope that a request chose.
func envelopeWarnings(chosen string, ep *surehook.Endpoint) []string {
	sent := string(engine.Envelope(ep))
	if chosen == "" || chosen == sent {
		return nil
	}
	return []string{"The profile " + ep.Profile + " replaces the " + chosen + " envelope, so this endpoint receives the " + sent +
		" envelope. To send " + chosen + ", choose another profile."}
}

// needsNoCatalog reports whether a pattern selects all types, or a type that the server itself publishes.
func needsNoCatalog(pattern string) bool {
	return pattern == "*" || pattern == surehook.TypeDisabled || surehook.IsOperational(pattern)
}

// nearestPatterns suggests names and prefixes of the types that the caller can subscribe to.
func nearestPatterns(c *access.Principal, unknown []string, types []*surehook.EventType) []string {
	known := map[string]bool{}
	for _, t := range types {
		if !c.MayReceive(t) || catalog.AttributesOf(t).Archived {
			continue
		}
		known[t.Name] = true
		for i, r := range t.Name {
			if accept.TypeSeparator(r) {
				known[t.Name[:i+1]+"*"] = true
			}
		}
	}
	candidates := slices.Sorted(maps.Keys(known))
	var nearest []string
	for _, pattern := range unknown[:min(len(unknown), maxSuggestedPatterns)] {
		if name := parse.Closest(pattern, candidates); name != "" && !slices.Contains(nearest, name) {
			nearest = append(nearest, name)
		}
	}
	return nearest
}
