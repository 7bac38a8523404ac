package sqlite

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

// Listings must cost what they show, whatever the number of rows: no statement
// may walk a table that grows, nor an endpoint's whole log to find one event,
// nor sort more than one event's or one page's rows.
func TestQueryPlans(t *testing.T) {
	s := openFile(t, migratedFile(t), Options{FreeFloor: -1})
	useEverything(t, s)
	plans := make(map[string]string)
	explain := func(c *conn) error { return explainAll(c, plans) }
	for range len(s.reads) {
		c := <-s.reads
		if err := explain(c); err != nil {
			t.Error(err)
		}
		defer func() { s.reads <- c }()
	}
	if err := s.bare(explain); err != nil {
		t.Error(err)
	}
	if len(plans) < 40 {
		t.Fatalf("only %d statements were used", len(plans))
	}
	scan := regexp.MustCompile(`SCAN (e|a|x|p|attempts|events|pending)\b`)
	wholeLog := regexp.MustCompile(`attempts_endpoint \(endpoint_key=\?\)`)
	allowed := []string{
		`count(*) FILTER`,               // PendingCount: each row, by design
		`lost = lost + ?`,               // once at start
		`WHERE alias <> '')`,            // once at start, in an index of those alone: the first one
		`WHERE order_key IS NOT NULL`,   // once at start, those alone that are in sequences
		`SELECT max(key) FROM attempts`, // an endpoint's last key: one index entry
		`WITH RECURSIVE w(key)`,         // one index entry for each endpoint with a backlog
		`FROM endpoints e `,             // endpoints are few, or asked for as a whole
	}
	for sql, plan := range plans {
		if strings.Contains(sql, "FROM pending x") && strings.Contains(sql, "w.tenant = ?") && !strings.Contains(plan, "LIST SUBQUERY") {
			t.Errorf("a tenant's endpoints are looked up for each row that waits:\n%s\n%s", sql, plan)
		}
		if strings.Contains(sql, "retention_hours") && !strings.Contains(plan, "SEARCH events USING INDEX events_expiring") {
			t.Errorf("expired payloads are not found by their index:\n%s\n%s", sql, plan)
		}
		sorts := strings.Contains(plan, "TEMP B-TREE FOR ORDER BY") && !strings.Contains(sql, "ORDER BY +") && !strings.Contains(sql, "WHERE e.id = ?")
		if !scan.MatchString(plan) && !wholeLog.MatchString(plan) && !sorts {
			continue
		}
		fine := false
		for _, part := range allowed {
			fine = fine || strings.Contains(sql, part)
		}
		if !fine {
			t.Errorf("%s\n%s", sql, plan)
		}
	}
}

func explainAll(c *conn, plans map[string]string) error {
	for sql := range c.stmts {
		st, _, err := c.Prepare("EXPLAIN QUERY PLAN " + sql)
		if err != nil {
			return err
		}
		plan := ""
		for st.Step() {
			plan += "  " + st.ColumnText(3) + "\n"
		}
		if err := st.Close(); err != nil {
			return err
		}
		plans[strings.Join(strings.Fields(sql), " ")] = plan
	}
	return nil
}

