package accept

import (
	"slices"
	"strings"

	"github.com/surehook/surehook"
)

// MatchesType tells whether a type is among the patterns of an endpoint.
func MatchesType(patterns []string, typ string) bool {
	if surehook.IsOperational(typ) {
		return slices.Contains(patterns, typ) // wildcards never match operational events
	}
	for _, p := range patterns {
		if p == "*" || p == typ {
			return true
		}
		if stem, ok := TypePrefix(p); ok && strings.HasPrefix(typ, stem) {
			return true
		}
	}
	return false
}

// MatchesIdentity reports whether the filter is empty or lists the identity.
func MatchesIdentity(identities []string, identity string) bool {
	return len(identities) == 0 || slices.Contains(identities, identity)
}

// MatchesSubjects reports whether the filter is empty or matches any of the subjects.
func MatchesSubjects(patterns, subjects []string) bool {
	return len(patterns) == 0 || slices.ContainsFunc(subjects, func(s string) bool {
		return slices.ContainsFunc(patterns, func(p string) bool {
			if stem, ok := strings.CutSuffix(p, "*"); ok {
				return strings.HasPrefix(s, stem)
			}
			return p == s
		})
	})
}
