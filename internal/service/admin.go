package service

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/accept"
	"github.com/surehook/surehook/internal/core/svixid"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/validator"
)

// EventTypeInput describes an event type.
type EventTypeInput struct {
	Description string          `json:"description,omitempty" maxLength:"4000" doc:"A description for people to read."`
	Example     json.RawMessage `json:"example,omitempty" doc:"Example event data, as any JSON value."`
	Schema      json.RawMessage `json:"schema,omitempty" doc:"JSON Schema for the event data. Remote references are not supported."`
	Validate    bool            `json:"validate,omitempty" doc:"Whether to reject events whose data does not match the schema."`
	Requires    string          `json:"requires,omitempty" maxLength:"64" doc:"A custom permission, such as mail:read. An API key needs it to subscribe to, replay or pull this type, and to enable, redirect or widen a subscribed endpoint. Existing subscriptions are not affected."`
}

// EventTypeView is an entry of the catalogue.
type EventTypeView struct {
	Name string `json:"name" doc:"The event type's name."`
	EventTypeInput
	CreatedAt Timestamp `json:"created_at" doc:"When the object was created."`
	UpdatedAt Timestamp `json:"updated_at" doc:"When the object was last changed."`
}

func viewType(t *surehook.EventType) EventTypeView {
	return EventTypeView{Name: t.Name, EventTypeInput: EventTypeInput{Description: t.Description, Example: t.Example, Schema: t.Schema, Validate: t.Validate, Requires: t.Requires},
		CreatedAt: Timestamp(t.CreatedAt), UpdatedAt: Timestamp(t.UpdatedAt)}
}

// ByName names a thing by its name.
type ByName struct {
	Name string `path:"name" maxLength:"256" doc:"The event type's name. Encode a slash as %2F."`
}

// PutEventTypeRequest is the input of PutEventType.
type PutEventTypeRequest struct {
	ByName
	Body EventTypeInput
}

// PutEventType creates or replaces an event type.
func (s *Service) PutEventType(ctx context.Context, c *Principal, in PutEventTypeRequest) (*EventTypeView, error) {
	if err := s.begin(c, operation.PutEventType, &in); err != nil {
		return nil, err
	}
	b := &in.Body
	if !accept.ValidType(in.Name) {
		return nil, surehook.Invalid("name", accept.TypeRule)
	}
	if surehook.IsOperational(in.Name) {
		return nil, surehook.Invalid("name", "is reserved for operational events")
	}
	if b.Validate && len(b.Schema) == 0 {
		return nil, surehook.Invalid("validate", "requires a schema")
	}
	if b.Requires != "" && !permission(b.Requires) {
		return nil, surehook.Invalid("requires", badPermission)
	}
	if len(b.Schema) > 0 {
		compile := func(doc any) (*validator.Schema, error) { return validator.CompileNew(ctx, doc) }
		if _, err := compileSchema(b.Schema, compile); err != nil {
			return nil, surehook.Invalid("schema", "is not a valid JSON Schema: "+err.Error())
		}
	}
	now := s.now()
	t := &surehook.EventType{Name: in.Name, Description: b.Description, Example: b.Example, Schema: b.Schema, Validate: b.Validate, Requires: b.Requires, CreatedAt: now, UpdatedAt: now}
	if err := s.store.PutEventType(ctx, t, s.audit(c, "event_type.put", in.Name, "")); err != nil {
		return nil, err
	}
	s.types.forget()
	return s.eventType(ctx, c, in.Name)
}

// EventTypeList is the event catalog.
type EventTypeList struct {
	Items []EventTypeView `json:"items" doc:"The results."`
}

// ListEventTypes lists event types.
func (s *Service) ListEventTypes(ctx context.Context, c *Principal, in NoInput) (*EventTypeList, error) {
	if err := s.begin(c, operation.ListEventTypes, &in); err != nil {
		return nil, err
	}
	rows, err := s.visibleTypes(ctx, c)
	if err != nil {
		return nil, err
	}
	rows = slices.DeleteFunc(rows, func(t *surehook.EventType) bool { return c.tenant() != "" && attributesOf(t).Archived })
	out := &EventTypeList{}
	out.Items = make([]EventTypeView, len(rows))
	for i, t := range rows {
		out.Items[i] = viewType(t)
	}
	return out, nil
}

