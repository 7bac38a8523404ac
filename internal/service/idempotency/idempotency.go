// Package idempotency gives a repeated request with an Idempotency-Key the result of the first one.
package idempotency

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"log/slog"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/validation"
)

// Results saves the results of requests in the store.
type Results struct {
	e       *engine.Engine
	store   storage.SavedResponses
	log     *slog.Logger
	flights flights
}

// New returns the Results of a node.
func New(e *engine.Engine, log *slog.Logger) *Results {
	return &Results{e: e, store: engineparts.Of(e).Store, log: log}
}

// savedResult is the stored form of a result, which other releases read too.
type savedResult struct{ Body any }

// Do gives a repeated request with an Idempotency-Key its first answer. The
// answer may hold a secret, so it is stored sealed. what names the request's
// route and resource.
func Do[O any](ctx context.Context, r *Results, c *access.Principal, what, key string, body any, do func() (*O, error)) (*O, error) {
	if key == "" {
		return do()
	}
	scope := c.Key.ID + " " + what
	raw, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(raw)
	name := rowName(scope, key)
	leave, err := r.flights.enter(ctx, name) // two at once with one key must not both be the first
	if err != nil {
		return nil, err
	}
	defer leave()
	hash, sealed, err := r.reserve(ctx, scope, key, sum[:])
	switch {
	case err != nil:
		return nil, err
	case hash != nil && string(hash) != string(sum[:]):
		return nil, surehook.Errorf(surehook.Conflict, "this Idempotency-Key was used for a different request; use a new key")
	case hash != nil && len(sealed) == 0:
		return nil, surehook.Errorf(surehook.Conflict, "a request with this Idempotency-Key is in progress; try again shortly, or in two minutes if the server restarted")
	case hash != nil:
		plain, err := r.e.OpenAnswer(name, sealed)
		if err != nil { // the master key was rotated since
			return nil, surehook.Errorf(surehook.Conflict, "the request with this Idempotency-Key succeeded, but its saved response can no longer be decrypted; use a new key to run it again")
		}
		c.Replayed = true
		out := new(O)
		return out, json.Unmarshal(plain, &savedResult{out})
	}
	out, err := do()
	if err != nil {
		if gave := r.store.ReleaseRequest(context.WithoutCancel(ctx), scope, key); gave != nil {
			r.log.Warn("cannot release an Idempotency-Key; it stays reserved for two minutes", "request_id", c.RequestID, "error", gave)
		}
		return nil, err
	}
	r.remember(ctx, c, scope, key, name, sum[:], out)
	return out, nil
}

// DoByURL runs do once for each caller, URL and key, and returns its saved result to
// repeats, whatever their input. Without a key, it always runs do.
func DoByURL[O any](ctx context.Context, r *Results, c *access.Principal, url, key string, do func() (*O, error)) (*O, error) {
	if err := validation.CheckIdempotencyKey(key); err != nil {
		return nil, err
	}
	if key != "" {
		key = rowName(url, key)
	}
	return Do(ctx, r, c, "url", key, nil, do)
}

// underWay is how long a repeat waits for the request before it, which another
// node may be at.
const underWay = 5 * time.Second

// reserve takes a key for this request, or gives what became of the one before.
func (r *Results) reserve(ctx context.Context, scope, key string, sum []byte) (hash, sealed []byte, err error) {
	give := time.After(underWay)
	for {
		hash, sealed, err = r.store.ReserveRequest(ctx, scope, key, sum)
		if err != nil || hash == nil || len(sealed) > 0 || string(hash) != string(sum) {
			return hash, sealed, err
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-give:
			return hash, sealed, nil
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		}
	}
}

// remember keeps an answer. What was asked for is done by now, so a failure is
// logged and not answered.
func (r *Results) remember(ctx context.Context, c *access.Principal, scope, key, name string, hash []byte, out any) {
	plain, err := json.Marshal(savedResult{out})
	var sealed []byte
	if err == nil {
		sealed, err = r.e.SealAnswer(name, plain)
	}
	if err == nil {
		err = r.store.SaveResponse(context.WithoutCancel(ctx), scope, key, hash, sealed)
	}
	if err != nil {
		r.log.Warn("cannot save the response for an Idempotency-Key", "request_id", c.RequestID, "error", err)
	}
}

// rowName binds the sealed answer to its key, whatever characters that has.
func rowName(scope, key string) string {
	sum := sha256.Sum256([]byte(scope + "\x00" + key))
	return hex.EncodeToString(sum[:])
}

// flights lets one request of a name through at a time, and none wait for those
// of other names: a test delivery may take a minute.
type flights struct {
	mu sync.Mutex
	in map[string]chan struct{}
}

func (f *flights) enter(ctx context.Context, name string) (leave func(), err error) {
	for {
		f.mu.Lock()
		busy, ok := f.in[name]
		if !ok {
			if f.in == nil {
				f.in = make(map[string]chan struct{})
			}
			mine := make(chan struct{})
			f.in[name] = mine
			f.mu.Unlock()
			return func() { f.leave(name, mine) }, nil
		}
		f.mu.Unlock()
		select {
		case <-busy:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (f *flights) leave(name string, mine chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.in, name)
	close(mine)
}
