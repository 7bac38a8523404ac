package tenants

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
)

// TenantInput is a tenant to create or update.
type TenantInput struct {
	Name       *string `json:"name,omitempty" maxLength:"200" doc:"The display name. If omitted, the stored name is kept."`
	PartnerID  *string `json:"partner_id,omitempty" maxLength:"200" doc:"The partner's ID. If omitted, the stored partner is kept. An empty string removes it."`
	EventsDays *int    `json:"events_days,omitempty" minimum:"0" maximum:"3650" doc:"Days to keep the tenant's events, attempts and dead letters. If omitted, the stored period is kept. 0 uses the server's retention, which is 30 days by default."`

	Metadata apitypes.Optional[map[string]string] `json:"metadata,omitempty" required:"false" doc:"Your own keys and values, up to 4 KiB in total. If omitted, the stored metadata is kept. Null removes it."`

	ContactEmails apitypes.Optional[[]string] `json:"contact_emails,omitempty" required:"false" maxItems:"5" doc:"Up to five addresses that get email about failing endpoints. If omitted, the stored ones are kept. Null or an empty list removes them."`

	TextBytes *int `json:"text_bytes,omitempty" minimum:"0" maximum:"65536" doc:"The size in bytes to which the server's text-fields, and extracted_text at pylota endpoints, are truncated in the tenant's new events. If omitted, the stored limit is kept. 0 restores the server's limit."`

	Status string `json:"status,omitempty" enum:"active,suspended" doc:"While a tenant is suspended, its keys, tokens and portal sessions get 403, and its deliveries are held. Unchanged if omitted. A new tenant is active."`

	Quota apitypes.Optional[TenantQuota] `json:"quota,omitempty" required:"false" doc:"Changes the given daily limits, and keeps the others. Null restores the server's defaults."`
}

// TenantQuota limits what is accepted for a tenant in one UTC day.
type TenantQuota struct {
	EventsPerDay     *int64 `json:"events_per_day,omitempty" nullable:"true" minimum:"0" maximum:"1000000000000000" doc:"The most events in a UTC day. 0 means no limit. Null selects the server's default."`
	BytesPerDay      *int64 `json:"bytes_per_day,omitempty" nullable:"true" minimum:"0" maximum:"1000000000000000" doc:"The most bytes of event data in a UTC day. 0 means no limit. Null selects the server's default."`
	DeliveriesPerDay *int64 `json:"deliveries_per_day,omitempty" nullable:"true" minimum:"0" maximum:"1000000000000000" doc:"The most deliveries in a UTC day. 0 means no limit. Null selects the server's default."`
}

// patchQuota returns the quota to save: nil if it is absent, and an empty one for null.
func patchQuota(given apitypes.Optional[TenantQuota], stored *surehook.Quota) *surehook.Quota {
	if stored != nil {
		given.Value = given.Over(TenantQuota(*stored))
	}
	return (*surehook.Quota)(given.Patch(TenantQuota{}))
}

// TenantView is a tenant.
type TenantView struct {
	ID         string              `json:"id" doc:"The object's ID."`
	Name       string              `json:"name" doc:"The display name."`
	PartnerID  apitypes.NullString `json:"partner_id" doc:"The partner's ID."`
	EventsDays int                 `json:"events_days" doc:"Retention in days. 0 means the server's default."`
	CreatedAt  apitypes.Timestamp  `json:"created_at" doc:"When the object was created."`

	Metadata map[string]string `json:"metadata,omitempty" doc:"Your own keys and values."`
	UID      string            `json:"uid,omitempty" doc:"The alias that was set through the Svix API."`

	ContactEmails []string `json:"contact_emails,omitempty" doc:"The addresses that get email about failing endpoints."`

	TextBytes int `json:"text_bytes,omitempty" doc:"The size in bytes to which the server's text-fields, and extracted_text at pylota endpoints, are truncated. It is absent if the server's limit applies."`

	Status string       `json:"status" doc:"Either active or suspended."`
	Quota  *TenantQuota `json:"quota,omitempty" doc:"The tenant's own daily limits. It is absent if the server's defaults apply."`
}

// Contacts returns every address that gets email about the tenant, including those in its metadata.
func (t TenantView) Contacts() []string {
	return accept.Contacts(&surehook.Tenant{ContactEmails: &t.ContactEmails, Metadata: &t.Metadata})
}

func viewTenant(t *surehook.Tenant) TenantView {
	v := TenantView{ID: t.ID, UID: t.UID, Name: t.Name, PartnerID: apitypes.NullString(t.Partner), EventsDays: t.EventsDays, CreatedAt: apitypes.Timestamp(t.CreatedAt),
		Status: statusActive, Quota: (*TenantQuota)(t.Quota)}
	if t.IsSuspended() {
		v.Status = statusSuspended
	}
	apitypes.Assign(&v.Metadata, t.Metadata)
	apitypes.Assign(&v.ContactEmails, t.ContactEmails)
	apitypes.Assign(&v.TextBytes, t.TextBytes)
	return v
}

// PutTenantRequest is the input of PutTenant.
type PutTenantRequest struct {
	apitypes.ByID
	Body TenantInput
}

