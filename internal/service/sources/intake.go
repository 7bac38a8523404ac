package sources

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/schema/validator"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/publish"
)

// Intake stores the events of sources. It has no caller to authorize, because the operator
// declares each source in the server's settings.
type Intake struct {
	e     *engine.Engine
	store intakeStore
	types *catalog.Catalog
}

type intakeStore interface {
	storage.Optional
	storage.Settings
	storage.Sources
}

// NewIntake returns an Intake.
func NewIntake(e *engine.Engine, types *catalog.Catalog) *Intake {
	return &Intake{e: e, store: engineparts.Of(e).Store, types: types}
}

// MaxSourceEvents limits the list that a source's transform returns for one message.
const MaxSourceEvents = publish.MaxBatch

// SourceEvent is an event from a broker or an inbound webhook.
type SourceEvent struct {
	Event      surehook.Event // with an ID, so that it can be published again
	CloudEvent bool           // never in a list
	Index      int            // in the transform's list
	// Redelivery means that only the same message can have this ID. Other content
	// under the ID is then a duplicate, as after a change of the transform.
	Redelivery bool
	// RandomID means that nothing identifies the message, so a repeat would be a second event.
	RandomID bool
	// DistinctID, if set, replaces an ID that belongs to an event with other content.
	DistinctID string
}

// SourceMessage is the events of one message. If one of them is refused, none is stored.
type SourceMessage []SourceEvent

// SourceResult says what became of a SourceMessage, or of one of its events.
type SourceResult struct {
	Duplicate bool      // nothing was new
	Refusal   error     // why it can never be accepted
	Deferral  *Deferral // why it must be published again; only a Bypass sets it
}

func deferred(cause error) SourceResult { return SourceResult{Deferral: &Deferral{Cause: cause}} }

// SourceEventID derives an event ID from a source's name and a message's identity there.
// It identifies redeliveries, so the derivation must never change.
func SourceEventID(source, identity string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "surehook source\x00%s\x00%s", source, identity))
	return "evt_" + base32.HexEncoding.EncodeToString(sum[:20])
}

// DeriveID sets the event's ID from its message's identity and its index. The first event
// of a list gets the ID of a single event, so a transform can change from one form to the other.
func (ev *SourceEvent) DeriveID(source, identity string) {
	if ev.Index > 0 {
		source += "/" + strconv.Itoa(ev.Index) // a source's name has no slash
	}
	ev.Event.ID = SourceEventID(source, identity)
}

// Tenant returns the tenant that all events name, or "" if there is none.
func (m SourceMessage) Tenant() string {
	tenant := m[0].Event.Tenant
	if slices.ContainsFunc(m, func(ev SourceEvent) bool { return ev.Event.Tenant != tenant }) {
		return ""
	}
	return tenant
}

// mayConflict reports whether the store could refuse a part of a list for its IDs.
func (m SourceMessage) mayConflict() bool {
	return len(m) > 1 && slices.ContainsFunc(m, func(ev SourceEvent) bool { return !ev.Redelivery })
}

// needsOwnBatch reports whether the message's IDs depend on the messages before it.
func (m SourceMessage) needsOwnBatch() bool { return m.mayConflict() || m[0].DistinctID != "" }

// explain adds to a refusal which event of a list it is about.
func (m SourceMessage) explain(ev *SourceEvent, refusal error) error {
	if len(m) == 1 {
		return refusal
	}
	return fmt.Errorf("the event at index %d of the list: %w", ev.Index, refusal)
}

// PublishFromSource stores the events of messages in order, for a tenant if one is given. It
// returns the results of the messages before the first one that failed for a reason other than
// its content, and that error. The caller publishes the remaining messages again.
// No message may be empty. The events get their final IDs and tenants in place.
//
// The operator declares sources, so they have the platform's scope, and no rate limit or quota.
func (s *Intake) PublishFromSource(ctx context.Context, tenant string, messages []SourceMessage) ([]SourceResult, error) {
	return sourcePublisher{s: s, tenant: tenant}.publish(ctx, messages)
}

func (p sourcePublisher) publish(ctx context.Context, messages []SourceMessage) ([]SourceResult, error) {
	results := make([]SourceResult, 0, len(messages))
	for len(results) < len(messages) {
		more, err := p.publishBatch(ctx, firstBatch(messages[len(results):]))
		results = append(results, more...)
		if err != nil {
			return results, err
		}
	}
	return results, nil
}

// firstBatch returns the first messages that can share a batch.
func firstBatch(messages []SourceMessage) []SourceMessage {
	first := messages[0]
	if first.needsOwnBatch() {
		return messages[:1]
	}
	events := len(first)
	for i := 1; i < len(messages); i++ {
		m := messages[i]
		events += len(m)
		if events > publish.MaxBatch || m[0].CloudEvent != first[0].CloudEvent || m.needsOwnBatch() {
			return messages[:i]
		}
	}
	return messages
}

