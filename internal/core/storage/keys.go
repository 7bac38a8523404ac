package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// Keys stores API keys.
type Keys interface {
	CreateKey(ctx context.Context, k *APIKey, a *surehook.AuditEntry) error
	// KeyByHash also returns a revoked key.
	KeyByHash(ctx context.Context, hash []byte) (*APIKey, error)
	ListKeys(ctx context.Context, p surehook.Page) ([]*APIKey, error)
	// RevokeKey fails with Conflict for the last valid platform key that has surehook.PermAdmin,
	// because that would lock everyone out. It sets the audit entry's tenant to the key's.
	RevokeKey(ctx context.Context, id string, a *surehook.AuditEntry) error
	// RecordKeyUse advances the LastUsedAt of keys, by Key, in one transaction. It skips unknown keys.
	RecordKeyUse(ctx context.Context, used map[int64]time.Time) error
}

// APIKey is a credential of the REST API. Only a hash of its secret is stored.
type APIKey struct {
	Key         int64
	ID          string // key_…
	Name        string
	Hash        []byte // SHA-256 of the secret
	Hint        string // the secret's last four characters
	Tenant      string // if set, the key is limited to this tenant
	Partner     string // without Tenant, it limits the key to this partner and its tenants
	Permissions []string
	CreatedAt   time.Time
	RevokedAt   time.Time
	LastUsedAt  time.Time
}
