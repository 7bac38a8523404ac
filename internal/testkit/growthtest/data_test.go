package growthtest

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

const (
	dayMs    = 24 * 60 * 60 * 1000
	keyEpoch = 1_577_836_800_000

	baseDays    = 4
	busyPerDay  = 300
	baseTenants = 300
	rowsPerPeer = 8
)

func keyAt(ms int64) int64 { return (ms - keyEpoch) << 22 }

func (s *site) exec(format string, args ...any) {
	s.t.Helper()
	statement := fmt.Sprintf(format, args...)
	if _, err := s.db.ExecContext(s.t.Context(), statement); err != nil {
		s.t.Fatalf("%s: %v", statement, err)
	}
}

// tenant holds the values of path and query parameters for one tenant.
type tenant map[string]string

// addTenant creates one of everything that a route can name.
func (s *site) addTenant(partner string) tenant {
	id := s.call("POST", "/api/v1/app", `{"name":"n"}`, "id")
	owner := `"tenant_id":"` + id + `"`
	app := "/api/v1/app/" + id
	s.call("PUT", "/v1/partners/"+partner, `{}`, "")
	s.call("PATCH", "/v1/tenants/"+id, `{"partner_id":"`+partner+`"}`, "")
	s.call("PUT", "/v1/profiles/legacy", `{}`, "")
	t := tenant{"profile": "legacy", "tenant": id, "partner": partner, "session": "s"}
	t["endpoint"] = s.call("POST", app+"/endpoint", `{"url":"`+s.receiver+`"}`, "id")
	t["pull"] = s.call("POST", "/v1/webhooks", `{"target":"pull",`+owner+`}`, "id")
	s.call("PUT", "/v1/sessions/s?tenant_id="+id, `{}`, "")
	t["event"] = s.call("POST", app+"/msg", `{"eventType":"a.b","payload":{"n":1}}`, "id")
	testkit.WaitFor(s.t, time.Minute, "an attempt", func() bool {
		t["attempt"] = s.call("GET", "/v1/webhooks/"+t["endpoint"]+"/attempts", "", "items.0.id")
		return t["attempt"] != ""
	})
	t["svix attempt"] = s.call("GET", app+"/attempt/msg/"+t["event"], "", "data.0.id")
	t["operational"] = s.call("POST", "/api/v1/operational-webhook/endpoint", `{"url":"`+s.receiver+`","filterTypes":["endpoint.deleted"]}`, "id")
	since := time.Now().Add(-time.Minute).UTC().Format(time.RFC3339)
	t["task"] = s.call("POST", app+"/endpoint/"+t["endpoint"]+"/recover", `{"since":"`+since+`"}`, "id")
	testkit.WaitFor(s.t, time.Minute, "the task", func() bool { return s.call("GET", "/api/v1/background-task/"+t["task"], "", "status") == "finished" })
	t["key"] = s.call("POST", "/v1/keys", `{"permissions":["read","webhooks:manage"],`+owner+`}`, "key")
	t["partner key"] = s.call("POST", "/v1/keys", `{"permissions":["read"],"partner_id":"`+partner+`"}`, "key")
	link, err := url.Parse(s.call("POST", "/v1/portal-links", `{"permissions":["read","webhooks:manage"],`+owner+`}`, "url"))
	s.check(err)
	t["portal"] = s.signIn("/portal/open", "token", link.Query().Get("token"))
	return t
}

// clone copies a table's first row that matches where, for each n from first up to end
// that matches keep. set has SQL for the columns that differ.
func (s *site) clone(table, where string, first, end int, keep string, set map[string]string) {
	rows, err := s.db.QueryContext(s.t.Context(), `SELECT * FROM `+table+` LIMIT 0`)
	s.check(err)
	names, err := rows.Columns()
	s.check(cmp.Or(err, rows.Err(), rows.Close()))
	values := make([]string, len(names))
	for i, name := range names {
		values[i] = cmp.Or(set[name], "t."+name)
	}
	s.exec(`WITH RECURSIVE series(n) AS (SELECT CAST(%d AS bigint) UNION ALL SELECT n + 1 FROM series WHERE n + 1 < %d)
		INSERT INTO %s (%s) SELECT %s FROM (SELECT * FROM %[3]s WHERE %[6]s LIMIT 1) t, series WHERE %s`,
		first, end, table, strings.Join(names, ", "), strings.Join(values, ", "), where, keep)
}

// history describes events in SQL, by their number n.
type history struct {
	first, end                int
	age                       string // in milliseconds
	tag                       int    // sets the keys of different histories apart
	tenant, partner, endpoint string
	unfinished                bool // half of the deliveries are pending or dead
}

