package sentinel

import (
	"context"
	"regexp"
	"slices"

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
	found := slices.Concat(subjectWarnings(ep.Sentinel.Match), typeWarnings(ep.Sentinel.Match))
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

// typeWarnings reports the patterns that match no event of their GitHub subject.
func typeWarnings(match []surehook.Clause) []string {
	var found []string
	for _, clause := range match {
		produced := DefaultTypes(clause.Subject)
		if produced == nil {
			continue
		}
		for _, pattern := range clause.Types {
			if slices.ContainsFunc(produced, func(name string) bool { return surehook.MatchGlob(pattern, name) }) {
				continue
			}
			warning := "No GitHub provider produces events of type " + pattern + "."
			if nearest := nearestType(pattern, produced); nearest != "" {
				warning += " Did you mean " + nearest + "?"
			}
			warning += " Omit types to get all GitHub events."
			if len(found) < maxTypeWarnings && !slices.Contains(found, warning) {
				found = append(found, warning)
			}
		}
	}
	return found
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
