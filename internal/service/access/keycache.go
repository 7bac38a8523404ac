package access

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/budget"
)

const (
	maxKeyAge  = 5 * time.Second // how long a revoked key may go on elsewhere
	maxCached  = 4096
	maxKeyText = 512
)

// keyCache keeps looked-up keys for a few seconds.
type keyCache struct {
	store keyCacheStore
	now   func() time.Time
	age   time.Duration
	once  singleflight.Group
	uses  keyUses

	mu      sync.RWMutex
	entries map[[32]byte]cachedKey
	round   int // goes up with each forgetting, so that no older look-up comes back
}

type keyCacheStore interface {
	storage.Keys
	storage.Queue
}

type cachedKey struct {
	key        *storage.APIKey
	at         time.Time
	generation int64 // see storage.Lease
}

func newKeyCache(store keyCacheStore, now func() time.Time, log *slog.Logger) *keyCache {
	return &keyCache{store: store, now: now, age: maxKeyAge, entries: make(map[[32]byte]cachedKey),
		uses: keyUses{store: store, log: log, every: keyUseEvery}}
}

var errKey = surehook.Errorf(surehook.Unauthorized, "the API key is missing, unknown or revoked; send Authorization: Bearer KEY")

// find gives the key of a bearer token.
func (k *keyCache) find(ctx context.Context, token string) (*storage.APIKey, error) {
	if token == "" || len(token) > maxKeyText {
		return nil, errKey
	}
	var text [maxKeyText]byte // converting a token of the usual length would allocate
	return k.findHash(ctx, sha256.Sum256(append(text[:0], token...)))
}

// findHash gives a key by its hash.
func (k *keyCache) findHash(ctx context.Context, sum [32]byte) (*storage.APIKey, error) {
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
func (k *keyCache) findUncached(ctx context.Context, sum [32]byte, now time.Time) (*storage.APIKey, error) {
	flight := string(sum[:])
	if budget.IsUrgent(ctx) {
		flight += " urgent" // it must not wait for an ordinary lookup
	}
	found, err, _ := k.once.Do(flight, func() (any, error) {
		// One caller's end must not fail the others that wait for the same key.
		return k.load(budget.Exempt(context.WithoutCancel(ctx)), sum)
	})
	if err != nil {
		return nil, err
	}
	key := found.(*storage.APIKey)
	k.uses.saw(key.Key, now)
	return key, nil
}

func (k *keyCache) load(ctx context.Context, sum [32]byte) (*storage.APIKey, error) {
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
