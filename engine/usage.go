package engine

import (
	"context"
	"crypto/rand"
	"errors"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/meter"
	"github.com/surehook/surehook/internal/core/storage"
)

type withoutQuotaKey struct{}

// WithoutQuota returns a context with which Publish and Enqueue accept events whatever their
// tenants' quotas. They still count as usage. Use it for events that a refusal would lose.
func WithoutQuota(ctx context.Context) context.Context {
	return context.WithValue(ctx, withoutQuotaKey{}, true)
}

func checkDefaultQuota(quota *surehook.Quota, caps *storage.Capabilities) error {
	if *quota != (surehook.Quota{}) && caps.Usage == nil {
		return errors.New("DefaultQuota requires the SQLite or PostgreSQL store")
	}
	return quota.Validate()
}

func (e *Engine) newMeter() *meter.Meter {
	store := e.caps.Usage
	if store == nil {
		store = unmetered{}
	}
	return meter.New(meter.Options{Store: store, Writer: rand.Text(), Default: e.opt.DefaultQuota, Partner: e.index.Partner,
		Noticed: e.jobs.outbox.Wake, Now: e.now, Logger: e.log})
}

// unmetered discards the usage of a custom store, and knows no quotas.
type unmetered struct{ storage.Usage }

func (unmetered) Add(context.Context, *storage.UsageBatch) (storage.UsageTotals, error) {
	return storage.UsageTotals{}, nil
}

func (unmetered) Quotas(context.Context, []string) (map[string]*surehook.Quota, error) {
	return map[string]*surehook.Quota{}, nil
}

// reserveQuota decides which events fit in their tenants' quotas. Events from the outbox
// have been accepted already.
func (e *Engine) reserveQuota(ctx context.Context, routes []routed, fromOutbox bool) (meter.Reservation, error) {
	if fromOutbox || ctx.Value(withoutQuotaKey{}) != nil {
		return e.meter.Exempt(len(routes)), nil
	}
	charges := make([]meter.Charge, 0, 1) // a single event needs no allocation
	for _, r := range routes {
		charges = append(charges, meter.Charge{Event: r.event, Deliveries: len(r.endpoints)})
	}
	return e.meter.Reserve(ctx, charges)
}

// countAccepted ends a reservation after its events were stored.
func (e *Engine) countAccepted(quota meter.Reservation, items []surehook.Append, appended []surehook.Appended, jobs map[int]*wideJob) {
	accepted := make([]meter.Charge, 0, 1)
	for i, a := range appended {
		if a.Err != nil || a.Duplicate {
			continue
		}
		charge := meter.Charge{Event: items[i].Event, Deliveries: made(a.Deliveries), Queued: a.Queued}
		if a.Queued {
			charge.Deliveries = len(items[i].Targets)
		}
		if job := jobs[i]; job != nil {
			charge.Deliveries += job.all
		}
		accepted = append(accepted, charge)
	}
	e.meter.Settle(quota, accepted)
}

// chargeTestData counts the data that a caller gave to a test, which is stored like an
// event's. Otherwise tests could fill the disk unnoticed. A test that fails counts too.
func (e *Engine) chargeTestData(ctx context.Context, ev *surehook.Event) error {
	charges := []meter.Charge{{Event: ev, TestData: true}}
	quota, err := e.meter.Reserve(ctx, charges)
	if err != nil {
		return err
	}
	if refusal := quota.Refused[0]; refusal != nil {
		e.meter.Settle(quota, nil)
		return refusal
	}
	e.meter.Settle(quota, charges)
	return nil
}

// withRefusals inserts the quota's refusals among the store's results for the other events.
func withRefusals(quota meter.Reservation, appended []surehook.Appended, jobs map[int]*wideJob) ([]surehook.Appended, map[int]*wideJob) {
	if len(quota.Refused) == 0 {
		return appended, jobs
	}
	all := make([]surehook.Appended, quota.Decided)
	allJobs := map[int]*wideJob{}
	next := 0
	for i := range all {
		if refusal := quota.Refused[i]; refusal != nil {
			all[i].Err = refusal
			continue
		}
		all[i] = appended[next]
		allJobs[i] = jobs[next]
		next++
	}
	return all, allJobs
}