// PutTenant creates or updates a tenant.
func (s *Service) PutTenant(ctx context.Context, c *access.Principal, in PutTenantRequest) (*TenantView, error) {
	id, err := s.gate.BeginTenant(c, operation.PutTenant, &in, in.ID)
	if err != nil {
		return nil, err
	}
	stored, err := s.storedTenant(ctx, id)
	if err != nil {
		return nil, err
	}
	b := &in.Body
	return s.saveTenant(ctx, c, id, engine.TenantPatch{Name: b.Name, Partner: b.PartnerID, EventsDays: b.EventsDays,
		Metadata: b.Metadata.Patch(map[string]string{}), ContactEmails: b.ContactEmails.Patch([]string{}), TextBytes: b.TextBytes,
		Quota: patchQuota(b.Quota, stored.Quota), Suspended: patchSuspended(b.Status)})
}

// storedTenant returns a tenant's entry, or one without an ID if it has none.
func (s *Service) storedTenant(ctx context.Context, id string) (*surehook.Tenant, error) {
	t, err := s.store.Tenant(ctx, id)
	if surehook.CodeOf(err) == surehook.NotFound {
		return &surehook.Tenant{}, nil
	}
	return t, err
}

func (s *Service) saveTenant(ctx context.Context, c *access.Principal, id string, p engine.TenantPatch) (*TenantView, error) {
	t, err := s.e.UpdateTenant(ctx, id, p, c.Actor())
	if err != nil {
		return nil, err
	}
	s.accessChanged(ctx, id)
	return new(viewTenant(t)), nil
}

var errPathID = surehook.Invalid("id", "must be at most 200 printable ASCII characters without spaces, and cannot be . or ..")

// TenantPatch holds the fields of a tenant to change.
type TenantPatch struct {
	Name       apitypes.Optional[string] `json:"name,omitempty" required:"false" maxLength:"200" doc:"The display name. Null or an empty string clears it."`
	PartnerID  apitypes.Optional[string] `json:"partner_id,omitempty" required:"false" maxLength:"200" doc:"The tenant's partner. To remove it, name it in clear. An empty string is rejected."`
	EventsDays apitypes.Optional[int]    `json:"events_days,omitempty" required:"false" minimum:"0" maximum:"3650" doc:"Retention in days. 0 restores the server's default."`

	Metadata apitypes.Optional[map[string]string] `json:"metadata,omitempty" required:"false" doc:"Replaces all metadata. Null removes it."`

	ContactEmails apitypes.Optional[[]string] `json:"contact_emails,omitempty" required:"false" maxItems:"5" doc:"Replaces the addresses that get email about failing endpoints. Null or an empty list removes them."`

	TextBytes apitypes.Optional[int] `json:"text_bytes,omitempty" required:"false" minimum:"0" maximum:"65536" doc:"The size in bytes to which the server's text-fields, and extracted_text at pylota endpoints, are truncated in the tenant's new events. 0 restores the server's limit."`

	Status string `json:"status,omitempty" enum:"active,suspended" doc:"While a tenant is suspended, its keys, tokens and portal sessions get 403, and its deliveries are held. Unchanged if omitted. A new tenant is active."`

	Quota apitypes.Optional[TenantQuota] `json:"quota,omitempty" required:"false" doc:"Changes the given daily limits, and keeps the others. Null restores the server's defaults."`

	Clear []string `json:"clear,omitempty" maxItems:"100" doc:"The settings to remove: partner_id. Without its partner, a tenant is no longer suspended with that partner, and the partner gets none of its new events."`
}

// UpdateTenantRequest is the input of UpdateTenant.
type UpdateTenantRequest struct {
	apitypes.ByID
	Body   TenantPatch
	Create bool // fail if the tenant already has an entry
}

// UpdateTenant updates a tenant.
func (s *Service) UpdateTenant(ctx context.Context, c *access.Principal, in UpdateTenantRequest) (*TenantView, error) {
	id, err := s.gate.BeginTenant(c, operation.UpdateTenant, &in, in.ID)
	if err != nil {
		return nil, err
	}
	stored, err := s.storedTenant(ctx, id)
	if err != nil {
		return nil, err
	}
	const notNull = "must not be null; omit it to keep the tenant's value, or send 0 for the server's"
	b := &in.Body
	if err := apitypes.CheckClear(b.Clear, "partner_id"); err != nil {
		return nil, err
	}
	switch {
	case slices.Contains(b.Clear, "partner_id"):
		b.PartnerID.Clear()
	case b.PartnerID.Null && stored.Partner != "":
		return nil, surehook.Invalid("partner_id", `must not be null; omit it to keep the partner, or send "clear":["partner_id"] to remove it`)
	}
	switch {
	case in.Create && stored.ID != "":
		return nil, surehook.Invalid("id", "already exists; open that tenant to change it")
	case b.EventsDays.Null && stored.EventsDays != 0:
		return nil, surehook.Invalid("events_days", notNull)
	case b.TextBytes.Null && stored.TextBytes != nil && *stored.TextBytes != 0:
		return nil, surehook.Invalid("text_bytes", notNull)
	}
	return s.saveTenant(ctx, c, id, engine.TenantPatch{Name: b.Name.Patch(""), Partner: b.PartnerID.Patch(""), EventsDays: b.EventsDays.Pointer(),
		Metadata: b.Metadata.Patch(map[string]string{}), ContactEmails: b.ContactEmails.Patch([]string{}), TextBytes: b.TextBytes.Pointer(),
		Quota: patchQuota(b.Quota, stored.Quota), Suspended: patchSuspended(b.Status)})
}

