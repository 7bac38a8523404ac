package service

import (
	"context"
	"errors"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/core/secret/credential"
)

// This file decides who may see an event, its data, and the bodies of its attempts.
// Every use case that returns one of them must ask here.

// The reasons for withholding content.
const (
	withheldErased    = "erased"
	withheldForbidden = "forbidden"
)

// storeNow returns the time by the clock that decides whether a scheduled event is due.
func (s *Service) storeNow() time.Time { return s.caps.Now(s.now) }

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

// seesPartner reports whether the caller may see the content of an event that was
// accepted under a partner. A tenant's new partner does not inherit its earlier events.
func (c *Principal) seesPartner(eventPartner string) bool {
	return c.Partner() == "" || c.Partner() == eventPartner
}

// seesRefusedBodies reports whether the caller may read a source's refused messages. They
// are raw: no transform has removed fields, and erasing an identity does not find them.
func (c *Principal) seesRefusedBodies() bool { return c.IsPlatform() && c.May(surehook.PermAdmin) }

// typeForbidden reports whether an event type that matches one of the patterns requires a
// permission that the caller lacks.
func (s *Service) typeForbidden(ctx context.Context, c *Principal, patterns ...string) (bool, error) {
	err := s.permitTypes(ctx, c, patterns)
	if _, forbidden := errors.AsType[*PermissionError](err); forbidden {
		return true, nil
	}
	return false, err
}

// dataForbidden reports whether the caller may not read an event's data. A type's
// required permission applies to portal sessions and app tokens, but not to API keys.
func (s *Service) dataForbidden(ctx context.Context, c *Principal, eventType, eventPartner string) (bool, error) {
	if !c.seesPartner(eventPartner) {
		return true, nil
	}
	if !c.endUser {
		return false, nil
	}
	return s.typeForbidden(ctx, c, eventType)
}

// dataSearchable reports whether a search may match an event's data. A match reveals the
// data to a caller who tries enough texts, so it needs the same rights as a read.
func (s *Service) dataSearchable(ctx context.Context, c *Principal, ev *surehook.Event) (bool, error) {
	if !c.SeesEvent(ev, s.storeNow()) || messagelog.Expired(ev, s.now()) {
		return false, nil
	}
	eventType, err := s.contentType(ctx, ev)
	if err != nil {
		return false, err
	}
	forbidden, err := s.dataForbidden(ctx, c, eventType, ev.Partner)
	return !forbidden, err
}

// bodiesWithheld returns why the caller may not see an attempt's request body and response,
// or "" if it may. A response can repeat the request.
func (s *Service) bodiesWithheld(ctx context.Context, c *Principal, a *surehook.Attempt) (string, error) {
	switch {
	case a.EventErased:
		return withheldErased, nil
	case !c.seesPartner(a.EventPartner), c.transformHidden(a):
		return withheldForbidden, nil
	}
	forbidden, err := s.typeForbidden(ctx, c, sentType(a))
	if err != nil {
		return withheldForbidden, err
	}
	if forbidden {
		return withheldForbidden, nil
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

// contentType returns the type whose permission guards an event's data. For a test, that is the type that it sent.
func (s *Service) contentType(ctx context.Context, ev *surehook.Event) (string, error) {
	if ev.Type != surehook.TypeTest {
		return ev.Type, nil
	}
	attempts, err := s.store.EventAttempts(ctx, ev.Key, 0, surehook.Page{Limit: 1})
	if err != nil || len(attempts) == 0 {
		return ev.Type, err
	}
	return sentType(&attempts[0]), nil
}

// transformHidden reports whether an attempt may quote a transform that the caller cannot see.
func (c *Principal) transformHidden(a *surehook.Attempt) bool {
	return (engine.Transformed(a) || engine.RequestTransformed(a) || a.Code == surehook.TransformFailed) && !c.editsTransforms()
}

// describeEvent fills an attempt's fields about its event.
func describeEvent(a *surehook.Attempt, ev *surehook.Event) {
	a.EventType = ev.Type
	a.EventPartner = ev.Partner
	a.EventErased = ev.Erased
}

// visibleAttempt returns a copy of an attempt without the parts that the caller may not see.
func (s *Service) visibleAttempt(ctx context.Context, c *Principal, stored *surehook.Attempt) surehook.Attempt {
	a := *stored
	if withheld, _ := s.bodiesWithheld(ctx, c, stored); withheld == "" { // an error withholds too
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
