package localgh

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/sentinel"
	"github.com/surehook/surehook/internal/sentinel/github"
)

// origin identifies the repository of a poll, whatever its name becomes. It is stored
// as a member of the poll's state.
type origin struct {
	Host       string            `json:"host"`
	Repository github.Repository `json:"repository"`
	Tag        string            `json:"tag,omitempty"`
	Gone       bool              `json:"gone,omitempty"` // its disappearance has been reported
}

func readOrigin(state []byte) (origin, error) {
	stored, err := readState[struct {
		Origin *origin           `json:"origin"`
		Repo   github.Repository `json:"repo"`
	}](state)
	if err != nil {
		return origin{}, err
	}
	// Version 1.0.0 stored no origin, and always polled github.com.
	return *cmp.Or(stored.Origin, &origin{Host: sentinel.PublicGitHub, Repository: stored.Repo}), nil
}

// storeWith encodes a state together with its origin.
func (o origin) storeWith(state any) ([]byte, error) {
	raw, err := json.Marshal(state)
	if err != nil {
		return nil, err
	}
	var members map[string]json.RawMessage
	if err := json.Unmarshal(raw, &members); err != nil {
		return nil, err
	}
	if members["origin"], err = json.Marshal(o); err != nil {
		return nil, err
	}
	return json.Marshal(members)
}

// fetch reads the repository at a path.
func (o origin) fetch(ctx context.Context, gh *tool, path string) (origin, error) {
	a, err := gh.get(ctx, o.Host, path, o.Tag)
	if err != nil {
		return origin{}, err
	}
	fetched := origin{Host: o.Host, Tag: a.etag()}
	if a.status == http.StatusNotModified {
		fetched.Repository = o.Repository
		fetched.Tag = o.Tag
		return fetched, nil
	}
	if err := json.Unmarshal(a.body, &fetched.Repository); err != nil || !fetched.Repository.Valid() {
		return origin{}, errAnswer
	}
	return fetched, nil
}

// lookUp reads the repository that a target's name leads to now.
func lookUp(ctx context.Context, gh *tool, t target) (origin, error) {
	return origin{Host: t.host}.fetch(ctx, gh, "repos/"+t.name())
}

// locate reads the poll's own repository. GitHub redirects a former name, but only until
// another repository takes it.
func (o origin) locate(ctx context.Context, gh *tool, t target) (origin, error) {
	named, err := o.fetch(ctx, gh, "repos/"+t.name())
	id := o.Repository.ID
	replaced := err == nil && named.Repository.ID != id
	if id != 0 && (replaced || refusedWith(err, http.StatusNotFound)) {
		return o.fetch(ctx, gh, fmt.Sprint("repositories/", id))
	}
	return named, err
}

var errArchived = errors.New("the repository is archived; to watch it anyway, set until to never")

// firstState returns the state with which a poll starts.
func (p *Provider) firstState(ctx context.Context, t target, terminal bool) ([]byte, error) {
	o, err := lookUp(ctx, &p.gh, t)
	if err != nil {
		return nil, err
	}
	if o.Repository.Archived && terminal {
		return nil, errArchived
	}
	state, err := begin(ctx, &p.gh, t, terminal)
	if err != nil {
		return nil, err
	}
	if _, err := p.opt.Repositories.Observe(ctx, github.Observation{Repository: o.Repository, Current: true}); err != nil {
		return nil, err
	}
	return o.storeWith(state)
}

// Resolve implements sentinel.Resolver.
func (p *Provider) Resolve(ctx context.Context, w sentinel.Watch) ([]string, error) {
	if _, err := p.Handle(w); err != nil {
		return nil, err
	}
	subjects := slices.Clone(w.Subjects)
	for i, subject := range subjects {
		t, err := parseTarget(subject)
		if err != nil {
			return nil, err
		}
		t.host = Host(p.opt.Environ())
		if subjects[i], err = p.resolve(ctx, t); err != nil {
			return nil, err
		}
	}
	return subjects, nil
}