// GetEventType returns an event type.
func (s *Service) GetEventType(ctx context.Context, c *Principal, in ByName) (*EventTypeView, error) {
	if err := s.begin(c, operation.GetEventType, &in); err != nil {
		return nil, err
	}
	return s.eventType(ctx, c, in.Name)
}

func (s *Service) eventType(ctx context.Context, c *Principal, name string) (*EventTypeView, error) {
	rows, err := s.visibleTypes(ctx, c)
	if err != nil {
		return nil, err
	}
	t := findType(rows, name)
	if t == nil {
		return nil, surehook.Errorf(surehook.NotFound, "no such event type")
	}
	return new(viewType(t)), nil
}

// DeleteEventType deletes an event type.
func (s *Service) DeleteEventType(ctx context.Context, c *Principal, in ByName) error {
	if err := s.begin(c, operation.DeleteEventType, &in); err != nil {
		return err
	}
	if err := s.store.DeleteEventType(ctx, in.Name, s.audit(c, "event_type.delete", in.Name, "")); err != nil {
		return err
	}
	s.types.forget()
	return nil
}

// TenantInput names a tenant.
type TenantInput struct {
	Name       string `json:"name,omitempty" maxLength:"200" doc:"The display name."`
	PartnerID  string `json:"partner_id,omitempty" maxLength:"200" doc:"The partner's ID."`
	EventsDays int    `json:"events_days,omitempty" minimum:"0" maximum:"3650" doc:"Days to keep the tenant's events, attempts and dead letters. 0 uses the server's retention, which is 30 days by default."`

	Metadata Optional[map[string]string] `json:"metadata,omitempty" required:"false" doc:"Your own keys and values, up to 4 KiB in total. If omitted, the stored metadata is kept. Null removes it."`
}

// TenantView is a tenant.
type TenantView struct {
	ID         string     `json:"id" doc:"The object's ID."`
	Name       string     `json:"name" doc:"The display name."`
	PartnerID  NullString `json:"partner_id" doc:"The partner's ID."`
	EventsDays int        `json:"events_days" doc:"Retention in days. 0 means the server's default."`
	CreatedAt  Timestamp  `json:"created_at" doc:"When the object was created."`

	Metadata map[string]string `json:"metadata,omitempty" doc:"Your own keys and values."`
	UID      string            `json:"uid,omitempty" doc:"The alias that was set through the Svix API."`
}

func viewTenant(t *surehook.Tenant) TenantView {
	v := TenantView{ID: t.ID, UID: t.UID, Name: t.Name, PartnerID: NullString(t.Partner), EventsDays: t.EventsDays, CreatedAt: Timestamp(t.CreatedAt)}
	if t.Metadata != nil {
		v.Metadata = *t.Metadata
	}
	return v
}

// PutTenantRequest is the input of PutTenant.
type PutTenantRequest struct {
	ByID
	Body TenantInput
}

var tenantName = regexp.MustCompile(`^[\x21-\x7e]{1,200}$`)

// PutTenant creates or replaces a tenant.
func (s *Service) PutTenant(ctx context.Context, c *Principal, in PutTenantRequest) (*TenantView, error) {
	if err := s.begin(c, operation.PutTenant, &in); err != nil {
		return nil, err
	}
	if !accept.Segment(in.ID) {
		return nil, errPathID
	}
	id, err := c.tenantID(in.ID)
	if err != nil {
		return nil, err
	}
	t := &surehook.Tenant{ID: id, Name: in.Body.Name, Partner: in.Body.PartnerID, EventsDays: in.Body.EventsDays, CreatedAt: s.now(),
		Metadata: in.Body.Metadata.patch(map[string]string{})}
	if err := s.e.PutTenant(ctx, t, "tenant.put", c.actor()); err != nil {
		return nil, err
	}
	return s.tenant(ctx, c, id)
}

