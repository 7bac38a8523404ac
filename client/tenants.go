package client

import (
	"context"
	"maps"
	"net/http"
)

// Quota limits what is accepted for a tenant in one UTC day. 0 means no limit. A tenant
// with a nil limit has the server's default.
type Quota struct {
	EventsPerDay     *int64 `json:"events_per_day,omitempty"`
	BytesPerDay      *int64 `json:"bytes_per_day,omitempty"` // of event data
	DeliveriesPerDay *int64 `json:"deliveries_per_day,omitempty"`
}

// quotaChanges returns the members of an update's quota. Null selects the server's default.
func quotaChanges(q *Quota, defaults []string) map[string]*int64 {
	changes := map[string]*int64{}
	if q != nil {
		changes = map[string]*int64{"events_per_day": q.EventsPerDay, "bytes_per_day": q.BytesPerDay, "deliveries_per_day": q.DeliveriesPerDay}
		maps.DeleteFunc(changes, func(_ string, limit *int64) bool { return limit == nil })
	}
	for _, name := range defaults {
		changes[name] = nil
	}
	return changes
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
