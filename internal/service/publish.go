package service

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/catalog/validator"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/validation"
)

// MaxBatch is the maximum number of events in a batch.
const MaxBatch = 1000

// PublishRequest is one event to publish.
type PublishRequest struct {
	Event          surehook.Event
	IdempotencyKey string // determines the ID of an event without one
	CloudEvent     bool   // the ID is unique only within the event's source
}

// Publish stores an event durably and queues its deliveries. The engine validates the
// event's fields, so this path uses no reflection.
func (s *Service) Publish(ctx context.Context, c *access.Principal, in PublishRequest) (engine.Receipt, error) {
	if err := cmp.Or(s.gate.Admit(c, operation.PublishEvent), validation.CheckIdempotencyKey(in.IdempotencyKey)); err != nil {
		return engine.Receipt{}, err
	}
	if err := s.prepare(ctx, c, &in.Event, in.IdempotencyKey, -1); err != nil {
		return engine.Receipt{}, err
	}
	receipts, err := s.enqueue(ctx, in.CloudEvent, in.Event)
	if err == nil {
		err = receipts[0].Err
	}
	if err != nil {
		return engine.Receipt{}, unknownOutcome(err, in.Event.ID)
	}
	s.counted(c, &in.Event, &receipts[0])
	return receipts[0], nil
}

// PublishBatchRequest is a PublishRequest for up to MaxBatch events.
type PublishBatchRequest struct {
	Events         []surehook.Event // overwritten by PublishBatch
	Malformed      map[int]error    // by index, the events that could not be decoded
	IdempotencyKey string
	CloudEvents    bool
}

