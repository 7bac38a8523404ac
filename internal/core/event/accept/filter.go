package accept

import (
	"slices"
	"strings"

	"github.com/surehook/surehook"
)

// MatchesType reports whether an event type matches one of an endpoint's patterns.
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

// SubscribedTypes returns the patterns of the types that an endpoint asks for. A sentinel, and so
// an MCP subscription, has them in its clauses. Compare a type to them with MatchesGlobs.
func SubscribedTypes(ep *surehook.Endpoint) []string {
	if ep.Sentinel == nil {
		return ep.EventTypes
	}
	var globs []string
	for _, clause := range ep.Sentinel.Match {
		if len(clause.Types) == 0 {
			return []string{"*"}
		}
		globs = append(globs, clause.Types...)
	}
	return globs
}

// MatchesGlobs is MatchesType for the patterns of both endpoints and sentinels. A sentinel's
// pattern can have a * anywhere.
func MatchesGlobs(globs []string, typ string) bool {
	if surehook.IsOperational(typ) {
		return slices.Contains(globs, typ)
	}
	return slices.ContainsFunc(globs, func(glob string) bool { return surehook.MatchGlob(glob, typ) })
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
