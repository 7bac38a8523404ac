package catalog

import (
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/sentinel"
)

// PatternMatcher returns a test for entries of event_types, which searches the types once for each.
func PatternMatcher(types []*surehook.EventType) func(pattern string) bool {
	known := map[string]bool{}
	return func(pattern string) bool {
		if _, ok := known[pattern]; !ok {
			selected := func(t *surehook.EventType) bool { return accept.MatchesType([]string{pattern}, t.Name) }
			known[pattern] = NeedsNoEntry(pattern) || slices.ContainsFunc(types, selected)
		}
		return known[pattern]
	}
}

// NeedsNoEntry reports whether a pattern selects all types, or a type that the server itself publishes.
func NeedsNoEntry(pattern string) bool {
	return pattern == "*" || pattern == surehook.TypeDisabled || surehook.IsOperational(pattern)
}

// IsBuiltIn reports whether the server itself publishes a type.
func IsBuiltIn(name string) bool {
	return NeedsNoEntry(name) || name == surehook.TypeTest || sentinel.IsGitHubType(name)
}

// OrAll returns the patterns of a subscription. Nil means all types.
func OrAll(patterns []string) []string {
	if patterns == nil {
		return []string{"*"}
	}
	return patterns
}