// PublishBatch accepts or rejects each event separately, and returns a receipt for each.
// If load prevents the validation of an event, it stores none.
func (s *Service) PublishBatch(ctx context.Context, c *access.Principal, in PublishBatchRequest) ([]engine.Receipt, error) {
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
		if receipts[i].Err = s.prepare(ctx, c, &ev, in.IdempotencyKey, i); receipts[i].Err == nil {
			good, where, ids = append(good, ev), append(where, i), append(ids, ev.ID)
		} else if errors.Is(receipts[i].Err, validator.ErrBusy) { // clients retry a 503, but not an entry of a 202
			return nil, receipts[i].Err
		}
	}
	if len(good) == 0 {
		return receipts, nil
	}
	stored, err := s.enqueue(ctx, in.CloudEvents, good...)
	if err != nil {
		return nil, unknownOutcome(err, ids...)
	}
	for j := range stored {
		s.counted(c, &good[j], &stored[j])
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

// prepare sets an event's tenant and ID, and checks its data against the catalog.
// index is its position in a batch, or -1.
func (s *Service) prepare(ctx context.Context, c *access.Principal, ev *surehook.Event, key string, index int) (err error) {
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
	s.identify(ev, key, index)
	return s.types.CheckData(ctx, ev.Type, ev.Content(), c.ValidationBudget())
}

// identify gives an event without an id one: from the Idempotency-Key, so that
// the store's own test for repeats answers, or a new one.
func (s *Service) identify(ev *surehook.Event, name string, index int) {
	switch {
	case ev.ID != "":
	case name != "":
		sum := sha256.Sum256(fmt.Appendf(nil, "surehook event\x00%s\x00%s\x00%d", ev.Tenant, name, index))
		ev.ID = "evt_" + base32.HexEncoding.EncodeToString(sum[:20])
	default:
		ev.ID = s.e.NewID("evt")
	}
}

// unknownOutcome adds the ids to publish with again, where the store can't tell.
func unknownOutcome(err error, ids ...string) error {
	if surehook.CodeOf(err) != surehook.Unavailable {
		return err
	}
	return &UnknownOutcomeError{error: err, IDs: ids}
}

// counted leaves out of a receipt's deliveries those to endpoints that the caller
// doesn't see: that others subscribe to a tenant's events isn't for it to know.
func (s *Service) counted(c *access.Principal, ev *surehook.Event, r *engine.Receipt) {
	if ev.WebhookIDs != nil { // the caller has named every recipient
		return
	}
	if r.Deliveries > 0 && !c.IsPlatform() {
		r.Deliveries = s.e.Matching(*ev, c.SeesEndpoint)
	}
}

// A CloudEvent is identified by source and id, and an event by tenant and id. The
// first source to use an id keeps it, and other sources get an alias.

// enqueue stores events. CloudEvents whose ids belong to other sources are stored in
// a second step, so that the usual case needs no lookup. It may change their IDs in events.
func (s *Service) enqueue(ctx context.Context, cloudEvents bool, events ...surehook.Event) ([]engine.Receipt, error) {
	if cloudEvents && len(events) > 1 {
		if err := s.aliasSequenced(ctx, events); err != nil {
			return nil, err
		}
	}
	receipts, err := s.e.Enqueue(ctx, events...)
	if err != nil || !cloudEvents {
		return receipts, err
	}
	var aliased []surehook.Event
	var positions []int
	for i, ev := range events {
		if r := receipts[i]; r.Err == nil || surehook.CodeOf(r.Err) != surehook.Conflict || errors.Is(r.Err, surehook.ErrConfigChanged) {
			continue
		}
		// If the holder's source is unknown, an extra event is better than a lost one.
		if holder, err := s.idHolder(ctx, ev); err != nil {
			receipts[i].Err = err
		} else if holder == nil || !sameSource(*holder, ev) {
			aliased, positions = append(aliased, withIDAlias(ev)), append(positions, i)
		}
	}
	if len(aliased) == 0 {
		return receipts, nil
	}
	second, err := s.e.Enqueue(ctx, aliased...)
	for j, i := range positions {
		if receipts[i].Err = err; err == nil {
			receipts[i] = second[j]
		}
	}
	return receipts, nil
}

// aliasSequenced assigns aliases in advance to events that the second step would
// move behind a later event of their sequence.
func (s *Service) aliasSequenced(ctx context.Context, events []surehook.Event) error {
	sequence := func(ev surehook.Event) [2]string { return [2]string{ev.Tenant, cmp.Or(ev.Owner, ev.Identity)} }
	last := make(map[[2]string]int)
	for i, ev := range events {
		if key := sequence(ev); key[1] != "" {
			last[key] = i
		}
	}
	if len(last) == 0 {
		return nil
	}
	first := make(map[[2]string]*surehook.Event)
	for i, ev := range events {
		id := [2]string{ev.Tenant, ev.ID}
		first[id] = cmp.Or(first[id], &ev)
		if i >= last[sequence(ev)] {
			continue
		}
		holder, err := s.idHolder(ctx, ev)
		if err != nil {
			return err
		}
		// Only the store can tell whether ev repeats an erased or damaged event.
		if holder = cmp.Or(holder, first[id]); !holder.Erased && holder.Damaged == "" && !sameSource(*holder, ev) {
			events[i] = withIDAlias(ev)
		}
	}
	return nil
}

// idHolder returns the stored event with ev's id, or nil if there is none or it is
// still in the outbox.
func (s *Service) idHolder(ctx context.Context, ev surehook.Event) (*surehook.Event, error) {
	holder, err := storage.AllowDamaged(s.store.Event(ctx, &ev.Tenant, ev.ID))
	if code := surehook.CodeOf(err); code == surehook.NotFound || code == surehook.InvalidRequest { // Enqueue reports an invalid tenant
		return nil, nil
	}
	return holder, err
}

func sameSource(a, b surehook.Event) bool {
	x, _ := a.CloudEvent()
	y, _ := b.CloudEvent()
	return x.Source == y.Source
}

// withIDAlias returns ev under the alias of its id, unless it already has one.
func withIDAlias(ev surehook.Event) surehook.Event {
	attributes, ok := ev.CloudEvent()
	if !ok || attributes.Extensions["id"] != nil {
		return ev
	}
	if attributes.Extensions == nil {
		attributes.Extensions = map[string]any{}
	}
	attributes.Extensions["id"] = ev.ID
	ev.ID, ev.Data = CloudEventAlias(attributes.Source, ev.ID), attributes.Form()
	return ev
}

// CloudEventAlias returns the event ID of a CloudEvent that cannot keep its own. It
// identifies repeats, so its derivation must never change.
func CloudEventAlias(source, id string) string {
	sum := sha256.Sum256([]byte(source + "\x00" + id)) // an id cannot contain NUL
	return "ce_" + hex.EncodeToString(sum[:20])
}

// UnknownOutcomeError means that events may have been stored. Publishing them again
// with the same IDs is safe.
type UnknownOutcomeError struct {
	error
	IDs []string
}

func (e *UnknownOutcomeError) Unwrap() error { return e.error }
