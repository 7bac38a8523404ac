package console_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
)

// withUsage stores three weeks of usage for acme, and one large day for another tenant.
func (s *site) withUsage() {
	today := storage.DayOf(s.now())
	batch := &storage.UsageBatch{Writer: "w", Sequence: 1, Rows: []storage.UsageRow{
		{TenantDay: storage.TenantDay{Tenant: "<b>", Day: today - 10}, UsageCounts: storage.UsageCounts{Events: 5, Bytes: 3 << 30}},
	}}
	for age := range int64(21) {
		events := 1234 + 300*(age%7)
		batch.Rows = append(batch.Rows, storage.UsageRow{TenantDay: storage.TenantDay{Tenant: "acme", Day: today - storage.Day(age)},
			UsageCounts: storage.UsageCounts{Events: events, Bytes: events << 10, Deliveries: 2 * events, Attempts: 3 * events}})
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
	if bars := strings.Count(page.Body, `<rect class="good"`); bars != 2*21 {
		t.Errorf("the charts have %d bars", bars)
	}
	portal := s.portal("acme", "read")
	portal.sees(portal.get("/portal/usage"), http.StatusNotFound)
}

func TestBrowserUsage(t *testing.T) {
	t.Parallel()
	s := lite(t)
	s.withUsage()
	b := s.tab(t)
	b.signIn(adminKey)
	b.look("/console/usage", "console-usage", false)
	b.look("/console/tenants/acme", "console-tenant-usage", false)
}
