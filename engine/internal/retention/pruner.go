// Package retention deletes events and usage for their age, but only by a trusted clock
// and after a backlog has had its attempts. See docs/adr/0039-clocks.md.
package retention

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/membership"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/clock"
)

const (
	// Every is the interval of Events.
	Every = time.Minute
	// Overdue is how long a pass may take. A longer one is stuck, or slower than new events arrive.
	Overdue = 6 * time.Hour

	stepEvents = 500 // in one transaction, at most

	// catchUp is how long after downtime a pending delivery keeps its event. Without a
	// limit, one endpoint's permanent backlog would keep every tenant's events.
	catchUp = 3 * 24 * time.Hour

	// usageMonths is how much longer than its events a day's usage is kept.
	usageMonths = 13
)

// Options are the dependencies of a Pruner.
type Options struct {
	Store       storage.Guarded
	Tenants     storage.ConfigFeed
	Usage       storage.Usage         // nil for a custom store
	AuditLog    storage.AuditLog      // nil for a custom store
	Payloads    storage.PayloadExpiry // nil for a custom store
	Limits      func() membership.Limits
	Clock       *clock.Guard
	Checkpoints *Checkpoints
	Logger      *slog.Logger
	// Endpoint returns an endpoint, or nil if it is unknown, and whether its deliveries are
	// sent or can be pulled. It must not call the store.
	Endpoint func(key int64) (ep *surehook.Endpoint, sends bool)
	// Wake is called when deliveries have expired, which can make an ordered endpoint's next one due.
	Wake     func(endpoint int64)
	DiskFull func() bool
	// Erase erases the data of events, and Scrub is surehook.Erasing.Scrub.
	Erase func(ctx context.Context, events []int64) error
	Scrub func(ctx context.Context) error
}

// Pruner applies the retention periods. Its jobs may run concurrently.
type Pruner struct {
	opt     Options
	expired atomic.Int64
}

// New returns a Pruner.
func New(opt Options) *Pruner { return &Pruner{opt: opt} }

// Ready reports whether the jobs may delete anything now.
func (p *Pruner) Ready() bool {
	_, ok := p.now()
	return ok
}

// now returns the time from which ages are counted. A full disk cannot wait for the clock
// to be trusted, so it gets a time that has certainly passed.
func (p *Pruner) now() (now time.Time, ok bool) {
	r := p.opt.Clock.Read()
	if r.Trusted() && p.opt.Checkpoints.Checked(r) {
		return r.Now, true
	}
	return r.Earliest(), !r.Expected.IsZero() && p.opt.DiskFull()
}

// Events deletes the events of all tenants that have no retention period of their own.
func (p *Pruner) Events(ctx context.Context) error {
	if p.opt.Limits().Retain == 0 {
		return nil
	}
	misdated, err := p.opt.Checkpoints.uncorrected(ctx)
	if err != nil {
		return err
	}
	return p.pass(ctx, "", func(expiry storage.Expiry, now time.Time) (int64, bool, error) {
		retain := p.opt.Limits().Retain // a node that joins during the pass can raise it
		if retain == 0 {
			return 0, false, nil
		}
		cutoff := now.Add(-retain)
		if misdated.kept(cutoff) {
			expiry.KeepFrom = misdated.From
			expiry.KeepTo = misdated.To
		}
		return p.opt.Store.Prune(ctx, cutoff, stepEvents, expiry)
	})
}

// TenantEvents deletes the events of the other tenants.
func (p *Pruner) TenantEvents(ctx context.Context) error {
	misdated, err := p.opt.Checkpoints.uncorrected(ctx)
	if err != nil {
		return err
	}
	return p.opt.Tenants.Retentions(ctx, func(tenant string, days int) error {
		return p.pass(ctx, tenant, func(expiry storage.Expiry, now time.Time) (int64, bool, error) {
			cutoff := now.Add(-time.Duration(days) * 24 * time.Hour)
			if misdated.kept(cutoff) && misdated.From.Before(cutoff) {
				cutoff = misdated.From
			}
			return p.opt.Store.PruneTenant(ctx, tenant, cutoff, stepEvents, expiry)
		})
	})
}