// useEverything calls each listing with each filter, so that its statements are
// prepared. What they find doesn't matter.
func useEverything(t *testing.T, s *Store) {
	t.Helper()
	ctx := t.Context()
	var errs []error
	use := func(_ any, err error) { errs = append(errs, err) }
	appended, err := add(t, s, "e1", 10, true)
	if err != nil {
		t.Fatal(err)
	}
	d := appended.Deliveries[0]
	now, viewer := time.Now(), surehook.Viewer{Partner: "p"}
	for _, p := range []surehook.Page{{Limit: 10}, {Limit: 10, Cursor: 1 << 40}} {
		for _, endpoint := range []int64{0, d.EndpointKey} {
			for _, status := range []surehook.DeliveryStatus{"", surehook.Pending, surehook.Dead, surehook.Succeeded} {
				for _, typ := range []string{"", "a.b", "a.*"} {
					use(s.ListEvents(ctx, surehook.EventFilter{Status: status, Endpoint: endpoint, Type: typ}, p))
					use(s.ListEvents(ctx, surehook.EventFilter{Status: status, Endpoint: endpoint, Type: typ, Tenant: "t", For: surehook.Viewer{Tenant: "t"}, Since: now, Until: now}, p))
					use(s.ListEvents(ctx, surehook.EventFilter{Status: status, Endpoint: endpoint, Type: typ, Partner: "p", For: viewer}, p))
				}
				use(s.EventBelow(ctx, surehook.EventFilter{Endpoint: endpoint}, p.Cursor, 10))
				use(s.ListDeliveries(ctx, surehook.DeliveryFilter{Endpoint: d.EndpointKey, Status: status}, p))
			}
			use(s.EventAttempts(ctx, d.EventKey, endpoint, p))
			use(s.ListDeadLetters(ctx, surehook.DeadLetterFilter{Endpoint: endpoint}, p))
			use(s.ListDeadLetters(ctx, surehook.DeadLetterFilter{Endpoint: endpoint, Tenant: "t", For: surehook.Viewer{Tenant: "t"}, Since: now}, p))
			use(s.ListDeadLetters(ctx, surehook.DeadLetterFilter{Endpoint: endpoint, For: viewer}, p))
			use(s.ListReplays(ctx, endpoint, viewer, p))
		}
		use(s.EndpointAttempts(ctx, d.EndpointKey, p))
		for _, v := range []surehook.Viewer{{}, {Tenant: "t"}, viewer} {
			use(s.CountDeliveries(ctx, []int64{d.EventKey}, v, 100))
		}
		use(s.EventDeliveries(ctx, d.EventKey, p))
		use(s.ListAudit(ctx, "", p))
		use(s.ListAudit(ctx, "t", p))
		use(s.ListTenants(ctx, "", p))
		use(s.ListTenants(ctx, "p", p))
		if _, err := s.Event(ctx, nil, "e1:0123456789abcdef"); surehook.CodeOf(err) != surehook.NotFound {
			t.Error(err)
		}
		use(s.ListKeys(ctx, p))
		use(s.ListEndpoints(ctx, surehook.EndpointFilter{}, p))
		use(s.ListEndpoints(ctx, surehook.EndpointFilter{Of: "p"}, p))
	}
	for status := range replayableBy {
		use(s.Replayable(ctx, d.EndpointKey, storage.ReplayFilter{Since: now.Add(-time.Hour), Until: now.Add(time.Hour), Status: status}, 0, 10))
	}
	use(s.AttemptStats(ctx, storage.StatsFilter{Endpoint: d.EndpointKey}, now.Add(-time.Hour), now, time.Minute))
	use(s.CountEndpoints(ctx, surehook.Viewer{Tenant: "t"}))
	activity := s
	use(activity.TroubledEndpoints(ctx, surehook.Viewer{}, 5))
	use(activity.TroubledEndpoints(ctx, surehook.Viewer{Tenant: "t"}, 5))
	use(activity.EndpointActivity(ctx, surehook.Viewer{HideScheduled: true}, []int64{d.EndpointKey}))
	use(activity.TenantActivity(ctx, surehook.Viewer{}, []string{"t"}))
	use(activity.VisibleEndpoints(ctx, viewer, []string{"whk_1"}))
	use(activity.PendingCauses(ctx, viewer, []int64{d.EventKey}, 100))
	use(s.LatestAttempts(ctx, []int64{d.EndpointKey}))
	use(s.WaitingDeliveries(ctx, d.EndpointKey, 10))
	use(s.ExpiredPayloads(ctx, now, storage.ExpiredPayload{}))
	use(s.DueEndpoints(ctx))
	use(s.PendingCount(ctx))
	use(s.Event(ctx, nil, "e1"))
	use(s.Record(ctx, storage.RecordRequest{Outcomes: []storage.Outcome{success(1, d)}}))
	use(s.Replay(ctx, d.EndpointKey, []int64{d.EventKey}, nil))
	use(storetest.ClaimOldest(ctx, s, d.EndpointKey, 10, 10))
	use(s.EndDeliveries(ctx, storage.EndRequest{Endpoint: d.EndpointKey, Code: surehook.EndpointDisabled, Limit: 10}))
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}