func (s *site) addHistory(h history) {
	at := fmt.Sprintf(`(%d - %s)`, s.now-1000, h.age)
	key := fmt.Sprintf(`((%s - %d) * 4194304 + %d + n * 4)`, at, keyEpoch, h.tag<<20)
	id := fmt.Sprintf(`'msg_%d_' || n`, h.tag)
	s.clone("events", `type = 'a.b'`, h.first, h.end, `true`,
		map[string]string{"key": key, "id": id, "tenant": h.tenant, "partner": h.partner, "occurred_at": at, "created_at": at})
	if s.postgres {
		s.clone("event_keys", `true`, h.first, h.end, `true`, map[string]string{"key": key, "id": id, "tenant": h.tenant})
	}
	status := `1`
	if h.unfinished {
		status = `CASE n % 4 WHEN 2 THEN 2 WHEN 3 THEN 3 ELSE 1 END`
	}
	s.clone("attempts", `status = 1`, h.first, h.end, `true`,
		map[string]string{"key": key + ` + 1`, "event_key": key, "endpoint_key": h.endpoint, "created_at": at, "status": status})
	if !h.unfinished {
		return
	}
	s.clone("pending", `true`, h.first, h.end, `n % 4 = 2`, map[string]string{"event_key": key, "endpoint_key": h.endpoint, "id": key,
		"due": fmt.Sprint(s.now + dayMs), "attempt": `1`, "owner": `NULL`, "inbox": `NULL`, "number": `NULL`})
	s.exec(`WITH RECURSIVE series(n) AS (SELECT CAST(%d AS bigint) UNION ALL SELECT n + 1 FROM series WHERE n + 1 < %d)
		INSERT INTO dead_letters (key, event_key, endpoint_key, pending_id, code, http_status, attempts, created_at)
		SELECT %[3]s + 2, %[3]s, %s, n, 'http_5xx', 500, 1, %s FROM series WHERE n %% 4 = 3`, h.first, h.end, key, h.endpoint, at)
}

// addOwn adds evenly spaced events to a tenant.
func (s *site) addOwn(t tenant, tag, first, end int, unfinished bool) {
	s.addHistory(history{first: first, end: end, age: fmt.Sprintf(`n * %d`, dayMs/busyPerDay), tag: tag, unfinished: unfinished,
		tenant: `'` + t["tenant"] + `'`, partner: `'` + t["partner"] + `'`, endpoint: `(SELECT key FROM endpoints WHERE id = '` + t["endpoint"] + `')`})
}

// addPeers adds other tenants, with a history and a backlog in the same days as the tenants under test.
func (s *site) addPeers(first, end int) {
	key := fmt.Sprintf(`(%d + n)`, keyAt(s.now-1))
	name := `'peer_' || n`
	s.clone("tenants", `true`, first, end, `true`, map[string]string{"key": key, "id": name, "partner": `'peers'`})
	s.clone("endpoints", `tenant <> '' AND inbox = 0`, first, end, `true`, map[string]string{"key": key, "id": name, "tenant": name, "changed": `0`})
	s.clone("replays", `true`, first, end, `true`, map[string]string{"key": key, "id": name, "endpoint_key": key})
	s.clone("pull_sessions", `true`, first, end, `true`, map[string]string{"key": key, "tenant": name})
	s.clone("audit_log", `true`, first, end, `true`, map[string]string{"key": key, "tenant": name, "target": name})
	peer := fmt.Sprintf(`n / %d`, rowsPerPeer)
	s.exec(`INSERT INTO usage_days (day, tenant, partner, events, bytes, deliveries, attempts) SELECT %d, id, partner, 1, 1, 1, 1 FROM tenants WHERE partner = 'peers' ON CONFLICT DO NOTHING`, s.now/dayMs)
	s.addHistory(history{first: first * rowsPerPeer, end: end * rowsPerPeer, age: fmt.Sprintf(`n * 1000003 %% %d`, baseDays*dayMs), unfinished: true,
		tenant: `'peer_' || (` + peer + `)`, partner: `'peers'`, endpoint: fmt.Sprintf(`%d + %s`, keyAt(s.now-1), peer)})
}

// addDays creates the partitions of the last days.
func (s *site) addDays(days int64) {
	if !s.postgres {
		return
	}
	for day := s.now/dayMs - days - 1; day <= s.now/dayMs; day++ {
		for _, table := range []string{"events", "attempts"} {
			s.exec(`CREATE TABLE IF NOT EXISTS %s_%s PARTITION OF %[1]s FOR VALUES FROM (%[3]d) TO (%d)`,
				table, time.UnixMilli(day*dayMs).UTC().Format("20060102"), keyAt(day*dayMs), keyAt((day+1)*dayMs))
		}
	}
}

func (s *site) analyze() {
	if s.postgres {
		s.exec(`VACUUM ANALYZE`)
	}
}