// Usage deletes old usage counts.
func (p *Pruner) Usage(ctx context.Context) error {
	if p.opt.Usage == nil {
		return nil
	}
	return p.pass(ctx, "", func(_ storage.Expiry, now time.Time) (int64, bool, error) {
		// AddDate moves February 31 to March 3, so three more days keep the full period.
		more, err := p.opt.Usage.Prune(ctx, now.AddDate(0, -usageMonths, -3), p.opt.Limits().Retain)
		return 0, more, err
	})
}

// Audit deletes old audit entries.
func (p *Pruner) Audit(ctx context.Context) error {
	var after int64
	return p.pass(ctx, "", func(_ storage.Expiry, now time.Time) (_ int64, more bool, err error) {
		retain := p.opt.Limits().AuditRetain
		if retain == 0 {
			return 0, false, nil
		}
		after, err = p.opt.AuditLog.Prune(ctx, now.Add(-retain), after, stepEvents)
		return 0, after != 0, err
	})
}

// pass repeats a step until nothing is left, or the clock is in doubt.
func (p *Pruner) pass(ctx context.Context, tenant string, step func(storage.Expiry, time.Time) (events int64, more bool, err error)) error {
	var total int64
	expired := map[int64]int{} // since the last log line, by endpoint
	reported := time.Now()
	report := func() {
		for endpoint, deliveries := range expired {
			p.Expired(endpoint, deliveries)
		}
		clear(expired)
		reported = time.Now()
	}
	count := func(endpoint int64, deliveries int) {
		expired[endpoint] += deliveries
		p.opt.Wake(endpoint)
	}
	err := repeat(ctx, func() (bool, error) {
		steps := p.opt.Clock.Read().Steps
		stepped := func() bool { return p.opt.Clock.Read().Steps != steps }
		now, ok := p.now()
		if !ok {
			return false, nil
		}
		events, more, err := step(storage.Expiry{Spare: p.sparing(), Expired: count, ClockStepped: stepped}, now)
		total += events
		if time.Since(reported) > Every {
			report()
		}
		return more, err
	})
	report()
	if total > 0 {
		p.opt.Logger.Info("removed expired events", "events", total, "tenant_id", tenant)
	}
	return err
}

// sparing returns the rule for deliveries whose events have passed their retention period.
// It returns nil unless the node has just started, or delivery is catching up after downtime.
func (p *Pruner) sparing() func(endpoint int64, due time.Time) bool {
	r := p.opt.Clock.Read()
	justStarted := r.Uptime < clock.Settle
	catchingUp := p.opt.Checkpoints.sinceDowntime(r.Now) < catchUp
	if !justStarted && !catchingUp {
		return nil
	}
	// After this node's own downtime, receivers may be recovering too, so retries count as well.
	spareRetries := catchingUp && r.Uptime < catchUp
	// Nothing shows that a reader will return, so an inbox gets only the shorter period.
	spareInboxes := justStarted && !p.opt.DiskFull()
	nextPass := r.Now.Add(Every)
	return func(endpoint int64, due time.Time) bool {
		ep, sends := p.opt.Endpoint(endpoint)
		if !sends {
			return false
		}
		if ep.Pulled() {
			return spareInboxes
		}
		return spareRetries || due.Before(nextPass)
	}
}

// Expired logs and counts deliveries that the store has ended because of their age.
func (p *Pruner) Expired(endpoint int64, deliveries int) {
	p.expired.Add(int64(deliveries))
	ep, _ := p.opt.Endpoint(endpoint)
	if ep == nil {
		ep = &surehook.Endpoint{} // deleted
	}
	p.opt.Logger.Warn("pending deliveries expired", "webhook_id", ep.ID, "tenant_id", ep.Tenant, "deliveries", deliveries)
}

// TotalExpired returns the sum of all calls of Expired.
func (p *Pruner) TotalExpired() int64 { return p.expired.Load() }
