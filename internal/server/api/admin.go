package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/accept"
	"github.com/surehook/surehook/internal/core/eventtype"
	"github.com/surehook/surehook/internal/core/validator"
)

func (s *server) admin() {
	admin, read := surehook.PermAdmin, surehook.PermRead
	const types, tenants, keys = "Event types", "Tenants", "API keys"
	route(s, op{method: "PUT", path: "/v1/event-types/{name}", id: "putEventType", tag: types, perm: admin, platform: true, summary: "Create or replace an event type",
		about: "Replaces the whole catalog entry and clears omitted fields. If `validate` is true, events that do not match the schema are rejected."}, s.putType)
	route(s, op{method: "GET", path: "/v1/event-types", id: "listEventTypes", tag: types, perm: read, summary: "List event types"}, s.listTypes)
	route(s, op{method: "GET", path: "/v1/event-types/{name}", id: "getEventType", tag: types, perm: read, summary: "Get an event type"}, s.getType)
	route(s, op{method: "DELETE", path: "/v1/event-types/{name}", id: "deleteEventType", tag: types, perm: admin, platform: true, status: http.StatusNoContent,
		summary: "Delete an event type"}, s.deleteType)
	route(s, op{method: "PUT", path: "/v1/tenants/{id}", id: "putTenant", tag: tenants, perm: admin, platform: true, summary: "Create or replace a tenant",
		about: "Replaces the whole tenant: an omitted name, partner or retention is cleared. Use PATCH to change single fields."}, s.putTenant)
	route(s, op{method: "PATCH", path: "/v1/tenants/{id}", id: "updateTenant", tag: tenants, perm: admin, platform: true, summary: "Update a tenant",
		about: "Changes only the given fields. Tenants can be used before they have an entry, so a missing entry is created."}, s.updateTenant)
	route(s, op{method: "GET", path: "/v1/tenants", id: "listTenants", tag: tenants, perm: read, platform: true, partner: true, summary: "List tenants", about: "Returns the tenants that have an entry. A partner key sees only its own tenants."}, s.listTenants)
	route(s, op{method: "GET", path: "/v1/tenants/{id}", id: "getTenant", tag: tenants, perm: read, platform: true, partner: true, summary: "Get a tenant"}, s.getTenant)
	route(s, op{method: "DELETE", path: "/v1/tenants/{id}", id: "deleteTenant", tag: tenants, perm: admin, platform: true, status: http.StatusNoContent,
		summary: "Delete a tenant's entry", about: "Removes the tenant's name, partner and retention setting. Its endpoints and events are kept."}, s.deleteTenant)
	route(s, op{method: "POST", path: "/v1/keys", id: "createKey", tag: keys, perm: admin, platform: true, status: http.StatusCreated, summary: "Create an API key",
		about: "Save the returned key. It will not be shown again."}, s.createKey)
	route(s, op{method: "GET", path: "/v1/keys", id: "listKeys", tag: keys, perm: admin, platform: true, summary: "List API keys"}, s.listKeys)
	route(s, op{method: "DELETE", path: "/v1/keys/{id}", id: "revokeKey", tag: keys, perm: admin, platform: true, status: http.StatusNoContent, summary: "Revoke an API key"}, s.revokeKey)
	route(s, op{method: "GET", path: "/v1/audit-log", id: "listAudit", tag: "Audit log", perm: admin, platform: true, summary: "List audit log entries",
		about: "Returns the newest first."}, s.listAudit)
}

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
	CreatedAt stamp `json:"created_at" doc:"When the object was created."`
	UpdatedAt stamp `json:"updated_at" doc:"When the object was last changed."`
}

func viewType(t *surehook.EventType) EventTypeView {
	return EventTypeView{Name: t.Name, EventTypeInput: EventTypeInput{Description: t.Description, Example: t.Example, Schema: t.Schema, Validate: t.Validate, Requires: t.Requires},
		CreatedAt: stamp(t.CreatedAt), UpdatedAt: stamp(t.UpdatedAt)}
}

// ByName names a thing by its name.
type ByName struct {
	Name string `path:"name" maxLength:"128" doc:"The event type's name. Encode a slash as %2F."`
}

type putTypeIn struct {
	ByName
	Body EventTypeInput
}

type typeOut struct{ Body EventTypeView }

