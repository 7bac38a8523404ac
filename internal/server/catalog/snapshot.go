package catalog

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/server/typepage"
	"github.com/surehook/surehook/internal/service/eventtypes"
)

// failurePause is how long a failed read of the types is not repeated. The service caches
// only successful reads, so every request would otherwise reach a store that is down.
const failurePause = 5 * time.Second

// contents is what the public catalog describes.
type contents struct {
	types   []*surehook.EventType
	profile profiles.Profile
	version version
}

// version changes whenever the contents do.
type version struct {
	types   uint64
	profile string
}

func (c *Catalog) load(ctx context.Context) (contents, error) {
	public, typesVersion, err := c.opt.EventTypes.CatalogTypes(ctx)
	if err != nil {
		return contents{}, err
	}
	p, err := c.opt.Profiles.RecentDefaultProfile(ctx)
	return contents{types: public, profile: p, version: version{types: typesVersion, profile: profileVersion(p)}}, err
}

// profileVersion is equal for profiles that are described in the same way.
func profileVersion(p profiles.Profile) string {
	if p.Definition == nil {
		return p.Name
	}
	return profiles.Encode(p.Definition)
}

func (c *Catalog) senderOf(p profiles.Profile) typepage.Sender {
	return typepage.Sender{Examples: c.opt.Profiles, Profile: p, Addresses: c.opt.SourceAddresses}
}

// snapshot is the contents at one moment, and the responses rendered from them.
type snapshot struct {
	version  version
	sender   typepage.Sender
	types    []eventtypes.EventTypeView
	byName   map[string]typepage.Type
	list     *typepage.List
	pages    pageCache
	document func() (*response, error) // keeps its result, which may be too large for a pageCache
}

func (c *Catalog) newSnapshot(from contents) *snapshot {
	s := &snapshot{sender: c.senderOf(from.profile), types: eventtypes.ViewEventTypes(from.types), byName: map[string]typepage.Type{}}
	types := make([]typepage.Type, len(s.types))
	for i, view := range s.types {
		types[i] = typepage.TypeOf(view)
		s.byName[view.Name] = types[i]
	}
	s.list = typepage.NewList(types, c.base+"/", c.typeAddress)
	s.document = sync.OnceValues(func() (*response, error) { return c.document(s.types, s.sender, false) })
	return s
}

// snapshots keeps a snapshot up to date.
type snapshots struct {
	load  func(context.Context) (contents, error)
	build func(contents) *snapshot
	now   func() time.Time
	log   *slog.Logger

	latest atomic.Pointer[snapshot]

	mu       sync.Mutex // held while the types are loaded
	failure  error
	failedAt time.Time
}

// current returns the snapshot. While one request checks for changes, the others use the
// previous snapshot.
func (k *snapshots) current(ctx context.Context) (*snapshot, error) {
	if !k.mu.TryLock() {
		if s := k.latest.Load(); s != nil {
			return s, nil
		}
		k.mu.Lock()
	}
	defer k.mu.Unlock()
	if k.failure != nil && k.now().Sub(k.failedAt) < failurePause {
		return nil, k.failure
	}
	loaded, err := k.load(ctx)
	k.failure = err
	if err != nil {
		k.log.Warn("cannot read the event types or the default profile for the public catalog", "error", err)
		k.failedAt = k.now()
		k.latest.Store(nil) // it may show a type that has just been hidden
		return nil, err
	}
	s := k.latest.Load()
	if s == nil || s.version != loaded.version {
		s = k.build(loaded)
		s.version = loaded.version
		k.latest.Store(s)
	}
	return s, nil
}
