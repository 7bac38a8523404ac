package engine

import (
	"context"

	"github.com/surehook/surehook"
)

// checkPulled refuses what makes no sense for an endpoint that is pulled, and finds its
// session's inbox.
func (e *Engine) checkPulled(ctx context.Context, ep *surehook.Endpoint, w Webhook) error {
	switch {
	case w.URL != "":
		return surehook.Invalid("url", "must be omitted for a pull endpoint")
	case w.Secret != "":
		return surehook.Invalid("secret", "must be omitted: pulled events are not signed")
	case len(w.Urgency) > 100:
		return surehook.Invalid("urgency", "must be at most 100 bytes")
	}
	if err := checkUnsent(ep); err != nil || w.Session == "" {
		return err
	}
	var err error
	ep.Inbox, err = e.sessions.liveInbox(ctx, SessionScope{ep.Tenant, ep.Partner}, w.Session)
	return err
}

// checkUnsent refuses what is about requests on an endpoint to which none are made.
func checkUnsent(ep *surehook.Endpoint) error {
	if !ep.Pulled() {
		return nil
	}
	l := ep.Limits
	switch {
	case len(ep.Headers) > 0:
		return surehook.Invalid("headers", "must be omitted: a pull endpoint receives no requests")
	case ep.Ordered:
		return surehook.Invalid("ordering", "must be omitted: events are always pulled in order")
	case len(l.Waits) > 0 || l.MaxWait != 0 || l.Attempts != 0 || l.Timeout != 0 || l.Rate != 0 || l.Concurrency != 0:
		return surehook.Invalid("limits", "must be omitted: a pull endpoint receives no requests")
	case ep.Signature != "v1":
		return surehook.Invalid("signature", "must be omitted: pulled events are not signed")
	}
	return nil
}

// testInbox stores a test event in an inbox, and records that as a successful attempt.
func (e *Engine) testInbox(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event) (*surehook.Attempt, error) {
	if err := e.appender.AppendToInbox(ctx, ep, ev); err != nil {
		return nil, err
	}
	a := e.ids.pullAttempt(surehook.Delivery{EventKey: ev.Key, EndpointKey: ep.Key})
	a.EventID, a.EventType, a.EndpointID, a.Test = ev.ID, ev.Type, ep.ID, true
	_, err := e.store.Record(ctx, []surehook.Outcome{{Decision: surehook.Note, Attempt: a, Version: ep.Version,
		Delivery: surehook.Delivery{EventKey: ev.Key, EndpointKey: ep.Key}}}, nil)
	return a, err
}
