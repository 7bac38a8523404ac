package localgh

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/sentinel/github"
)

const (
	perPage  = 100
	maxPages = 10
	// overlap is how far back a list is read again, since GitHub shows some things
	// late. What comes twice has the same id.
	overlap = 5 * time.Minute
	// maxClosingDelay is how long the closing waits for a list that keeps failing.
	maxClosingDelay = 15 * time.Minute
)

// look is one look at a pull request. It changes a copy of the state, which is
// stored once its events are.
type look struct {
	ctx    context.Context
	gh     *tool
	t      target
	s      *state
	now    time.Time       // GitHub's
	used   map[string]bool // pages that were asked for
	denied denials
	events []surehook.Event
}

// denials holds, for one poll, the kinds of list that GitHub refused with 403. Asking again
// for another commit would get the same response and count against the rate limit.
type denials map[string]error

// pull is what is read of a pull request. Events get it as GitHub sent it.
type pull struct {
	ID        int64     `json:"id"`
	Number    int       `json:"number"`
	State     string    `json:"state"`
	ClosedAt  time.Time `json:"closed_at"`
	UpdatedAt time.Time `json:"updated_at"`
	MergedBy  *user     `json:"merged_by"`
	Mergeable *bool     `json:"mergeable"` // nil until GitHub has computed it
	Head      struct {
		SHA string `json:"sha"`
	} `json:"head"`
	Base struct {
		Ref  string          `json:"ref"`
		Repo json.RawMessage `json:"repo"`
	} `json:"base"`
}

type user struct {
	Login string `json:"login"`
}

// begin makes the state of a watch from one look: what was there before is no event.
// terminal: the watch is to end with its subject.
func begin(ctx context.Context, gh *tool, t target, terminal bool) (any, error) {
	if t.number == 0 {
		return beginRepo(ctx, gh, t)
	}
	a, err := gh.get(ctx, t.host, t.pull(), "")
	if err != nil {
		return nil, err
	}
	p, err := readPull(a.body, t)
	if err != nil {
		return nil, err
	}
	s := &state{Start: a.date(gh.now()).UTC()}
	if p.State == "closed" {
		if terminal {
			return nil, errClosed
		}
		s.Closed = p.ClosedAt
	}
	s.Comments = s.Start
	s.Extended = s.Start
	s.at(p.Head.SHA, s.Start)
	s.Conflict.observe(p)
	return s, nil
}

var errClosed = errors.New("the pull request is already closed; to watch it anyway, set until to never")

// lookAt looks at a target, from a stored state: the events, and the state to store
// once they are; nil: nothing was seen.
func lookAt(ctx context.Context, gh *tool, t target, raw []byte) ([]surehook.Event, any, error) {
	if t.number == 0 {
		return lookAtRepo(ctx, gh, t, raw)
	}
	events, s, err := lookAtPull(ctx, gh, t, raw, make(denials))
	if s == nil {
		return nil, nil, err
	}
	return events, s, err
}

func lookAtPull(ctx context.Context, gh *tool, t target, raw []byte, denied denials) ([]surehook.Event, *state, error) {
	s, err := readState[state](raw)
	if err != nil {
		return nil, nil, err
	}
	s.extend(time.Time{})
	l := &look{ctx: ctx, gh: gh, t: t, s: s.init(), denied: denied}
	usable, err := l.all()
	if !usable {
		return nil, nil, err
	}
	return l.events, s, err
}

func readPull(body []byte, t target) (pull, error) {
	var p pull
	if err := json.Unmarshal(body, &p); err != nil || p.Number != t.number || p.ID < 1 || !hexText(p.Head.SHA) || len(p.Base.Repo) == 0 {
		return pull{}, errAnswer
	}
	return p, nil
}

var errAnswer = &trouble{message: "ignored a GitHub response with an unexpected format"}

func hexText(s string) bool {
	return len(s) >= 40 && len(s) <= 64 && strings.Trim(s, "0123456789abcdef") == ""
}

// all looks for everything, the pull request first: without it nothing is taken, and
// usable is false. Of the lists, what could be read counts, whatever else couldn't.
func (l *look) all() (usable bool, err error) {
	l.used = make(map[string]bool)
	if err := l.pull(); err != nil {
		return false, err
	}
	var p pull
	if err := json.Unmarshal(l.s.Pull, &p); err != nil {
		return false, errAnswer
	}
	errs := []error{
		l.read("comments", l.comments),
		l.read("reviews", l.reviews),
		l.read("inline comments", l.reviewComments),
		l.read("the timeline", func() error { return l.timeline(p) }),
		l.read("the merge queue", func() error { return l.queueBranch(p) }),
	}
	pushed := p.Head.SHA != l.s.Head
	l.s.at(p.Head.SHA, l.now)
	before := len(l.events)
	errs = append(errs, l.results(commit{head: l.s.Heads[0]})...)
	if pushed {
		if err := l.push(p, before); err != nil {
			return false, err
		}
	}
	if err := l.conflicted(p); err != nil {
		return false, err
	}
	for _, h := range l.s.Heads[1:] {
		errs = append(errs, l.results(commit{head: h})...)
	}
	for _, h := range l.s.Queue.Commits {
		errs = append(errs, l.results(commit{head: h, queued: &p})...)
	}
	err = worst(errs)
	settled := err == nil || lasting(err)
	// The closing comes last: it ends watches, which would miss the rest. While a list
	// can't be read for now, it waits.
	if settled || !rateLimited(err) && l.now.Sub(p.ClosedAt) > maxClosingDelay {
		err = cmp.Or(l.closing(p), err)
	}
	if settled {
		l.s.trim(l.now, l.used)
	}
	inOrder(l.events)
	return true, err
}

