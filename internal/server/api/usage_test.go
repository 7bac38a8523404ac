package api_test

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestUsageReports(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		first := storage.DayOf(time.Now()) - 5
		row := func(tenant, partner string, day storage.Day, events, bytes int64) storage.UsageRow {
			return storage.UsageRow{TenantDay: storage.TenantDay{Tenant: tenant, Day: first + day}, Partner: partner, UsageCounts: storage.UsageCounts{Events: events, Bytes: bytes}}
		}
		_, err := engineparts.Of(s.e).Store.AddUsage(t.Context(), &storage.UsageBatch{Writer: "w", Sequence: 1, Rows: []storage.UsageRow{
			row("acme", "north", 0, 1, 10), row("acme", "north", 1, 2, 10), row("acme", "south", 1, 4, 10),
			row("bolt", "", 1, 7, 5), row("cogs", "south", 2, 3, 1<<40), row("", "", 2, 8, 1),
		}})
		if err != nil {
			t.Fatal(err)
		}
		s.admin("PUT", "/v1/partners/south", `{}`).succeeded()
		south := s.admin("POST", "/v1/keys", `{"name":"south","partner_id":"south","permissions":["read"]}`).field("key").(string)
		acme := s.key("acme", "read")
		second, third := (first + 1).String(), (first + 2).String()
		for _, c := range []struct{ key, query, want string }{
			{adminKey, "", "acme:1 acme:6 bolt:7 <nil>:8 cogs:3"},
			{adminKey, "tenant_id=acme", "acme:1 acme:6"},
			{adminKey, "partner_id=north", "acme:1 acme:2"},
			{adminKey, "until=" + second, "acme:1"},
			{adminKey, "since=" + second + "T15:00:00Z&until=" + third + "T15:00:00Z", "acme:6 bolt:7"}, // adjacent periods share no day
			{adminKey, "since=" + third + "T15:00:00Z", "<nil>:8 cogs:3"},
			{adminKey, "group_by=tenant", "<nil>:8 acme:7 bolt:7 cogs:3"},
			{adminKey, "sort=bytes&since=" + second, "cogs:3 acme:6 bolt:7 <nil>:8"},
			{south, "", "acme:4 cogs:3"},
			{south, "tenant_id=acme", "acme:4"},
			{south, "tenant_id=bolt", ""},
			{acme, "", "acme:1 acme:6"},
			{acme, "group_by=tenant", "acme:7"},
		} {
			for _, limit := range []string{"1", "100"} {
				if got := s.usage(c.key, c.query+"&limit="+limit); got != c.want {
					t.Errorf("%s in pages of %s: got %s, want %s", c.query, limit, got, c.want)
				}
			}
		}
		s.do(acme, "GET", "/v1/usage?tenant_id=bolt", "").refused(403, surehook.Forbidden, "")
		s.do(south, "GET", "/v1/usage?partner_id=north", "").refused(403, surehook.Forbidden, "")
		daily := s.admin("GET", "/v1/usage?limit=1", "").field("next").(string)
		for query, path := range map[string]string{"sort=name": "sort", "sort=bytes&group_by=day": "sort", "cursor=abc": "cursor",
			"sort=bytes&cursor=" + daily: "cursor", "since=" + second + "&until=" + second + "T12:00:00Z": "until"} {
			s.admin("GET", "/v1/usage?"+query, "").refused(400, surehook.InvalidRequest, path)
		}
	})
}

func TestATenantSeesNoUsageOfADeletedTenantWithItsID(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		today := storage.DayOf(time.Now())
		var rows []storage.UsageRow
		for events, day := range map[int64]storage.Day{1: today - 1, 2: today, 4: today + 2} {
			rows = append(rows, storage.UsageRow{Tenant: "acme", Day: day, Events: events})
		}
		if _, err := engineparts.Of(s.e).Store.AddUsage(t.Context(), &storage.UsageBatch{Writer: "w", Sequence: 1, Rows: rows}); err != nil {
			t.Fatal(err)
		}
		s.admin("PUT", "/v1/tenants/acme", `{}`).succeeded()
		s.admin("DELETE", "/v1/tenants/acme", "").succeeded()
		successor := s.key("acme", "read")
		for _, c := range []struct{ key, query, want string }{
			{successor, "", "acme:4"},
			{successor, "group_by=tenant&since=" + (today - 1).String(), "acme:4"},
			{adminKey, "tenant_id=acme", "acme:1 acme:2 acme:4"},
		} {
			if got := s.usage(c.key, c.query); got != c.want {
				t.Errorf("%q: got %s, want %s", c.query, got, c.want)
			}
		}
	})
}

// usage reads all pages of a report, as tenant:events.
func (s *site) usage(key, query string) string {
	var items []string
	for cursor := ""; ; {
		a := s.do(key, "GET", "/v1/usage?"+strings.TrimPrefix(query, "&")+"&cursor="+cursor, "")
		a.succeeded()
		var page struct {
			Items []map[string]any `json:"items"`
			Next  string           `json:"next"`
		}
		a.into(&page)
		for _, item := range page.Items {
			items = append(items, fmt.Sprint(item["tenant_id"], ":", item["events"]))
		}
		if cursor = page.Next; cursor == "" {
			return strings.Join(items, " ")
		}
	}
}

func TestQuotaResponses(t *testing.T) {
	testkit.AvoidMidnight()
	s := open(t)
	s.admin("PUT", "/v1/tenants/acme", `{"quota":{"events_per_day":2}}`).succeeded()
	event := func(id string) string { return `{"id":"` + id + `","tenant_id":"acme","type":"a","data":1}` }
	s.publish(event("a"))
	batch := s.admin("POST", "/v1/events/batch", `{"events":[`+event("b")+`,`+event("c")+`]}`)
	if strings.Count(string(batch.Raw), `"limit":"events_per_day"`) != 1 || batch.Header.Get("Retry-After") == "" {
		t.Errorf("%v %s", batch.Header, batch.Raw)
	}

	midnight := (storage.DayOf(time.Now()) + 1).Start()
	longest := time.Until(midnight) + time.Second
	refused := s.admin("POST", "/v1/events", event("c"))
	refused.refused(http.StatusTooManyRequests, surehook.TenantQuota, "")
	seconds, _ := strconv.Atoi(refused.Header.Get("Retry-After"))
	if wait := time.Duration(seconds) * time.Second; wait < time.Until(midnight) || wait > longest {
		t.Errorf("Retry-After is %v", wait)
	}
	if got := fmt.Sprint(refused.field("details")); got != "map[limit:events_per_day resets_at:"+midnight.Format(time.RFC3339)+"]" {
		t.Error(got)
	}
	if repeat := s.admin("POST", "/v1/events", event("a")); repeat.field("duplicate") != true {
		t.Errorf("%s", repeat.Raw)
	}
}
