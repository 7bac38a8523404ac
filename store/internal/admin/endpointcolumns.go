package admin

import (
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/row"
)

// endpointColumns lists the columns of the endpoints table that an update writes.
// Inserts and reads use it too, so a new setting is added only here, in the
// migrations and in internal/move/tables.go.
func endpointColumns(e *surehook.Endpoint) columns {
	return columns{
		{"version", &e.Version},
		{"tenant", &e.Tenant},
		{"partner", &e.Partner},
		{"url", &e.URL},
		{"description", &e.Description},
		{"event_types", &e.EventTypes},
		{"subjects", &e.Subjects},
		{"identities", &e.Identities},
		{"profile", &e.Profile},
		{"envelope", (*string)(&e.Envelope)},
		{"signature", &e.Signature},
		{"headers", encoded(&e.Headers, row.Headers, row.ParseHeaders)},
		{"limits", encodedLimits(e)},
		{"ordered", &e.Ordered},
		{"urgency", &e.Urgency},
		{"filter_expr", &e.Filter},
		{"filter_changed_at", &e.FilterChangedAt},
		{"earlier_filters", asJSON(&e.EarlierFilters)},
		{"transform_expr", &e.Transform},
		{"request_transform_expr", &e.RequestTransform},
		{"success_statuses", encodedStatuses(e)},
		{"method", &e.Method},
		{"batch_max_events", &e.Batch.MaxEvents},
		{"batch_max_wait_ns", (*int64)(&e.Batch.MaxWait)},
		{"metadata", asJSON(&e.Metadata)},
		{"uid", &e.UID},
		{"enabled", &e.Enabled},
		{"disabled_reason", &e.DisabledReason},
		{"consecutive_failures", &e.Health.ConsecutiveFailures},
		{"expression_failures", &e.Health.ExpressionFailures},
		{"first_failure_at", &e.Health.FirstFailureAt},
		{"last_failure_at", &e.Health.LastFailureAt},
		{"last_success_at", &e.Health.LastSuccessAt},
		{"created_at", &e.CreatedAt},
		{"updated_at", &e.UpdatedAt},
	}
}

// secretColumns is the same for endpoint_secrets, whose row is deleted with the endpoint.
func secretColumns(e *surehook.Endpoint) columns {
	return columns{
		{"secret_enc", &e.Secrets.Current},
		{"prev_secret_enc", &e.Secrets.Previous},
		{"prev_until", &e.Secrets.PreviousUntil},
		{"readable", &e.Secrets.Readable},
		{"retired", asJSON(&e.RetiredSecrets)},
		{"credentials", asJSON(&e.Credentials)},
	}
}

// fixedEndpointColumns lists the columns that an update leaves alone.
func fixedEndpointColumns(e *surehook.Endpoint) columns {
	return columns{{"key", &e.Key}, {"id", &e.ID}, {"inbox", &e.Inbox}, {"deleted", &e.Deleted}, {"managed", &e.Managed},
		{"expired_deliveries", &e.Health.ExpiredDeliveries}, {"last_expired_at", &e.Health.LastExpiredAt}}
}

// encodedLimits must be scanned after the inbox column, which Pulled depends on.
func encodedLimits(e *surehook.Endpoint) Encoded {
	return Encoded{
		Encode: func() (string, error) { return row.EndpointLimits(e) },
		Decode: func(text string, null bool) error {
			if null {
				e.Limits = surehook.Limits{}
				e.Recovering = false
				return nil
			}
			return row.ParseEndpointLimits(text, e)
		},
	}
}

// customProfileMarker precedes the success statuses of an endpoint with a custom profile,
// in rows that releases 1.1 to 1.3 have written.
const customProfileMarker = "custom profile;"

func encodedStatuses(e *surehook.Endpoint) Encoded {
	plain := asJSON(&e.SuccessStatuses)
	return Encoded{
		Encode: plain.Encode,
		Decode: func(text string, null bool) error {
			return plain.Decode(strings.TrimPrefix(text, customProfileMarker), null)
		},
	}
}

// sentinelColumns lists the columns that an update of the sentinel's endpoint writes.
func sentinelColumns(n *surehook.Sentinel) columns {
	return columns{
		{"status", (*string)(&n.Status)}, {"ended", (*string)(&n.Ended)}, {"watch", &n.Watch},
		{"grouping", &n.Group}, {"label", &n.Label}, {"last_error", &n.LastError},
		{"clauses", encoded(&n.Match, row.Clauses, row.ParseClauses)},
	}
}

// fixedSentinelColumns lists the columns that such an update leaves alone.
func fixedSentinelColumns(n *surehook.Sentinel) columns {
	return columns{
		{"endpoint_key", &n.EndpointKey},
		{"until_kind", (*string)(&n.Until.Kind)}, {"until_at", &n.Until.At}, {"until_count", &n.Until.Count},
		{"provider", &n.Provider}, {"session", &n.Session}, {"principal", &n.Principal},
		{"events", &n.Events}, {"last_event_at", &n.LastEventAt}, {"created_at", &n.CreatedAt}, {"ended_at", &n.EndedAt},
		{"open_clauses", &n.OpenClauses},
	}
}
