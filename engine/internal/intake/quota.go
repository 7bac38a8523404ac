package intake

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/meter"
	"github.com/surehook/surehook/internal/core/storage"
)

// reserveQuota decides which events fit in their tenants' quotas.
func (ap *Appender) reserveQuota(ctx context.Context, routes []routed, exempt bool) (meter.Reservation, error) {
	if exempt {
		return ap.Meter.Exempt(len(routes)), nil
	}
	charges := make([]meter.Charge, 0, 1) // a single event needs no allocation
	for _, r := range routes {
		charges = append(charges, meter.Charge{Event: r.event, Deliveries: len(r.endpoints), Undecided: r.undecided})
	}
	return ap.Meter.Reserve(ctx, charges)
}

// countAccepted ends a reservation after its events were stored.
func (ap *Appender) countAccepted(quota meter.Reservation, routes []routed, items []storage.Append, appended []storage.Appended, jobs map[int]*wideJob) {
	accepted := make([]meter.Charge, 0, 1)
	for i, a := range appended {
		if a.Err != nil || a.Duplicate {
			continue
		}
		charge := meter.Charge{Event: items[i].Event, Deliveries: countRows(a.Deliveries), Undecided: routes[i].undecided, Queued: a.Queued}
		if a.Queued {
			charge.Deliveries = len(items[i].Targets)
		}
		if job := jobs[i]; job != nil {
			charge.Deliveries += job.all
		}
		accepted = append(accepted, charge)
	}
	ap.Meter.Settle(quota, accepted)
}

// ChargeTestData counts the data that a caller gave to a test, which is stored like an
// event's. Otherwise tests could fill the disk unnoticed. A test that fails counts too.
func (ap *Appender) ChargeTestData(ctx context.Context, ev *surehook.Event) error {
	charges := []meter.Charge{{Event: ev, TestData: true}}
	quota, err := ap.Meter.Reserve(ctx, charges)
	if err != nil {
		return err
	}
	if refusal := quota.Refused[0]; refusal != nil {
		ap.Meter.Settle(quota, nil)
		return refusal
	}
	ap.Meter.Settle(quota, charges)
	return nil
}

// withRefusals inserts the quota's refusals among the store's results for the other events.
func (r Result) withRefusals(quota meter.Reservation) Result {
	if len(quota.Refused) == 0 {
		return r
	}
	all := Result{Appended: make([]storage.Appended, quota.Decided), wide: map[int]*wideJob{}}
	next := 0
	for i := range all.Appended {
		if refusal := quota.Refused[i]; refusal != nil {
			all.Appended[i].Err = refusal
			continue
		}
		all.Appended[i] = r.Appended[next]
		all.wide[i] = r.wide[next]
		next++
	}
	return all
}