func (p *Provider) resolve(ctx context.Context, t target) (string, error) {
	o, err := lookUp(ctx, &p.gh, t)
	if err != nil {
		return "", err
	}
	if !strings.EqualFold(o.Repository.FullName, t.name()) {
		if t, err = t.renamed(o.Repository.FullName); err != nil {
			return "", err
		}
	}
	// The subject's poll may still be for the name's previous repository. Running it moves it away.
	taken, err := p.opt.Repositories.NameHeldByAnother(ctx, o.Repository)
	if taken {
		_, _ = p.now(ctx, t.subject) // the poll reports its own failure
	}
	return t.subject, err
}

// follow returns the target under its repository's current name. If that has changed, it
// moves the poll there first, with its position, and leaves the old name to a new repository.
func (p *Provider) follow(ctx context.Context, poll *storage.Poll, t target, repo github.Repository) (target, error) {
	_, err := p.opt.Repositories.Observe(ctx, github.Observation{Repository: repo, FormerName: t.name(), Current: true})
	if err != nil || strings.EqualFold(repo.FullName, t.name()) {
		return t, err
	}
	moved, err := t.renamed(repo.FullName)
	if err != nil {
		return t, errAnswer
	}
	for _, id := range poll.Sentinels {
		if err := p.move(ctx, id, t, moved, poll.State); err != nil {
			return t, err
		}
	}
	return moved, nil
}

// move transfers one sentinel to another poll. The old poll loses it last, so that it
// repeats a move that was interrupted.
func (p *Provider) move(ctx context.Context, id string, from, to target, state []byte) error {
	if err := p.opt.Polls.WatchPoll(ctx, Slug, to.subject, id, state, p.opt.Every); err != nil {
		return err
	}
	live, err := p.opt.Repositories.Rewatch(ctx, id, from.name(), to.name(), func(handle string) string {
		words := strings.Fields(handle)
		for i, word := range words {
			if word == from.subject {
				words[i] = to.subject
			}
		}
		return strings.Join(words, " ")
	})
	if err == nil && !live {
		err = p.opt.Polls.UnwatchPoll(ctx, Slug, to.subject, id)
	}
	if err != nil {
		return err
	}
	return p.opt.Polls.UnwatchPoll(ctx, Slug, from.subject, id)
}

// gone reports once that the repository is not found. GitHub responds the same way to an
// account that has lost access, so polling goes on, with any repository that takes the name.
func (p *Provider) gone(ctx context.Context, poll *storage.Poll, t target, o origin, notFound error) (outcome, error) {
	var result outcome
	if !o.Gone && o.Repository.Valid() {
		ev, err := endEvent(github.End{Repository: o.Repository, Deleted: true, Unverified: true, Number: t.number})
		if err != nil {
			return result, err
		}
		if result.events, err = p.publish(ctx, []surehook.Event{ev}); err != nil {
			return result, err
		}
		if err := p.opt.Repositories.MarkDeleted(ctx, o.Repository); err != nil {
			return result, err
		}
		o.Gone = true
		state, err := o.storeWith(json.RawMessage(poll.State))
		if err != nil {
			return result, err
		}
		poll.State = state
	}
	state, err := p.firstState(ctx, t, false)
	if err != nil {
		return result, notFound
	}
	successor, err := readOrigin(state)
	if err != nil {
		return result, err
	}
	if o.Repository.ID == 0 || successor.Repository.ID == o.Repository.ID {
		return result, nil // it is visible again, and the next poll continues from its position
	}
	poll.State = state
	return result, nil
}

func endEvent(end github.End) (surehook.Event, error) {
	ev, err := end.Event()
	action := "archived"
	if end.Deleted {
		action = "deleted"
	}
	ev.ID = fmt.Sprintf("gh:repository:%d:%s:%d:%d", end.Repository.ID, action, max(end.Repository.UpdatedAt.Unix(), 0), end.Number)
	return ev, err
}