var errPathID = surehook.Invalid("id", "must be at most 200 printable ASCII characters without spaces, and cannot be . or ..")

// TenantPatch holds the fields of a tenant to change.
type TenantPatch struct {
	Name       Optional[string] `json:"name,omitempty" required:"false" maxLength:"200" doc:"The display name. Null or an empty string clears it."`
	PartnerID  Optional[string] `json:"partner_id,omitempty" required:"false" maxLength:"200" doc:"The tenant's partner. Null clears it. An empty string is rejected."`
	EventsDays Optional[int]    `json:"events_days,omitempty" required:"false" minimum:"0" maximum:"3650" doc:"Retention in days. Null or 0 restores the server's default."`

	Metadata Optional[map[string]string] `json:"metadata,omitempty" required:"false" doc:"Replaces all metadata. Null removes it."`
}

// UpdateTenantRequest is the input of UpdateTenant.
type UpdateTenantRequest struct {
	ByID
	Body TenantPatch
}

// UpdateTenant updates a tenant.
func (s *Service) UpdateTenant(ctx context.Context, c *Principal, in UpdateTenantRequest) (*TenantView, error) {
	if err := s.begin(c, operation.UpdateTenant, &in); err != nil {
		return nil, err
	}
	if !accept.Segment(in.ID) {
		return nil, errPathID
	}
	id, err := c.tenantID(in.ID)
	if err != nil {
		return nil, err
	}
	b := &in.Body
	t, err := s.e.UpdateTenant(ctx, id, engine.TenantPatch{Name: b.Name.patch(""), Partner: b.PartnerID.patch(""), EventsDays: b.EventsDays.patch(0),
		Metadata: b.Metadata.patch(map[string]string{})}, c.actor())
	if err != nil {
		return nil, err
	}
	return new(viewTenant(t)), nil
}

// ListTenants lists tenants.
func (s *Service) ListTenants(ctx context.Context, c *Principal, in Listing) (*List[TenantView], error) {
	p, err := s.beginList(c, operation.ListTenants, &in, "tenants")
	if err != nil {
		return nil, err
	}
	rows, err := s.store.ListTenants(ctx, c.partner(), p)
	if err != nil {
		return nil, err
	}
	return paged("tenants", p, rows, func(t *surehook.Tenant) int64 { return t.Key },
		func(t *surehook.Tenant) (TenantView, bool) { return viewTenant(t), true }), nil
}

// GetTenant returns a tenant.
func (s *Service) GetTenant(ctx context.Context, c *Principal, in ByID) (*TenantView, error) {
	if err := s.begin(c, operation.GetTenant, &in); err != nil {
		return nil, err
	}
	id, err := c.tenantID(in.ID)
	if err != nil {
		return nil, err
	}
	return s.tenant(ctx, c, id)
}

func (s *Service) tenant(ctx context.Context, c *Principal, id string) (*TenantView, error) {
	t, err := s.store.Tenant(ctx, id)
	if err == nil && c.partner() != "" && t.Partner != c.partner() {
		err = surehook.Errorf(surehook.NotFound, "no such tenant")
	}
	if err != nil {
		return nil, err
	}
	return new(viewTenant(t)), nil
}

// DeleteTenant deletes a tenant's entry. An application of the Svix API needs its entry,
// so only its partner and retention are cleared.
func (s *Service) DeleteTenant(ctx context.Context, c *Principal, in ByID) error {
	if err := s.begin(c, operation.DeleteTenant, &in); err != nil {
		return err
	}
	t, err := s.store.Tenant(ctx, in.ID)
	if surehook.CodeOf(err) == surehook.NotFound {
		t, err = s.tenantByUID(ctx, c, in.ID)
	}
	if err != nil {
		return err
	}
	if t.UID == "" && !svixid.Valid(svixid.App, t.ID) {
		return s.e.DeleteTenant(ctx, t.ID, c.actor())
	}
	_, err = s.e.UpdateTenant(ctx, t.ID, engine.TenantPatch{Partner: new(""), EventsDays: new(0)}, c.actor())
	return err
}

