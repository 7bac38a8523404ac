package github

import (
	"cmp"
	"strings"
	"time"
)

// details are the members that only some actions of a pull_request webhook have.
type details struct {
	Reason   string `json:"reason"`
	Assignee user   `json:"assignee"`
	Reviewer user   `json:"requested_reviewer"`
	Team     struct {
		Slug string `json:"slug"`
	} `json:"requested_team"`
	Label struct {
		Name string `json:"name"`
	} `json:"label"`
	Milestone struct {
		Title string `json:"title"`
	} `json:"milestone"`
}

// requested maps an action that a watch has to ask for. It reports false if the payload is incomplete.
func (m *mapped) requested(kind string) bool {
	switch kind {
	case "pull_request":
		return m.pullChanged()
	case "pull_request_review":
		return m.reviewChanged()
	case "issue_comment":
		return m.commentChanged()
	case "check_suite":
		return m.run(m.p.CheckSuite)
	case "workflow_run":
		return m.run(m.p.WorkflowRun)
	}
	return false
}

// actionWords returns the action for a summary.
func (m *mapped) actionWords() string { return strings.ReplaceAll(m.p.Action, "_", " ") }

func (m *mapped) pullChanged() bool {
	if !m.pull() {
		return false
	}
	m.data.Draft = m.p.PullRequest.Draft
	d := m.p.details
	switch m.p.Action {
	case "assigned", "unassigned":
		m.data.Assignee = d.Assignee.Login
	case "labeled", "unlabeled":
		m.data.Label = d.Label.Name
	case "milestoned", "demilestoned":
		m.data.Milestone = d.Milestone.Title
	case "review_requested", "review_request_removed":
		m.data.Reviewer = d.Reviewer.Login
		m.data.Team = d.Team.Slug
	case "auto_merge_disabled":
		m.data.Reason = d.Reason
	}
	m.what = m.actionWords() + m.by(m.p.Sender.Login)
	object := cmp.Or(m.data.Assignee, m.data.Label, m.data.Milestone, m.data.Reviewer, m.data.Team, m.data.Reason, m.data.Title)
	if object != "" {
		m.what += ": " + excerpt(object)
	}
	return true
}

func (m *mapped) reviewChanged() bool {
	if !m.review() {
		return false
	}
	m.remarkChanged("review")
	return true
}

func (m *mapped) commentChanged() bool {
	if !m.comment() {
		return false
	}
	m.remarkChanged("comment")
	if m.p.Action == "deleted" {
		m.data.Body = "" // it may have been deleted because it revealed a secret
	}
	return true
}

// remarkChanged summarizes a change to a review or comment. The payload dates the remark
// instead of the change, so the event gets the time of its arrival.
func (m *mapped) remarkChanged(noun string) {
	m.at = time.Time{}
	m.what = noun + m.by(m.data.Author) + " " + m.actionWords() + m.by(m.p.Sender.Login)
}