// read reads one kind of list, and names it in the error.
func (l *look) read(kind string, list func() error) error {
	if err := l.denied[kind]; err != nil {
		return err
	}
	err := list()
	t, ok := errors.AsType[*trouble](err)
	if !ok || rateLimited(err) {
		return err
	}
	named := *t
	named.message = "cannot read " + kind + ": " + t.message
	if t.status == http.StatusForbidden {
		l.denied[kind] = &named
	}
	return &named
}

// push reports a new head commit before its results, which are the events from the given
// index on. The API has no time for a push, only that of the pull request's last change.
func (l *look) push(p pull, results int) error {
	at := p.UpdatedAt
	for _, result := range l.events[results:] {
		if result.OccurredAt.Before(at) {
			at = result.OccurredAt
		}
	}
	described, err := l.pullAt(at)
	if err != nil {
		return err
	}
	id := fmt.Sprintf("gh:pull:%d:push:%.16s:%d", p.ID, p.Head.SHA, l.s.pushed(p.Head.SHA))
	if err := l.add("pull_request", "synchronize", id, map[string]any{"pull_request": described}); err != nil {
		return err
	}
	last := len(l.events) - 1
	l.events = slices.Insert(l.events[:last], 0, l.events[last]) // sorting keeps it first among equal times
	return nil
}

// pullAt returns the pull request for the payload of an event that occurred at the given time.
func (l *look) pullAt(at time.Time) (map[string]any, error) {
	var described map[string]any
	if err := json.Unmarshal(l.s.Pull, &described); err != nil {
		return nil, errAnswer
	}
	described["updated_at"] = at
	return described, nil
}

func (l *look) closing(p pull) error {
	if p.State != "closed" || p.ClosedAt.Equal(l.s.Closed) {
		return nil
	}
	id := fmt.Sprintf("gh:pull:%d:closed:%d", p.ID, p.ClosedAt.Unix())
	err := l.add("pull_request", "closed", id, map[string]any{"sender": cmp.Or(p.MergedBy, l.s.Closer)})
	if err == nil {
		l.s.Closed = p.ClosedAt
	}
	return err
}

// inOrder puts closings last, and the rest in order of time.
func inOrder(events []surehook.Event) {
	slices.SortStableFunc(events, func(a, b surehook.Event) int {
		if x, y := a.Type == github.Closed, b.Type == github.Closed; x != y {
			if x {
				return 1
			}
			return -1
		}
		return a.OccurredAt.Compare(b.OccurredAt)
	})
}

// worst picks the error that tells most: a rate limit, then one that passes, then one
// that lasts. Those that last are combined, because each needs a separate fix.
func worst(errs []error) (found error) {
	rank := func(err error) int {
		t, ok := errors.AsType[*trouble](err)
		switch {
		case err == nil:
			return 0
		case !ok || !t.until.IsZero():
			return 3
		case !t.lasting:
			return 2
		}
		return 1
	}
	for _, err := range errs {
		if rank(err) > rank(found) {
			found = err
		}
	}
	if !lasting(found) {
		return found
	}
	var causes []string
	for _, err := range errs {
		t, ok := errors.AsType[*trouble](err)
		switch {
		case !ok:
		case t.causes == nil:
			causes = append(causes, t.message)
		default:
			causes = append(causes, t.causes...)
		}
	}
	slices.Sort(causes)
	causes = slices.Compact(causes)
	return &trouble{message: strings.Join(causes, "; "), lasting: true, causes: causes}
}

// pull looks at the pull request itself. GitHub's clock is that of its answer.
func (l *look) pull() error {
	path := l.t.pull()
	a, err := l.gh.get(l.ctx, l.t.host, path, l.s.Pages[path].Tag)
	if err != nil {
		return err
	}
	l.now, l.used[path] = a.date(l.gh.now()).UTC(), true
	if a.status == http.StatusNotModified {
		return nil
	}
	p, err := readPull(a.body, l.t)
	if err != nil {
		return err
	}
	var repo github.Repository
	if err := json.Unmarshal(p.Base.Repo, &repo); err != nil {
		return errAnswer
	}
	if !strings.EqualFold(repo.FullName, l.t.name()) { // its sentinels have not moved yet, and would miss the events
		return &trouble{message: "the repository was renamed during the poll"}
	}
	short, err := shorten(a.body)
	if err != nil {
		return errAnswer
	}
	l.s.Pull, l.s.Repo = short, nil
	if l.s.Repo, err = only(p.Base.Repo, "id", "full_name", "html_url"); err != nil {
		return errAnswer
	}
	l.s.Pages[path] = page{Tag: a.etag()}
	return nil
}

