package engine

import (
	"context"
)

// OffboardReceipt counts what one call of OffboardTenant ended.
type OffboardReceipt struct {
	Keys      int // API keys
	Sessions  int // portal links, portal sessions and app tokens
	Endpoints int // including sentinels
}

// OffboardTenant suspends a tenant, revokes its API keys, ends its portal links, sessions and
// app tokens, and deletes its endpoints with their pending deliveries. Its record, events
// and usage remain. After an error, call it again.
//
// The suspension comes first and stays, because it also stops the credentials that the
// store cannot revoke, such as a login rule, and any request that is already running.
func (e *Engine) OffboardTenant(ctx context.Context, id string, by Actor) (OffboardReceipt, error) {
	return e.tenants.OffboardTenant(ctx, id, by)
}
