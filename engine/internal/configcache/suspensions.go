package configcache

import (
	"context"
	"slices"
	"sync"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/internal/core/storage"
)

// Suspensions holds the suspended partners and tenants as of the Cache's last reload.
type Suspensions struct {
	Store        surehook.Store
	TenantAccess storage.TenantAccess // nil for a custom store
	Index        *fanout.Index
	Names        *Names

	mu       sync.RWMutex
	partners []string                 // ascending
	tenants  storage.SuspendedTenants // ascending
	moves    int64                    // of tenants between partners, as of the last read
	// waits has the tenant of each context from UntilSuspended, by its cancel function.
	waits map[*context.CancelFunc]string
}

// Held reports whether an endpoint's tenant or partner is suspended. Endpoints of the
// platform have neither.
func (s *Suspensions) Held(ep *surehook.Endpoint) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if containsID(s.tenants.IDs, ep.Tenant) {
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
	suspended := s.currentTenants().IDs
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
	if containsID(s.tenants.IDs, tenant) {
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

// reload reads the suspended partners and tenants, and reports whether Held may now give
// other results. Calls must not overlap.
func (s *Suspensions) reload(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	partners, err := s.Store.Suspended(ctx)
	if err != nil {
		return false, err
	}
	tenants := s.currentTenants()
	if s.TenantAccess != nil {
		if tenants, err = s.TenantAccess.Suspended(ctx, tenants); err != nil {
			return false, err
		}
	}
	partnersChanged := s.setPartners(partners, s.Index.Moves())
	tenantsChanged := s.setTenants(tenants)
	return partnersChanged || tenantsChanged, nil
}

// currentTenants returns a list that is never changed.
func (s *Suspensions) currentTenants() storage.SuspendedTenants {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.tenants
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

func (s *Suspensions) setTenants(tenants storage.SuspendedTenants) (changed bool) {
	if tenants.Stamp == s.currentTenants().Stamp {
		return false
	}
	slices.Sort(tenants.IDs)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tenants = tenants
	for cancel, tenant := range s.waits {
		if containsID(tenants.IDs, tenant) {
			(*cancel)()
		}
	}
	return true
}
