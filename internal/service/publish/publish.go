package publish

import (
	"cmp"
	"context"
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/validation"
)

// MaxBatch is the maximum number of events in a batch.
const MaxBatch = 1000

// Request is one event to publish.
type Request struct {
	Event          surehook.Event
	IdempotencyKey string // determines the ID of an event without one
	CloudEvent     bool   // the ID is unique only within the event's source
}

// Publish stores an event durably and queues its deliveries. The engine validates the
// event's fields, so this path uses no reflection.
func (s *Service) Publish(ctx context.Context, c *access.Principal, in Request) (engine.Receipt, error) {
	if err := cmp.Or(s.gate.Admit(c, operation.PublishEvent), validation.CheckIdempotencyKey(in.IdempotencyKey)); err != nil {
		return engine.Receipt{}, err
	}
	if err := s.prepare(c, &in.Event, in.IdempotencyKey, -1); err != nil {
		return engine.Receipt{}, err
	}
	receipts, err := Enqueue(ctx, s.e, s.e.Enqueue, in.CloudEvent, in.Event)
	if err == nil {
		err = receipts[0].Err
	}
	if err != nil {
		return engine.Receipt{}, unknownOutcome(err, in.Event.ID)
	}
	s.countVisible(c, &in.Event, &receipts[0])
	return receipts[0], nil
}

// BatchRequest is a Request for up to MaxBatch events.
type BatchRequest struct {
	Events         []surehook.Event // overwritten by PublishBatch
	Malformed      map[int]error    // by index, the events that could not be decoded
	IdempotencyKey string
	CloudEvents    bool
}

// PublishBatch accepts or rejects each event separately, and returns a receipt for each.
// If load prevents the validation of an event, it stores none.
func (s *Service) PublishBatch(ctx context.Context, c *access.Principal, in BatchRequest) ([]engine.Receipt, error) {
	n := len(in.Events)
	if err := cmp.Or(s.gate.Admit(c, operation.PublishEvents), validation.CheckIdempotencyKey(in.IdempotencyKey), CheckBatchSize("events", n)); err != nil {
		return nil, err
	}
	receipts := make([]engine.Receipt, n)
	good, where, ids := in.Events[:0], make([]int, 0, n), make([]string, 0, n)
	for i, ev := range in.Events {
		if receipts[i].Err = in.Malformed[i]; receipts[i].Err != nil {
			continue
		}
		if receipts[i].Err = s.prepare(c, &ev, in.IdempotencyKey, i); receipts[i].Err == nil {
			good, where, ids = append(good, ev), append(where, i), append(ids, ev.ID)
		}
	}
	if len(good) == 0 {
		return receipts, nil
	}
	stored, err := Enqueue(ctx, s.e, s.e.Enqueue, in.CloudEvents, good...)
	if err != nil {
		return nil, unknownOutcome(err, ids...)
	}
	for j := range stored {
		s.countVisible(c, &good[j], &stored[j])
		receipts[where[j]] = stored[j]
	}
	return receipts, nil
}

// CheckBatchSize refuses more than MaxBatch events in the named field.
func CheckBatchSize(path string, n int) error {
	if n > MaxBatch {
		return surehook.Invalid(path, fmt.Sprintf("must contain at most %d events", MaxBatch))
	}
	return nil
}

// prepare sets an event's tenant and ID. index is its position in a batch, or -1.
func (s *Service) prepare(c *access.Principal, ev *surehook.Event, key string, index int) (err error) {
	if err := c.PermitPlatform(ev.Platform); err != nil {
		return err
	}
	if ev.Tenant, err = c.PublishScope(ev.Tenant); err != nil {
		return err
	}
	if c.Partner() != "" && ev.Tenant == "" {
		path := "tenant_id"
		if index >= 0 {
			path = fmt.Sprintf("events[%d].tenant_id", index)
		}
		return surehook.Invalid(path, "is required when publishing with a partner key")
	}
	Identify(s.e, ev, key, index)
	return nil
}

// unknownOutcome adds the IDs for a retry to an error after which the events may have been stored.
func unknownOutcome(err error, ids ...string) error {
	if surehook.CodeOf(err) != surehook.Unavailable {
		return err
	}
	return &UnknownOutcomeError{error: err, IDs: ids}
}

// countVisible limits a receipt's number of deliveries to the endpoints that the caller sees. A tenant
// must not learn who else subscribes to its events.
func (s *Service) countVisible(c *access.Principal, ev *surehook.Event, r *engine.Receipt) {
	if ev.WebhookIDs != nil { // the caller has named every recipient
		return
	}
	if r.Deliveries > 0 && !c.IsPlatform() {
		r.Deliveries = s.e.Matching(*ev, c.SeesEndpoint)
	}
}

// UnknownOutcomeError means that events may have been stored. Publishing them again
// with the same IDs is safe.
type UnknownOutcomeError struct {
	error
	IDs []string
}

func (e *UnknownOutcomeError) Unwrap() error { return e.error }

// RefusesContent reports whether publishing failed because of the event itself, so that a retry would fail too.
func RefusesContent(err error) bool {
	code := surehook.CodeOf(err)
	return code == surehook.InvalidRequest || code == surehook.TooLarge
}
