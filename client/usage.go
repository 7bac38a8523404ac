package client

import (
	"context"
	"iter"
	"time"
)

// Usage is a tenant's usage on one day, or over the period of a ranking.
type Usage struct {
	TenantID   *string `json:"tenant_id"`     // nil for events without a tenant
	Day        string  `json:"day,omitempty"` // in UTC, as YYYY-MM-DD; empty in a ranking
	Events     int64   `json:"events"`
	Bytes      int64   `json:"bytes"` // of event data
	Deliveries int64   `json:"deliveries"`
	Attempts   int64   `json:"attempts"`

	// Report is nil if the item includes a day from before the server counted it.
	Report *DeliveryReport `json:"report,omitempty"`
	// QuotasReached lists the limits that the tenant has reached today, if the item includes
	// today. It is a pointer so that Usage stays comparable.
	QuotasReached *[]string `json:"quotas_reached,omitempty"`
}

// DeliveryReport counts the deliveries of some events by how they have ended so far.
type DeliveryReport struct {
	Succeeded             int64 `json:"succeeded"`
	SucceededFirstAttempt int64 `json:"succeeded_first_attempt"` // part of Succeeded
	Failed                int64 `json:"failed"`
	Expired               int64 `json:"expired"`
	Canceled              int64 `json:"canceled"`

	// The percentiles of the time from publishing to delivery are nil if nothing succeeded.
	P50MS *int64 `json:"p50_ms"`
	P95MS *int64 `json:"p95_ms"`
	P99MS *int64 `json:"p99_ms"`
}

// UsageFilter selects usage. Empty fields select all that the key may see.
type UsageFilter struct {
	TenantID, PartnerID string
	// Since and Until stand for the UTC days that contain them. The day of Until is excluded.
	Since, Until time.Time
	// RankBy is events, bytes, deliveries or attempts. If it is set, the result has one
	// item for each tenant, largest first.
	RankBy string
	Page
}

// Usage lists daily usage by day and tenant, or ranks tenants over a period.
func (c *Client) Usage(ctx context.Context, f UsageFilter) iter.Seq2[Usage, error] {
	q := window(f.Since, f.Until, 0)
	for name, value := range map[string]string{"tenant_id": f.TenantID, "partner_id": f.PartnerID, "sort": f.RankBy} {
		if value != "" {
			q.Set(name, value)
		}
	}
	return pages[Usage](ctx, c, "/v1/usage", q, f.Page)
}
