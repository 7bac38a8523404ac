package localgh

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/sentinel/github"
)

const maxQueueCommits = 4

// queue is a pull request's position in the merge queue.
type queue struct {
	Added    time.Time `json:"added,omitzero"`   // the last time that it entered
	Removed  time.Time `json:"removed,omitzero"` // the last time that it left
	Removals []int64   `json:"removals,omitempty"`
	Commits  []*head   `json:"commits,omitempty"` // that the queue tested, the newest first
}

// add starts watching a commit of the queue.
func (q *queue) add(sha string) {
	if slices.ContainsFunc(q.Commits, func(h *head) bool { return h.SHA == sha }) {
		return
	}
	q.Commits = slices.Insert(q.Commits, 0, &head{SHA: sha})
	q.Commits = q.Commits[:min(len(q.Commits), maxQueueCommits)]
}

func (q *queue) waiting() bool { return q.Added.After(q.Removed) }

// trim forgets the commits that can get no more results for the pull request.
func (q *queue) trim(now time.Time) {
	if !q.waiting() && now.Sub(q.Removed) > oldHead {
		q.Commits = nil
	}
}

// timelineEvent is an item of a pull request's timeline.
type timelineEvent struct {
	ID      int64     `json:"id"`
	Event   string    `json:"event"`
	Created time.Time `json:"created_at"`
	Actor   *user     `json:"actor"`
}

// timeline reports removals from the merge queue, and notes who closed the pull request.
func (l *look) timeline(p pull) error {
	return l.pages(l.t.path("issues/"+strconv.Itoa(l.t.number)+"/timeline"), "", func(raw json.RawMessage) error {
		kind := gjson.GetBytes(raw, "event").Str
		if kind != "closed" && !strings.HasSuffix(kind, "_merge_queue") {
			return nil // the many other kinds have no common format
		}
		var e timelineEvent
		if err := json.Unmarshal(raw, &e); err != nil {
			return errAnswer
		}
		switch e.Event {
		case "closed":
			l.s.Closer = e.Actor
		case "added_to_merge_queue":
			l.s.Queue.Added = latest(l.s.Queue.Added, e.Created)
		case "removed_from_merge_queue":
			l.s.Queue.Removed = latest(l.s.Queue.Removed, e.Created)
			return l.dequeued(p, e)
		}
		return nil
	})
}

func (l *look) dequeued(p pull, e timelineEvent) error {
	if e.Created.Before(l.s.Extended) || slices.Contains(l.s.Queue.Removals, e.ID) {
		return nil
	}
	details, detailsErr := l.removal(e.Created)
	if detailsErr != nil && !lasting(detailsErr) {
		return detailsErr
	}
	// The queue's branch is gone by now, and may have lived only between two polls.
	if sha := details.BeforeCommit.OID; hexText(sha) && sha != p.Head.SHA {
		l.s.Queue.add(sha)
	}
	reason := cmp.Or(webhookReasons[details.Reason], strings.ToUpper(details.Reason))
	if err := l.add("pull_request", "dequeued", fmt.Sprintf("gh:dequeued:%d", e.ID), map[string]any{"reason": reason, "sender": e.Actor}); err != nil {
		return err
	}
	l.s.Queue.Removals = append(l.s.Queue.Removals, e.ID)
	return detailsErr
}

// webhookReasons translates the reasons that GraphQL and webhooks name differently.
var webhookReasons = map[string]string{"failed_checks": "CI_FAILURE", "checks_timed_out": "CI_TIMEOUT", "merged": "MERGE"}

// removal is what only GraphQL tells about a removal from the merge queue.
type removal struct {
	CreatedAt    time.Time `json:"createdAt"`
	Reason       string    `json:"reason"`
	BeforeCommit struct {
		OID string `json:"oid"`
	} `json:"beforeCommit"`
}

const removalsQuery = `query($owner: String!, $name: String!, $number: Int!) { repository(owner: $owner, name: $name) { pullRequest(number: $number) {` +
	` timelineItems(last: 100, itemTypes: [REMOVED_FROM_MERGE_QUEUE_EVENT]) { nodes { ... on RemovedFromMergeQueueEvent { createdAt reason beforeCommit { oid } } } } } } }`

// removal returns the removal that is closest to a time, or the zero value if there is none.
func (l *look) removal(at time.Time) (removal, error) {
	a, err := l.gh.api(l.ctx, l.t.host, false, "graphql", "-f", "query="+removalsQuery,
		"-f", "owner="+l.t.owner, "-f", "name="+l.t.repo, "-F", "number="+strconv.Itoa(l.t.number))
	if err != nil {
		return removal{}, err
	}
	var response struct {
		Data struct {
			Repository struct {
				PullRequest struct {
					TimelineItems struct {
						Nodes []removal `json:"nodes"`
					} `json:"timelineItems"`
				} `json:"pullRequest"`
			} `json:"repository"`
		} `json:"data"`
	}
	if err := json.Unmarshal(a.body, &response); err != nil {
		return removal{}, errAnswer
	}
	removals := response.Data.Repository.PullRequest.TimelineItems.Nodes
	if len(removals) == 0 {
		return removal{}, nil
	}
	return slices.MinFunc(removals, func(a, b removal) int { return cmp.Compare(a.CreatedAt.Sub(at).Abs(), b.CreatedAt.Sub(at).Abs()) }), nil
}

// queueBranch finds the commit that the merge queue is testing. The queue replaces it
// whenever an earlier entry leaves.
func (l *look) queueBranch(p pull) error {
	if !l.s.Queue.waiting() {
		return nil
	}
	prefix := url.URL{Path: github.QueueBranchPrefix(p.Base.Ref, p.Number)}
	return l.pages(l.t.path("git/matching-refs/heads/"+prefix.EscapedPath()), "", func(raw json.RawMessage) error {
		var ref struct {
			Object struct {
				SHA string `json:"sha"`
			} `json:"object"`
		}
		if err := json.Unmarshal(raw, &ref); err != nil || !hexText(ref.Object.SHA) {
			return errAnswer
		}
		l.s.Queue.add(ref.Object.SHA)
		return nil
	})
}
