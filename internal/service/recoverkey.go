package service

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/surehook/surehook"
)

// IssueAdminKey adds a platform key with every permission directly to a store.
// The audit log records it with the actor "recover-admin-key".
func IssueAdminKey(ctx context.Context, store surehook.Keys) (id, token string, err error) {
	now := time.Now().UTC()
	unique, err := ulid.New(ulid.Timestamp(now), rand.Reader)
	if err != nil {
		return "", "", err
	}
	id, token = "key_"+unique.String(), newKeyText()
	key := newKey(id, "recovery admin key", token, slices.Clone(permissions), now)
	if err := store.CreateKey(ctx, key, &surehook.AuditEntry{At: now, Actor: "recover-admin-key", Action: "key.create", Target: id}); err != nil {
		return "", "", err
	}
	return id, token, nil
}
