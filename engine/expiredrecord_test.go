package engine_test

import (
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// listedAttempts returns an endpoint's attempts as the API lists them.
func (b *bed) listedAttempts(ep *surehook.Endpoint, eventType string) []surehook.Attempt {
	b.t.Helper()
	filter := attemptlog.Filter{Endpoint: ep.Key, EventType: eventType}
	found, _, err := engineparts.Of(b.Engine).Store.SearchAttempts(b.t.Context(), filter, surehook.Page{Limit: 10}, 100)
	b.require(err)
	return found
}

func TestAnExpiredDeliverysRecordOutlastsItsEvent(t *testing.T) {
	for name, c := range map[string]struct {
		tenants []surehook.Tenant // the event belongs to the first
		first   string            // the job that finds the delivery
	}{
		"the window ends first":           {[]surehook.Tenant{{ID: "acme", Partner: "hub"}}, "held deliveries"},
		"retention comes first":           {[]surehook.Tenant{{ID: "acme", Partner: "hub"}}, "retention"},
		"the tenant's window ends first":  {[]surehook.Tenant{{ID: "acme", Partner: "hub", EventsDays: 7}}, "held deliveries"},
		"the tenant's retention is first": {[]surehook.Tenant{{ID: "acme", Partner: "hub", EventsDays: 7}}, "tenant retention"},
		"another tenant keeps that day":   {[]surehook.Tenant{{ID: "acme", Partner: "hub"}, {ID: "long", EventsDays: 365}}, "retention"},
	} {
		t.Run(name, func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				b := startOn(t, dsn, keep30Days)
				b.require(b.PutPartner(t.Context(), &surehook.Partner{ID: "hub", Suspended: true}, engine.Actor{}))
				ep, _ := b.hook(receivertest.New(t, nil), func(w *engine.Webhook) { w.Partner = "hub" })
				var events []string
				for _, tenant := range c.tenants {
					b.require(b.PutTenant(t.Context(), &tenant, "tenant.put", engine.Actor{}))
					events = append(events, b.publishFor(tenant.ID, "order.paid"))
				}
				b.requireRecordOutlasts(ep, events[0], c.first)
			})
		})
	}
}

func (b *bed) requireRecordOutlasts(ep *surehook.Endpoint, event, firstJob string) {
	b.leap(31*day + time.Hour) // PostgreSQL drops whole days
	b.runJobs("clock checkpoint", firstJob)
	b.pruneUntil("the event to be deleted", func() bool { return !b.there(event) })
	b.leap(2 * day)
	b.prune()
	for pattern, want := range map[string]int{"": 1, "order.paid": 1, "order.*": 1, "order": 0, "user.*": 0} {
		listed := b.listedAttempts(ep, pattern)
		if len(listed) != want {
			b.t.Fatalf("the attempts of type %q are %+v, want %d", pattern, listed, want)
		}
		for _, a := range listed {
			if a.Status != surehook.AttemptDead || a.Code != surehook.EventUnavailable || len(a.Response)+len(a.ResponseRecord) > 0 {
				b.t.Errorf("the attempt is %+v, want it dead with event_unavailable, and no response", a)
			}
			if a.EventID != event || a.EventType != "order.paid" || a.EventTenant != "acme" {
				b.t.Errorf("the attempt is %+v, want it to name the event %s, its type and its tenant", a, event)
			}
		}
	}
	b.leap(32 * day)
	b.pruneUntil("the attempt to be deleted after another retention period", func() bool { return len(b.attempts(ep)) == 0 })
}
