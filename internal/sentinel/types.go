package sentinel

import (
	"strings"

	"github.com/surehook/surehook"
)

// githubType is a type of event that a GitHub provider produces.
type githubType struct {
	name        string
	description string
	fields      string // of its data, besides commonFields; "?" marks those that can be absent
}

const (
	commonFields     = "action repository repo url? sender? actor?"
	numberFields     = "numbers number"
	repositoryFields = "numbers? number?"
	pullFields       = numberFields + " title? head_sha? head_branch?"
	reviewFields     = pullFields + " state? body? author?"
	commentFields    = numberFields + " title? body? author?"
	resultFields     = repositoryFields + " name? conclusion? head_sha? merge_queue?"
	checkFields      = resultFields + " head_branch?"
)

// sharedTypes come from both providers, and a watch gets them by default.
var sharedTypes = []githubType{
	{"github.check_suite.completed", "A check suite finished.", checkFields},
	{"github.workflow_run.completed", "A workflow run finished.", checkFields},
	{"github.pull_request_review.submitted", "A review was submitted.", reviewFields},
	{"github.pull_request.closed", "A pull request was merged or closed.", pullFields + " merged"},
	{"github.pull_request.synchronize", "A pull request got new commits.", pullFields},
	{"github.issue_comment.created", "A pull request got a comment.", commentFields},
	{"github.status.completed", "A commit status became success, failure or error.", resultFields + " description?"},
	{"github.pull_request.dequeued", "A pull request left the merge queue.", pullFields + " reason?"},
	{"github.pull_request_review_comment.created", "A pull request got an inline comment.", pullFields + " body? author? path? line? review_id?"},
	{"github.repository.archived", "The repository was archived.", repositoryFields},
	{"github.repository.deleted", "The repository was deleted, or is no longer accessible.", repositoryFields},
}

// producedBy has the types of each GitHub provider, by its slug.
var producedBy = map[string][]githubType{
	DefaultProvider: sharedTypes,
	LocalGH:         sharedTypes,
}

// GitHubTypes describes the GitHub events that a provider produces.
func GitHubTypes(provider string) []EventType {
	var types []EventType
	for _, t := range producedBy[provider] {
		types = append(types, EventType{Name: t.name, Description: t.description, Schema: t.schema()})
	}
	return types
}

// DefaultTypes returns the types that a clause without types asks for. For a subject
// outside GitHub it returns nil, which means every type.
func DefaultTypes(subject string) []string {
	if !onGitHub(subject) {
		return nil
	}
	return typeNames(sharedTypes)
}

func onGitHub(subject string) bool {
	return strings.HasPrefix(surehook.FoldSubject(subject), "github:")
}

func typeNames(types []githubType) []string {
	names := make([]string, len(types))
	for i, t := range types {
		names[i] = t.name
	}
	return names
}
