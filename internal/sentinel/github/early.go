package github

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	"github.com/surehook/surehook"
)

// GitHub's deliveries are unordered, so a fast check can report before the push that it is
// about. Such a result is published without a pull request and noted in Webhook.early.
// When the push arrives, the result is published again, for the pull request alone.

// resultSHA returns the commit of a check or a status, or "" for any other payload.
func (p *payload) resultSHA() string {
	if p.status != nil {
		return p.status.SHA
	}
	if check := p.check(); check != nil {
		return check.HeadSHA
	}
	return ""
}

// noteEarly records a published result that matched no pull request.
func (h *Webhook) noteEarly(ctx context.Context, id string, p *payload) error {
	if err := h.early.put(ctx, head{Repository: p.Repository.ID, SHA: p.resultSHA(), Event: id}, false); err != nil {
		return err
	}
	// The push may have been handled meanwhile, without seeing the note.
	found, err := h.heads.owners(ctx, p)
	if err != nil {
		return err
	}
	for _, number := range found.numbers {
		if err := h.republish(ctx, id, p.Repository, number); err != nil {
			return err
		}
	}
	return nil
}

// publishEarly publishes the results that arrived before a push.
func (h *Webhook) publishEarly(ctx context.Context, push *payload) error {
	sha := cmp.Or(push.After, push.PullRequest.Head.SHA)
	notes, err := h.early.bucket(ctx, sha)
	if err != nil {
		return err
	}
	for _, note := range notes {
		if note.Repository != push.Repository.ID || note.SHA != sha {
			continue
		}
		if err := h.republish(ctx, note.Event, push.Repository, push.PullRequest.Number); err != nil {
			return err
		}
	}
	return nil
}

// republish publishes a stored result for a pull request, unless it already has one.
func (h *Webhook) republish(ctx context.Context, id string, repository *Repository, number int) error {
	stored, err := h.opt.Store.Event(ctx, &h.opt.Tenant, id)
	if surehook.CodeOf(err) == surehook.NotFound {
		return nil // retention has deleted it
	}
	if err != nil {
		return err
	}
	original, ok := stored.CloudEvent()
	if !ok {
		return nil // erased
	}
	m := mapped{typ: stored.Type, at: stored.OccurredAt, byHead: owners{numbers: []int{number}}}
	if err := json.Unmarshal(original.Content, &m.data); err != nil {
		return err
	}
	if len(m.data.Numbers) > 0 {
		return nil
	}
	m.p = &payload{Action: m.data.Action, Repository: repository, Sender: user{Login: m.data.Sender}}
	m.result()
	ev, err := m.event(m.subjects()[:1])
	if err != nil {
		return err
	}
	_, err = h.store(ctx, fmt.Sprint(id, ":", number), ev)
	if surehook.CodeOf(err) == surehook.Conflict { // published before a rename
		return nil
	}
	return err
}
