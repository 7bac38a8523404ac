package console_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
)

// withUsage stores three weeks of usage for acme, and one large day for another tenant.
func (s *site) withUsage() {
	today := storage.DayOf(s.now())
	batch := &storage.UsageBatch{Writer: "w", Sequence: 1, Rows: []storage.UsageRow{
		{TenantDay: storage.TenantDay{Tenant: "<b>", Day: today - 10}, UsageCounts: storage.UsageCounts{Events: 5, Bytes: 3 << 30}},
	}}
	for age := range int64(21) {
		events := 1234 + 300*(age%7)
		var delays storage.Histogram
		delays.Observe(time.Duration(1+age) * time.Second)
		batch.Rows = append(batch.Rows, storage.UsageRow{TenantDay: storage.TenantDay{Tenant: "acme", Day: today - storage.Day(age)},
			UsageCounts: storage.UsageCounts{Events: events, Bytes: events << 10, Deliveries: 2 * events, Attempts: 3 * events},
			Report:      storage.Report{Succeeded: 2*events - 150, FirstAttempt: events, Failed: 100, Expired: 30, Canceled: 20, Delays: delays}})
	}
	if _, err := engineparts.Of(s.e).Store.AddUsage(s.t.Context(), batch); err != nil {
		s.t.Fatal(err)
	}
}

func TestUsagePages(t *testing.T) {
	s := lite(t)
	b := s.signIn(adminKey)
	b.sees(b.get("/console/usage"), http.StatusOK, "No usage")
	s.withUsage()
	for query, acmeFirst := range map[string]bool{"": true, "?sort=bytes": false} {
		page := b.get("/console/usage" + query)
		b.sees(page, http.StatusOK, "44,814", "3.0 GiB", "&lt;b&gt;")
		if got := strings.Index(page.Body, "/tenants/acme") < strings.Index(page.Body, "&lt;b&gt;"); got != acmeFirst {
			t.Errorf("%q ranks the tenants in the wrong order", query)
		}
	}
	b.lacks(b.get("/console/usage?period=week"), "GiB") // used on an older day
	page := b.get("/console/tenants/acme")
	b.sees(page, http.StatusOK, "Events per day", "1,234", "9,102")
	if bars := strings.Count(page.Body, `<rect class="good"`); bars != 3*21 {
		t.Errorf("the charts have %d bars", bars)
	}
	portal := s.portal("acme", "read")
	portal.sees(portal.get("/portal/usage"), http.StatusNotFound)
}

func TestTheDeliveryReportAddsUpItsPeriod(t *testing.T) {
	s := lite(t)
	s.withUsage()
	b, portal, stranger := s.signIn(adminKey), s.portal("acme", "read"), s.portal("bolt", "read")
	totals := []string{"86,478", "44,814", "2,100", "630", "420", "Deliveries by outcome", "median"}
	b.sees(b.get("/console/tenants/acme"), http.StatusOK, totals...)
	b.sees(b.get("/console/usage"), http.StatusOK, "86,478", "2,100")
	portal.sees(portal.get("/portal/report"), http.StatusOK, totals...)
	for _, period := range []string{"this-month", "last-month"} {
		portal.sees(portal.get("/portal/report?period="+period), http.StatusOK)
	}
	stranger.sees(stranger.get("/portal/report"), http.StatusOK, "No delivery of this period")
}

func TestAReachedQuotaIsShownUntilItIsRaised(t *testing.T) {
	testkit.AvoidMidnight()
	s := lite(t)
	s.withUsage()
	setQuota := func(events int64) {
		if err := s.e.PutTenant(t.Context(), &surehook.Tenant{ID: "acme", Quota: &surehook.Quota{EventsPerDay: &events}}, "tenant.put", engine.Actor{}); err != nil {
			t.Fatal(err)
		}
	}
	setQuota(1234)
	reached := storage.QuotaNotice{Tenant: "acme", Day: storage.DayOf(s.now()), Quota: "events_per_day", Percent: 100, Limit: 1234}
	if _, err := engineparts.Of(s.e).Store.AddUsage(t.Context(), &storage.UsageBatch{Writer: "w", Sequence: 2, Notices: []storage.QuotaNotice{reached}}); err != nil {
		t.Fatal(err)
	}
	b := s.signIn(adminKey)
	b.sees(b.get("/console/tenants/acme"), http.StatusOK, "has reached its quota of events per day")
	b.sees(b.get("/console/usage"), http.StatusOK, "quota reached")
	setQuota(2000)
	b.lacks(b.get("/console/tenants/acme"), "has reached its quota")
	b.lacks(b.get("/console/usage"), "quota reached")
}

func TestBrowserUsage(t *testing.T) {
	t.Parallel()
	s := lite(t)
	s.withUsage()
	b := s.tab(t)
	b.signIn(adminKey)
	b.look("/console/usage", "console-usage", false)
	b.look("/console/tenants/acme", "console-tenant-usage", false)
	b.enter(s.portalLink(`"theme":"system"`))
	b.see("Signed in as acme")
	b.look("/portal/report", "portal-report", false)
}
