// Package github turns webhooks of GitHub's into events about pull requests,
// repositories and their owners.
//
// It guarantees that nothing is published that GitHub didn't sign, that one
// delivery of GitHub's is one event however often it is sent, and that an event's
// data stays under 32 KiB.
package github

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/sentinel"
)

// The types of the events.
const (
	CheckSuite  = "github.check_suite.completed"
	WorkflowRun = "github.workflow_run.completed"
	Review      = "github.pull_request_review.submitted"
	Closed      = "github.pull_request.closed"
	Synchronize = "github.pull_request.synchronize"
	Comment     = "github.issue_comment.created"

	Status        = "github.status.completed"
	Dequeued      = "github.pull_request.dequeued"
	ReviewComment = "github.pull_request_review_comment.created"
	Archived      = "github.repository.archived"
	Deleted       = "github.repository.deleted"

	// IssueComment has its own type because default watches list Comment, and are about pull requests.
	IssueComment = "github.issue_comment.created_on_issue"
	// Conflicted comes from local-gh. GitHub has no such action.
	Conflicted = "github.pull_request.conflicted"
)

// Bounds of texts that people write, in bytes.
const (
	maxTitle   = 512
	maxBody    = 8 << 10
	maxExcerpt = 120
	maxURL     = 1 << 10
	maxSummary = 512
	maxPulls   = 14 // with the repository and its owner, as many subjects as an event may have
)

// payload is what is read of GitHub's JSON.
type payload struct {
	Action      string      `json:"action"`
	Repository  *Repository `json:"repository"`
	Sender      user        `json:"sender"`
	CheckSuite  *run        `json:"check_suite"`
	CheckRun    *run        `json:"check_run"` // only for the head index
	WorkflowRun *run        `json:"workflow_run"`
	PullRequest *pull       `json:"pull_request"`
	Review      *remark     `json:"review"`
	Comment     *remark     `json:"comment"`
	Issue       *struct {
		Number      int             `json:"number"`
		Title       string          `json:"title"`
		PullRequest json.RawMessage `json:"pull_request"` // there when the issue is a pull request
	} `json:"issue"`
	After      string `json:"after"`
	MergeGroup *struct {
		HeadSHA string `json:"head_sha"`
		HeadRef string `json:"head_ref"`
	} `json:"merge_group"`

	// Other kinds of webhook use these names for other things, so decode reads them by kind.
	status  *status
	details details
	move    move
}

func decode(kind string, raw []byte) (*payload, error) {
	p := new(payload)
	err := json.Unmarshal(raw, p)
	switch {
	case err != nil:
	case kind == "status":
		p.Action = "completed" // GitHub's status event has no action
		p.status = new(status)
		err = json.Unmarshal(raw, p.status)
	case kind == "repository":
		err = json.Unmarshal(raw, &p.move)
	case kind == "pull_request":
		err = json.Unmarshal(raw, &p.details)
	}
	if err != nil {
		return nil, ErrPayload
	}
	return p, nil
}

type user struct {
	Login string `json:"login"`
}

type pull struct {
	Number    int       `json:"number"`
	Title     string    `json:"title"`
	HTMLURL   string    `json:"html_url"`
	State     string    `json:"state"`
	Merged    bool      `json:"merged"`
	Draft     bool      `json:"draft"`
	UpdatedAt time.Time `json:"updated_at"`
	ClosedAt  time.Time `json:"closed_at"`
	Head      struct {
		SHA  string     `json:"sha"`
		Ref  string     `json:"ref"`
		Repo Repository `json:"repo"`
	} `json:"head"`
	Base struct {
		Ref  string     `json:"ref"`
		Repo Repository `json:"repo"`
	} `json:"base"`
}

// remark is a review or a comment.
type remark struct {
	State       string    `json:"state"`
	Body        string    `json:"body"`
	HTMLURL     string    `json:"html_url"`
	User        user      `json:"user"`
	CreatedAt   time.Time `json:"created_at"`
	SubmittedAt time.Time `json:"submitted_at"`

	// Of an inline comment.
	ReviewID         int64  `json:"pull_request_review_id"`
	Path             string `json:"path"`
	Line             int    `json:"line"` // 0 once the line has changed, and for a whole file
	OriginalLine     int    `json:"original_line"`
	OriginalCommitID string `json:"original_commit_id"`
}

