package admin

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// failingAttempt is the attempt whose failure Svix reports as message.attempt.failing.
const failingAttempt = 4

// messageLimits are in the order of their topics, which follow the native ones.
var messageLimits = [...]rateLimit{
	{"svixexhausted", []string{svixid.AttemptExhausted}, 1000, time.Minute},
	{"svixfailing", []string{svixid.AttemptFailing}, 1000, time.Minute},
	{"svixrecovered", []string{svixid.AttemptRecovered}, 1000, time.Minute},
}

// svixEquivalent has the native events that are also emitted in Svix's format.
var svixEquivalent = map[string]string{
	surehook.TypeEndpointCreated: svixid.EndpointCreated,
	surehook.TypeEndpointUpdated: svixid.EndpointUpdated,
	surehook.TypeEndpointDeleted: svixid.EndpointDeleted,
}

// addMessageNotice collects the Svix event that an outcome causes, if any.
func (t *Tally) addMessageNotice(o *storage.Outcome) {
	a, eventType := o.Attempt, ""
	switch {
	case o.Decision == surehook.DecisionComplete && a.Number > failingAttempt:
		eventType = svixid.AttemptRecovered
	case o.Delivery.Manual:
	case o.Decision == surehook.DecisionRetry && a.Number == failingAttempt:
		eventType = svixid.AttemptFailing
	case o.Decision == surehook.DecisionFail && a.Code != surehook.EndpointDisabled && a.Code != surehook.EventUnavailable:
		eventType = svixid.AttemptExhausted
	}
	if eventType != "" && !a.Late && a.EventTenant != "" && reportable(a) {
		n := attemptNotice(eventType, a)
		n.EventKey = a.EventKey
		t.messages = append(t.messages, n)
	}
}

func (t *Tally) emitMessageNotices(tx Tx, endpoint int64) error {
	for _, limit := range messageLimits {
		notices := slices.DeleteFunc(slices.Clone(t.messages), func(n notice) bool { return n.Type != limit.types[0] })
		if err := limit.emit(tx, endpoint, notices); err != nil {
			return err
		}
	}
	return nil
}

// emitSvix adds one of Svix's operational events about a tenant's endpoint to the outbox,
// if it has a subscriber. The event belongs to the platform, so no application lists it.
func emitSvix(tx Tx, key int64, n notice) error {
	subject, err := subjectOf(tx, key, n.Type)
	if err != nil || subject == nil || subject.TenantID == "" {
		return err
	}
	var appUID, endpointUID, message string
	if err := tx.Query(`SELECT t.uid, e.uid, (SELECT message FROM surehook.events WHERE key = $2)
		FROM surehook.endpoints e LEFT JOIN surehook.tenants t ON t.id = e.tenant WHERE e.key = $1`,
		[]any{key, n.EventKey}, []any{&appUID, &endpointUID, &message}, func() {}); err != nil {
		return err
	}
	data := map[string]any{"appId": subject.TenantID, "appUid": orNull(appUID), "endpointId": subject.WebhookID}
	if a := n.Data.LastAttempt; a == nil {
		data["endpointUid"] = orNull(endpointUID)
	} else {
		data["msgId"], data["msgEventId"] = a.EventID, nil
		data["lastAttempt"] = map[string]any{"id": svixid.FromNative(svixid.Attempt, a.ID), "responseStatusCode": a.HTTPStatus, "timestamp": a.CreatedAt}
		if m, err := row.ParseMessage(message); err == nil && m != nil {
			data["msgEventId"] = orNull(m.UID)
		}
	}
	if n.Type == svixid.EndpointDisabled {
		data["failSince"] = n.Data.FailingSince.UTC()
	}
	if n.Data.Suppressed > 0 {
		data["suppressed"] = n.Data.Suppressed
	}
	event := &surehook.Event{ID: svixid.New(svixid.Message), Type: n.Type, About: subject.WebhookID, Subjects: []string{subject.WebhookID}}
	if event.OccurredAt, err = tx.Now(); err != nil {
		return err
	}
	if event.Data, err = json.Marshal(data); err != nil {
		return err
	}
	return tx.Enqueue(event)
}

func orNull(text string) any {
	if text == "" {
		return nil
	}
	return text
}
