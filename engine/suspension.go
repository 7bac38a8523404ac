package engine

import (
	"context"
	"slices"
	"sync"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// suspensions holds the suspended partners and tenants. Nothing is sent to their
// endpoints, and the deliveries stay pending: see dispatch's hold.
type suspensions struct {
	mu       sync.RWMutex
	partners []string                 // ascending
	tenants  storage.SuspendedTenants // ascending
	moves    int64                    // of tenants between partners, as of the last read
	// waits has the tenant of each context from UntilSuspended, by its cancel function.
	waits map[*context.CancelFunc]string
}

// suspended reports whether an endpoint's tenant or partner is suspended. Endpoints of the
// platform have neither.
func (e *Engine) suspended(ep *surehook.Endpoint) bool {
	e.held.mu.RLock()
	defer e.held.mu.RUnlock()
	if containsID(e.held.tenants.IDs, ep.Tenant) {
		return true
	}
	if len(e.held.partners) == 0 {
		return false
	}
	return containsID(e.held.partners, e.index.PartnerOf(ep))
}

func containsID(ascending []string, id string) bool {
	_, found := slices.BinarySearch(ascending, id)
	return found && id != ""
}

// TenantSuspended reports whether the tenant with an ID or uid is suspended. A change on
// another node is known here within 5 seconds, and usually at once.
func (e *Engine) TenantSuspended(ctx context.Context, name string) (bool, error) {
	suspended := e.held.currentTenants().IDs
	if len(suspended) == 0 {
		return false, nil
	}
	if containsID(suspended, name) {
		return true, nil
	}
	id, err := e.CachedTenantID(ctx, name)
	if err != nil {
		return false, err
	}
	return containsID(suspended, id), nil
}

// UntilSuspended returns a context that is canceled when the tenant with an ID is suspended.
// The caller must call the cancel function.
func (e *Engine) UntilSuspended(ctx context.Context, tenant string) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	s := &e.held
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

// followSuspensions reads the suspended partners and tenants, and reports whether other
// endpoints may be held now. Callers hold refresh.
func (e *Engine) followSuspensions(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, refreshLimit)
	defer cancel()
	partners, err := e.store.Suspended(ctx)
	if err != nil {
		return false, err
	}
	tenants := e.held.currentTenants()
	if e.caps.TenantAccess != nil {
		if tenants, err = e.caps.TenantAccess.Suspended(ctx, tenants); err != nil {
			return false, err
		}
	}
	partnersChanged := e.held.setPartners(partners, e.index.Moves())
	tenantsChanged := e.held.setTenants(tenants)
	return partnersChanged || tenantsChanged, nil
}

// currentTenants returns a list that is never changed.
func (s *suspensions) currentTenants() storage.SuspendedTenants {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.tenants
}

func (s *suspensions) setPartners(partners []string, moves int64) (changed bool) {
	slices.Sort(partners)
	s.mu.Lock()
	defer s.mu.Unlock()
	mayHaveMoved := moves != s.moves && len(partners) > 0
	changed = mayHaveMoved || !slices.Equal(partners, s.partners)
	s.partners = partners
	s.moves = moves
	return changed
}

func (s *suspensions) setTenants(tenants storage.SuspendedTenants) (changed bool) {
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

// checkSuspension refuses to suspend a tenant in a store that cannot report it.
func (e *Engine) checkSuspension(suspended *bool) error {
	if suspended == nil || !*suspended {
		return nil
	}
	_, err := e.caps.RequireTenantAccess()
	return err
}
