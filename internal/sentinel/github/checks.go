package github

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// run is a check suite or a workflow run.
type run struct {
	Name           string      `json:"name"` // of a workflow run
	Conclusion     string      `json:"conclusion"`
	HeadSHA        string      `json:"head_sha"`
	HeadBranch     string      `json:"head_branch"`
	HeadRepository *Repository `json:"head_repository"`
	HTMLURL        string      `json:"html_url"` // of a workflow run
	UpdatedAt      time.Time   `json:"updated_at"`
	PullRequests   []pull      `json:"pull_requests"`
	App            struct {
		Name string `json:"name"`
	} `json:"app"`
}

// pulls returns the run's pull requests in a repository. In a fork, GitHub also lists those
// that were opened elsewhere.
func (r *run) pulls(in *Repository) []*pull {
	var pulls []*pull
	for i, pr := range r.PullRequests {
		if pr.Base.Repo.ID == in.ID && pr.Number > 0 && len(pulls) < maxPulls {
			pulls = append(pulls, &r.PullRequests[i])
		}
	}
	return pulls
}

func (p *payload) check() *run { return cmp.Or(p.CheckSuite, p.WorkflowRun) }

// status is a commit status.
type status struct {
	SHA         string    `json:"sha"`
	State       string    `json:"state"`
	Context     string    `json:"context"`
	Description string    `json:"description"`
	TargetURL   string    `json:"target_url"`
	UpdatedAt   time.Time `json:"updated_at"`
	Branches    []struct {
		Name   string `json:"name"`
		Commit struct {
			SHA string `json:"sha"`
		} `json:"commit"`
	} `json:"branches"` // up to 10 that contain the commit
}

// tips lists the branches whose latest commit has the status.
func (s *status) tips() []string {
	var names []string
	for _, b := range s.Branches {
		if b.Commit.SHA == s.SHA {
			names = append(names, b.Name)
		}
	}
	return names
}

const queuePrefix = "gh-readonly-queue/"

var queueBranch = regexp.MustCompile(`^` + queuePrefix + `.+/pr-([1-9]\d{0,8})-[^/]*$`)

// QueueBranchPrefix returns how the name of a pull request's branch in the merge queue starts.
func QueueBranchPrefix(base string, number int) string {
	return fmt.Sprintf("%s%s/pr-%d-", queuePrefix, base, number)
}

// QueuedPull returns the pull request that a branch of the merge queue tests, or 0 for any other branch.
func QueuedPull(branch string) int {
	match := queueBranch.FindStringSubmatch(branch)
	if match == nil {
		return 0
	}
	number, _ := strconv.Atoi(match[1]) // at most 9 digits
	return number
}

// queueCommit returns the merge queue's commit that a payload is about, and its pull request, or 0.
func (p *payload) queueCommit() (sha string, number int) {
	if group := p.MergeGroup; group != nil {
		return group.HeadSHA, QueuedPull(strings.TrimPrefix(group.HeadRef, "refs/heads/"))
	}
	if check := p.check(); check != nil {
		if fork := check.HeadRepository; fork != nil && fork.ID != p.Repository.ID {
			return "", 0 // a fork can give its branches any name
		}
		return check.HeadSHA, QueuedPull(check.HeadBranch)
	}
	if p.status != nil {
		for _, branch := range p.status.tips() {
			if number := QueuedPull(branch); number != 0 {
				return p.status.SHA, number
			}
		}
	}
	return "", 0
}

func (m *mapped) run(r *run) bool {
	if r == nil || m.p.Repository == nil {
		return false
	}
	for _, pr := range r.pulls(m.p.Repository) {
		m.data.Numbers = append(m.data.Numbers, pr.Number)
	}
	m.at = r.UpdatedAt
	m.data.Name = cmp.Or(r.Name, r.App.Name)
	m.data.Conclusion = r.Conclusion
	m.data.URL = cmp.Or(r.HTMLURL, m.p.Repository.commitURL(r.HeadSHA)+"/checks")
	m.data.HeadSHA = r.HeadSHA
	m.data.HeadBranch = r.HeadBranch
	m.result()
	return true
}

func (m *mapped) status() bool {
	s := m.p.status
	if s.SHA == "" || s.State == "" || m.p.Repository == nil {
		return false
	}
	m.at = s.UpdatedAt
	m.data.Name = s.Context
	m.data.Conclusion = s.State
	m.data.Description = s.Description
	m.data.URL = cmp.Or(s.TargetURL, m.p.Repository.commitURL(s.SHA))
	m.data.HeadSHA = s.SHA
	m.result()
	return true
}

// resultKinds has the word for each kind of webhook in a summary.
var resultKinds = map[string]string{"check_suite": "check suite", "workflow_run": "workflow", "status": "status"}

// result attributes a check or a status to its pull requests, and summarizes it.
func (m *mapped) result() {
	if _, number := m.p.queueCommit(); number != 0 {
		m.data.Numbers = []int{number}
		m.data.MergeQueue = true
	}
	if len(m.data.Numbers) == 0 {
		m.data.Numbers = m.byHead.numbers
		m.data.MergeQueue = m.byHead.queue
	}
	kind, _, _ := strings.Cut(strings.TrimPrefix(m.typ, "github."), ".")
	m.what = resultKinds[kind]
	if m.data.Name != "" {
		m.what += " " + clip(m.data.Name, maxExcerpt)
	}
	if m.data.MergeQueue {
		m.what += " in the merge queue"
	}
	if m.p.Action != "completed" { // a conclusion would be that of an earlier run
		m.what += ": " + m.actionWords()
		return
	}
	m.what += ": " + cmp.Or(m.data.Conclusion, "completed")
}
