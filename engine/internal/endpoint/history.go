package endpoint

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/signing"
)

// The audit actions that only take signing secrets away.
const (
	ActionRotate = "webhook.rotate_secret"
	ActionRevoke = "webhook.revoke_previous_secret"
)

const historyPage = 1000

// StoreKey loads the store's random key on first use, because endpoints can be managed before
// the engine starts. The key outlasts changes of the master key.
type StoreKey struct {
	Store   storage.Settings
	Keys    *seal.Keyring
	KeyLost bool // see engine.Options

	key atomic.Pointer[[]byte]
}

// Get may query the store, so it must not run in a transaction.
func (k *StoreKey) Get(ctx context.Context) ([]byte, error) {
	if k.key.Load() == nil {
		key, err := k.Keys.Setting(ctx, k.Store, seal.EventIDKey, k.KeyLost)
		if err != nil {
			return nil, fmt.Errorf("loading the store's key: %w", err)
		}
		k.key.Store(&key)
	}
	return *k.key.Load(), nil
}

// History recognizes the signing secrets that an endpoint once had. The audit entry of the
// change that replaces a secret keeps a keyed hash of it, from which it cannot be recovered.
type History struct {
	Store historyStore
	Keys  *seal.Keyring
	Key   *StoreKey
}

type historyStore interface {
	storage.AuditLog
	storage.Endpoints
}

// recorder completes the audit entry of a change.
type recorder func(was, is *surehook.Endpoint, a *surehook.AuditEntry)

// recorder loads the key ahead of a transaction.
func (h *History) recorder(ctx context.Context) (recorder, error) {
	key, err := h.Key.Get(ctx)
	if errors.Is(err, seal.ErrOtherKey) { // the old secrets cannot be decrypted either
		return func(_, _ *surehook.Endpoint, _ *surehook.AuditEntry) {}, nil
	}
	return func(was, is *surehook.Endpoint, a *surehook.AuditEntry) {
		var fingerprints []string
		for _, secret := range h.replaced(was, is) {
			fingerprints = append(fingerprints, fingerprint(key, was.ID, secret))
		}
		if len(fingerprints) > 0 || a.Action == ActionRotate || a.Action == ActionRevoke {
			a.Details = credential.WithReplaced(a.Details, fingerprints)
		}
	}, err
}

func fingerprint(key []byte, id string, secret []byte) string {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("replaced secret\x00" + id + "\x00"))
	mac.Write(secret)
	return hex.EncodeToString(mac.Sum(nil)[:16])
}

// open returns nil for a secret that is absent or cannot be decrypted.
func (h *History) open(ep *surehook.Endpoint, column, sealed string) []byte {
	secret, err := h.Keys.Open(seal.SecretTable, column, ep.ID, sealed)
	if err != nil {
		return nil
	}
	return secret
}

// overlapping returns the replaced secrets that an endpoint still stores.
func (h *History) overlapping(ep *surehook.Endpoint) [][]byte {
	secrets := [][]byte{h.open(ep, seal.PreviousColumn, ep.Secrets.Previous)}
	for _, retired := range ep.RetiredSecrets {
		secrets = append(secrets, h.open(ep, seal.PreviousColumn, retired.Sealed))
	}
	return secrets
}

func sealedSecondary(ep *surehook.Endpoint) string {
	if ep.Credentials.SecondarySignature == nil {
		return ""
	}
	return ep.Credentials.SecondarySignature.Secret
}

// replaced includes the overlapping secrets, which a release without this record may have left.
func (h *History) replaced(was, is *surehook.Endpoint) (secrets [][]byte) {
	if was.Secrets != is.Secrets {
		current := h.open(is, seal.CurrentColumn, is.Secrets.Current)
		secrets = append(h.overlapping(was), h.open(was, seal.CurrentColumn, was.Secrets.Current))
		secrets = slices.DeleteFunc(secrets, func(secret []byte) bool { return bytes.Equal(secret, current) })
	}
	if sealedSecondary(was) != sealedSecondary(is) {
		secrets = append(secrets, h.open(was, credential.SignatureSecret, sealedSecondary(was)))
	}
	return slices.DeleteFunc(secrets, func(secret []byte) bool { return len(secret) == 0 })
}

// spellings returns the keys that a secret's text stands for under any profile.
func spellings(text string) [][]byte {
	keys := [][]byte{[]byte(text)}
	if key, err := signing.ParsePrivateKey(text); err == nil {
		return append(keys, key.Bytes())
	}
	encoded := strings.TrimRight(strings.TrimPrefix(strings.TrimSpace(text), "whsec_"), "=")
	if key, err := base64.RawStdEncoding.DecodeString(encoded); err == nil && len(key) > 0 {
		keys = append(keys, key, []byte("whsec_"+base64.StdEncoding.EncodeToString(key)))
	}
	return keys
}

// Had reports whether a secret is one that an endpoint's own or secondary signature once used.
// unknown is true if it may be, because the latest rotation revoked a secret without a record.
func (h *History) Had(ctx context.Context, ep *surehook.Endpoint, secret string) (had, unknown bool, err error) {
	key, err := h.Key.Get(ctx)
	if err != nil {
		return false, false, err
	}
	wanted := map[string]bool{}
	for _, spelling := range spellings(secret) {
		wanted[fingerprint(key, ep.ID, spelling)] = true
	}
	if slices.ContainsFunc(h.overlapping(ep), func(old []byte) bool { return wanted[fingerprint(key, ep.ID, old)] }) {
		return true, false, nil
	}
	rotated := false
	for page := (surehook.Page{Limit: historyPage}); ; {
		entries, err := h.Store.AuditOf(ctx, ep.ID, page)
		if err != nil {
			return false, false, err
		}
		for _, entry := range entries {
			page.Cursor = entry.Key
			fingerprints, recorded := credential.Replaced(entry.Details)
			if slices.ContainsFunc(fingerprints, func(f string) bool { return wanted[f] }) {
				return true, false, nil
			}
			if !rotated && (entry.Action == ActionRotate || entry.Action == ActionRevoke) {
				rotated = true
				unknown = !recorded && !hasOverlap(entry.Details)
			}
		}
		if len(entries) < page.Limit {
			return false, unknown, nil
		}
	}
}

func hasOverlap(details string) bool {
	var rotation struct {
		Hours float64 `json:"overlap_hours"`
	}
	return json.Unmarshal([]byte(details), &rotation) == nil && rotation.Hours > 0
}