func (s *Service) tenantByUID(ctx context.Context, c *Principal, uid string) (*surehook.Tenant, error) {
	id, err := c.tenantID(uid)
	if err != nil {
		return nil, err
	}
	return s.store.Tenant(ctx, id)
}

// KeyInput is a key to make.
type KeyInput struct {
	Name        string   `json:"name,omitempty" maxLength:"200" doc:"The display name."`
	TenantID    string   `json:"tenant_id,omitempty" maxLength:"200" doc:"Restricts the key to this tenant."`
	PartnerID   string   `json:"partner_id,omitempty" maxLength:"200" doc:"Restricts the key to this partner and its tenants. Omit both tenant_id and partner_id to create a platform key."`
	Permissions []string `json:"permissions" minItems:"1" maxItems:"50" doc:"Any of events:write, events:pull, webhooks:manage, read, admin (platform keys only) and the custom permissions that event types require."`
}

// KeyView is a key as it is shown: never itself.
type KeyView struct {
	ID          string     `json:"id" doc:"The object's ID."`
	Name        string     `json:"name" doc:"The display name."`
	Hint        string     `json:"hint" doc:"The key's last four characters."`
	TenantID    NullString `json:"tenant_id" doc:"The tenant's ID."`
	PartnerID   NullString `json:"partner_id" doc:"The partner's ID."`
	Permissions []string   `json:"permissions" doc:"The key's permissions."`
	CreatedAt   Timestamp  `json:"created_at" doc:"When the object was created."`
	RevokedAt   Timestamp  `json:"revoked_at" doc:"When the key was revoked, or null."`
	LastUsedAt  Timestamp  `json:"last_used_at" doc:"When the key was last used, or null if never. Can lag by a minute."`
}

// KeyCreated is a new key.
type KeyCreated struct {
	KeyView
	Key string `json:"key" doc:"The API key. It will not be shown again."`
}

func viewKey(k *surehook.APIKey) KeyView {
	return KeyView{ID: k.ID, Name: k.Name, Hint: k.Hint, TenantID: NullString(k.Tenant), PartnerID: NullString(k.Partner), Permissions: k.Permissions, CreatedAt: Timestamp(k.CreatedAt),
		RevokedAt: Timestamp(k.RevokedAt), LastUsedAt: Timestamp(k.LastUsedAt)}
}

// CreateKeyRequest is the input of CreateKey.
type CreateKeyRequest struct {
	Idempotency
	Body KeyInput
}

// CreateKey creates an API key.
func (s *Service) CreateKey(ctx context.Context, c *Principal, in CreateKeyRequest) (*KeyCreated, error) {
	if err := s.begin(c, operation.CreateKey, &in); err != nil {
		return nil, err
	}
	b := &in.Body
	if err := checkKey(b); err != nil {
		return nil, err
	}
	return once(ctx, s, c, "createKey", in.IdempotencyKey, in.Body, func() (*KeyCreated, error) { return s.makeKey(ctx, c, b) })
}

const badPermission = "must be events:write, events:pull, webhooks:manage, read, admin or a custom permission with a colon, such as mail:read"

var (
	otherPermission = regexp.MustCompile(`^[a-z][a-z0-9_-]*(:[a-z0-9_.-]+)+$`)
	ourPermission   = regexp.MustCompile(`^(events|webhooks):`) // where a name that isn't known is a slip
)

// permission tells names that a permission can have.
func permission(name string) bool {
	return slices.Contains(permissions, name) || len(name) <= 64 && otherPermission.MatchString(name) && !ourPermission.MatchString(name)
}

