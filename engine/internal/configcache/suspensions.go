package configcache

import (
	"context"
	"log/slog"
	"slices"
	"sync"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/internal/core/storage"
)

// Suspensions holds the suspended partners and tenants, and the installation's pause, as of the Cache's last reload.
type Suspensions struct {
	Store suspensionsStore
	Index *fanout.Index
	Names *Names
	Log   *slog.Logger

	mu       sync.RWMutex
	partners []string      // ascending
	holds    storage.Holds // its tenants ascend
	moves    int64         // of tenants between partners, as of the last read
	// waits has the tenant of each context from UntilSuspended, by its cancel function.
	waits   map[*context.CancelFunc]string
	changed chan struct{} // see WatchPause; nil if nobody watches
}

type suspensionsStore interface {
	storage.Partners
	storage.TenantAccess
}

// Held reports whether a suspension or the installation's pause holds an endpoint's deliveries.
func (s *Suspensions) Held(ep *surehook.Endpoint) bool { return s.Pause() != nil || s.Suspended(ep) }

// Suspended reports whether an endpoint's tenant or partner is suspended. Endpoints of the
// platform have neither.
func (s *Suspensions) Suspended(ep *surehook.Endpoint) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if containsID(s.holds.Tenants, ep.Tenant) {
		return true
	}
	if len(s.partners) == 0 {
		return false
	}
	return containsID(s.partners, s.Index.PartnerOf(ep))
}

func containsID(ascending []string, id string) bool {
	_, found := slices.BinarySearch(ascending, id)
	return found && id != ""
}

// TenantSuspended reports whether the tenant with an ID or uid is suspended.
func (s *Suspensions) TenantSuspended(ctx context.Context, name string) (bool, error) {
	suspended := s.currentHolds().Tenants
	if len(suspended) == 0 {
		return false, nil
	}
	if containsID(suspended, name) {
		return true, nil
	}
	id, err := s.Names.CachedTenantID(ctx, name)
	if err != nil {
		return false, err
	}
	return containsID(suspended, id), nil
}

// UntilSuspended returns a context that is canceled when a reload finds the tenant suspended.
func (s *Suspensions) UntilSuspended(ctx context.Context, tenant string) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if containsID(s.holds.Tenants, tenant) {
		cancel()
	}
	if s.waits == nil {
		s.waits = make(map[*context.CancelFunc]string)
	}
	s.waits[&cancel] = tenant
	return ctx, func() {
		cancel()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.waits, &cancel)
	}
}

// reload reads the suspensions and the pause, and reports whether Held may now give
// other results. Calls must not overlap.
func (s *Suspensions) reload(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	partners, err := s.Store.SuspendedPartners(ctx)
	if err != nil {
		return false, err
	}
	holds := s.currentHolds()
	if holds, err = s.Store.Holds(ctx, holds); err != nil {
		return false, err
	}
	partnersChanged := s.setPartners(partners, s.Index.Moves())
	holdsChanged := s.setHolds(holds)
	return partnersChanged || holdsChanged, nil
}

// currentHolds returns a value that is never changed.
func (s *Suspensions) currentHolds() storage.Holds {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.holds
}

func (s *Suspensions) setPartners(partners []string, moves int64) (changed bool) {
	slices.Sort(partners)
	s.mu.Lock()
	defer s.mu.Unlock()
	mayHaveMoved := moves != s.moves && len(partners) > 0
	changed = mayHaveMoved || !slices.Equal(partners, s.partners)
	s.partners = partners
	s.moves = moves
	return changed
}

func (s *Suspensions) setHolds(holds storage.Holds) (changed bool) {
	if holds.Stamp == s.currentHolds().Stamp {
		return false
	}
	slices.Sort(holds.Tenants)
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.holds.Pause
	s.holds = holds
	s.reportPauseLocked(before)
	for cancel, tenant := range s.waits {
		if containsID(holds.Tenants, tenant) {
			(*cancel)()
		}
	}
	return true
}
