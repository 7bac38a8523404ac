package access

import (
	"context"
	"errors"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/storage"
)

// This file decides who may see an event, its data, and the bodies of its attempts.
// Every use case that returns one of them must ask here.

// The reasons for withholding content.
const (
	withheldErased    = "erased"
	WithheldForbidden = "forbidden"
)

// StoreNow returns the time by the clock that decides whether a scheduled event is due.
func (p *Policy) StoreNow() time.Time { return storage.Now(p.store, p.now) }

// SeesEvent reports whether an event exists for this caller at a time. An event keeps the
// partner that it was accepted under.
func (c *Principal) SeesEvent(ev *surehook.Event, now time.Time) bool {
	if !c.SeesStatus(ev.ScheduleStatus(now)) {
		return false
	}
	if p := c.Partner(); p != "" {
		return ev.Partner == p
	}
	return c.Sees(ev.Tenant)
}

// SeesScheduled reports whether the caller may see scheduled and canceled events. They are
// the publisher's plans, so a tenant or partner that only receives events may not.
func (c *Principal) SeesScheduled() bool { return c.IsPlatform() || c.May(surehook.PermEventsWrite) }

// SeesStatus reports whether the caller may see an event with a schedule status, and its
// deliveries, attempts and dead letters.
func (c *Principal) SeesStatus(status surehook.ScheduleStatus) bool {
	return status == "" || c.SeesScheduled()
}

// SeesPartner reports whether the caller may see the content of an event that was
// accepted under a partner. A tenant's new partner does not inherit its earlier events.
func (c *Principal) SeesPartner(eventPartner string) bool {
	return c.Partner() == "" || c.Partner() == eventPartner
}

// SeesRefusedBodies reports whether the caller may read a source's refused messages. They
// are raw: no transform has removed fields, and erasing an identity does not find them.
func (c *Principal) SeesRefusedBodies() bool { return c.IsPlatform() && c.May(surehook.PermAdmin) }

// TypeForbidden reports whether an event type that matches one of the patterns requires a
// permission that the caller lacks.
func (p *Policy) TypeForbidden(ctx context.Context, c *Principal, patterns ...string) (bool, error) {
	err := p.PermitTypes(ctx, c, patterns)
	if _, forbidden := errors.AsType[*PermissionError](err); forbidden {
		return true, nil
	}
	return false, err
}

// DataForbidden reports whether the caller may not read an event's data.
func (p *Policy) DataForbidden(ctx context.Context, c *Principal, eventType, eventPartner string) (bool, error) {
	if !c.SeesPartner(eventPartner) {
		return true, nil
	}
	return p.TypeForbidden(ctx, c, eventType)
}

// DataSearchable reports whether a search may match an event's data. A match reveals the
// data to a caller who tries enough texts, so it needs the same rights as a read.
func (p *Policy) DataSearchable(ctx context.Context, c *Principal, ev *surehook.Event) (bool, error) {
	if !c.SeesEvent(ev, p.StoreNow()) || messagelog.Expired(ev, p.now()) {
		return false, nil
	}
	eventType, err := p.ContentType(ctx, ev)
	if err != nil {
		return false, err
	}
	forbidden, err := p.DataForbidden(ctx, c, eventType, ev.Partner)
	return !forbidden, err
}

// BodiesWithheld returns why the caller may not see an attempt's request body and response,
// or "" if it may. A response can repeat the request.
func (p *Policy) BodiesWithheld(ctx context.Context, c *Principal, a *surehook.Attempt) (string, error) {
	switch {
	case a.EventErased:
		return withheldErased, nil
	case !c.SeesPartner(a.EventPartner), c.transformHidden(a):
		return WithheldForbidden, nil
	}
	forbidden, err := p.TypeForbidden(ctx, c, sentType(a))
	if err != nil {
		return WithheldForbidden, err
	}
	if forbidden {
		return WithheldForbidden, nil
	}
	return "", nil
}

// sentType returns the type that an attempt sent. A test is stored as webhook.test, whichever type it names.
func sentType(a *surehook.Attempt) string {
	if !a.Test {
		return a.EventType
	}
	if sent := engine.SentRequest(a, &surehook.Event{Type: a.EventType, Erased: true}); sent != nil {
		return sent.EventType
	}
	return a.EventType
}

// ContentType returns the type whose permission guards an event's data. For a test, that is the type that it sent.
func (p *Policy) ContentType(ctx context.Context, ev *surehook.Event) (string, error) {
	if ev.Type != surehook.TypeTest {
		return ev.Type, nil
	}
	attempts, err := p.store.EventAttempts(ctx, ev.Key, 0, surehook.Page{Limit: 1})
	if err != nil || len(attempts) == 0 {
		return ev.Type, err
	}
	return sentType(&attempts[0]), nil
}

// transformHidden reports whether an attempt may quote a transform that the caller cannot see.
func (c *Principal) transformHidden(a *surehook.Attempt) bool {
	return (engine.Transformed(a) || engine.RequestTransformed(a) || a.Code == surehook.TransformFailed) && !c.EditsTransforms()
}

// DescribeEvent fills an attempt's fields about its event.
func DescribeEvent(a *surehook.Attempt, ev *surehook.Event) {
	a.EventType = ev.Type
	a.EventPartner = ev.Partner
	a.EventErased = ev.Erased
}

// VisibleAttempt returns a copy of an attempt without the parts that the caller may not see.
func (p *Policy) VisibleAttempt(ctx context.Context, c *Principal, stored *surehook.Attempt) surehook.Attempt {
	a := *stored
	if withheld, _ := p.BodiesWithheld(ctx, c, stored); withheld == "" { // an error withholds too
		return a
	}
	a.Response = nil
	a.ResponseRecord = nil
	a.Error = attemptlog.ErrorWithoutTarget(stored)
	if a.Code == surehook.TransformFailed && c.transformHidden(stored) {
		a.Error = credential.Hidden
	}
	return a
}

// RedactedAttempt is VisibleAttempt without the endpoint's own secrets in the response and the
// error. Older releases recorded both unredacted.
func (p *Policy) RedactedAttempt(ctx context.Context, c *Principal, stored *surehook.Attempt) surehook.Attempt {
	a := p.VisibleAttempt(ctx, c, stored)
	if ep := p.e.Endpoint(a.EndpointKey); ep != nil && a.HTTPStatus != 0 {
		a.Error = credential.Redact(a.Error, ep.URL, ep.Headers)
		a.Response = []byte(credential.Redact(string(a.Response), ep.URL, ep.Headers))
	}
	return a
}
