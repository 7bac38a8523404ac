package eventtypes

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/surehook/surehook"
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
// catalog, or that name a retired type. A type that is hidden from the caller is treated exactly like
// one that does not exist.
func (s *Service) SubscriptionWarnings(ctx context.Context, c *access.Principal, patterns []string) []string {
	patterns = slices.DeleteFunc(slices.Clone(patterns), catalog.NeedsNoEntry)
	if len(patterns) == 0 || !c.Allowed(operation.ListEventTypes) {
		return nil
	}
	current, err := s.types.Current(ctx)
	if err != nil {
		return nil
	}
	listed := slices.DeleteFunc(slices.Clone(current.Types), func(t *surehook.EventType) bool { return !c.SeesType(current.Redacted(t)) })
	if len(listed) == 0 {
		return nil
	}
	warnings := retiredWarnings(patterns, listed)
	unknown := slices.DeleteFunc(patterns, catalog.PatternMatcher(listed))
	if len(unknown) == 0 {
		return warnings
	}
	warning := "The catalog has no event type that matches " + strings.Join(unknown, ", ") + ". Check the spelling."
	if nearest := nearestPatterns(c, unknown, listed); len(nearest) > 0 {
		warning += apitypes.DidYouMean(nearest...)
	}
	return append(warnings, warning)
}

// retiredWarnings reports the deprecated and archived types that a subscription names. A wildcard
// gets no warning, because it also matches the types that replace them.
func retiredWarnings(patterns []string, types []*surehook.EventType) []string {
	var warnings []string
	for _, t := range types {
		switch attributes := catalog.AttributesOf(t); {
		case !slices.Contains(patterns, t.Name):
		case attributes.Archived:
			warnings = append(warnings, "The event type "+t.Name+" is archived.")
		case attributes.Deprecated:
			warnings = append(warnings, "The event type "+t.Name+" is deprecated.")
		}
	}
	return warnings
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
