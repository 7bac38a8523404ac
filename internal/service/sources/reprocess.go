package sources

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/publish"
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
	Skipped   int64              `json:"skipped" doc:"Messages for which the transform returned null, or whose events all belong to erased tenants or identities."`
	Erased    int64              `json:"erased" doc:"Events that were dropped, because their tenants or identities were erased after the messages arrived."`
	Retried   int64              `json:"retried" doc:"Rows of an outbox table whose error was cleared. The source reads them again shortly, so the other counts are 0."`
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
func (s *Service) ReprocessRefusals(ctx context.Context, c *access.Principal, in ReprocessRefusalsRequest) (*ReprocessResult, error) {
	if err := s.gate.Begin(c, operation.ReprocessRefusals, &in); err != nil {
		return nil, err
	}
	config, err := s.sourceConfig(in.Name)
	if err != nil {
		return nil, err
	}
	if config.Outbox != nil {
		return s.retryRows(ctx, c, &config, in.Body.IDs)
	}
	ids, err := s.listedRefusals(ctx, in.Name, in.Body.IDs)
	if err != nil {
		return nil, err
	}
	// The entry comes first, so that an interrupted call has one too.
	if err := s.store.Audit(ctx, c.Audit(s.now(), "source.reprocess", in.Name, fmt.Sprintf(`{"refusals":%d}`, len(ids)))); err != nil {
		return nil, err
	}
	r := reprocessor{s: s, actor: c.Actor(), config: &config, result: ReprocessResult{Remaining: []RemainingRefusal{}}}
	for len(ids) > 0 {
		if ids, err = r.step(ctx, ids); err != nil {
			return nil, err
		}
	}
	return &r.result, nil
}

// retryRows hands an outbox table's refused rows back to its reader, which alone publishes them.
func (s *Service) retryRows(ctx context.Context, c *access.Principal, config *source.Config, ids []string) (*ReprocessResult, error) {
	details := `{"rows":"all"}`
	if len(ids) > 0 {
		details = fmt.Sprintf(`{"refusals":%d}`, len(ids))
	}
	if err := s.store.Audit(ctx, c.Audit(s.now(), "source.reprocess", config.Name, details)); err != nil {
		return nil, err
	}
	retried, err := s.opt.RefusedRows.Retry(ctx, config.Outbox, ids)
	if err != nil {
		return nil, err
	}
	return &ReprocessResult{Retried: int64(retried), Remaining: []RemainingRefusal{}}, nil
}

// A step of reprocessing ends at either limit, which bounds its memory.
const (
	reprocessStepMessages = 100
	reprocessStepBytes    = 2 << 20
)

// reprocessor passes one source's refusals to the decoder and the publisher that intake uses.
type reprocessor struct {
	s      *Service
	actor  engine.Actor
	config *source.Config
	result ReprocessResult
}

// retriedRefusal is a refusal during its step.
type retriedRefusal struct {
	row    *storage.SourceRefusal
	events SourceMessage
	erased int // events that were dropped
	SourceResult
}

// step reprocesses the first refusals, and returns the IDs of the others.
func (r *reprocessor) step(ctx context.Context, ids []string) ([]string, error) {
	erased, err := r.s.opt.Sources.Erasures(ctx, r.config.Name)
	if err != nil {
		return nil, err
	}
	var batch []*retriedRefusal
	for size := 0; len(ids) > 0 && len(batch) < reprocessStepMessages && size < reprocessStepBytes; ids = ids[1:] {
		row, err := r.s.opt.Sources.Refusal(ctx, r.config.Name, ids[0])
		if surehook.CodeOf(err) == surehook.NotFound {
			continue // it has been reprocessed or erased meanwhile
		}
		if err != nil {
			return nil, err
		}
		retried, err := r.decode(ctx, row, erased)
		if err != nil {
			return nil, err
		}
		batch = append(batch, retried)
		size += len(row.Body) + len(row.Envelope)
	}
	// Events may have been stored even if publishing failed or the caller has gone.
	if err := errors.Join(r.publish(ctx, batch), r.eraseLate(context.WithoutCancel(ctx), batch)); err != nil {
		return nil, err
	}
	return ids, r.s.opt.Sources.RemoveRefusals(ctx, r.config.Name, r.count(batch))
}

