package app

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/durable"
)

const (
	rotatePage    = 500
	rotateWriters = 32 // whose writes share the store's transactions
)

var errOneKey = errors.New("the key file has only one key, and --online generates none; " +
	"give every node the old and the new key first, as described in surehook secrets rotate-master --help")

// Rotation is what RotateMaster did.
type Rotation struct {
	NewKey   bool `json:"new_key"` // false: an earlier rotation was resumed
	Resealed int  `json:"resealed"`
	Current  int  `json:"already_current"`
	Lost     int  `json:"unreadable"` // sealed under a key that nobody has, or damaged
	Removed  int  `json:"old_keys_removed"`
	Kept     int  `json:"old_keys_kept"`
	FromEnv  bool `json:"-"`
}

// RotateMaster brings every stored secret under a new master key. A SQLite store
// must be that of a stopped server. On PostgreSQL no node may run, unless online is set:
// every node must then have both keys, the new one first, and no key is generated.
// When it is interrupted, the next call
// goes on where it was: the key file holds both keys until nothing is left
// under the old one.
func RotateMaster(ctx context.Context, cfg config.Config, online bool, entropy io.Reader, progress func(done, total int)) (out Rotation, err error) {
	if entropy == nil {
		entropy = rand.Reader
	}
	path := cfg.MasterKeyFile
	if path == "" {
		path = filepath.Join(cfg.Data, KeyFile)
	}
	if cfg.Database == "" && missing(filepath.Join(cfg.Data, StoreFile)) {
		return out, surehook.Errorf(surehook.NotFound, "there is no store in %s", cfg.Data)
	}
	cfg.Deliver = false // this process is no node that others should share endpoints with
	store, err := openStore(ctx, cfg, slog.New(slog.DiscardHandler), openOptions{})
	if err != nil {
		return out, err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	if store.Cluster() != nil && !online {
		if err := store.Cluster().Alone(ctx); err != nil {
			return out, err
		}
	}
	out.FromEnv = cfg.MasterKey != ""
	keys, err := currentKeys(cfg, path)
	if err != nil {
		return out, err
	}
	nodesRun := online && store.Cluster() != nil
	if nodesRun {
		if err := checkOnlineKeys(ctx, store.NodeRegistry(), keys, out.FromEnv); err != nil {
			return out, err
		}
	}
	r := &rotation{store: store, progress: progress}
	if err := r.load(ctx, keys); err != nil {
		return out, err
	}
	if err := r.checkKeys(ctx); err != nil {
		return out, err
	}
	if !out.FromEnv && !nodesRun && r.old == 0 { // nothing left to resume
		if keys, err = prependKey(path, keys, entropy); err != nil {
			return out, err
		}
		out.NewKey = true
		if err := r.load(ctx, keys); err != nil {
			return out, err
		}
	}
	out.Current = len(r.all) - r.old - r.lost
	err = r.reseal(ctx)
	out.Resealed, out.Lost = r.done, r.lost
	if err != nil {
		return out, err
	}
	if err := r.ring.Check(ctx, store, false); err != nil && !errors.Is(err, seal.ErrOtherKey) {
		return out, err
	}
	if _, err := r.ring.Setting(ctx, store, seal.EventIDKey, false); err != nil && !errors.Is(err, seal.ErrOtherKey) {
		return out, err
	}
	if err := r.prune(ctx, path, keys, &out); err != nil {
		return out, err
	}
	return out, sealCredentials(ctx, store, store.Credentials(), r.ring) // last: from here on, the store returns decrypted credentials
}

// prependKey generates a key, and writes it to the key file before the others.
func prependKey(path string, keys [][]byte, entropy io.Reader) ([][]byte, error) {
	fresh := make([]byte, 32)
	if _, err := io.ReadFull(entropy, fresh); err != nil {
		return nil, err
	}
	keys = append([][]byte{fresh}, keys...)
	return keys, writeKeys(path, keys)
}

// checkOnlineKeys fails unless every running node already encrypts with the first key.
func checkOnlineKeys(ctx context.Context, registry storage.NodeRegistry, keys [][]byte, fromEnv bool) error {
	if !fromEnv && len(keys) == 1 {
		return errOneKey
	}
	ring, err := seal.NewKeyring(rand.Reader, keys...)
	if err != nil {
		return err
	}
	nodes, err := registry.ReadNodes(ctx)
	if err != nil {
		return err
	}
	for _, node := range nodes.Running() {
		if key := node.EncryptionKey(); key != "" && key != ring.Current() {
			return surehook.Errorf(surehook.Conflict, "the running node %s does not encrypt with the first of these keys; "+
				"restart every node with the keys in the order old, new, then with new, old, and run this command with new, old", node.Name)
		}
	}
	return nil
}

func currentKeys(cfg config.Config, path string) ([][]byte, error) {
	if cfg.MasterKey != "" {
		return seal.ParseKeys(cfg.MasterKey)
	}
	return seal.ReadKeys(path)
}

// rotation is one run.
type rotation struct {
	store    rotationStore
	ring     *seal.Keyring
	progress func(done, total int)

	all  []*surehook.Endpoint
	old  int // of all: with a secret under an older key
	lost int // of all: with one that doesn't open
	used map[string]bool

	mu   sync.Mutex
	done int
}

type rotationStore interface {
	storage.Endpoints
	storage.Settings
}

// load looks at what every secret is sealed under.
func (r *rotation) load(ctx context.Context, keys [][]byte) (err error) {
	if r.ring, err = seal.NewKeyring(rand.Reader, keys...); err != nil {
		return err
	}
	r.all, r.old, r.lost, r.used = nil, 0, 0, map[string]bool{}
	for page := (surehook.Page{Limit: rotatePage}); ; {
		eps, err := r.store.ListEndpoints(ctx, surehook.EndpointFilter{}, page)
		if err != nil {
			return err
		}
		for _, ep := range eps {
			r.all = append(r.all, ep)
			stale, err := r.bring(ep)
			switch {
			case err != nil:
				r.lost++
			case stale:
				r.old++
			}
			for _, id := range credential.KeyIDs(ep) {
				r.used[id] = true
			}
		}
		if len(eps) < page.Limit {
			return nil
		}
		page.Cursor = eps[len(eps)-1].Key
	}
}

// checkKeys fails unless the ring has each of the store's keys that a secret uses. It must follow load.
func (r *rotation) checkKeys(ctx context.Context) error {
	known, err := r.ring.StoreKeys(ctx, r.store)
	if err != nil {
		return err
	}
	for _, id := range known {
		if r.used[id] && !slices.Contains(r.ring.IDs(), id) {
			return surehook.Errorf(surehook.Conflict, "some secrets are still encrypted with a key that is not listed; run this command with both keys, the new one first")
		}
	}
	return nil
}

// bring gives an endpoint's secrets resealed, without storing them, and whether
// that changed any.
func (r *rotation) bring(ep *surehook.Endpoint) (changed bool, err error) {
	_, changed, err = r.sealed(ep)
	return changed, err
}

func (r *rotation) sealed(ep *surehook.Endpoint) (s surehook.Endpoint, changed bool, err error) {
	s = *ep
	if changed, err = credential.Reseal(r.ring, &s); err != nil {
		return s, false, err
	}
	type secret struct {
		column string
		text   *string
	}
	secrets := []secret{{seal.CurrentColumn, &s.Secrets.Current}, {seal.PreviousColumn, &s.Secrets.Previous}}
	s.RetiredSecrets = slices.Clone(s.RetiredSecrets)
	for i := range s.RetiredSecrets {
		secrets = append(secrets, secret{seal.PreviousColumn, &s.RetiredSecrets[i].Sealed})
	}
	for _, x := range secrets {
		if *x.text == "" {
			continue
		}
		fresh, moved, err := r.ring.Reseal(seal.SecretTable, x.column, ep.ID, *x.text)
		if err != nil {
			return s, false, err
		}
		*x.text, changed = fresh, changed || moved
	}
	return s, changed, nil
}

// reseal stores every secret that isn't under the current key, some at a time:
// their writes share transactions.
func (r *rotation) reseal(ctx context.Context) error {
	work := make(chan *surehook.Endpoint)
	errs := make(chan error, rotateWriters)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var wg sync.WaitGroup
	for range rotateWriters {
		wg.Go(func() {
			for ep := range work {
				if err := r.one(ctx, ep); err != nil {
					errs <- err
					cancel()
					return
				}
			}
		})
	}
	for _, ep := range r.all {
		if changed, err := r.bring(ep); err != nil || !changed {
			continue
		}
		select {
		case work <- ep:
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			break
		}
	}
	close(work)
	wg.Wait()
	select {
	case err := <-errs:
		return err
	default:
		return context.Cause(ctx)
	}
}

func (r *rotation) one(ctx context.Context, ep *surehook.Endpoint) error {
	_, err := r.store.UpdateEndpoint(ctx, storage.EndpointChange{ID: ep.ID, Change: func(now *surehook.Endpoint) error {
		s, _, err := r.sealed(now)
		*now = s
		return err
	}})
	if err != nil {
		return fmt.Errorf("re-encrypting the secret of %s: %w", ep.ID, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.done++
	if r.progress != nil {
		r.progress(r.done, r.old)
	}
	return nil
}

// prune takes out of the file the keys that nothing is sealed under any more.
func (r *rotation) prune(ctx context.Context, path string, keys [][]byte, out *Rotation) error {
	if err := r.load(ctx, keys); err != nil {
		return err
	}
	keep := keys[:1:1]
	for _, key := range keys[1:] {
		ring, err := seal.NewKeyring(rand.Reader, key)
		if err != nil {
			return err
		}
		if r.used[ring.Current()] {
			keep = append(keep, key)
			out.Kept++
		} else {
			out.Removed++
		}
	}
	if out.FromEnv || out.Removed == 0 {
		return nil
	}
	return writeKeys(path, keep)
}

// writeKeys replaces a key file: the old one or the new one is there, whole, at
// any time.
func writeKeys(path string, keys [][]byte) error {
	var text strings.Builder
	text.WriteString("# Surehook's master keys. The first encrypts; the others decrypt older values.\n" +
		"# Signing secrets cannot be read without them. Keep a copy separate from the data.\n")
	for _, key := range keys {
		text.WriteString(base64.StdEncoding.EncodeToString(key) + "\n")
	}
	if err := durable.Replace(path, []byte(text.String())); err != nil {
		return fmt.Errorf("cannot write the key file: %w", err)
	}
	return nil
}
