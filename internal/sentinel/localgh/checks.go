package localgh

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/surehook/surehook/internal/sentinel/github"
)

// commit is a commit whose results are read.
type commit struct {
	*head
	queued *pull // the pull request, if the commit is the merge queue's
}

func (l *look) results(c commit) []error {
	return []error{
		l.read("check suites", func() error { return l.suites(c) }),
		l.read("workflow runs", func() error { return l.runs(c) }),
		l.read("commit statuses", func() error { return l.statuses(c) }),
	}
}

// statuses reports final commit statuses. GitHub never changes a status; it adds another.
func (l *look) statuses(c commit) error {
	// GitHub lists the newest first, and sorting by time keeps the order within a second.
	first := len(l.events)
	defer func() { slices.Reverse(l.events[first:]) }()
	return l.pages(l.t.path("commits/"+c.SHA+"/statuses"), "", func(raw json.RawMessage) error {
		var s struct {
			ID      int64     `json:"id"`
			State   string    `json:"state"`
			Created time.Time `json:"created_at"`
			Creator *user     `json:"creator"`
		}
		var payload map[string]any
		if err := errors.Join(json.Unmarshal(raw, &s), json.Unmarshal(raw, &payload)); err != nil || s.ID < 1 {
			return errAnswer
		}
		if s.State == "pending" || s.Created.Before(l.s.Extended) || slices.Contains(c.Statuses, s.ID) {
			return nil
		}
		payload["sha"] = c.SHA
		payload["sender"] = s.Creator
		if p := c.queued; p != nil {
			if !p.ClosedAt.IsZero() && s.Created.After(p.ClosedAt) { // the commit is now the base branch's
				return nil
			}
			branch := map[string]any{"name": github.QueueBranchPrefix(p.Base.Ref, p.Number), "commit": map[string]string{"sha": c.SHA}}
			payload["branches"] = []any{branch}
		}
		// Pull requests can share a commit, and each is polled separately.
		err := l.add("status", "", fmt.Sprintf("gh:status:%d:%d", s.ID, l.t.number), payload)
		if err == nil {
			c.Statuses = append(c.Statuses, s.ID)
		}
		return err
	})
}

// check holds the needed fields of a check suite or a workflow run.
type check struct {
	ID      int64     `json:"id"`
	Status  string    `json:"status"`
	Updated time.Time `json:"updated_at"`
	Attempt int64     `json:"run_attempt"`
	Branch  string    `json:"head_branch"`
}

func (l *look) suites(h commit) error {
	return l.pages(l.t.path("commits/"+h.SHA+"/check-suites"), "check_suites", func(raw json.RawMessage) error {
		c, err := l.done(h, raw)
		if c == nil || err != nil {
			return err
		}
		id, at := strconv.FormatInt(c.ID, 10), c.Updated.Unix()
		if h.Suites[id] >= at {
			return nil
		}
		if err := l.check("check_suite", fmt.Sprintf("gh:suite:%s:%d", id, at), raw); err != nil {
			return err
		}
		if h.Suites == nil {
			h.Suites = make(map[string]int64)
		}
		h.Suites[id] = at
		return nil
	})
}

func (l *look) runs(h commit) error {
	return l.pages(l.t.path("actions/runs?head_sha="+h.SHA), "workflow_runs", func(raw json.RawMessage) error {
		c, err := l.done(h, raw)
		if c == nil || err != nil {
			return err
		}
		id, attempt := strconv.FormatInt(c.ID, 10), max(c.Attempt, 1)
		if h.Runs[id] >= attempt {
			return nil
		}
		if err := l.check("workflow_run", fmt.Sprintf("gh:run:%s:%d", id, attempt), raw); err != nil {
			return err
		}
		if h.Runs == nil {
			h.Runs = make(map[string]int64)
		}
		h.Runs[id] = attempt
		return nil
	})
}

// done returns the check if it has completed since the watch began, and otherwise nil.
func (l *look) done(h commit, raw json.RawMessage) (*check, error) {
	var c check
	if err := json.Unmarshal(raw, &c); err != nil || c.ID < 1 {
		return nil, errAnswer
	}
	if c.Status != "completed" || c.Updated.Before(l.s.Start) {
		return nil, nil
	}
	// The queue merges by moving the base branch to its commit, whose later checks are the base's.
	if h.queued != nil && (github.QueuedPull(c.Branch) != l.t.number || c.Updated.Before(l.s.Extended)) {
		return nil, nil
	}
	return &c, nil
}

// check adds a check's event. The event refers to this pull request even if GitHub does not list it
// with the check, as happens for forks.
func (l *look) check(kind, id string, raw json.RawMessage) error {
	var all map[string]any
	var repo any
	if err := errors.Join(json.Unmarshal(raw, &all), json.Unmarshal(l.s.Repo, &repo)); err != nil {
		return errAnswer
	}
	pulls, _ := all["pull_requests"].([]any)
	ours := map[string]any{"number": l.t.number, "base": map[string]any{"repo": repo}}
	pulls = slices.DeleteFunc(pulls, func(p any) bool {
		m, _ := p.(map[string]any)
		n, _ := m["number"].(float64)
		return int(n) == l.t.number
	})
	all["pull_requests"] = append([]any{ours}, pulls...)
	return l.add(kind, "completed", id, map[string]any{kind: all, "sender": all["triggering_actor"]})
}
