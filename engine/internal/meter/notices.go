package meter

import (
	"context"
	"fmt"
	"slices"

	"github.com/surehook/surehook/internal/core/storage"
)

// reportUsage queues a notice for each threshold that an account has newly reached.
func (m *Meter) reportUsage(key storage.TenantDay, a *account) {
	l, _ := m.limitsOf(key.Tenant)
	for index, limit := range l {
		if limit == 0 {
			continue
		}
		for _, percent := range []int{warningPercent, reachedPercent} {
			if a.certain()[index]*100 >= limit*int64(percent) {
				m.report(key, a, threshold{index: index, percent: percent, limit: limit})
			}
		}
	}
}

// reportRefusals reports the limits that refused an event as reached. The counts alone
// would miss them, because bytes and deliveries rarely add up to a limit exactly.
func (m *Meter) reportRefusals(r Reservation, charges []Charge) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, refusal := range r.Refused {
		key := storage.TenantDay{Tenant: charges[i].Event.Tenant, Day: r.day}
		a := m.accounts[key]
		if a == nil {
			continue
		}
		m.reportUsage(key, a)
		index := slices.Index(quotaNames[:], refusal.Quota)
		if limited(charges[i].counts())[index] > refusal.Limit {
			continue // the event would not fit in an unused quota either
		}
		m.report(key, a, threshold{index: index, percent: reachedPercent, limit: refusal.Limit})
	}
}

func (m *Meter) report(key storage.TenantDay, a *account, t threshold) {
	if !a.firstReport(t) {
		return
	}
	m.notices = append(m.notices, storage.QuotaNotice{TenantDay: owned(key), Quota: quotaNames[t.index], Percent: t.percent, Limit: t.limit, Used: a.certain()[t.index]})
	m.scheduleSave()
}

// Reached returns the limits that some tenants have reached today, except those that have changed since.
func (m *Meter) Reached(ctx context.Context, tenants []string) ([]storage.QuotaNotice, error) {
	notices, err := m.opt.Store.ReachedQuotas(ctx, storage.DayOf(m.opt.Now()), tenants)
	if err != nil {
		return nil, fmt.Errorf("reading the reached quotas: %w", err)
	}
	for i := range notices {
		notices[i].Partner = m.opt.Partner(notices[i].Tenant)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(notices, func(n storage.QuotaNotice) bool {
		l, _ := m.limitsOf(n.Tenant)
		index := slices.Index(quotaNames[:], n.Quota)
		return index < 0 || l[index] != n.Limit
	}), nil
}
