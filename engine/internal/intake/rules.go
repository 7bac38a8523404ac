package intake

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/schema/typecheck"
	"github.com/surehook/surehook/internal/core/schema/validator"
	"github.com/surehook/surehook/internal/core/storage"
)

// Rules validates new events and gives them their stored form.
type Rules struct {
	Store         rulesStore
	Index         *fanout.Index
	Types         *typecheck.Cache
	Bounds        accept.Bounds
	Texts         *accept.Texts // nil if no field is truncated
	MaxTextBytes  int           // for tenants without a limit of their own
	APIVersion    string
	CarryTrace    bool // keep events' tracestate
	Now, StoreNow func() time.Time
	Log           *slog.Logger
	NewULID       func(time.Time) string
}

type rulesStore interface {
	storage.Addressing
	storage.Tenants
}

type sharedCheck struct {
	asked bool
	err   error
}

func (c *sharedCheck) run(ctx context.Context, check func(context.Context) error) error {
	if !c.asked {
		c.asked = true
		c.err = check(ctx)
	}
	return c.err
}

// Accept validates an event that arrived at now, and fills in its defaults. It stores nothing.
func (r *Rules) Accept(ev *surehook.Event, now time.Time) error {
	if !ev.DeliverAt.IsZero() {
		now = r.StoreNow() // by a node's clock that is ahead, the event would be sent at once
	}
	if !r.CarryTrace {
		ev.TraceState = ""
	}
	return accept.Event(ev, r.Bounds, now, r.NewULID)
}

// FailInvalid validates an event whose publisher cannot be told of a refusal. If the type's schema
// rejects it, it sets Failure, so that the event is kept with failed deliveries.
func (r *Rules) FailInvalid(ctx context.Context, ev *surehook.Event) error {
	err := r.Types.CheckData(ctx, ev.Type, ev.Content(), &validator.Budget{})
	if surehook.CodeOf(err) != surehook.InvalidRequest {
		return err
	}
	r.Log.Error("an event does not match its type's schema, and is kept with failed deliveries", "event_id", ev.ID, "error", err)
	ev.Failure = surehook.EventInvalid
	return nil
}

// AcceptExample prepares an event as if it were published, but allows reserved types.
func (r *Rules) AcceptExample(ctx context.Context, ev *surehook.Event) error {
	eventType := ev.Type
	if ReservedType(eventType) {
		ev.Type = "example"
	}
	if err := accept.Event(ev, r.Bounds, r.Now(), r.NewULID); err != nil {
		return err
	}
	ev.Type = eventType
	r.settle(ev)
	return r.truncateTexts(ctx, ev)
}

// ReservedType reports whether only Surehook may publish events of a type.
func ReservedType(name string) bool {
	return name == surehook.TypeTest || name == surehook.TypeDisabled || isOperationalType(name)
}

// isOperationalType reports whether Surehook emits operational events of this type.
func isOperationalType(name string) bool {
	return slices.ContainsFunc(surehook.OperationalEventTypes(), func(t surehook.EventType) bool { return t.Name == name })
}

// settle sets the fields that are fixed at acceptance: the partner that sees the event, and
// the version of its envelope. It is idempotent.
func (r *Rules) settle(ev *surehook.Event) {
	if ev.About == "" { // an event about an endpoint already has that endpoint's partner
		ev.Partner = r.Index.Partner(ev.Tenant)
	}
	ev.APIVersion = r.APIVersion
}

// truncateTexts shortens the fields in Texts to the limit of each event's tenant, and sets
// TextLimit. It is idempotent. A tenant is read once per call, and only if its event has such a
// field, so a new limit applies on all nodes at once.
func (r *Rules) truncateTexts(ctx context.Context, events ...*surehook.Event) error {
	var limits map[string]int
	for _, ev := range events {
		ev.TextLimit = 0
		if ev.Message != nil || !r.hasText(ev.Data) { // a message's payload is sent byte for byte
			continue
		}
		if limits == nil {
			limits = map[string]int{"": r.MaxTextBytes}
		}
		if _, known := limits[ev.Tenant]; !known {
			limit, err := r.textLimit(ctx, ev.Tenant)
			if err != nil {
				return err
			}
			limits[ev.Tenant] = limit
		}
		r.applyTextLimit(ev, limits[ev.Tenant])
	}
	return nil
}

// hasText reports whether some limit could shorten the data.
func (r *Rules) hasText(data []byte) bool {
	if bytes.Contains(data, []byte(accept.CappedField)) {
		return true
	}
	if r.Texts == nil {
		return false
	}
	_, changed := r.Texts.WithLimit(1).CutEvent(data)
	return changed
}

// applyTextLimit leaves the capped field whole, because only some endpoints get less of it. Storing
// the limit keeps their bodies the same in every attempt.
func (r *Rules) applyTextLimit(ev *surehook.Event, limit int) {
	if r.Texts != nil {
		if data, changed := r.Texts.WithLimit(limit).CutEvent(ev.Data); changed {
			ev.Given = ev.ContentHash() // a repeat is compared with the original data
			ev.Data = data
		}
	}
	if _, exceeds := accept.CappedTexts.WithLimit(limit).CutEvent(ev.Data); exceeds {
		ev.TextLimit = limit
	}
}

func (r *Rules) textLimit(ctx context.Context, tenant string) (int, error) {
	t, err := r.Store.Tenant(ctx, tenant)
	switch {
	case surehook.CodeOf(err) == surehook.NotFound:
		return r.MaxTextBytes, nil
	case err != nil:
		return 0, fmt.Errorf("reading the tenant's text limit: %w", err)
	case t.TextBytes == nil:
		return r.MaxTextBytes, nil
	}
	return cmp.Or(*t.TextBytes, r.MaxTextBytes), nil
}