// data is an event's content, mostly under GitHub's own names.
type data struct {
	// AgentProto's names for Repository, the first of Numbers, and Sender.
	Repo   string `json:"repo"`
	Number int    `json:"number,omitempty"`
	Actor  string `json:"actor,omitempty"`

	Action     string `json:"action"`
	Repository string `json:"repository"`
	Numbers    []int  `json:"numbers,omitempty"` // of the pull requests
	Title      string `json:"title,omitempty"`
	Name       string `json:"name,omitempty"`
	Conclusion string `json:"conclusion,omitempty"`
	State      string `json:"state,omitempty"`
	Merged     *bool  `json:"merged,omitempty"`
	HeadSHA    string `json:"head_sha,omitempty"`
	HeadBranch string `json:"head_branch,omitempty"`
	BaseBranch string `json:"base_branch,omitempty"`
	Body       string `json:"body,omitempty"` // cut to 8 KiB
	Author     string `json:"author,omitempty"`
	Sender     string `json:"sender,omitempty"`
	URL        string `json:"url,omitempty"`

	Description string `json:"description,omitempty"`
	MergeQueue  bool   `json:"merge_queue,omitempty"`
	Reason      string `json:"reason,omitempty"`
	Path        string `json:"path,omitempty"`
	Line        int    `json:"line,omitempty"`
	ReviewID    int64  `json:"review_id,omitempty"`

	IsPullRequest *bool  `json:"is_pull_request,omitempty"`
	Draft         bool   `json:"draft,omitempty"`
	Assignee      string `json:"assignee,omitempty"`
	Label         string `json:"label,omitempty"`
	Milestone     string `json:"milestone,omitempty"`
	Reviewer      string `json:"requested_reviewer,omitempty"`
	Team          string `json:"requested_team,omitempty"`
}

// ErrPayload is JSON that isn't what GitHub sends for this kind of webhook.
var ErrPayload = errors.New("the payload does not match GitHub's format for this event")

// Map gives the event that a webhook of a kind (X-GitHub-Event) stands for,
// without its id; false for unsupported kinds and actions. The first
// subject is what the event is about: terminal is said of that one alone. Names
// are in GitHub's own case. A check or status that names no pull request belongs to numbers.
func Map(kind string, raw []byte, numbers ...int) (surehook.Event, bool, error) {
	p, err := decode(kind, raw)
	if err != nil {
		return surehook.Event{}, false, err
	}
	return p.event(kind, owners{numbers: numbers})
}

// event is Map for a decoded payload.
func (p *payload) event(kind string, byHead owners) (surehook.Event, bool, error) {
	m := mapped{p: p, byHead: byHead}
	var ok bool
	switch kind + "." + p.Action {
	case "check_suite.completed":
		m.typ = CheckSuite
		ok = m.run(p.CheckSuite)
	case "workflow_run.completed":
		m.typ = WorkflowRun
		ok = m.run(p.WorkflowRun)
	case "status.completed":
		if p.status.State == "pending" {
			return surehook.Event{}, false, nil
		}
		m.typ = Status
		ok = m.status()
	case "pull_request.conflicted":
		m.typ = Conflicted
		ok = m.conflicted()
	case "pull_request.dequeued":
		m.typ = Dequeued
		ok = m.dequeued()
	case "pull_request_review_comment.created":
		m.typ = ReviewComment
		ok = m.reviewComment()
	case "pull_request_review.submitted":
		m.typ = Review
		ok = m.review()
	case "pull_request.closed":
		m.typ, m.terminal = Closed, true
		ok = m.closed()
	case "pull_request.synchronize":
		m.typ = Synchronize
		ok = m.pushed()
	case "issue_comment.created":
		m.typ = Comment
		ok = m.comment()
		if ok && !*m.data.IsPullRequest {
			m.typ = IssueComment
		}
	default:
		m.typ = "github." + kind + "." + p.Action
		if !sentinel.OnRequest(m.typ) {
			return surehook.Event{}, false, nil
		}
		ok = m.requested(kind)
	}
	if !ok || !p.Repository.Valid() {
		return surehook.Event{}, false, ErrPayload
	}
	ev, err := m.event(m.subjects())
	return ev, err == nil, err
}

// mapped gathers an event.
type mapped struct {
	p        *payload
	byHead   owners
	typ      string
	what     string // happened, for the summary
	at       time.Time
	terminal bool
	data     data
}

// pull takes what all events of a pull request have.
func (m *mapped) pull() bool {
	pr := m.p.PullRequest
	if pr == nil || pr.Number < 1 {
		return false
	}
	m.at = pr.UpdatedAt
	m.data.Numbers, m.data.Title, m.data.URL = []int{pr.Number}, pr.Title, pr.HTMLURL
	m.data.HeadSHA, m.data.HeadBranch = pr.Head.SHA, pr.Head.Ref
	return true
}