// shorten keeps of a pull request what events tell.
func shorten(body []byte) (json.RawMessage, error) {
	return only(body, "id", "number", "title", "html_url", "merged", "updated_at", "closed_at", "head", "base", "state", "merged_by", "mergeable")
}

// only keeps some members of an object; of nested ones, their commit, branch or login.
func only(body []byte, names ...string) (json.RawMessage, error) {
	var all map[string]json.RawMessage
	if err := json.Unmarshal(body, &all); err != nil {
		return nil, err
	}
	out := make(map[string]json.RawMessage, len(names))
	for _, n := range names {
		v, ok := all[n]
		switch {
		case !ok || string(v) == "null":
			continue
		case n == "head", n == "base", n == "merged_by":
			var err error
			if v, err = only(v, "sha", "ref", "login"); err != nil {
				return nil, err
			}
		}
		out[n] = v
	}
	return json.Marshal(out)
}

// pages reads a list, page after page, as far as it has changed; each gets the items.
// One that can't be understood doesn't keep the others; its page is read again.
func (l *look) pages(path, key string, each func(json.RawMessage) error) error {
	sep := "?"
	if strings.Contains(path, "?") {
		sep = "&"
	}
	var odd error
	for n := 1; n <= maxPages; n++ {
		at := fmt.Sprintf("%s%sper_page=%d&page=%d", path, sep, perPage, n)
		a, err := l.gh.get(l.ctx, l.t.host, at, l.s.Pages[at].Tag)
		if err != nil {
			return err
		}
		l.used[at] = true
		if a.status == http.StatusOK {
			items, err := itemsOf(a.body, key)
			if err != nil {
				return errAnswer
			}
			next := page{Tag: a.etag(), Full: len(items) >= perPage}
			for _, it := range items {
				if err := each(it); err != nil {
					odd, next.Tag = err, ""
				}
			}
			l.s.Pages[at] = next
		}
		if !l.s.Pages[at].Full {
			return odd
		}
	}
	return &trouble{message: fmt.Sprintf("there are more than %d, and local-gh ignores the rest", perPage*maxPages), lasting: true}
}

func itemsOf(body []byte, key string) (items []json.RawMessage, err error) {
	if key == "" {
		return items, json.Unmarshal(body, &items)
	}
	var all map[string]json.RawMessage
	if err := json.Unmarshal(body, &all); err != nil {
		return nil, err
	}
	return items, json.Unmarshal(all[key], &items)
}

// comments looks for new ones. The list is asked for from a time that moves only
// when something was new, so that it can be answered as unchanged.
func (l *look) comments() error {
	since, found := l.s.Comments, false
	path := l.t.path("issues/"+strconv.Itoa(l.t.number)+"/comments") + "?since=" + url.QueryEscape(since.UTC().Format(time.RFC3339))
	err := l.pages(path, "", func(raw json.RawMessage) error {
		var c struct {
			ID      int64     `json:"id"`
			Created time.Time `json:"created_at"`
			User    *user     `json:"user"`
		}
		if err := json.Unmarshal(raw, &c); err != nil || c.ID < 1 {
			return errAnswer
		}
		if c.Created.Before(since) { // an old one was edited
			return nil
		}
		err := l.add("issue_comment", "created", fmt.Sprintf("gh:comment:%d", c.ID), map[string]any{"comment": raw, "sender": c.User})
		found = found || err == nil
		return err
	})
	if err == nil && found {
		if next := l.now.Add(-overlap); next.After(since) {
			l.s.Comments = next
		}
	}
	return err
}

// add makes the event that GitHub's webhook would have made.
func (l *look) add(kind, action, id string, more map[string]any) error {
	payload := map[string]any{"action": action, "repository": l.s.Repo}
	switch kind {
	case "issue_comment":
		var p struct {
			Title string `json:"title"`
		}
		if err := json.Unmarshal(l.s.Pull, &p); err != nil {
			return errAnswer
		}
		payload["issue"] = map[string]any{"number": l.t.number, "title": p.Title, "pull_request": map[string]any{}}
	case "pull_request", "pull_request_review", "pull_request_review_comment":
		payload["pull_request"] = l.s.Pull
	}
	for name, v := range more {
		payload[name] = v
	}
	raw, err := json.Marshal(payload)
	if err != nil {
		return err
	}
	ev, known, err := github.Map(kind, raw, l.t.number)
	if err != nil || !known {
		return errAnswer
	}
	ev.ID = id
	l.events = append(l.events, ev)
	return nil
}
