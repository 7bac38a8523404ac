package apikeys

import (
	"context"
	"fmt"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/idempotency"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// KeyInput is a key to create.
type KeyInput struct {
	Name        string   `json:"name,omitempty" maxLength:"200" doc:"The display name."`
	TenantID    string   `json:"tenant_id,omitempty" maxLength:"200" doc:"Restricts the key to this tenant. One of tenant_id, partner_id and platform is required."`
	PartnerID   string   `json:"partner_id,omitempty" maxLength:"200" doc:"Restricts the key to this partner and its tenants."`
	Platform    bool     `json:"platform,omitempty" doc:"Whether the key acts for every tenant."`
	Permissions []string `json:"permissions" minItems:"1" maxItems:"50" doc:"Any of events:write, events:pull, webhooks:manage, webhooks:reveal, read and the custom permissions that event types require. A platform key can also have admin, portal:create and catalog:write."`
}

// KeyView describes a key, without its token.
type KeyView struct {
	ID          string              `json:"id" doc:"The object's ID."`
	Name        string              `json:"name" doc:"The display name."`
	Hint        string              `json:"hint" doc:"The key's last four characters."`
	TenantID    apitypes.NullString `json:"tenant_id" doc:"The tenant's ID."`
	PartnerID   apitypes.NullString `json:"partner_id" doc:"The partner's ID."`
	Permissions []string            `json:"permissions" doc:"The key's permissions."`
	CreatedAt   apitypes.Timestamp  `json:"created_at" doc:"When the object was created."`
	RevokedAt   apitypes.Timestamp  `json:"revoked_at" doc:"When the key was revoked, or null."`
	LastUsedAt  apitypes.Timestamp  `json:"last_used_at" doc:"When the key was last used, or null if never. Can lag by a minute."`
}

// KeyCreated is a new key.
type KeyCreated struct {
	KeyView
	Key string `json:"key" doc:"The API key. It will not be shown again."`

	Warnings []string `json:"warnings,omitempty" doc:"Probable mistakes in the request, such as a misspelled permission."`
}

func viewKey(k *storage.APIKey) KeyView {
	return KeyView{ID: k.ID, Name: k.Name, Hint: k.Hint, TenantID: apitypes.NullString(k.Tenant), PartnerID: apitypes.NullString(k.Partner), Permissions: access.ShownPermissions(k.Permissions), CreatedAt: apitypes.Timestamp(k.CreatedAt),
		RevokedAt: apitypes.Timestamp(k.RevokedAt), LastUsedAt: apitypes.Timestamp(k.LastUsedAt)}
}

// CreateKeyRequest is the input of CreateKey.
type CreateKeyRequest struct {
	apitypes.Idempotency
	Body KeyInput
}

// CreateKey creates an API key.
func (s *Service) CreateKey(ctx context.Context, c *access.Principal, in CreateKeyRequest) (*KeyCreated, error) {
	if err := s.gate.Begin(c, operation.CreateKey, &in); err != nil {
		return nil, err
	}
	b := &in.Body
	if err := checkKey(b); err != nil {
		return nil, err
	}
	return idempotency.Do(ctx, s.saved, c, "createKey", in.IdempotencyKey, in.Body, func() (*KeyCreated, error) { return s.makeKey(ctx, c, b) })
}

func checkKey(b *KeyInput) error {
	bound := b.TenantID != "" || b.PartnerID != ""
	restricted := slices.IndexFunc(b.Permissions, access.PlatformOnly)
	const name = "must be at most 200 printable ASCII characters without spaces"
	switch {
	case b.TenantID != "" && b.PartnerID != "":
		return surehook.Invalid("partner_id", "cannot be combined with tenant_id")
	case bound && restricted >= 0:
		return surehook.Invalid("permissions", "cannot include "+b.Permissions[restricted]+" for a tenant or partner key")
	case b.TenantID != "" && !access.ValidName(b.TenantID):
		return surehook.Invalid("tenant_id", name)
	case b.PartnerID != "" && !access.ValidName(b.PartnerID):
		return surehook.Invalid("partner_id", name)
	}
	for i, p := range b.Permissions {
		if err := access.CheckPermission(fmt.Sprintf("permissions[%d]", i), p); err != nil {
			return err
		}
	}
	return accept.Scope(b.TenantID, b.PartnerID, b.Platform, "let the key act for every tenant")
}

func (s *Service) makeKey(ctx context.Context, c *access.Principal, b *KeyInput) (*KeyCreated, error) {
	k, token, err := s.issuer.IssueKey(ctx, c, access.KeyGrant{Name: b.Name, Tenant: b.TenantID, Partner: b.PartnerID, Permissions: b.Permissions})
	if err != nil {
		return nil, err
	}
	view := viewKey(k)
	warnings := s.policy.PermissionWarnings(ctx, c, view.Permissions, access.KeyPermissions())
	return &KeyCreated{KeyView: view, Key: token, Warnings: warnings}, nil
}

// ListKeys lists API keys.
func (s *Service) ListKeys(ctx context.Context, c *access.Principal, in paging.Listing) (*paging.List[KeyView], error) {
	p, err := s.gate.BeginList(c, operation.ListKeys, &in, "keys")
	if err != nil {
		return nil, err
	}
	rows, err := s.store.ListKeys(ctx, p)
	if err != nil {
		return nil, err
	}
	return paging.NewList("keys", p, rows, func(k *storage.APIKey) int64 { return k.Key },
		func(k *storage.APIKey) (KeyView, bool) { return viewKey(k), true }), nil
}

// RevokeKey revokes an API key.
func (s *Service) RevokeKey(ctx context.Context, c *access.Principal, in apitypes.ByID) error {
	if err := s.gate.Begin(c, operation.RevokeKey, &in); err != nil {
		return err
	}
	err := s.store.RevokeKey(ctx, in.ID, c.Audit(s.now(), "key.revoke", in.ID, ""))
	s.auth.ForgetKeys()
	s.accessChanged(ctx, "")
	return err
}