// GetTenant returns a tenant.
func (s *Service) GetTenant(ctx context.Context, c *access.Principal, in apitypes.ByID) (*TenantView, error) {
	if err := s.gate.Begin(c, operation.GetTenant, &in); err != nil {
		return nil, err
	}
	id, err := c.TenantID(parse.TenantSegment(in.ID))
	if err != nil {
		return nil, err
	}
	return s.tenant(ctx, c, id)
}

func (s *Service) tenant(ctx context.Context, c *access.Principal, id string) (*TenantView, error) {
	t, err := s.store.Tenant(ctx, id)
	if err == nil && c.Partner() != "" && t.Partner != c.Partner() {
		err = surehook.Errorf(surehook.NotFound, "no such tenant")
	}
	if err != nil {
		return nil, err
	}
	return new(viewTenant(t)), nil
}

// DeleteTenant deletes a tenant that has been offboarded and erased.
func (s *Service) DeleteTenant(ctx context.Context, c *access.Principal, in apitypes.ByID) error {
	if err := s.gate.Begin(c, operation.DeleteTenant, &in); err != nil {
		return err
	}
	in.ID = parse.TenantSegment(in.ID)
	t, err := s.store.Tenant(ctx, in.ID)
	if surehook.CodeOf(err) == surehook.NotFound {
		t, err = s.tenantByUID(ctx, c, in.ID)
	}
	if surehook.CodeOf(err) == surehook.NotFound {
		return surehook.Errorf(surehook.NotFound, "no such tenant; if keys, endpoints or events have this ID, offboard it first (surehook tenants offboard)")
	}
	if err != nil {
		return err
	}
	if err := s.auth.RefuseRuleOfTenant(t); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx) // a long history may outlast the caller's patience
	if err := s.e.DeleteTenant(ctx, t.ID, c.Actor()); err != nil {
		return err
	}
	return s.issuer.EndPortalAccess(ctx, c, t.ID) // for its JWTs, which a refused deletion must not end
}

func (s *Service) tenantByUID(ctx context.Context, c *access.Principal, uid string) (*surehook.Tenant, error) {
	id, err := c.TenantID(uid)
	if err != nil {
		return nil, err
	}
	return s.store.Tenant(ctx, id)
}

// OffboardedTenant counts what one request to offboard a tenant ended.
type OffboardedTenant struct {
	TenantID         string `json:"tenant_id" doc:"The tenant's ID."`
	KeysRevoked      int    `json:"keys_revoked" doc:"The number of API keys that were revoked."`
	SessionsEnded    int    `json:"sessions_ended" doc:"The number of portal links, portal sessions and app tokens that were removed."`
	EndpointsDeleted int    `json:"endpoints_deleted" doc:"The number of endpoints and sentinels that were deleted."`
}

// OffboardTenant suspends a tenant, and ends all of its credentials and endpoints.
func (s *Service) OffboardTenant(ctx context.Context, c *access.Principal, in apitypes.ByID) (*OffboardedTenant, error) {
	id, err := s.gate.BeginTenant(c, operation.OffboardTenant, &in, in.ID)
	if err != nil {
		return nil, err
	}
	_, err = s.store.Tenant(ctx, id)
	if surehook.CodeOf(err) == surehook.NotFound {
		err = s.refuseDeletedUID(ctx, id)
	}
	if err != nil {
		return nil, err
	}
	ended, err := s.e.OffboardTenant(ctx, id, c.Actor())
	s.auth.ForgetKeys()
	if err != nil {
		return nil, err
	}
	if err := s.issuer.EndJWTs(ctx, id); err != nil {
		return nil, err
	}
	return &OffboardedTenant{TenantID: id, KeysRevoked: ended.Keys, SessionsEnded: ended.Sessions, EndpointsDeleted: ended.Endpoints}, nil
}

// refuseDeletedUID fails if a name was the uid of a deleted application.
func (s *Service) refuseDeletedUID(ctx context.Context, name string) error {
	id, err := s.store.Setting(ctx, storage.DeletedUIDSetting+name)
	if err != nil {
		return storage.IgnoreNotFound(err)
	}
	if _, err := s.store.Tenant(ctx, name); surehook.CodeOf(err) != surehook.NotFound {
		return err // nil if the name belongs to a new tenant
	}
	return surehook.Invalid("tenant_id", "was the uid of a deleted application; use its ID, "+string(id))
}

// The statuses of a tenant.
const (
	statusActive    = "active"
	statusSuspended = "suspended"
)

// patchSuspended returns the value to save for a status, or nil if none is given.
func patchSuspended(status string) *bool {
	if status == "" {
		return nil
	}
	return new(status == statusSuspended)
}
