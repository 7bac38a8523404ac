package service

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base32"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/oklog/ulid/v2"
	"golang.org/x/sync/singleflight"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/budget"
)

// permissions is every permission except the narrow ones, which admin includes, and operation.PermReveal.
var permissions = []string{surehook.PermEventsWrite, surehook.PermEventsPull, surehook.PermWebhooksManage, surehook.PermRead, surehook.PermAdmin}

const (
	maxKeyAge  = 5 * time.Second // how long a revoked key may go on elsewhere
	maxCached  = 4096
	maxKeyText = 512
)

// keyCache keeps looked-up keys for a few seconds.
type keyCache struct {
	store surehook.Store
	now   func() time.Time
	age   time.Duration
	once  singleflight.Group
	uses  keyUses

	mu      sync.RWMutex
	entries map[[32]byte]cachedKey
	round   int // goes up with each forgetting, so that no older look-up comes back
}

type cachedKey struct {
	key        *surehook.APIKey
	at         time.Time
	generation int64 // see surehook.Lease
}

func newKeyCache(store surehook.Store, now func() time.Time, log *slog.Logger) *keyCache {
	return &keyCache{store: store, now: now, age: maxKeyAge, entries: make(map[[32]byte]cachedKey),
		uses: keyUses{store: store, log: log, every: keyUseEvery}}
}

var errKey = surehook.Errorf(surehook.Unauthorized, "the API key is missing, unknown or revoked; send Authorization: Bearer KEY")

// find gives the key of a bearer token.
func (k *keyCache) find(ctx context.Context, token string) (*surehook.APIKey, error) {
	if token == "" || len(token) > maxKeyText {
		return nil, errKey
	}
	var text [maxKeyText]byte // converting a token of the usual length would allocate
	return k.findHash(ctx, sha256.Sum256(append(text[:0], token...)))
}

// findHash gives a key by its hash.
func (k *keyCache) findHash(ctx context.Context, sum [32]byte) (*surehook.APIKey, error) {
	k.mu.RLock()
	e, ok := k.entries[sum]
	k.mu.RUnlock()
	now := k.now()
	if ok && now.Sub(e.at) < k.age && e.generation == k.store.Lease().Generation {
		k.uses.saw(e.key.Key, now)
		return e.key, nil
	}
	return k.findUncached(ctx, sum, now)
}

// findUncached is separate from findHash because it moves sum to the heap.
func (k *keyCache) findUncached(ctx context.Context, sum [32]byte, now time.Time) (*surehook.APIKey, error) {
	flight := string(sum[:])
	if storage.IsUrgent(ctx) {
		flight += " urgent" // it must not wait for an ordinary lookup
	}
	found, err, _ := k.once.Do(flight, func() (any, error) {
		// One caller's end must not fail the others that wait for the same key.
		return k.load(budget.Exempt(context.WithoutCancel(ctx)), sum)
	})
	if err != nil {
		return nil, err
	}
	key := found.(*surehook.APIKey)
	k.uses.saw(key.Key, now)
	return key, nil
}

func (k *keyCache) load(ctx context.Context, sum [32]byte) (*surehook.APIKey, error) {
	k.mu.RLock()
	round := k.round
	k.mu.RUnlock()
	at := k.now()
	generation := k.store.Lease().Generation
	key, err := k.store.KeyByHash(ctx, sum[:])
	switch {
	case surehook.CodeOf(err) == surehook.NotFound && err != nil:
		return nil, errKey
	case err != nil:
		return nil, err
	case subtle.ConstantTimeCompare(key.Hash, sum[:]) != 1 || !key.RevokedAt.IsZero():
		return nil, errKey
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.round == round {
		if len(k.entries) >= maxCached {
			clear(k.entries)
		}
		k.entries[sum] = cachedKey{key: key, at: at, generation: generation}
	}
	return key, nil
}

// forget empties the cache, after a key was revoked.
func (k *keyCache) forget() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.round++
	clear(k.entries)
}