func (s *server) putType(ctx context.Context, c *call, in *putTypeIn) (*typeOut, error) {
	b := &in.Body
	if !eventtype.Valid(in.Name) {
		return nil, surehook.Invalid("name", eventtype.Rule)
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
	return s.getType(ctx, c, &in.ByName)
}

type typesOut struct {
	Body struct {
		Items []EventTypeView `json:"items" doc:"The results."`
	}
}

func (s *server) listTypes(ctx context.Context, _ *call, _ *none) (*typesOut, error) {
	rows, err := s.store.EventTypes(ctx)
	if err != nil {
		return nil, err
	}
	out := &typesOut{}
	out.Body.Items = make([]EventTypeView, len(rows))
	for i, t := range rows {
		out.Body.Items[i] = viewType(t)
	}
	return out, nil
}

func (s *server) getType(ctx context.Context, _ *call, in *ByName) (*typeOut, error) {
	rows, err := s.store.EventTypes(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(rows, func(t *surehook.EventType) bool { return t.Name == in.Name })
	if i < 0 {
		return nil, surehook.Errorf(surehook.NotFound, "no such event type")
	}
	return &typeOut{viewType(rows[i])}, nil
}

func (s *server) deleteType(ctx context.Context, c *call, in *ByName) (*none, error) {
	if err := s.store.DeleteEventType(ctx, in.Name, s.audit(c, "event_type.delete", in.Name, "")); err != nil {
		return nil, err
	}
	s.types.forget()
	return nil, nil
}

// TenantInput names a tenant.
type TenantInput struct {
	Name       string `json:"name,omitempty" maxLength:"200" doc:"The display name."`
	PartnerID  string `json:"partner_id,omitempty" maxLength:"200" doc:"The partner's ID."`
	EventsDays int    `json:"events_days,omitempty" minimum:"0" maximum:"3650" doc:"Days to keep the tenant's events, attempts and dead letters. 0 uses the server's retention, which is 30 days by default."`
}

// TenantView is a tenant.
type TenantView struct {
	ID         string `json:"id" doc:"The object's ID."`
	Name       string `json:"name" doc:"The display name."`
	PartnerID  text   `json:"partner_id" doc:"The partner's ID."`
	EventsDays int    `json:"events_days" doc:"Retention in days. 0 means the server's default."`
	CreatedAt  stamp  `json:"created_at" doc:"When the object was created."`
}

func viewTenant(t *surehook.Tenant) TenantView {
	return TenantView{ID: t.ID, Name: t.Name, PartnerID: text(t.Partner), EventsDays: t.EventsDays, CreatedAt: stamp(t.CreatedAt)}
}

type tenantIn struct {
	ByID
	Body TenantInput
}

type tenantOut struct{ Body TenantView }

var tenantName = regexp.MustCompile(`^[\x21-\x7e]{1,200}$`)

func (s *server) putTenant(ctx context.Context, c *call, in *tenantIn) (*tenantOut, error) {
	if !accept.Segment(in.ID) {
		return nil, errPathID
	}
	t := &surehook.Tenant{ID: in.ID, Name: in.Body.Name, Partner: in.Body.PartnerID, EventsDays: in.Body.EventsDays, CreatedAt: s.now()}
	if err := s.e.PutTenant(ctx, t, "tenant.put", c.actor()); err != nil {
		return nil, err
	}
	return s.getTenant(ctx, c, &in.ByID)
}

var errPathID = surehook.Invalid("id", "must be at most 200 printable ASCII characters without spaces, and cannot be . or ..")

// TenantPatch holds the fields of a tenant to change.
type TenantPatch struct {
	Name       opt[string] `json:"name,omitempty" required:"false" maxLength:"200" doc:"The display name. Null or an empty string clears it."`
	PartnerID  opt[string] `json:"partner_id,omitempty" required:"false" maxLength:"200" doc:"The tenant's partner. Null clears it. An empty string is rejected."`
	EventsDays opt[int]    `json:"events_days,omitempty" required:"false" minimum:"0" maximum:"3650" doc:"Retention in days. Null or 0 restores the server's default."`
}

type updateTenantIn struct {
	ByID
	Body TenantPatch
}

func (s *server) updateTenant(ctx context.Context, c *call, in *updateTenantIn) (*tenantOut, error) {
	if !accept.Segment(in.ID) {
		return nil, errPathID
	}
	b := &in.Body
	t, err := s.e.UpdateTenant(ctx, in.ID, engine.TenantPatch{Name: b.Name.patch(""), Partner: b.PartnerID.patch(""), EventsDays: b.EventsDays.patch(0)}, c.actor())
	if err != nil {
		return nil, err
	}
	return &tenantOut{viewTenant(t)}, nil
}

func (s *server) listTenants(ctx context.Context, c *call, in *Listing) (*listOut[TenantView], error) {
	p, err := in.page("tenants")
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

func (s *server) getTenant(ctx context.Context, c *call, in *ByID) (*tenantOut, error) {
	t, err := s.store.Tenant(ctx, in.ID)
	if err == nil && c.partner() != "" && t.Partner != c.partner() {
		err = surehook.Errorf(surehook.NotFound, "no such tenant")
	}
	if err != nil {
		return nil, err
	}
	return &tenantOut{viewTenant(t)}, nil
}

func (s *server) deleteTenant(ctx context.Context, c *call, in *ByID) (*none, error) {
	return nil, s.e.DeleteTenant(ctx, in.ID, c.actor())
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
	ID          string   `json:"id" doc:"The object's ID."`
	Name        string   `json:"name" doc:"The display name."`
	Hint        string   `json:"hint" doc:"The key's last four characters."`
	TenantID    text     `json:"tenant_id" doc:"The tenant's ID."`
	PartnerID   text     `json:"partner_id" doc:"The partner's ID."`
	Permissions []string `json:"permissions" doc:"The key's permissions."`
	CreatedAt   stamp    `json:"created_at" doc:"When the object was created."`
	RevokedAt   stamp    `json:"revoked_at" doc:"When the key was revoked, or null."`
	LastUsedAt  stamp    `json:"last_used_at" doc:"When the key was last used, or null if never. Can lag by a minute."`
}

// KeyCreated is a new key.
type KeyCreated struct {
	KeyView
	Key string `json:"key" doc:"The API key. It will not be shown again."`
}

func viewKey(k *surehook.APIKey) KeyView {
	return KeyView{ID: k.ID, Name: k.Name, Hint: k.Hint, TenantID: text(k.Tenant), PartnerID: text(k.Partner), Permissions: k.Permissions, CreatedAt: stamp(k.CreatedAt),
		RevokedAt: stamp(k.RevokedAt), LastUsedAt: stamp(k.LastUsedAt)}
}

type keyIn struct {
	Once
	Body KeyInput
}

type keyOut struct{ Body KeyCreated }

func (s *server) createKey(ctx context.Context, c *call, in *keyIn) (*keyOut, error) {
	b := &in.Body
	if err := checkKey(b); err != nil {
		return nil, err
	}
	return once(ctx, s, c, "createKey", in.IdempotencyKey, in.Body, func() (*keyOut, error) { return s.makeKey(ctx, c, b) })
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

func (s *server) makeKey(ctx context.Context, c *call, b *KeyInput) (*keyOut, error) {
	token := newKeyText()
	k := newKey(s.e.NewID("key"), b.Name, token, slices.Compact(slices.Sorted(slices.Values(b.Permissions))), s.now())
	k.Tenant, k.Partner = b.TenantID, b.PartnerID
	a := s.audit(c, "key.create", k.ID, "")
	a.Tenant = k.Tenant
	if err := s.store.CreateKey(ctx, k, a); err != nil {
		return nil, err
	}
	return &keyOut{KeyCreated{KeyView: viewKey(k), Key: token}}, nil
}

func (s *server) listKeys(ctx context.Context, _ *call, in *Listing) (*listOut[KeyView], error) {
	p, err := in.page("keys")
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

func (s *server) revokeKey(ctx context.Context, c *call, in *ByID) (*none, error) {
	err := s.store.RevokeKey(ctx, in.ID, s.audit(c, "key.revoke", in.ID, ""))
	s.keys.forget()
	return nil, err
}

// AuditView is one change.
type AuditView struct {
	At        stamp           `json:"at" doc:"When the change was made."`
	Actor     string          `json:"actor" doc:"The ID of the API key that made the change, or system."`
	ActorName text            `json:"actor_name" doc:"The API key's current name."`
	Action    string          `json:"action" doc:"The kind of change, such as webhook.create."`
	Target    string          `json:"target" doc:"The ID of the changed object."`
	TenantID  text            `json:"tenant_id" doc:"The tenant's ID."`
	RequestID text            `json:"request_id" doc:"The ID of the request that made the change."`
	Details   json.RawMessage `json:"details,omitempty" doc:"Additional information."`
}

type auditIn struct {
	Listing
	TenantID string `query:"tenant_id" doc:"Only results for this tenant."`
}

func (s *server) listAudit(ctx context.Context, _ *call, in *auditIn) (*listOut[AuditView], error) {
	p, err := in.page("audit")
	if err != nil {
		return nil, err
	}
	rows, err := s.store.ListAudit(ctx, in.TenantID, p)
	if err != nil {
		return nil, err
	}
	return paged("audit", p, rows, func(a surehook.AuditEntry) int64 { return a.Key }, func(a surehook.AuditEntry) (AuditView, bool) {
		v := AuditView{At: stamp(a.At), Actor: a.Actor, ActorName: text(a.ActorName), Action: a.Action, Target: a.Target, TenantID: text(a.Tenant), RequestID: text(a.RequestID)}
		if a.Details != "" {
			v.Details = json.RawMessage(a.Details)
		}
		return v, true
	}), nil
}
