package admin

import (
	"crypto/rand"
	"encoding/json"
	"slices"

	"github.com/oklog/ulid/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/svixid"
)

// subscribers repeats the condition of the index endpoints_operational. Disabled
// endpoints count, so that they can replay the events that they missed.
const subscribers = `SELECT 1 FROM surehook.endpoints s WHERE s.event_types LIKE '%"surehook:%' AND s.deleted = false`

// subjectOf identifies the endpoint that an event would be about. It returns nil for
// a sentinel's endpoint, and if no other endpoint that may see the event subscribes
// to any of the types.
func subjectOf(tx Tx, key int64, eventTypes ...string) (*surehook.OperationalData, error) {
	// With a bare parameter as the pattern, SQLite would prepare the statement again for each call.
	const named = subscribers + ` AND s.key <> $1 AND s.event_types LIKE '%' || $2 || '%'`
	var subject surehook.OperationalData
	for _, eventType := range eventTypes {
		err := tx.Query(`SELECT x.id, x.tenant, x.partner FROM (
				SELECT e.id, e.tenant, CASE WHEN e.tenant = '' THEN e.partner ELSE coalesce(t.partner, '') END AS partner
				FROM surehook.endpoints e LEFT JOIN surehook.tenants t ON t.id = e.tenant WHERE e.key = $1) x
			WHERE substr(x.id, 1, 4) <> 'sen_' AND (EXISTS (`+named+` AND s.tenant = '' AND s.partner IN ('', x.partner))
				OR x.tenant <> '' AND EXISTS (`+named+` AND s.tenant = x.tenant))`,
			[]any{key, `"` + eventType + `"`}, []any{&subject.WebhookID, &subject.TenantID, &subject.PartnerID}, func() {})
		if err != nil || subject.WebhookID != "" {
			return &subject, err
		}
	}
	return nil, nil
}

// emit is emitNative, and also emits Svix's equivalent of the event.
func emit(tx Tx, key int64, eventType string, data surehook.OperationalData) error {
	if err := emitNative(tx, key, eventType, data); err != nil || svixEquivalent[eventType] == "" {
		return err
	}
	return emitSvix(tx, key, notice{Type: svixEquivalent[eventType]})
}

// emitNative adds an operational event about an endpoint to the outbox, if it has a subscriber.
func emitNative(tx Tx, key int64, eventType string, data surehook.OperationalData) error {
	subject, err := subjectOf(tx, key, eventType)
	if err != nil || subject == nil {
		return err
	}
	data.WebhookID = subject.WebhookID
	data.TenantID = subject.TenantID
	data.PartnerID = subject.PartnerID
	return enqueueNative(tx, eventType, data)
}

// enqueueNative adds an operational event to the outbox. Its subject is the endpoint, if data names one.
func enqueueNative(tx Tx, eventType string, data surehook.OperationalData) error {
	now, err := tx.Now()
	if err != nil {
		return err
	}
	id, err := ulid.New(ulid.Timestamp(now), rand.Reader)
	if err != nil {
		return err
	}
	body, err := json.Marshal(data)
	if err != nil {
		return err
	}
	event := &surehook.Event{ID: "evt_" + id.String(), Type: eventType, Tenant: data.TenantID, Partner: data.PartnerID,
		About: data.WebhookID, OccurredAt: now, Data: body}
	if data.WebhookID != "" {
		event.Subjects = []string{data.WebhookID}
	}
	return tx.Enqueue(event)
}

// emitUpdate reports the changes that an audit entry describes. An update without
// an entry is maintenance, such as re-encryption with a new master key.
func emitUpdate(tx Tx, old, e *surehook.Endpoint, a *surehook.AuditEntry) error {
	if a == nil {
		return nil
	}
	var details struct {
		Changed []string `json:"changed"`
	}
	_ = json.Unmarshal([]byte(a.Details), &details) // only some actions have details
	changed := slices.DeleteFunc(details.Changed, func(name string) bool { return name == "secret" })
	if old.Enabled != e.Enabled && !slices.Contains(changed, "enabled") {
		changed = append(changed, "enabled")
	}
	if e.Enabled && !old.Enabled {
		if err := emitSvix(tx, e.Key, notice{Type: svixid.EndpointEnabled}); err != nil {
			return err
		}
	}
	if !e.Enabled && (old.Enabled || old.DisabledReason != e.DisabledReason) {
		if err := emitDisabled(tx, e); err != nil {
			return err
		}
	}
	if old.Secrets.Current != e.Secrets.Current {
		data := surehook.OperationalData{PreviousSecretExpiresAt: e.Secrets.PreviousUntil.UTC()}
		if err := emit(tx, e.Key, surehook.TypeSecretRotated, data); err != nil {
			return err
		}
	} else if old.Secrets.Previous != e.Secrets.Previous || len(old.RetiredSecrets) != len(e.RetiredSecrets) {
		changed = append(changed, "previous_secret")
	}
	if len(changed) == 0 {
		return nil
	}
	return emit(tx, e.Key, surehook.TypeEndpointUpdated, surehook.OperationalData{Changed: changed, DisabledReason: e.DisabledReason})
}

func emitDisabled(tx Tx, e *surehook.Endpoint) error {
	return emitNative(tx, e.Key, surehook.TypeEndpointDisabled, surehook.OperationalData{DisabledReason: e.DisabledReason})
}

// reportable reports whether a failed attempt may cause operational events.
// Excluding the deliveries of Surehook's own events prevents loops.
func reportable(a *surehook.Attempt) bool {
	return !surehook.IsOperational(a.EventType) && a.EventType != surehook.TypeDisabled
}
