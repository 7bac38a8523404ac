package admin

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

var apiKeys = source[storage.APIKey]{what: "API key", from: `api_keys`, damaged: apiKeyDamaged, columns: func(k *storage.APIKey) columns {
	return columns{
		{"key", &k.Key}, {"id", &k.ID}, {"name", &k.Name}, {"hash", &k.Hash}, {"hint", &k.Hint},
		{"tenant", &k.Tenant}, {"partner", &k.Partner}, {"permissions", &k.Permissions},
		{"created_at", &k.CreatedAt}, {"revoked_at", &k.RevokedAt}, {"last_used_at", &k.LastUsedAt},
	}
}, checks: map[string]check{"revoked_at": isNumber}}

// apiKeyDamaged leaves the key without permissions, so that it can still be listed and revoked.
func apiKeyDamaged(k *storage.APIKey, _ string) string {
	k.Permissions = nil
	return k.ID
}

// CreateKey stores a new API key.
func (s Store) CreateKey(ctx context.Context, k *storage.APIKey, a *surehook.AuditEntry) error {
	return save(ctx, s.db, k, func(tx Tx, k *storage.APIKey) error {
		key, now, err := tx.NewKey()
		if err != nil {
			return err
		}
		k.Key = key
		if k.CreatedAt.IsZero() {
			k.CreatedAt = now
		}
		if err := apiKeys.columns(k).create(tx, `api_keys`, "this API key"); err != nil {
			return err
		}
		return Audit(tx, a)
	})
}

// KeyByHash finds an API key, even a revoked one.
func (s Store) KeyByHash(ctx context.Context, hash []byte) (*storage.APIKey, error) {
	return apiKeys.find(ctx, s.db, `WHERE hash = $1`, hash)
}

// ListKeys lists API keys, newest first.
func (s Store) ListKeys(ctx context.Context, p surehook.Page) ([]*storage.APIKey, error) {
	return apiKeys.page(ctx, s.db, Query{}, `key`, p)
}

// RevokeKey revokes an API key, unless it is the last admin key.
func (s Store) RevokeKey(ctx context.Context, id string, a *surehook.AuditEntry) error {
	return s.db.Write(ctx, func(tx Tx) error {
		// Without the lock, the last two admin keys could be revoked concurrently.
		if err := tx.Lock("api keys"); err != nil {
			return err
		}
		k, err := apiKeys.one(tx, `WHERE id = $1 FOR NO KEY UPDATE`, id)
		if err != nil || !k.RevokedAt.IsZero() {
			return err
		}
		if row.Admin(k) {
			others, err := apiKeys.all(tx, `WHERE revoked_at = 0 AND tenant = '' AND id <> $1`, id)
			if err != nil {
				return err
			}
			if !slices.ContainsFunc(others, row.Admin) {
				return row.ErrLastAdmin
			}
		}
		now, err := tx.Now()
		if err != nil {
			return err
		}
		if _, err := tx.Exec(`UPDATE surehook.api_keys SET revoked_at = $2 WHERE id = $1`, id, now); err != nil {
			return err
		}
		return Audit(tx, row.OfTenant(a, k.Tenant))
	})
}
