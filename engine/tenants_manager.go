package engine

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/configcache"
	"github.com/surehook/surehook/engine/internal/endpoint"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/storage"
)

// tenants changes tenants, applications and partners. Its exported methods are documented on Engine.
type tenants struct {
	store         tenantsStore
	config        *configcache.Cache
	names         *configcache.Names
	audit         auditFunc
	now           func() time.Time
	closeSessions func(ctx context.Context, tenant string, by Actor) error
	hasData       func(ctx context.Context, tenant string) (bool, error)
	deleteHistory func(ctx context.Context, tenant string) error
	wakeRetention func()
	prepareEnd    func(tenant string) (announce func()) // of its MCP subscriptions
}

type tenantsStore interface {
	storage.Applications
	storage.Partners
	storage.TenantAccess
	storage.Tenants
}

func (tn *tenants) PutTenant(ctx context.Context, t *surehook.Tenant, action string, by Actor) error {
	if err := cmp.Or(checkEventsDays(t.EventsDays), tn.check(t)); err != nil {
		return err
	}
	if t.CreatedAt.IsZero() {
		t.CreatedAt = tn.now()
	}
	if err := tn.config.WriteTenant(t.ID, func() (string, error) {
		return t.Partner, tn.store.PutTenant(ctx, t, tn.audit(by, action, t.ID, t.ID, tenantAuditDetails(t.Suspended, t.Quota)))
	}); err != nil {
		return err
	}
	tn.saved(t)
	return nil
}

func (tn *tenants) UpdateTenant(ctx context.Context, id string, p TenantPatch, by Actor) (*surehook.Tenant, error) {
	if id == "" {
		return nil, surehook.Invalid("id", "must not be empty")
	}
	var given surehook.Tenant
	p.apply(&given)
	if err := cmp.Or(tn.check(&given), checkEventsDays(given.EventsDays)); err != nil {
		return nil, err
	}
	var t *surehook.Tenant
	if err := tn.config.WriteTenant(id, func() (_ string, err error) {
		if t, err = tn.store.UpdateTenant(ctx, id, p.apply, tn.audit(by, "tenant.put", id, id, tenantAuditDetails(p.Suspended, p.Quota))); err != nil {
			return "", err
		}
		return t.Partner, nil
	}); err != nil {
		return nil, err
	}
	tn.saved(t)
	return t, nil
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

// saved applies a tenant's partner to routing, and its own retention period soon.
func (tn *tenants) saved(t *surehook.Tenant) {
	if t.EventsDays > 0 {
		tn.wakeRetention()
	}
	tn.config.Refresh()
}

func (tn *tenants) OffboardTenant(ctx context.Context, id string, by Actor) (OffboardReceipt, error) {
	tenant, err := tn.UpdateTenant(ctx, id, TenantPatch{Suspended: new(true)}, by)
	if err != nil {
		return OffboardReceipt{}, err
	}
	uid, err := tn.ownUID(ctx, tenant)
	if err != nil {
		return OffboardReceipt{}, err
	}
	announce := tn.prepareEnd(id)
	var receipt OffboardReceipt
	err = tn.config.Change(func() error {
		ended, err := tn.store.Offboard(ctx, id, uid, tn.audit(by, "tenant.offboard", id, id, ""))
		receipt = OffboardReceipt(ended)
		return err
	})
	if err != nil {
		return OffboardReceipt{}, err
	}
	announce()
	if err := tn.closeSessions(ctx, id, by); err != nil {
		return OffboardReceipt{}, fmt.Errorf("closing the tenant's pull sessions: %w", err)
	}
	return receipt, nil
}

// ownUID returns a tenant's uid if that name means the tenant, or "". A key that was
// created before the application can have the uid as its tenant.
func (tn *tenants) ownUID(ctx context.Context, t *surehook.Tenant) (string, error) {
	id, err := tn.names.TenantID(ctx, t.UID)
	if err != nil {
		return "", err
	}
	if id != t.ID {
		return "", nil
	}
	return t.UID, nil
}

func (tn *tenants) SaveApplication(ctx context.Context, id string, p ApplicationPatch, by Actor) (*surehook.Tenant, error) {
	ownUID := p.UID != nil && *p.UID == id
	if p.Create && !ownUID && !svixid.Valid(svixid.App, id) {
		return nil, surehook.Invalid("id", "must be app_ followed by 27 letters and digits")
	}
	if err := p.Check(); err != nil {
		return nil, err
	}
	t, err := tn.store.SaveApplication(ctx, id, p.Create, func(t *surehook.Tenant) {
		TenantPatch{Name: p.Name, Metadata: p.Metadata}.apply(t)
		set(&t.UID, p.UID)
		set(&t.ThrottleRate, p.ThrottleRate)
		set(&t.CreatedAt, p.CreatedAt)
	}, tn.audit(by, "tenant.put", id, id, ""))
	if p.Create {
		tn.names.Created(p.UID)
	} else {
		tn.names.Reset()
		tn.config.Refresh()
	}
	return t, err
}

func (tn *tenants) PutPartner(ctx context.Context, p *surehook.Partner, by Actor) error {
	if err := tn.store.PutPartner(ctx, p, false, tn.audit(by, "partner.put", p.ID, "", tenantAuditDetails(&p.Suspended, nil))); err != nil {
		return err
	}
	tn.config.Refresh()
	return nil
}

func (tn *tenants) NamePartner(ctx context.Context, p *surehook.Partner, by Actor) error {
	return tn.store.PutPartner(ctx, p, true, tn.audit(by, "partner.put", p.ID, "", ""))
}

func (tn *tenants) DeletePartner(ctx context.Context, id string, by Actor) error {
	if err := tn.store.DeletePartner(ctx, id, tn.audit(by, "partner.delete", id, "", "")); err != nil {
		return err
	}
	tn.config.Refresh()
	return nil
}

// check validates the optional fields of a tenant.
func (tn *tenants) check(t *surehook.Tenant) error {
	if err := checkTenantMetadata(t.Metadata); err != nil {
		return err
	}
	if t.ContactEmails != nil {
		if err := accept.ContactEmails(*t.ContactEmails); err != nil {
			return err
		}
	}
	if limit := t.TextBytes; limit != nil && (*limit < 0 || *limit > accept.MaxText) {
		return surehook.Invalid("text_bytes", fmt.Sprintf("must be 1 to %d, or 0 for the server's limit", accept.MaxText))
	}
	return t.Quota.Validate()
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

// tenantAuditDetails describes the status and quota that a change sets, for the audit log.
// An empty quota means that the tenant's own limits were removed.
func tenantAuditDetails(suspended *bool, quota *surehook.Quota) string {
	details := map[string]any{}
	if suspended != nil {
		details["status"] = statusName(*suspended)
	}
	if quota != nil {
		details["quota"] = quota
	}
	if len(details) == 0 {
		return ""
	}
	text, _ := json.Marshal(details) // it holds only strings and numbers
	return string(text)
}

func statusName(suspended bool) string {
	if suspended {
		return "suspended"
	}
	return "active"
}
