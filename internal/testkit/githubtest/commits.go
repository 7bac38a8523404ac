package githubtest

import (
	"fmt"
	"slices"
)

// Commit is a commit of a pull request or of its merge queue entry.
type Commit struct {
	SHA string

	pull     *PullRequest
	branch   string
	statuses []object // the newest first
	suites   []object
	runs     []object
}

func (p *PullRequest) newCommit(branch string) *Commit {
	id := p.repository.github.newID()
	c := &Commit{SHA: fmt.Sprintf("%08x%032x", id, id), pull: p, branch: branch}
	p.repository.commits[c.SHA] = c
	return c
}

// Status sets a commit status, as Jenkins does. The state is pending, success, failure or error.
func (c *Commit) Status(context, state string) {
	r := c.pull.repository
	r.github.act(func() {
		id := r.github.newID()
		status := object{
			"id": id, "context": context, "state": state, "description": "Build " + state,
			"target_url": fmt.Sprint("https://ci.example.com/builds/", id), "created_at": r.github.clock, "updated_at": r.github.clock,
		}
		c.statuses = slices.Insert(c.statuses, 0, with(status, object{"creator": user("ci")}))
		r.emit("status", "ci", with(status, object{"sha": c.SHA, "name": r.fullName, "branches": c.branches()}))
	})
}

// branches lists the repository's branches that contain the commit.
func (c *Commit) branches() []object {
	p := c.pull
	switch {
	case c == p.queued, c.branch == baseBranch:
		return []object{{"name": c.branch, "commit": object{"sha": c.SHA}}}
	case c.branch == p.branch && !p.fork:
		return []object{{"name": c.branch, "commit": object{"sha": p.head.SHA}}}
	}
	return []object{}
}

// CheckSuite completes a GitHub App's check suite, which has neither a name nor a page.
func (c *Commit) CheckSuite(app, conclusion string) {
	r := c.pull.repository
	r.github.act(func() {
		suite := with(c.check(conclusion), object{"app": object{"name": app}})
		c.suites = append(c.suites, suite)
		r.emit("check_suite", Author, object{"action": "completed", "check_suite": suite})
	})
}

// WorkflowRun completes a run of GitHub Actions.
func (c *Commit) WorkflowRun(name, conclusion string) {
	r := c.pull.repository
	r.github.act(func() {
		run := c.check(conclusion)
		run["name"] = name
		run["run_attempt"] = 1
		run["triggering_actor"] = user(Author)
		run["html_url"] = fmt.Sprint(r.url(), "/actions/runs/", run["id"])
		c.runs = append(c.runs, run)
		r.emit("workflow_run", Author, object{"action": "completed", "workflow_run": run})
	})
}

// check returns the fields that check suites and workflow runs share.
func (c *Commit) check(conclusion string) object {
	p := c.pull
	g := p.repository.github
	pulls := []object{}
	if c.branch == p.branch && !p.fork && p.closed == nil {
		repo := object{"id": p.repository.id}
		pulls = append(pulls, object{
			"number": p.Number,
			"head":   object{"ref": p.branch, "sha": p.head.SHA, "repo": repo},
			"base":   object{"ref": baseBranch, "repo": repo},
		})
	}
	return object{
		"id": g.newID(), "status": "completed", "conclusion": conclusion, "head_sha": c.SHA, "head_branch": c.branch,
		"pull_requests": pulls, "created_at": g.clock, "updated_at": g.clock,
	}
}
