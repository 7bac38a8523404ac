package client

import (
	"context"
	"net/http"
)

// Quota limits what is accepted for a tenant in one UTC day. A nil limit uses the server's
// default, and 0 means no limit.
type Quota struct {
	EventsPerDay     *int64 `json:"events_per_day,omitempty"`
	BytesPerDay      *int64 `json:"bytes_per_day,omitempty"` // of event data
	DeliveriesPerDay *int64 `json:"deliveries_per_day,omitempty"`
}

// OffboardedTenant counts what one call of OffboardTenant ended.
type OffboardedTenant struct {
	TenantID         string `json:"tenant_id"`
	KeysRevoked      int    `json:"keys_revoked"`
	SessionsEnded    int    `json:"sessions_ended"`    // portal links, portal sessions and app tokens
	EndpointsDeleted int    `json:"endpoints_deleted"` // including sentinels
}

// OffboardTenant suspends a tenant, revokes its API keys, ends its portal sessions and tokens,
// and deletes its endpoints. Its record, events and usage remain. It is safe to repeat.
func (c *Client) OffboardTenant(ctx context.Context, id string) (OffboardedTenant, error) {
	return send[OffboardedTenant](ctx, c, http.MethodPost, "/v1/tenants/"+seg(id)+"/offboard", nil)
}
