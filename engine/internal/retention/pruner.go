// Package retention deletes events and usage for their age, which it counts from
// clock.Reading.Paced, so that neither downtime nor a wrong clock deletes many at once. See docs/adr/0039-clocks.md.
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

	// usageMonths is how much longer than its events a day's usage is kept.
	usageMonths = 13
)

// Store is the part of storage.Store that a Pruner uses.
type Store interface {
	storage.AuditLog
	storage.ConfigFeed
	storage.Eraser
	storage.PayloadExpiry
	storage.Retention
	storage.Usage
}

// Options are the dependencies of a Pruner.
type Options struct {
	Store       Store
	Limits      func() membership.Limits
	Clock       *clock.Guard
	Checkpoints *Checkpoints
	Logger      *slog.Logger
	// Endpoint returns nil for an unknown endpoint.
	Endpoint func(key int64) *surehook.Endpoint
	// Wake is called when deliveries have expired, which can make an ordered endpoint's next one due.
	Wake func(endpoint int64)
	// Erase erases the data of events.
	Erase func(ctx context.Context, events []int64) error
}

// Pruner applies the retention periods. Its jobs may run concurrently.
type Pruner struct {
	opt     Options
	expired atomic.Int64
	lagging atomic.Bool // at the last call of Events
}

// New returns a Pruner.
func New(opt Options) *Pruner { return &Pruner{opt: opt} }

// Events deletes the events of all tenants that have no retention period of their own.
func (p *Pruner) Events(ctx context.Context) error {
	p.logLag()
	return p.pass(ctx, "", func(req storage.PruneRequest, now time.Time) (storage.Pruned, error) {
		retain := p.opt.Limits().Retain // a node that joins during the pass can raise it
		if retain == 0 {
			return storage.Pruned{}, nil
		}
		misdated, err := p.opt.Checkpoints.uncorrected(ctx)
		if err != nil {
			return storage.Pruned{}, err
		}
		req.Before = now.Add(-retain)
		if p.opt.Checkpoints.opt.Timestamps != nil { // SQLite cannot leave out a range
			req.Before = misdated.before(req.Before)
		} else if misdated.kept(req.Before) {
			req.KeepFrom = misdated.From
			req.KeepTo = misdated.To
		}
		return p.opt.Store.Prune(ctx, req)
	})
}

// logLag reports when retention has fallen behind the clock, and when it has caught up.
func (p *Pruner) logLag() {
	r := p.opt.Clock.Read()
	lagging := !r.Paced.IsZero() && r.Lag() > clock.LongGap
	switch {
	case p.lagging.Swap(lagging) == lagging:
	case lagging:
		p.opt.Logger.Warn("retention is behind the clock, and catches up gradually; unless Surehook was down that long, check the clock",
			"behind", r.Lag().Round(time.Minute).String())
	default:
		p.opt.Logger.Info("retention has caught up with the clock")
	}
}

// TenantEvents deletes the events of the other tenants.
func (p *Pruner) TenantEvents(ctx context.Context) error {
	return p.opt.Store.VisitRetentions(ctx, func(tenant string, days int) error {
		return p.pass(ctx, tenant, func(req storage.PruneRequest, now time.Time) (storage.Pruned, error) {
			misdated, err := p.opt.Checkpoints.uncorrected(ctx)
			if err != nil {
				return storage.Pruned{}, err
			}
			req.Before = misdated.before(now.Add(-time.Duration(days) * 24 * time.Hour))
			return p.opt.Store.PruneTenant(ctx, tenant, req)
		})
	})
}

// Usage deletes old usage counts.
func (p *Pruner) Usage(ctx context.Context) error {
	return p.pass(ctx, "", func(_ storage.PruneRequest, now time.Time) (storage.Pruned, error) {
		// AddDate moves February 31 to March 3, so three more days keep the full period.
		more, err := p.opt.Store.PruneUsage(ctx, now.AddDate(0, -usageMonths, -3), p.opt.Limits().Retain)
		return storage.Pruned{More: more}, err
	})
}

// Audit deletes old audit entries.
func (p *Pruner) Audit(ctx context.Context) error {
	var after int64
	return p.pass(ctx, "", func(_ storage.PruneRequest, now time.Time) (_ storage.Pruned, err error) {
		retain := p.opt.Limits().AuditRetain
		if retain == 0 {
			return storage.Pruned{}, nil
		}
		after, err = p.opt.Store.PruneAuditLog(ctx, now.Add(-retain), after, stepEvents)
		return storage.Pruned{More: after != 0}, err
	})
}

// pass repeats a step until nothing is left.
func (p *Pruner) pass(ctx context.Context, tenant string, step func(storage.PruneRequest, time.Time) (storage.Pruned, error)) error {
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
	err := repeat(ctx, func() (bool, error) {
		r := p.opt.Clock.Read()
		if r.Paced.IsZero() {
			return false, nil
		}
		stepped := func() bool { return p.opt.Clock.Read().Steps != r.Steps }
		pruned, err := step(storage.PruneRequest{Limit: stepEvents, ClockStepped: stepped}, r.Paced)
		total += pruned.Events
		for endpoint, deliveries := range pruned.Expired {
			expired[endpoint] += deliveries
			p.opt.Wake(endpoint)
		}
		if time.Since(reported) > Every {
			report()
		}
		return pruned.More, err
	})
	report()
	if total > 0 {
		p.opt.Logger.Info("removed expired events", "events", total, "tenant_id", tenant)
	}
	return err
}

// Expired logs and counts deliveries that the store has ended because of their age.
func (p *Pruner) Expired(endpoint int64, deliveries int) {
	p.expired.Add(int64(deliveries))
	ep := p.opt.Endpoint(endpoint)
	if ep == nil {
		ep = &surehook.Endpoint{} // deleted
	}
	p.opt.Logger.Warn("pending deliveries expired", "webhook_id", ep.ID, "tenant_id", ep.Tenant, "deliveries", deliveries)
}

// TotalExpired returns the sum of all calls of Expired.
func (p *Pruner) TotalExpired() int64 { return p.expired.Load() }