func (m *mapped) closed() bool {
	if !m.pull() {
		return false
	}
	pr := m.p.PullRequest
	if !pr.ClosedAt.IsZero() {
		m.at = pr.ClosedAt
	}
	m.data.Merged = &pr.Merged
	if m.what = "closed without merging"; pr.Merged {
		m.what = "merged"
	}
	m.what += m.by(m.p.Sender.Login)
	return true
}

func (m *mapped) pushed() bool {
	if !m.pull() {
		return false
	}
	m.data.HeadSHA = cmp.Or(m.p.After, m.data.HeadSHA)
	m.what = "new commits" + m.by(m.p.Sender.Login)
	return true
}

func (m *mapped) conflicted() bool {
	if !m.pull() {
		return false
	}
	m.data.BaseBranch = m.p.PullRequest.Base.Ref
	m.what = "has a merge conflict with " + cmp.Or(m.data.BaseBranch, "its base branch")
	return true
}

func (m *mapped) dequeued() bool {
	if !m.pull() {
		return false
	}
	m.data.Reason = m.p.details.Reason
	m.what = "left the merge queue: " + cmp.Or(m.data.Reason, "no reason given")
	return true
}

func (m *mapped) reviewComment() bool {
	c := m.p.Comment
	if c == nil || !m.pull() {
		return false
	}
	m.remark(c, c.CreatedAt)
	m.data.ReviewID = c.ReviewID
	m.data.Path = c.Path
	m.data.Line = c.Line
	if c.Line == 0 {
		m.data.Line = c.OriginalLine
		m.data.HeadSHA = cmp.Or(c.OriginalCommitID, m.data.HeadSHA)
	}
	place := clip(c.Path, maxExcerpt)
	if m.data.Line != 0 {
		place += fmt.Sprint(":", m.data.Line)
	}
	m.what = "review comment" + m.by(c.User.Login) + " on " + place + ": " + excerpt(c.Body)
	return true
}

func (m *mapped) review() bool {
	r := m.p.Review
	if r == nil || !m.pull() {
		return false
	}
	m.remark(r, r.SubmittedAt)
	m.data.State = r.State
	m.what = "review: " + cmp.Or(r.State, "submitted") + m.by(r.User.Login)
	return true
}

func (m *mapped) comment() bool {
	i, c := m.p.Issue, m.p.Comment
	if i == nil || c == nil || i.Number < 1 {
		return false
	}
	m.data.Numbers, m.data.Title = []int{i.Number}, i.Title
	m.data.IsPullRequest = new(len(i.PullRequest) > 0 && string(i.PullRequest) != "null")
	m.remark(c, c.CreatedAt)
	m.what = "comment" + m.by(c.User.Login) + ": " + excerpt(c.Body)
	return true
}

func (m *mapped) remark(r *remark, at time.Time) {
	m.at = at
	m.data.Body, m.data.Author, m.data.URL = r.Body, r.User.Login, r.HTMLURL
}

func (m *mapped) by(login string) string {
	if login == "" {
		return ""
	}
	return " by " + login
}

func (m *mapped) subjects() []string {
	name := m.p.Repository.FullName
	owner, _, _ := strings.Cut(name, "/")
	var subjects []string
	for _, n := range m.data.Numbers {
		subjects = append(subjects, fmt.Sprintf("github:%s#%d", name, n))
	}
	return append(subjects, "github:"+name, "github:"+owner)
}

func (m *mapped) event(subjects []string) (surehook.Event, error) {
	name := m.p.Repository.FullName
	about := strings.TrimPrefix(subjects[0], "github:")
	m.data.Action, m.data.Repository, m.data.Sender = m.p.Action, name, m.p.Sender.Login
	m.data.clip()
	m.data.Repo = name
	m.data.Actor = m.data.Sender
	if len(m.data.Numbers) > 0 {
		m.data.Number = m.data.Numbers[0]
	}
	content, err := json.Marshal(m.data)
	if err != nil {
		return surehook.Event{}, err
	}
	c := surehook.CloudEvent{Source: clip(m.p.Repository.url(), maxURL), Subject: subjects[0], DataContentType: "application/json", Content: content,
		Extensions: map[string]any{"summary": oneLine(about + " " + m.what), "subjects": strings.Join(subjects, ","), "terminal": m.terminal}}
	if !m.at.IsZero() {
		c.Time = m.at.UTC().Format(time.RFC3339)
	}
	return surehook.Event{Type: m.typ, Subjects: subjects, OccurredAt: m.at, Data: c.Form()}, nil
}