// sourcePublisher validates and stores the messages of one source.
type sourcePublisher struct {
	s      *Intake
	tenant string  // of every event; empty if each names its own
	bypass *Bypass // nil if no message may pass another
}

func (p sourcePublisher) publishBatch(ctx context.Context, messages []SourceMessage) ([]SourceResult, error) {
	results := make([]SourceResult, 0, len(messages))
	var events []*SourceEvent
	var messageOf []int
	var failure error
	for i, m := range messages {
		admitted, result, err := p.admit(ctx, m)
		if result.Deferral != nil {
			err = p.bypass.hold(ctx, m, result.Deferral)
		}
		if err != nil {
			failure = err
			break
		}
		results = append(results, result)
		for _, ev := range admitted {
			events = append(events, ev)
			messageOf = append(messageOf, i)
		}
	}
	stored, err := p.store(ctx, events)
	for j, r := range stored {
		i := messageOf[j]
		if !r.Duplicate {
			results[i].Duplicate = false
		}
		if r.Refusal != nil {
			results[i].Refusal = messages[i].explain(events[j], r.Refusal)
		}
		if r.Deferral != nil {
			results[i].Deferral = r.Deferral
			if err := p.bypass.hold(ctx, messages[i], r.Deferral); err != nil {
				return results[:i], err
			}
		}
	}
	if err != nil {
		return results[:messageOf[len(stored)]], err
	}
	return results, failure
}

// admit returns the events of a message that remain to be stored, and the message's result
// without them. A refused or deferred message has no such events.
func (p sourcePublisher) admit(ctx context.Context, m SourceMessage) ([]*SourceEvent, SourceResult, error) {
	behind, err := p.bypass.behind(ctx, m)
	if err != nil {
		return nil, SourceResult{}, err
	}
	if behind {
		return nil, deferred(ErrBehind), nil
	}
	var admitted []*SourceEvent
	checkIDs := m.mayConflict()
	for i := range m {
		ev := &m[i]
		var result SourceResult
		err := p.validate(ctx, m, i)
		if err != nil {
			result, err = p.invalidResult(ctx, ev, err)
		} else if checkIDs {
			result, err = p.checkID(ctx, ev)
		}
		if err != nil {
			return nil, SourceResult{}, err
		}
		if result.Deferral != nil {
			return nil, result, nil
		}
		if result.Refusal != nil {
			return nil, SourceResult{Refusal: m.explain(ev, result.Refusal)}, nil //nolint:nilerr // a refusal is a result
		}
		if !result.Duplicate {
			admitted = append(admitted, ev)
		}
	}
	return admitted, SourceResult{Duplicate: true}, nil
}

// validate prepares the event m[i], after those before it. The engine checks a single event
// when it stores it. For a list that would be too late, because it refuses each event separately.
func (p sourcePublisher) validate(ctx context.Context, m SourceMessage, i int) error {
	ev := &m[i].Event
	if err := p.prepare(ctx, ev); err != nil {
		return err
	}
	if len(m) == 1 {
		return nil
	}
	for j := range i {
		if earlier := &m[j].Event; earlier.ID == ev.ID && earlier.Tenant == ev.Tenant {
			return surehook.Invalid("id", "appears twice in the list")
		}
	}
	return p.s.e.CheckEvent(ctx, *ev)
}

// prepare sets an event's tenant and ID, and checks its data against the catalog.
func (p sourcePublisher) prepare(ctx context.Context, ev *surehook.Event) error {
	tenant, err := p.tenantID(cmp.Or(ev.Tenant, p.tenant))
	if err != nil {
		return err
	}
	ev.Tenant = tenant
	publish.Identify(p.s.e, ev, "", -1)
	if err := p.checkData(ctx, ev); err != nil {
		return err
	}
	if p.tenant == "" {
		return nil
	}
	own, err := p.tenantID(p.tenant)
	if err != nil {
		return err
	}
	if ev.Tenant != own {
		return surehook.Invalid("tenant_id", "is not the source's tenant")
	}
	return nil
}

// tenantID resolves a tenant's ID or uid. It takes no context, so that a source that is stopping
// does not mistake that for a fault of the message. The store limits the time of a read.
func (p sourcePublisher) tenantID(name string) (string, error) {
	if name == "" {
		return "", nil
	}
	return p.s.e.CachedTenantID(context.Background(), name)
}

// checkData gives each event its own validation budget, because messages share a batch only by chance.
func (p sourcePublisher) checkData(ctx context.Context, ev *surehook.Event) error {
	if p.bypass != nil {
		return p.bypass.checkData(ctx, ev)
	}
	return p.s.types.CheckData(ctx, ev.Type, ev.Content(), &validator.Budget{})
}

