package surehook

import (
	"strings"
	"time"
)

// OperationalPrefix starts the type of every operational event. Such types cannot
// be published, and no wildcard matches them.
const OperationalPrefix = "surehook:"

// Types of the operational events. Their data is an OperationalData.
const (
	TypeEndpointCreated   = OperationalPrefix + "endpoint.created"
	TypeEndpointUpdated   = OperationalPrefix + "endpoint.updated"
	TypeEndpointDeleted   = OperationalPrefix + "endpoint.deleted"
	TypeEndpointDisabled  = OperationalPrefix + "endpoint.disabled"
	TypeSecretRotated     = OperationalPrefix + "endpoint.secret_rotated"
	TypeEndpointFailing   = OperationalPrefix + "endpoint.failing"
	TypeEndpointRecovered = OperationalPrefix + "endpoint.recovered"
	TypeDeliveryExhausted = OperationalPrefix + "delivery.exhausted"
)

// IsOperational reports whether an event type is reserved for operational events.
func IsOperational(eventType string) bool { return strings.HasPrefix(eventType, OperationalPrefix) }

// OperationalData is the data of an operational event. It omits URLs, header values
// and response bodies, which can contain secrets.
type OperationalData struct {
	WebhookID string `json:"webhook_id,omitempty"` // empty in events about a quota
	TenantID  string `json:"tenant_id,omitempty"`
	PartnerID string `json:"partner_id,omitempty"`

	Changed                 []string  `json:"changed,omitempty"`         // names of the updated settings
	DisabledReason          string    `json:"disabled_reason,omitempty"` // set if the endpoint is disabled
	PreviousSecretExpiresAt time.Time `json:"previous_secret_expires_at,omitzero"`

	ConsecutiveFailures int                 `json:"consecutive_failures,omitempty"`
	FailingSince        time.Time           `json:"failing_since,omitzero"`
	LastAttempt         *OperationalAttempt `json:"last_attempt,omitempty"`

	// Suppressed counts the earlier events that the rate limit merged into this one.
	Suppressed int `json:"suppressed,omitempty"`

	// Only events about a quota have these fields.
	Day     string `json:"day,omitempty"`     // in UTC, as YYYY-MM-DD
	Quota   string `json:"quota,omitempty"`   // events_per_day, bytes_per_day or deliveries_per_day
	Percent int    `json:"percent,omitempty"` // the threshold: 80 or 100
	Limit   int64  `json:"limit,omitempty"`
	Used    int64  `json:"used,omitempty"`
}

// OperationalAttempt is the delivery attempt that caused an operational event.
type OperationalAttempt struct {
	ID            string    `json:"id"`
	EventID       string    `json:"event_id"`
	EventType     string    `json:"event_type"`
	EventTenantID string    `json:"event_tenant_id,omitempty"`
	Number        int       `json:"number"`
	HTTPStatus    int       `json:"http_status,omitempty"`
	Code          Code      `json:"code,omitempty"`
	CreatedAt     time.Time `json:"created_at"`
}

// OperationalEventTypes lists the operational events with descriptions and example data.
func OperationalEventTypes() []EventType {
	const (
		attempt = `,"last_attempt":{"id":"dlv_01JG3K8Z5E7Q2M4X9T6B1C0VWD","event_id":"evt_01JG3K7R2A5N8P3Y6S9D4F1HXE",` +
			`"event_type":"order.paid","event_tenant_id":"acme","number":8,"created_at":"2026-01-15T09:30:00Z",`
		failure = attempt + `"http_status":503,"code":"` + string(Status5xx) + `"}`
	)
	entry := func(name, description, fields string) EventType {
		return EventType{Name: name, Description: description,
			Example: []byte(`{"webhook_id":"whk_01JG3K5M9C2V7R4T8W1N6B3QZA","tenant_id":"acme"` + fields + `}`)}
	}
	return append([]EventType{
		entry(TypeEndpointCreated, "An endpoint was created.", ""),
		entry(TypeEndpointUpdated, "An endpoint's settings changed, or it was enabled or disabled.", `,"changed":["event_types"]`),
		entry(TypeEndpointDeleted, "An endpoint was deleted.", ""),
		entry(TypeSecretRotated, "An endpoint's signing secret was replaced.", `,"previous_secret_expires_at":"2026-01-16T09:30:00Z"`),
		entry(TypeEndpointFailing, "Four attempts in a row failed at an endpoint.", `,"consecutive_failures":4,"failing_since":"2026-01-15T09:00:00Z"`+failure),
		entry(TypeEndpointRecovered, "A delivery to a failing endpoint succeeded.", attempt+`"http_status":200}`),
		entry(TypeDeliveryExhausted, "A delivery's last attempt failed, and it became a dead letter.", failure),
		entry(TypeEndpointDisabled, "An endpoint was disabled, by failures or by a change.", `,"disabled_reason":"gone"`),
	}, quotaEventTypes()...)
}
