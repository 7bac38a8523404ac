package githubtest

import (
	"fmt"
	"strings"
	"time"
)

const (
	baseBranch = "main"
	queueBot   = "github-merge-queue[bot]"
)

// PullRequest is a pull request against the branch main.
type PullRequest struct {
	Number int

	repository     *Repository
	id             int64
	title          string
	branch         string
	fork           bool
	head           *Commit
	queued         *Commit // nil outside the merge queue
	created        time.Time
	updated        time.Time
	closed         *time.Time
	merged         bool
	comments       []object
	reviews        []object
	reviewComments []object
	timeline       []object
	removals       []object // from the merge queue, in GraphQL's format
}

// Open opens a pull request from a branch of the repository.
func (r *Repository) Open(title string) *PullRequest { return r.open(title, false) }

// OpenFromFork opens a pull request whose checks do not name it.
func (r *Repository) OpenFromFork(title string) *PullRequest { return r.open(title, true) }

func (r *Repository) open(title string, fork bool) *PullRequest {
	p := &PullRequest{Number: len(r.pulls) + 1, repository: r, title: title, fork: fork}
	p.act(func() {
		p.id = r.github.newID()
		p.created = r.github.clock
		p.branch = fmt.Sprint("change-", p.Number)
		p.head = p.newCommit(p.branch)
		r.pulls = append(r.pulls, p)
		p.emit("pull_request", Author, object{"action": "opened"})
	})
	return p
}

// URL returns the pull request's page, under the repository's current name.
func (p *PullRequest) URL() string { return fmt.Sprint(p.repository.url(), "/pull/", p.Number) }

// Subject returns the pull request's subject, under the repository's current name.
func (p *PullRequest) Subject() string { return fmt.Sprint(p.repository.Subject(), "#", p.Number) }

// Head returns the latest commit.
func (p *PullRequest) Head() *Commit { return p.head }

// Push adds a commit.
func (p *PullRequest) Push() *Commit {
	p.act(func() {
		before := p.head.SHA
		p.head = p.newCommit(p.branch)
		p.timeline = append(p.timeline, object{"event": "committed", "sha": p.head.SHA})
		p.emit("pull_request", Author, object{"action": "synchronize", "before": before, "after": p.head.SHA})
	})
	return p.head
}

// Comment adds a comment to the conversation.
func (p *PullRequest) Comment(author, body string) {
	p.act(func() {
		id := p.repository.github.newID()
		comment := object{
			"id": id, "user": user(author), "body": body, "created_at": p.updated, "updated_at": p.updated,
			"html_url": fmt.Sprint(p.URL(), "#issuecomment-", id),
		}
		p.comments = append(p.comments, comment)
		issue := object{"number": p.Number, "title": p.title, "pull_request": object{"html_url": p.URL()}}
		p.repository.emit("issue_comment", author, object{"action": "created", "issue": issue, "comment": comment})
	})
}

// InlineComment is a review's comment on a line.
type InlineComment struct {
	Path string
	Line int
	Body string
}

// Review submits a review. The state is approved, changes_requested or commented.
func (p *PullRequest) Review(author, state, body string, comments ...InlineComment) {
	p.DraftReview(author, comments...)(state, body)
}

// DraftReview starts a review, and returns the function that submits it. Its comments
// keep the time at which they were drafted.
func (p *PullRequest) DraftReview(author string, comments ...InlineComment) (submit func(state, body string)) {
	g := p.repository.github
	var review object
	var drafts []object
	g.act(func() {
		reviewID := g.newID()
		review = object{"id": reviewID, "user": user(author), "state": "PENDING", "html_url": fmt.Sprint(p.URL(), "#pullrequestreview-", reviewID)}
		p.reviews = append(p.reviews, review)
		for _, c := range comments {
			id := g.newID()
			drafts = append(drafts, object{
				"id": id, "pull_request_review_id": reviewID, "user": user(author), "body": c.Body, "path": c.Path,
				"line": c.Line, "original_line": c.Line, "commit_id": p.head.SHA, "original_commit_id": p.head.SHA,
				"created_at": g.clock, "updated_at": g.clock, "html_url": fmt.Sprint(p.URL(), "#discussion_r", id),
			})
		}
	})
	return func(state, body string) {
		p.act(func() {
			review["state"] = strings.ToUpper(state)
			review["body"] = body
			review["submitted_at"] = p.updated
			p.reviewComments = append(p.reviewComments, drafts...)
			for _, comment := range drafts {
				p.emit("pull_request_review_comment", author, object{"action": "created", "comment": comment})
			}
			p.emit("pull_request_review", author, object{"action": "submitted", "review": with(review, object{"state": state})})
		})
	}
}