func (r *reprocessor) decode(ctx context.Context, row *storage.SourceRefusal, erased storage.Erasures) (*retriedRefusal, error) {
	retried := &retriedRefusal{row: row}
	var events SourceMessage
	message, refusal := source.RefusedMessage(row)
	if refusal == nil {
		events, refusal = r.s.opt.DecodeMessage(r.config, message)
	}
	kept, dropped, err := sourcePublisher{s: r.s.intake, tenant: r.config.Tenant}.splitErased(ctx, events, row.Key, erased)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(kept, func(ev SourceEvent) bool { return ev.RandomID }) {
		refusal = errNoIdentity
		kept = nil
	}
	retried.events = kept
	retried.erased = len(dropped)
	retried.Refusal = refusal
	return retried, nil
}

func (r *reprocessor) publish(ctx context.Context, batch []*retriedRefusal) error {
	var decoded []*retriedRefusal
	var messages []SourceMessage
	for _, retried := range batch {
		if len(retried.events) > 0 {
			decoded = append(decoded, retried)
			messages = append(messages, retried.events)
		}
	}
	results, err := r.s.intake.PublishFromSource(ctx, r.config.Tenant, messages)
	for i, result := range results {
		decoded[i].SourceResult = result
	}
	return err
}

// eraseLate erases the events of tenants and identities whose erasure began during the step, and may have missed them.
func (r *reprocessor) eraseLate(ctx context.Context, batch []*retriedRefusal) error {
	erased, err := r.s.opt.Sources.Erasures(ctx, r.config.Name)
	if err != nil {
		return err
	}
	p := sourcePublisher{s: r.s.intake, tenant: r.config.Tenant}
	for _, retried := range batch {
		_, late, err := p.splitErased(ctx, retried.events, retried.row.Key, erased)
		if err != nil {
			return err
		}
		for _, ev := range late {
			_, err := r.s.e.Erase(ctx, engine.EraseRequest{Tenant: ev.Event.Tenant, IDs: []string{ev.Event.ID}}, r.actor)
			if err != nil && !publish.RefusesContent(err) { // an event that was not stored is unknown
				return err
			}
		}
	}
	return nil
}

// count adds a step to the result and the source's status. It returns the refusals that leave the list.
func (r *reprocessor) count(batch []*retriedRefusal) (done []string) {
	var counts source.Counts
	for _, retried := range batch {
		row := retried.row
		switch {
		case retried.Refusal != nil:
			r.result.Remaining = append(r.result.Remaining, RemainingRefusal{ID: row.Digest, Position: row.Position, Reason: retried.Refusal.Error()})
			continue
		case len(retried.events) == 0:
			counts.Skipped++
		case retried.Duplicate:
			counts.Duplicate++
		default:
			counts.Accepted++
		}
		r.result.Erased += int64(retried.erased)
		done = append(done, row.Digest)
	}
	r.s.opt.Sources.Statuses()[r.config.Name].Count(counts)
	r.result.Accepted += counts.Accepted
	r.result.Duplicate += counts.Duplicate
	r.result.Skipped += counts.Skipped
	return done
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

// listedRefusals returns the given IDs of a source's refusals, or all of them, oldest first.
func (s *Service) listedRefusals(ctx context.Context, name string, ids []string) ([]string, error) {
	listed, err := s.opt.Sources.RefusalIDs(ctx, name)
	if err != nil {
		return nil, err
	}
	if len(ids) == 0 {
		return listed, nil
	}
	for _, id := range ids {
		if !slices.Contains(listed, id) {
			return nil, surehook.Errorf(surehook.NotFound, "the source lists no refusal with the ID %.64q", id)
		}
	}
	return slices.DeleteFunc(listed, func(id string) bool { return !slices.Contains(ids, id) }), nil
}
