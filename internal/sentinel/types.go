package sentinel

import (
	"slices"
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
	commentFields    = numberFields + " is_pull_request title? author?"
	changeFields     = pullFields + " draft?"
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
	{"github.issue_comment.created", "A pull request got a comment.", commentFields + " body?"},
	{"github.status.completed", "A commit status became success, failure or error.", resultFields + " description?"},
	{"github.pull_request.dequeued", "A pull request left the merge queue.", pullFields + " reason?"},
	{"github.pull_request_review_comment.created", "A pull request got an inline comment.", pullFields + " body? author? path? line? review_id?"},
	{"github.repository.archived", "The repository was archived.", repositoryFields},
	{"github.repository.deleted", "The repository was deleted, or is no longer accessible.", repositoryFields},
}

// polledTypes come only from local-gh, because GitHub has no webhook for them.
var polledTypes = []githubType{
	{"github.pull_request.conflicted", "A pull request has a new merge conflict.", pullFields + " base_branch?"},
}

// requestedTypes come only from webhooks, and only while a watch asks for them.
var requestedTypes = []githubType{
	{"github.pull_request.opened", "A pull request was opened.", changeFields},
	{"github.pull_request.reopened", "A pull request was reopened.", changeFields},
	{"github.pull_request.edited", "A pull request got another title, description or base branch.", changeFields},
	{"github.pull_request.converted_to_draft", "A pull request became a draft.", changeFields},
	{"github.pull_request.ready_for_review", "A pull request is no longer a draft.", changeFields},
	{"github.pull_request.enqueued", "A pull request entered the merge queue.", changeFields},
	{"github.pull_request.stacked", "A pull request joined a stack.", changeFields},
	{"github.pull_request.auto_merge_enabled", "A pull request had auto-merge enabled.", changeFields},
	{"github.pull_request.auto_merge_disabled", "A pull request had auto-merge disabled.", changeFields + " reason?"},
	{"github.pull_request.assigned", "A pull request got an assignee.", changeFields + " assignee?"},
	{"github.pull_request.unassigned", "A pull request lost an assignee.", changeFields + " assignee?"},
	{"github.pull_request.labeled", "A pull request got a label.", changeFields + " label?"},
	{"github.pull_request.unlabeled", "A pull request lost a label.", changeFields + " label?"},
	{"github.pull_request.milestoned", "A pull request was added to a milestone.", changeFields + " milestone?"},
	{"github.pull_request.demilestoned", "A pull request was removed from a milestone.", changeFields + " milestone?"},
	{"github.pull_request.review_requested", "A pull request got a review request.", changeFields + " requested_reviewer? requested_team?"},
	{"github.pull_request.review_request_removed", "A pull request lost a review request.", changeFields + " requested_reviewer? requested_team?"},
	{"github.pull_request.locked", "A pull request had its conversation locked.", changeFields},
	{"github.pull_request.unlocked", "A pull request had its conversation unlocked.", changeFields},
	{"github.pull_request_review.dismissed", "A review was dismissed.", reviewFields},
	{"github.pull_request_review.edited", "A review was edited.", reviewFields},
	{"github.issue_comment.created_on_issue", "An issue got a comment.", commentFields + " body?"},
	{"github.issue_comment.edited", "A comment on a pull request or issue was edited.", commentFields + " body?"},
	{"github.issue_comment.deleted", "A comment on a pull request or issue was deleted.", commentFields},
	{"github.issue_comment.pinned", "A comment was pinned.", commentFields + " body?"},
	{"github.issue_comment.unpinned", "A comment was unpinned.", commentFields + " body?"},
	{"github.check_suite.requested", "A check suite was requested. GitHub sends this only to apps.", checkFields},
	{"github.check_suite.rerequested", "A check suite was requested again. GitHub sends this only to apps.", checkFields},
	{"github.workflow_run.requested", "A workflow run was triggered.", checkFields},
	{"github.workflow_run.in_progress", "A workflow run started.", checkFields},
}

// producedBy has the types of each GitHub provider, by its slug.
var producedBy = map[string][]githubType{
	DefaultProvider: slices.Concat(sharedTypes, requestedTypes),
	LocalGH:         slices.Concat(sharedTypes, polledTypes),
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

// LocalGHTypes returns the default types of local-gh, which are all that it produces.
func LocalGHTypes() []string { return typeNames(producedBy[LocalGH]) }

// IsGitHubType reports whether a built-in provider produces a type.
func IsGitHubType(name string) bool {
	for _, types := range producedBy {
		if slices.ContainsFunc(types, func(t githubType) bool { return t.name == name }) {
			return true
		}
	}
	return false
}

// OnRequest reports whether a GitHub type is produced only while a watch asks for it.
func OnRequest(name string) bool {
	return slices.ContainsFunc(requestedTypes, func(t githubType) bool { return t.name == name })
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
