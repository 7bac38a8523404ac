package engine

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/endpoint"
	"github.com/surehook/surehook/internal/core/accept"
)

// MaxEventBytes bounds one event's data.
func (e *Engine) MaxEventBytes() int { return e.opt.MaxEventBytes }

// Endpoint gives an endpoint as the engine knows it now; nil for an unknown or
// deleted one. It must not be changed.
func (e *Engine) Endpoint(key int64) *surehook.Endpoint { return e.index.Endpoint(key) }

// PutTenant creates or replaces a tenant. Its events belong to its partner from now
// on; those that were accepted before stay where they were.
func (e *Engine) PutTenant(ctx context.Context, t *surehook.Tenant, action string, by Actor) error {
	if err := cmp.Or(checkEventsDays(t.EventsDays), checkTenantMetadata(t.Metadata), checkContacts(t.ContactEmails), checkTextBytes(t.TextBytes), t.Quota.Validate(),
		e.checkSuspension(t.Suspended)); err != nil {
		return err
	}
	if t.CreatedAt.IsZero() {
		t.CreatedAt = e.now()
	}
	e.tenancy.Lock()
	defer e.tenancy.Unlock()
	if err := e.config.WriteTenant(t.ID, func() (string, error) {
		return t.Partner, e.store.PutTenant(ctx, t, e.audit(by, action, t.ID, t.ID, tenantAuditDetails(t.Suspended, t.Quota)))
	}); err != nil {
		return err
	}
	e.retentionSet(t)
	e.config.Refresh() // matching by another partner is another configuration
	return nil
}

func checkContacts(addresses *[]string) error {
	if addresses == nil {
		return nil
	}
	return accept.ContactEmails(*addresses)
}

func checkEventsDays(days int) error {
	if days < 0 || days > surehook.MaxEventsDays {
		return surehook.Invalid("events_days", fmt.Sprintf("must be 1 to %d, or 0 for the default retention", surehook.MaxEventsDays))
	}
	return nil
}

func checkTenantMetadata(metadata *map[string]string) error {
	if metadata == nil {
		return nil
	}
	return endpoint.CheckMetadata(*metadata)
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

func (p TenantPatch) apply(t *surehook.Tenant) {
	set(&t.Name, p.Name)
	set(&t.Partner, p.Partner)
	set(&t.EventsDays, p.EventsDays)
	t.Metadata = cmp.Or(p.Metadata, t.Metadata)
	t.ContactEmails = cmp.Or(p.ContactEmails, t.ContactEmails)
	t.TextBytes = cmp.Or(p.TextBytes, t.TextBytes)
	t.Quota = cmp.Or(p.Quota, t.Quota)
	t.Suspended = cmp.Or(p.Suspended, t.Suspended)
}

// UpdateTenant atomically changes the given fields of a tenant. A tenant can be used
// before it has an entry, so a missing entry is created.
func (e *Engine) UpdateTenant(ctx context.Context, id string, p TenantPatch, by Actor) (*surehook.Tenant, error) {
	if id == "" {
		return nil, surehook.Invalid("id", "must not be empty")
	}
	if err := cmp.Or(checkTenantMetadata(p.Metadata), checkContacts(p.ContactEmails), checkTextBytes(p.TextBytes), p.Quota.Validate(), e.checkSuspension(p.Suspended)); err != nil {
		return nil, err
	}
	if p.EventsDays != nil {
		if err := checkEventsDays(*p.EventsDays); err != nil {
			return nil, err
		}
	}
	e.tenancy.Lock()
	defer e.tenancy.Unlock()
	var t *surehook.Tenant
	if err := e.config.WriteTenant(id, func() (_ string, err error) {
		if t, err = e.caps.Tenants.UpdateTenant(ctx, id, p.apply, e.audit(by, "tenant.put", id, id, tenantAuditDetails(p.Suspended, p.Quota))); err != nil {
			return "", err
		}
		return t.Partner, nil
	}); err != nil {
		return nil, err
	}
	e.retentionSet(t)
	e.config.Refresh()
	return t, nil
}

// DeleteTenant removes a tenant's entry and ends its portal sessions; its events and endpoints
// stay. It fails with Conflict for a suspended tenant that still has API keys or endpoints.
func (e *Engine) DeleteTenant(ctx context.Context, id string, by Actor) error {
	e.tenancy.Lock()
	defer e.tenancy.Unlock()
	if err := e.config.WriteTenant(id, func() (string, error) {
		return "", e.store.DeleteTenant(ctx, id, e.audit(by, "tenant.delete", id, id, ""))
	}); err != nil {
		return err
	}
	e.config.Refresh()
	return nil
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

// A remembered answer may be longer than a keyring seals in one piece.
const sealPiece = 32 << 10

// SealAnswer seals an answer that is kept for a repeat of its request; it may
// hold a secret. name says which request, and must be given again to open it.
func (e *Engine) SealAnswer(name string, plain []byte) ([]byte, error) {
	var out []string
	for i := 0; i == 0 || i*sealPiece < len(plain); i++ {
		piece := plain[i*sealPiece : min((i+1)*sealPiece, len(plain))]
		s, err := e.keys.Seal("idempotency", "answer", fmt.Sprintf("%s#%d", name, i), piece)
		if err != nil {
			return nil, err
		}
		out = append(out, s)
	}
	return []byte(strings.Join(out, "\n")), nil
}

// OpenAnswer is the inverse of SealAnswer.
func (e *Engine) OpenAnswer(name string, sealed []byte) ([]byte, error) {
	var out []byte
	for i, s := range strings.Split(string(sealed), "\n") {
		piece, err := e.keys.Open("idempotency", "answer", fmt.Sprintf("%s#%d", name, i), s)
		if err != nil {
			return nil, err
		}
		out = append(out, piece...)
	}
	return out, nil
}
