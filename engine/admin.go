package engine

import (
	"context"

	"github.com/surehook/surehook"
)

// MaxEventBytes bounds one event's data.
func (e *Engine) MaxEventBytes() int { return e.opt.MaxEventBytes }

// Endpoint gives an endpoint as the engine knows it now; nil for an unknown or
// deleted one. It must not be changed.
func (e *Engine) Endpoint(key int64) *surehook.Endpoint { return e.index.Endpoint(key) }

// PutTenant creates or replaces a tenant. Its events belong to its partner from now
// on; those that were accepted before stay where they were.
func (e *Engine) PutTenant(ctx context.Context, t *surehook.Tenant, action string, by Actor) error {
	return e.tenants.PutTenant(ctx, t, action, by)
}

// TenantPatch holds the fields of a tenant to change. A nil field keeps its value,
// and a pointer to the zero value clears it.
type TenantPatch struct {
	Name, Partner *string
	EventsDays    *int
	Metadata      *map[string]string
	ContactEmails *[]string
	TextBytes     *int
	Quota         *surehook.Quota // replaces all limits
	Suspended     *bool
}

// UpdateTenant atomically changes the given fields of a tenant. A tenant can be used
// before it has an entry, so a missing entry is created.
func (e *Engine) UpdateTenant(ctx context.Context, id string, p TenantPatch, by Actor) (*surehook.Tenant, error) {
	return e.tenants.UpdateTenant(ctx, id, p, by)
}

// DeleteTenant removes a tenant's entry and ends its portal sessions; its events and endpoints
// stay. It fails with Conflict for a suspended tenant that still has API keys or endpoints.
func (e *Engine) DeleteTenant(ctx context.Context, id string, by Actor) error {
	return e.tenants.DeleteTenant(ctx, id, by)
}

// Partner gives the partner that a tenant belongs to; "" for none.
func (e *Engine) Partner(tenant string) string { return e.index.Partner(tenant) }

// PartnerOf gives the partner whose endpoint this is, or whose tenant's; "" for
// none.
func (e *Engine) PartnerOf(ep *surehook.Endpoint) string { return e.index.PartnerOf(ep) }

// ReplayEvents queues given events for an endpoint again; at most
// MaxReplayEvents. path names the i-th event in an error. All that match the endpoint's
// filter are queued, or none.
func (e *Engine) ReplayEvents(ctx context.Context, id string, keys []int64, path func(i int) string, by Actor) (ReplayReceipt, error) {
	return e.replayer.ReplayEvents(ctx, id, keys, path, by)
}

// CheckReplay tells whether ReplayEvents would queue these events.
func (e *Engine) CheckReplay(ctx context.Context, id string, keys []int64, path func(i int) string) (*surehook.Endpoint, error) {
	return e.replayer.CheckReplay(ctx, id, keys, path)
}

// SealAnswer seals an answer that is kept for a repeat of its request; it may
// hold a secret. name says which request, and must be given again to open it.
func (e *Engine) SealAnswer(name string, plain []byte) ([]byte, error) {
	return e.keys.SealAnswer(name, plain)
}

// OpenAnswer is the inverse of SealAnswer.
func (e *Engine) OpenAnswer(name string, sealed []byte) ([]byte, error) {
	return e.keys.OpenAnswer(name, sealed)
}
