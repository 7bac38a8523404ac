package meter

import (
	"context"
	"fmt"
	"maps"
	"math"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// LoadQuotas reads the quotas of some tenants from the store, or of all if tenants is nil.
func (m *Meter) LoadQuotas(ctx context.Context, tenants []string) error {
	quotas, err := m.opt.Store.Quotas(ctx, tenants)
	if err != nil {
		return fmt.Errorf("reading the tenants' quotas: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if tenants == nil {
		clear(m.quotas)
	}
	for _, tenant := range tenants {
		delete(m.quotas, tenant)
	}
	for tenant, quota := range quotas {
		m.quotas[tenant] = m.defaults.with(quota)
	}
	return nil
}

func (m *Meter) limitsOf(tenant string) (l limits, hasLimit bool) {
	if tenant == "" {
		return l, false
	}
	l, own := m.quotas[tenant]
	if !own {
		l = m.defaults
	}
	return l, l != limits{}
}

// Reservation holds a part of some tenants' quotas while their events are being stored.
// Pass it to Settle exactly once.
type Reservation struct {
	// Decided is the number of charges, from the first, that were admitted or refused.
	// The next one fits only if an event that is being stored fails.
	Decided int
	Refused map[int]*surehook.QuotaError // by the index of the charge

	day  storage.Day
	held map[*account]limits
}

// Exempt admits n events whatever their tenants' quotas.
func (m *Meter) Exempt(n int) Reservation {
	return Reservation{Decided: n, day: storage.DayOf(m.opt.Now())}
}

// Reserve decides on at least the first of some events. It refuses an event only if the
// accepted events leave no room for it, and never refuses a repeat of an accepted event.
func (m *Meter) Reserve(ctx context.Context, charges []Charge) (Reservation, error) {
	var repeats map[int]bool
	for {
		r, blocked := m.tryReserve(charges, repeats)
		if blocked.unloaded != nil {
			m.Settle(r, nil)
			if err := m.load(ctx, blocked.unloaded); err != nil {
				return Reservation{}, err
			}
			continue
		}
		if r.Decided == len(charges) && len(r.Refused) == 0 {
			return r, nil
		}
		// This follows the decision, so it finds every event that the decision counted.
		found, err := m.findRepeats(ctx, charges)
		if err != nil {
			m.Settle(r, nil)
			return Reservation{}, err
		}
		if !maps.Equal(found, repeats) {
			m.Settle(r, nil)
			repeats = found
			continue
		}
		if r.Decided > 0 {
			m.reportRefusals(r, charges)
			return r, nil
		}
		select {
		case <-blocked.settled:
		case <-ctx.Done():
			return Reservation{}, ctx.Err()
		}
	}
}

// blockage is why tryReserve left charges undecided.
type blockage struct {
	unloaded []storage.TenantDay // accounts to load
	settled  <-chan struct{}     // closed when a reservation ends
}

func (m *Meter) tryReserve(charges []Charge, repeats map[int]bool) (r Reservation, blocked blockage) {
	now := m.opt.Now()
	r.day = storage.DayOf(now)
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, c := range charges {
		l, hasLimit := m.limitsOf(c.Event.Tenant)
		if !hasLimit || repeats[i] || c.free() {
			continue
		}
		key := storage.TenantDay{Tenant: c.Event.Tenant, Day: r.day}
		a := m.accounts[key]
		if a == nil {
			blocked.unloaded = append(blocked.unloaded, key)
			continue
		}
		cost := limited(c.counts())
		accepted := a.accepted(now)
		if index, over := l.exceeded(accepted, cost); over {
			reset := (r.day + 1).Start()
			seconds := int(math.Ceil(reset.Sub(now).Seconds()))
			r.refuse(i, &surehook.QuotaError{Quota: quotaNames[index], Limit: l[index], ResetsAt: reset, RetryAfter: seconds})
			continue
		}
		if _, over := l.exceeded(accepted.plus(a.reserved), cost); over {
			if m.settled == nil {
				m.settled = make(chan struct{})
			}
			r.Decided = i
			blocked.settled = m.settled
			return r, blocked
		}
		r.hold(a, c.certain())
	}
	r.Decided = len(charges)
	return r, blocked
}

func (r *Reservation) refuse(i int, err *surehook.QuotaError) {
	if r.Refused == nil {
		r.Refused = map[int]*surehook.QuotaError{}
	}
	r.Refused[i] = err
}

func (r *Reservation) hold(a *account, cost limits) {
	if r.held == nil {
		r.held = map[*account]limits{}
	}
	r.held[a] = r.held[a].plus(cost)
	a.reserved = a.reserved.plus(cost)
}

func (m *Meter) release(r Reservation) {
	if len(r.held) == 0 {
		return
	}
	for a, cost := range r.held {
		a.reserved = a.reserved.minus(cost)
	}
	if m.settled != nil {
		close(m.settled)
		m.settled = nil
	}
}

// findRepeats returns the indexes of the events of limited tenants whose IDs are taken.
// The store reports each as a duplicate or a conflict, so they need no quota.
func (m *Meter) findRepeats(ctx context.Context, charges []Charge) (map[int]bool, error) {
	ids := map[string][]string{}
	m.mu.Lock()
	for _, c := range charges {
		if _, hasLimit := m.limitsOf(c.Event.Tenant); hasLimit {
			ids[c.Event.Tenant] = append(ids[c.Event.Tenant], c.Event.ID)
		}
	}
	m.mu.Unlock()

	type eventID struct{ tenant, id string }
	taken := map[eventID]bool{}
	for tenant := range ids {
		accepted, err := m.opt.Store.AcceptedIDs(ctx, tenant, ids[tenant])
		if err != nil {
			return nil, fmt.Errorf("looking for duplicates: %w", err)
		}
		for _, id := range accepted {
			taken[eventID{tenant, id}] = true
		}
	}
	repeats := map[int]bool{}
	for i, c := range charges {
		if taken[eventID{c.Event.Tenant, c.Event.ID}] {
			repeats[i] = true
		}
	}
	return repeats, nil
}

// load creates accounts from the stored counts.
func (m *Meter) load(ctx context.Context, keys []storage.TenantDay) error {
	m.saving.RLock()
	defer m.saving.RUnlock()
	totals, err := m.opt.Store.UsageTotals(ctx, keys)
	if err != nil {
		return fmt.Errorf("reading the tenant's usage: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, key := range keys {
		if m.accounts[key] != nil {
			continue
		}
		stored := totals[key]
		if m.batch != nil { // after a failed save
			stored = stored.Plus(sum(m.batch.Rows, key))
		}
		m.updateAccount(key, stored)
	}
	return nil
}

// updateAccount sets an account's usage from the stored counts, and creates it if necessary.
func (m *Meter) updateAccount(key storage.TenantDay, stored storage.UsageCounts) *account {
	if key.Day > m.today {
		m.today = key.Day
		// Yesterday's accounts may still have reservations.
		maps.DeleteFunc(m.accounts, func(old storage.TenantDay, _ *account) bool { return old.Day < key.Day-1 })
	}
	a := m.accounts[key]
	if a == nil {
		a = &account{}
		m.accounts[owned(key)] = a
	}
	a.used = limited(stored.Plus(sum(m.unsaved[key], key)))
	return a
}