// Enqueue adds the pull request to the merge queue, and returns the commit that the queue tests.
func (p *PullRequest) Enqueue() *Commit {
	p.act(func() {
		p.queued = p.newCommit(fmt.Sprintf("gh-readonly-queue/%s/pr-%d-%040x", baseBranch, p.Number, p.id))
		p.record("added_to_merge_queue", Author)
		p.emit("pull_request", Author, object{"action": "enqueued"})
		group := object{"head_sha": p.queued.SHA, "head_ref": "refs/heads/" + p.queued.branch, "base_ref": "refs/heads/" + baseBranch}
		p.repository.emit("merge_group", Author, object{"action": "checks_requested", "merge_group": group})
	})
	return p.queued
}

// graphQLReasons has the timeline's words for the reasons that webhooks give.
var graphQLReasons = object{
	"CI_FAILURE": "failed_checks", "CI_TIMEOUT": "checks_timed_out", "MANUAL": "manual", "MERGE": "merged", "MERGE_CONFLICT": "merge_conflict",
}

// Dequeue removes the pull request from the merge queue, for a reason such as CI_FAILURE.
func (p *PullRequest) Dequeue(reason string) {
	p.act(func() { p.dequeue(reason) })
}

func (p *PullRequest) dequeue(reason string) {
	p.record("removed_from_merge_queue", queueBot)
	p.removals = append(p.removals, object{"createdAt": p.updated, "reason": graphQLReasons[reason], "beforeCommit": object{"oid": p.queued.SHA}})
	p.queued = nil
	p.emit("pull_request", queueBot, object{"action": "dequeued", "reason": reason})
}

// Merge merges the pull request, through the merge queue if it is there.
func (p *PullRequest) Merge() {
	p.act(func() {
		if commit := p.queued; commit != nil {
			p.dequeue("MERGE")
			commit.branch = baseBranch
		}
		p.merged = true
		p.close()
	})
}

// Close closes the pull request without merging it.
func (p *PullRequest) Close() { p.act(p.close) }

func (p *PullRequest) close() {
	p.closed = new(p.updated)
	p.record("closed", Author)
	p.emit("pull_request", Author, object{"action": "closed"})
}

func (p *PullRequest) act(action func()) {
	g := p.repository.github
	g.act(func() {
		p.updated = g.clock
		action()
	})
}

// record adds an event to the timeline.
func (p *PullRequest) record(event, actor string) {
	p.timeline = append(p.timeline, object{"id": p.repository.github.newID(), "event": event, "actor": user(actor), "created_at": p.updated})
}

func (p *PullRequest) emit(event, sender string, fields object) {
	p.repository.emit(event, sender, with(fields, object{"pull_request": p.json()}))
}

func (p *PullRequest) json() object {
	source := p.repository.json()
	if p.fork {
		source = object{"id": 1, "full_name": "contributor/fork"}
	}
	pull := object{
		"id": p.id, "number": p.Number, "title": p.title, "html_url": p.URL(), "user": user(Author),
		"state": "open", "merged": p.merged, "merged_by": nil,
		"created_at": p.created, "updated_at": p.updated, "closed_at": p.closed,
		"head": object{"sha": p.head.SHA, "ref": p.branch, "repo": source},
		"base": object{"ref": baseBranch, "repo": p.repository.json()},
	}
	if p.closed != nil {
		pull["state"] = "closed"
	}
	if p.merged {
		pull["merged_by"] = user(Author)
	}
	return pull
}