// postpone interprets an event's error that is not about its content.
func (p sourcePublisher) postpone(ctx context.Context, cause error) (SourceResult, error) {
	if p.bypass.defers(ctx, cause) {
		return deferred(cause), nil
	}
	return SourceResult{}, cause
}

// invalidResult interprets an error from validate or the engine. A redelivery of a stored event is a
// duplicate, even if a newer schema would refuse it.
func (p sourcePublisher) invalidResult(ctx context.Context, ev *SourceEvent, cause error) (SourceResult, error) {
	if !publish.RefusesContent(cause) {
		return p.postpone(ctx, cause)
	}
	if !ev.Redelivery {
		return SourceResult{Refusal: cause}, nil
	}
	holder, err := publish.IDHolder(ctx, p.s.e, ev.Event)
	if err != nil {
		return SourceResult{}, err
	}
	if holder == nil {
		return SourceResult{Refusal: cause}, nil
	}
	return SourceResult{Duplicate: true}, nil
}

// checkID returns the result of an event whose ID is in use, and the zero result for a free
// ID. Only the store can compare the contents, and it stores nothing under a used ID.
func (p sourcePublisher) checkID(ctx context.Context, ev *SourceEvent) (SourceResult, error) {
	holder, err := publish.IDHolder(ctx, p.s.e, ev.Event)
	if holder == nil {
		return SourceResult{}, err
	}
	return p.storeOne(ctx, ev)
}

// store returns the results of the events before the first one that may succeed later, and its error.
func (p sourcePublisher) store(ctx context.Context, events []*SourceEvent) ([]SourceResult, error) {
	if len(events) == 0 {
		return nil, nil
	}
	batch := make([]surehook.Event, len(events))
	for i, ev := range events {
		batch[i] = ev.Event
	}
	enqueue := func(ctx context.Context, events ...surehook.Event) ([]engine.Receipt, error) {
		return p.s.e.EnqueueFromSource(ctx, p.bypass != nil, events...)
	}
	receipts, err := publish.Enqueue(ctx, p.s.e, enqueue, events[0].CloudEvent, batch...)
	if p.bypass != nil && storage.IsLocked(err) { // the store has left out only the locked events
		receipts = slices.Repeat([]engine.Receipt{{Err: err}}, len(events))
	} else if err != nil {
		return nil, err
	}
	results := make([]SourceResult, len(events))
	for i, ev := range events {
		if results[i], err = p.receiptResult(ctx, ev, receipts[i]); err != nil {
			return results[:i], err
		}
	}
	return results, nil
}

func (p sourcePublisher) storeOne(ctx context.Context, ev *SourceEvent) (SourceResult, error) {
	results, err := p.store(ctx, []*SourceEvent{ev})
	if err != nil {
		return SourceResult{}, err
	}
	return results[0], nil
}

// receiptResult interprets a receipt. It returns an error if the event may succeed later.
func (p sourcePublisher) receiptResult(ctx context.Context, ev *SourceEvent, receipt engine.Receipt) (SourceResult, error) {
	switch {
	case receipt.Err == nil:
		return SourceResult{Duplicate: receipt.Duplicate}, nil
	case publish.RefusesContent(receipt.Err):
		return p.invalidResult(ctx, ev, receipt.Err)
	case surehook.CodeOf(receipt.Err) != surehook.Conflict:
		return p.postpone(ctx, receipt.Err)
	}
	holder, err := publish.IDHolder(ctx, p.s.e, ev.Event)
	if holder == nil { // the conflict is not about the ID, or cannot be checked yet
		return p.postpone(ctx, errors.Join(err, receipt.Err))
	}
	if ev.Redelivery {
		return SourceResult{Duplicate: true}, nil
	}
	if ev.DistinctID != "" {
		ev.Event.ID = ev.DistinctID
		ev.Redelivery = true
		return p.storeOne(ctx, ev)
	}
	return SourceResult{Refusal: receipt.Err}, nil
}

// splitErased separates the events whose tenants or identities were erased after the refusal with a key was listed.
func (p sourcePublisher) splitErased(ctx context.Context, m SourceMessage, key int64, erased storage.Erasures) (kept, dropped SourceMessage, err error) {
	if len(erased) == 0 {
		return m, nil, nil
	}
	for _, ev := range m {
		name := cmp.Or(ev.Event.Tenant, p.tenant)
		id, err := p.s.e.CachedTenantID(ctx, name)
		if err != nil {
			return nil, nil, err
		}
		if erased.Cover(key, name, ev.Event.Identity) || erased.Cover(key, id, ev.Event.Identity) {
			dropped = append(dropped, ev)
		} else {
			kept = append(kept, ev)
		}
	}
	return kept, dropped, nil
}
