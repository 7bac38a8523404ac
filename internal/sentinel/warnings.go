package sentinel

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/parse"
)

// Adviser is a provider that can tell when a new watch is likely to miss events.
type Adviser interface {
	// Warnings returns a sentence for each problem. It leaves out any that it cannot check.
	Warnings(ctx context.Context, w Watch) []string
}

// maxTypeWarnings limits the response to a request with many clauses.
const maxTypeWarnings = 10

// warnings lists the reasons why a new sentinel may wait in vain. They never refuse it,
// because anyone can publish events with its subjects and types.
func warnings(ctx context.Context, p Provider, ep *surehook.Endpoint) []string {
	found := slices.Concat(subjectWarnings(ep.Sentinel.Match), typeWarnings(p.Slug(), ep.Sentinel.Match))
	if adviser, ok := p.(Adviser); ok {
		watch := Watch{Sentinel: ep.ID, Subjects: subjectsOf(ep.Sentinel.Match), Tenant: ep.Tenant, Partner: ep.Partner}
		found = append(found, adviser.Warnings(ctx, watch)...)
	}
	return found
}

var (
	githubSubject = regexp.MustCompile(`^github:([^/#]+(/[^/#]+(#[1-9]\d*)?)?|.*\*)$`)
	// meantForGitHub also matches a pull request's URL, and OWNER/REPO#N.
	meantForGitHub = regexp.MustCompile(`^github:|^https?://.+/pull/\d+|^[\w.-]+/[\w.-]+#\d+$`)
)

// subjectWarnings reports the subjects that seem meant for GitHub, but that none of its events has.
func subjectWarnings(match []surehook.Clause) []string {
	var found []string
	for _, clause := range match {
		subject := surehook.FoldSubject(clause.Subject)
		if meantForGitHub.MatchString(subject) && !githubSubject.MatchString(subject) {
			found = append(found, "No GitHub event has the subject "+clause.Subject+". Use github:OWNER/REPO#NUMBER, or the pull request's URL as prUrl.")
		}
	}
	return found
}

// typeWarnings reports the patterns of GitHub subjects that the provider cannot serve.
func typeWarnings(provider string, match []surehook.Clause) []string {
	var found []string
	for _, clause := range match {
		if !onGitHub(clause.Subject) {
			continue
		}
		for _, pattern := range clause.Types {
			warning := typeWarning(provider, pattern)
			if warning == "" || slices.Contains(found, warning) {
				continue
			}
			found = append(found, warning)
			if len(found) == maxTypeWarnings {
				return found
			}
		}
	}
	return found
}

// typeWarning returns the warning for one pattern, or "".
func typeWarning(provider, pattern string) string {
	own := DefaultProvider
	other := LocalGH
	if provider == LocalGH {
		own = LocalGH
		other = DefaultProvider
	}
	produced := matchingTypes(own, pattern)
	elsewhere := matchingTypes(other, pattern)
	switch {
	case len(produced) == len(producedBy[own]): // the watch takes whatever there is
		return ""
	case len(produced)+len(elsewhere) == 0:
		return unknownTypeWarning(own, pattern)
	case len(produced) == 0:
		return "The provider " + own + " cannot produce events of type " + pattern + ". Use the provider " + other + " for them."
	case len(produced) < len(elsewhere):
		return "Of the types " + pattern + ", the provider " + own + " produces only " + strings.Join(produced, ", ") +
			". Use the provider " + other + " for the others."
	}
	return ""
}

func matchingTypes(provider, pattern string) []string {
	return slices.DeleteFunc(typeNames(producedBy[provider]), func(name string) bool { return !surehook.MatchGlob(pattern, name) })
}

func unknownTypeWarning(provider, pattern string) string {
	warning := "No GitHub provider produces events of type " + pattern + "."
	if nearest := nearestType(pattern, typeNames(producedBy[provider])); nearest != "" {
		warning += " Did you mean " + nearest + "?"
	}
	return warning + " Omit types to get the default GitHub events."
}

// nearestType suggests a type that contains the pattern, or else one with a similar spelling.
func nearestType(pattern string, produced []string) string {
	for _, name := range produced {
		if surehook.MatchGlob("*"+pattern+"*", name) {
			return name
		}
	}
	return parse.Closest(pattern, produced)
}