func checkKey(b *KeyInput) error {
	bound := b.TenantID != "" || b.PartnerID != ""
	const name = "must be at most 200 printable ASCII characters without spaces"
	switch {
	case b.TenantID != "" && b.PartnerID != "":
		return surehook.Invalid("partner_id", "cannot be combined with tenant_id")
	case bound && slices.Contains(b.Permissions, surehook.PermAdmin):
		return surehook.Invalid("permissions", "cannot include admin for a tenant or partner key")
	case b.TenantID != "" && !tenantName.MatchString(b.TenantID):
		return surehook.Invalid("tenant_id", name)
	case b.PartnerID != "" && !tenantName.MatchString(b.PartnerID):
		return surehook.Invalid("partner_id", name)
	}
	if i := slices.IndexFunc(b.Permissions, func(p string) bool { return !permission(p) }); i >= 0 {
		return surehook.Invalid(fmt.Sprintf("permissions[%d]", i), badPermission)
	}
	return nil
}

func (s *Service) makeKey(ctx context.Context, c *Principal, b *KeyInput) (*KeyCreated, error) {
	tenant, err := c.tenantID(b.TenantID)
	if err != nil {
		return nil, err
	}
	token := newKeyText()
	k := newKey(s.e.NewID("key"), b.Name, token, slices.Compact(slices.Sorted(slices.Values(b.Permissions))), s.now())
	k.Tenant = tenant
	k.Partner = b.PartnerID
	a := s.audit(c, "key.create", k.ID, "")
	a.Tenant = k.Tenant
	if err := s.store.CreateKey(ctx, k, a); err != nil {
		return nil, err
	}
	return &KeyCreated{KeyView: viewKey(k), Key: token}, nil
}

// ListKeys lists API keys.
func (s *Service) ListKeys(ctx context.Context, c *Principal, in Listing) (*List[KeyView], error) {
	p, err := s.beginList(c, operation.ListKeys, &in, "keys")
	if err != nil {
		return nil, err
	}
	rows, err := s.store.ListKeys(ctx, p)
	if err != nil {
		return nil, err
	}
	return paged("keys", p, rows, func(k *surehook.APIKey) int64 { return k.Key },
		func(k *surehook.APIKey) (KeyView, bool) { return viewKey(k), true }), nil
}

// RevokeKey revokes an API key.
func (s *Service) RevokeKey(ctx context.Context, c *Principal, in ByID) error {
	if err := s.begin(c, operation.RevokeKey, &in); err != nil {
		return err
	}
	err := s.store.RevokeKey(ctx, in.ID, s.audit(c, "key.revoke", in.ID, ""))
	s.keys.forget()
	return err
}

// AuditView is one change.
type AuditView struct {
	At        Timestamp       `json:"at" doc:"When the change was made."`
	Actor     string          `json:"actor" doc:"The ID of the API key that made the change, or system."`
	ActorName NullString      `json:"actor_name" doc:"The API key's current name."`
	Action    string          `json:"action" doc:"The kind of change, such as webhook.create."`
	Target    string          `json:"target" doc:"The ID of the changed object."`
	TenantID  NullString      `json:"tenant_id" doc:"The tenant's ID."`
	RequestID NullString      `json:"request_id" doc:"The ID of the request that made the change."`
	Details   json.RawMessage `json:"details,omitempty" doc:"Additional information."`
}

// ListAuditRequest is the input of ListAudit.
type ListAuditRequest struct {
	Listing
	TenantID string `query:"tenant_id" doc:"Only results for this tenant."`
}

// ListAudit lists audit log entries.
func (s *Service) ListAudit(ctx context.Context, c *Principal, in ListAuditRequest) (*List[AuditView], error) {
	p, err := s.beginList(c, operation.ListAudit, &in, "audit")
	if err != nil {
		return nil, err
	}
	tenant, err := c.tenantID(in.TenantID)
	if err != nil {
		return nil, err
	}
	rows, err := s.store.ListAudit(ctx, tenant, p)
	if err != nil {
		return nil, err
	}
	return paged("audit", p, rows, func(a surehook.AuditEntry) int64 { return a.Key }, func(a surehook.AuditEntry) (AuditView, bool) {
		v := AuditView{At: Timestamp(a.At), Actor: a.Actor, ActorName: NullString(a.ActorName), Action: a.Action, Target: a.Target, TenantID: NullString(a.Tenant), RequestID: NullString(a.RequestID)}
		if a.Details != "" {
			v.Details = json.RawMessage(a.Details)
		}
		return v, true
	}), nil
}
