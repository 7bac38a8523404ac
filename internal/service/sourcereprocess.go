package service

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/source"
)

// ReprocessRefusalsRequest is the input of ReprocessRefusals.
type ReprocessRefusalsRequest struct {
	Name string `path:"name" doc:"The source's name."`
	Body ReprocessInput
}

// ReprocessInput selects refused messages.
type ReprocessInput struct {
	IDs []string `json:"ids,omitempty" maxItems:"1000" doc:"The refusals to reprocess. Default: all that are listed."`
}

// ReprocessResult says what became of the refused messages.
type ReprocessResult struct {
	Accepted  int64              `json:"accepted" doc:"Messages that became events."`
	Duplicate int64              `json:"duplicate" doc:"Messages whose events already existed."`
	Skipped   int64              `json:"skipped" doc:"Messages for which the transform returned null."`
	Remaining []RemainingRefusal `json:"remaining" doc:"The messages that stay in the list, oldest first."`
}

// RemainingRefusal is a message that reprocessing did not turn into an event.
type RemainingRefusal struct {
	ID       string `json:"id" doc:"The refusal's ID."`
	Position string `json:"position" doc:"Where the message was in its source."`
	Reason   string `json:"reason" doc:"Why it failed this time."`
}

var errNoIdentity = errors.New("the message has no message_id, so a redelivery could not be recognized; give its event an id in the transform")

// ReprocessRefusals runs listed messages through this node's settings of their source, oldest first.
//
// It needs no lock. Each event has the ID that intake would give it, and a refusal is removed
// only after its event is committed, so a repeat, another node or a redelivery finds a duplicate.
func (s *Service) ReprocessRefusals(ctx context.Context, c *Principal, in ReprocessRefusalsRequest) (*ReprocessResult, error) {
	if err := s.begin(c, operation.ReprocessRefusals, &in); err != nil {
		return nil, err
	}
	config, err := s.sourceConfig(in.Name)
	if err != nil {
		return nil, err
	}
	rows, err := s.listedRefusals(ctx, in.Name, in.Body.IDs)
	if err != nil {
		return nil, err
	}
	auditLog, err := s.caps.RequireApplications()
	if err != nil {
		return nil, err
	}
	// The entry comes first, so that an interrupted call has one too.
	if err := auditLog.Audit(ctx, s.audit(c, "source.reprocess", in.Name, fmt.Sprintf(`{"refusals":%d}`, len(rows)))); err != nil {
		return nil, err
	}
	counts, failures, err := s.republish(ctx, &config, rows)
	s.opt.Sources.Statuses()[in.Name].Count(counts)
	if err != nil {
		return nil, err
	}
	out := &ReprocessResult{Accepted: counts.Accepted, Duplicate: counts.Duplicate, Skipped: counts.Skipped, Remaining: []RemainingRefusal{}}
	var done []string
	for i, r := range rows {
		if failures[i] == nil {
			done = append(done, r.Digest)
		} else {
			out.Remaining = append(out.Remaining, RemainingRefusal{ID: r.Digest, Position: r.Position, Reason: failures[i].Error()})
		}
	}
	if err := s.opt.Sources.RemoveRefusals(ctx, in.Name, done); err != nil {
		return nil, err
	}
	return out, nil
}

// republish stores the events of refused messages. For each row, failures has the reason
// why it is still refused, or nil. The counts are valid even with an error.
func (s *Service) republish(ctx context.Context, config *source.Config, rows []storage.SourceRefusal) (counts source.Counts, failures []error, err error) {
	failures = make([]error, len(rows))
	var events []SourceMessage
	var rowOf []int
	for i := range rows {
		if err := ctx.Err(); err != nil {
			return counts, nil, err
		}
		switch ev, err := s.refusedEvent(config, &rows[i]); {
		case err != nil:
			failures[i] = err
		case len(ev) == 0:
			counts.Skipped++
		default:
			events = append(events, ev)
			rowOf = append(rowOf, i)
		}
	}
	results, err := s.PublishFromSource(ctx, config.Tenant, events)
	for i, r := range results {
		switch {
		case r.Refusal != nil:
			failures[rowOf[i]] = r.Refusal
		case r.Duplicate:
			counts.Duplicate++
		default:
			counts.Accepted++
		}
	}
	return counts, failures, err
}

// refusedEvent returns the event of a listed message, or nil if the transform skips it.
func (s *Service) refusedEvent(config *source.Config, r *storage.SourceRefusal) (SourceMessage, error) {
	message, err := source.RefusedMessage(r)
	if err != nil {
		return nil, err
	}
	ev, err := s.opt.DecodeMessage(config, message)
	if slices.ContainsFunc(ev, func(ev SourceEvent) bool { return ev.RandomID }) {
		return nil, errNoIdentity
	}
	return ev, err
}

// sourceConfig returns this node's settings of a source.
func (s *Service) sourceConfig(name string) (config source.Config, err error) {
	found := false
	if s.opt.Sources != nil {
		config, found = s.opt.Sources.Config(name)
	}
	if !found {
		return config, surehook.Errorf(surehook.NotFound, "no such source in this node's sources file")
	}
	return config, nil
}

// listedRefusals returns a source's refusals with the given IDs, or all of them, oldest first.
func (s *Service) listedRefusals(ctx context.Context, name string, ids []string) ([]storage.SourceRefusal, error) {
	rows, err := s.opt.Sources.Refusals(ctx, name, surehook.Page{Limit: source.MaxRefusals})
	if err != nil {
		return nil, err
	}
	slices.Reverse(rows)
	if len(ids) == 0 {
		return rows, nil
	}
	for _, id := range ids {
		if !slices.ContainsFunc(rows, func(r storage.SourceRefusal) bool { return r.Digest == id }) {
			return nil, surehook.Errorf(surehook.NotFound, "the source lists no refusal with the ID %.64q", id)
		}
	}
	return slices.DeleteFunc(rows, func(r storage.SourceRefusal) bool { return !slices.Contains(ids, r.Digest) }), nil
}