// Authenticate returns the principal of a bearer token.
func (s *Service) Authenticate(ctx context.Context, token, requestID string) (*Principal, error) {
	if s.opt.Operator != nil {
		if token == "" || !s.opt.Operator(token) {
			return nil, errOperator
		}
		return &Principal{Key: &surehook.APIKey{ID: "operator", Permissions: permissions}, RequestID: requestID, token: token}, nil
	}
	key, err := s.keys.find(ctx, token)
	if err != nil {
		return nil, err
	}
	return s.unlessSuspended(ctx, &Principal{Key: key, RequestID: requestID, token: token, tenants: s.e})
}

var errOperator = surehook.Errorf(surehook.Unauthorized, "the token is missing or wrong; send Authorization: Bearer TOKEN")

// newKeyText makes a key: 32 random bytes.
func newKeyText() string {
	var b [32]byte
	rand.Read(b[:])
	return "shk_" + strings.ToLower(base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(b[:]))
}

// newKey makes a platform key's row from its text.
func newKey(id, name, token string, perms []string, now time.Time) *surehook.APIKey {
	return &surehook.APIKey{ID: id, Name: name, Hash: hashToken(token), Hint: hint(token), Permissions: perms, CreatedAt: now}
}

func hint(token string) string {
	r := []rune(token)
	return string(r[max(len(r)-4, 0):])
}

const minKeyText = 16

// EnsureAdminKey makes the first admin key when the store has no keys yet: the
// given one, or a new one, which is shown this once. Later calls change nothing.
func EnsureAdminKey(ctx context.Context, e *engine.Engine, given string) (shown string, created bool, err error) {
	store := e.Store()
	keys, err := store.ListKeys(ctx, surehook.Page{Limit: 1})
	if err != nil || len(keys) > 0 {
		return "", false, err
	}
	token := given
	if given == "" {
		token = newKeyText()
		shown = token
	} else if err := checkKeyText(given); err != nil {
		return "", false, err
	}
	now := time.Now().UTC()
	if given == "" {
		if mine, err := first(ctx, store, now); err != nil || !mine {
			return "", false, err
		}
	}
	k := newKey(e.NewID("key"), "first admin key", token, slices.Clone(permissions), now)
	err = store.CreateKey(ctx, k, &surehook.AuditEntry{At: now, Actor: "system", Action: "key.create", Target: k.ID})
	switch {
	case surehook.CodeOf(err) == surehook.Conflict:
		return "", false, nil // another node, which was given the same, was first
	case err != nil:
		return "", false, err
	}
	return shown, true, nil
}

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

// firstSetting is who makes the first admin key: of nodes that start at once,
// one.
const firstSetting = "first_admin_key"

// first claims the making of the first admin key, for a minute: whoever claimed
// it before may have died on the way.
func first(ctx context.Context, store surehook.Settings, now time.Time) (bool, error) {
	mine := fmt.Sprintf("%d %s", now.Unix(), rand.Text())
	was, err := store.PutSetting(ctx, firstSetting, []byte(mine), false)
	if err != nil || string(was) == mine {
		return err == nil, err
	}
	var at int64
	if _, err := fmt.Sscan(string(was), &at); err == nil && now.Sub(time.Unix(at, 0)) < time.Minute {
		return false, nil
	}
	_, err = store.PutSetting(ctx, firstSetting, []byte(mine), true)
	return err == nil, err
}

func checkKeyText(token string) error {
	switch r := []rune(token); {
	case len(r) < minKeyText || len(token) > maxKeyText:
		return surehook.Errorf(surehook.InvalidRequest, "the admin key must be %d to %d characters long", minKeyText, maxKeyText)
	case strings.ContainsFunc(token, func(r rune) bool { return !unicode.IsPrint(r) }), strings.TrimSpace(token) != token:
		return surehook.Errorf(surehook.InvalidRequest, "the admin key must contain only printable characters, without leading or trailing spaces")
	}
	return nil
}
