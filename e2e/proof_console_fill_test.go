package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

const (
	crowd = 20  // endpoints; the events go around among them
	many  = 300 // endpoints that one event went to as well

	week = 7 * 24 * time.Hour
)

// cast is whose the events are, by the keys of their endpoints. Every fourth event and
// endpoint of the crowd is acme's; quiet had some events a week ago, and none since.
type cast struct {
	hooks   []int64 // the crowd
	many    []int64 // acme's
	quiet   int64
	inbox   int64 // acme's: a tenth of all events wait there
	session int64 // acme's: what its sentinel watched waits there
	watch   int64 // the sentinel
}

func (c cast) last() int64 { return c.many[len(c.many)-1] }

func newCast(t testing.TB, s storage.Store) cast {
	t.Helper()
	add := func(id, tenant string, change func(*surehook.Endpoint)) int64 {
		ep := &surehook.Endpoint{ID: id, Tenant: tenant, URL: "https://" + strings.TrimPrefix(id, "whk_") + ".example.com/in", EventTypes: []string{"*"}, Profile: "standard",
			Envelope: surehook.EnvelopeStandard, Signature: "v1", Enabled: true, Secrets: surehook.Secrets{Current: "sealed"}}
		if change != nil {
			change(ep)
		}
		if err := s.CreateEndpoint(t.Context(), ep, 0, nil); err != nil {
			t.Fatal(err)
		}
		return ep.Key
	}
	var c cast
	for i := range crowd {
		tenant := ""
		if i%4 == 1 {
			tenant = "acme"
		}
		c.hooks = append(c.hooks, add(fmt.Sprintf("whk_%d", i), tenant, func(ep *surehook.Endpoint) {
			if i%10 == 9 {
				ep.Enabled, ep.DisabledReason = false, surehook.ReasonManual
			}
		}))
	}
	c.quiet = add("whk_quiet", "quiet", nil)
	add("whk_idle", "", nil) // nothing was ever for it
	c.inbox = add("whk_inbox", "acme", func(ep *surehook.Endpoint) { ep.URL, ep.Inbox = "", storage.OwnInbox })
	session := &surehook.PullSession{ID: "agent", Tenant: "acme"}
	if err := s.OpenPullSession(t.Context(), session, 0, true, nil); err != nil {
		t.Fatal(err)
	}
	c.session = session.Key
	c.watch = add("sen_watch", "acme", func(ep *surehook.Endpoint) {
		ep.URL, ep.Inbox, ep.Urgency = "", session.Key, string(surehook.UrgencySteer)
		ep.Sentinel = &surehook.Sentinel{Match: []surehook.Clause{{Subject: "order:*"}}, Until: surehook.Until{Kind: surehook.UntilNever}, Status: surehook.SentinelActive, Session: "agent"}
	})
	for i := range many {
		c.many = append(c.many, add(fmt.Sprintf("whk_many%d", i), "acme", nil))
	}
	if err := s.CreateReplay(t.Context(), &surehook.Replay{ID: "rpl_1", EndpointKey: c.hooks[1], State: surehook.ReplayDone, Total: 1000, Scanned: 1000}, nil); err != nil {
		t.Fatal(err)
	}
	if err := storetest.PutEventType(t.Context(), s, &surehook.EventType{Name: "order.paid", Description: "An order was paid"}, nil); err != nil {
		t.Fatal(err)
	}
	return c
}

// Who gets an event besides its endpoint of the crowd, by its number.
const (
	whose     = `CASE WHEN n % 4 = 1 THEN 'acme' WHEN n % 4 = 2 AND n < 2000 THEN 'quiet' ELSE '' END`
	ofQuiet   = `n % 4 = 2 AND n < 2000`
	inInbox   = `n % 4 = 1 AND n % 5 < 2`
	inSession = `n % 20 = 5`
	pulled    = `n % 20 = 13`
)

// fillFile writes events of the last week, more each day than on the one before, and
// what became of them: of a hundred deliveries two are dead and two pending.
func fillFile(t testing.TB, path string, who cast, n int) {
	t.Helper()
	c, err := sqlite3.Open("file:" + path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	first := who.last() + 10
	now := time.Now().UnixMilli()
	series := fmt.Sprintf(`WITH RECURSIVE i(n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM i WHERE n + 1 < %[1]d), e AS (SELECT %[2]d + 2 * n AS key,
		CAST(%[3]d - %[4]d * (1 - n / %[1]d.0) * (1 - n / %[1]d.0) AS INTEGER) AS at, %[5]d + n %% %[6]d AS hook, n FROM i) `, // one counter gives keys here
		n, first, now, week.Milliseconds(), who.hooks[0], crowd)
	attempts := func(endpoint, from string) string {
		return series + `INSERT INTO attempts SELECT e.key, ` + endpoint + `, 1, e.key + 1, randomblob(16), CASE WHEN n % 100 < 2 THEN 2 ELSE 1 END, CASE WHEN n % 100 < 2 THEN 'status_5xx' ELSE '' END,
			200, '', NULL, at, 1000 + n % 50000, 0, 200, 0, 100, 700, 0, 0, 0, NULL, NULL FROM ` + from
	}
	waits := func(endpoint, inbox int64, where string) string {
		return series + fmt.Sprintf(`INSERT INTO pending (event_key, endpoint_key, id, owner, attempt, first_attempt, due, lost, inbox, number, size)
			SELECT key, %d, key, NULL, 1, 1, 1 << 60, 0, %d, n + 1, 13 FROM e WHERE %s`, endpoint, inbox, where)
	}
	for _, sql := range []string{
		series + `INSERT INTO events (key, tenant, id, type, identity, owner, sequence, subjects, occurred_at, created_at, trace, about, partner, alias, api_version, hash, data)
			SELECT key, ` + whose + `, 'evt_' || key, 'order.paid', '', '', 0, '[]', at, at, '', '', '', '', '2026-10-01', x'00', '{"amount":42}' FROM e`,
		attempts(`hook`, `e`),
		attempts(fmt.Sprint(who.quiet), `e WHERE `+ofQuiet),
		attempts(fmt.Sprint(who.watch), `e WHERE `+pulled),
		attempts(`k.key`, fmt.Sprintf(`e JOIN endpoints k ON k.key BETWEEN %d AND %d WHERE n = %d`, who.many[0], who.last(), n-3)),
		series + `INSERT INTO dead_letters SELECT key + 1, key, hook, 0, 'status_5xx', 500, 1, at FROM e WHERE n % 100 < 2`,
		series + fmt.Sprintf(`INSERT INTO pending (event_key, endpoint_key, id, owner, attempt, first_attempt, due, lost) SELECT key, hook, key, NULL, 1, 1, %d, 0 FROM e WHERE n %% 100 IN (5, 6)`, now+3_600_000),
		waits(who.inbox, who.inbox, inInbox),
		waits(who.watch, who.session, inSession),
		series + fmt.Sprintf(`INSERT INTO sentinel_events (endpoint_key, event_id, tenant, event_key) SELECT %d, 'evt_' || key, 'acme', key FROM e WHERE %s`, who.watch, inSession),
		fmt.Sprintf(`UPDATE inboxes SET last = %d`, n),
		fmt.Sprintf(`UPDATE counters SET value = %d WHERE name = 'key'`, first+2*int64(n)+10),
	} {
		if err := c.Exec(sql); err != nil {
			t.Fatal(err, sql)
		}
	}
}

// fillDatabase does the same on PostgreSQL, whose keys begin with the time, and whose
// days have a partition each.
func fillDatabase(t testing.TB, dsn string, who cast, n int) {
	t.Helper()
	ctx := t.Context()
	conn, err := pgx.Connect(ctx, dsn)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close(context.Background()) }()
	now := time.Now()
	series := fmt.Sprintf(`WITH t AS MATERIALIZED (SELECT (%[4]d - %[5]d * (1 - n / %[1]d::float8) ^ 2)::bigint AS at, (ARRAY[%[2]s]::bigint[])[1 + n %% %[3]d] AS hook, n FROM generate_series(0::bigint, %[1]d - 1) n),
		e AS (SELECT ((at - 1577836800000) << 22) + (n %% 100000) * 2 AS key, * FROM t) `, n, strings.Trim(strings.ReplaceAll(fmt.Sprint(who.hooks), " ", ","), "[]"), crowd, now.UnixMilli(), week.Milliseconds())
	attempts := func(endpoint, from string) string {
		return series + `INSERT INTO surehook.attempts SELECT e.key + 1, e.key, ` + endpoint + `, gen_random_uuid(), at, 1000 + n % 50000, 0, 1, 200, 200, 0, 0, 100, 700, 0,
			CASE WHEN n % 100 < 2 THEN 2 ELSE 1 END, 0, CASE WHEN n % 100 < 2 THEN 'status_5xx' ELSE '' END, '', NULL FROM ` + from
	}
	waits := func(endpoint, inbox int64, where string) string {
		return series + fmt.Sprintf(`INSERT INTO surehook.pending (event_key, endpoint_key, id, owner, due, attempt, first_attempt, size, inbox, number)
			SELECT key, %d, key, NULL, 1::bigint << 60, 1, 1, 13, %d, n + 1 FROM e WHERE %s`, endpoint, inbox, where)
	}
	for _, sql := range append(days(now),
		series+`, k AS (INSERT INTO surehook.event_keys (id, tenant, key, hash) SELECT 'evt_' || key, `+whose+`, key, '\x00'::bytea FROM e)
			INSERT INTO surehook.events (key, tenant, id, type, identity, owner, sequence, subjects, occurred_at, created_at, trace, about, partner, alias, api_version, data)
			SELECT key, `+whose+`, 'evt_' || key, 'order.paid', '', '', 0, '[]', at, at, '', '', '', '', '2026-10-01', '{"amount":42}' FROM e`,
		attempts(`hook`, `e`),
		attempts(fmt.Sprint(who.quiet), `e WHERE `+ofQuiet),
		attempts(fmt.Sprint(who.watch), `e WHERE `+pulled),
		attempts(`k.key`, fmt.Sprintf(`e JOIN surehook.endpoints k ON k.id LIKE 'whk_many%%' WHERE n = %d`, n-3)),
		series+`INSERT INTO surehook.dead_letters SELECT key + 1, key, hook, 0, 'status_5xx', 500, 1, at FROM e WHERE n % 100 < 2`,
		series+`INSERT INTO surehook.pending (event_key, endpoint_key, id, owner, due, attempt, first_attempt, size) SELECT key, hook, key, NULL, surehook.clock() + 3600000, 1, 1, 13 FROM e WHERE n % 100 IN (5, 6)`,
		waits(who.inbox, who.inbox, inInbox),
		waits(who.watch, who.session, inSession),
		series+fmt.Sprintf(`INSERT INTO surehook.sentinel_events (endpoint_key, event_id, tenant, event_key) SELECT %d, 'evt_' || key, 'acme', key FROM e WHERE %s`, who.watch, inSession),
		fmt.Sprintf(`UPDATE surehook.inboxes SET last = %d`, n),
		`VACUUM ANALYZE surehook.events, surehook.attempts, surehook.pending`, // as autovacuum does
		`ANALYZE`,
	) {
		if _, err := conn.Exec(ctx, sql); err != nil {
			t.Fatal(err, sql)
		}
	}
}

// days makes the partitions that the server made on each day of the week.
func days(now time.Time) (out []string) {
	key := func(at time.Time) int64 { return (at.UnixMilli() - 1577836800000) << 22 }
	for day := now.UTC().Truncate(24 * time.Hour).Add(-week); day.Before(now.Add(-24 * time.Hour).Truncate(24 * time.Hour)); day = day.Add(24 * time.Hour) {
		for _, table := range []string{"events", "attempts"} {
			out = append(out, fmt.Sprintf(`CREATE TABLE surehook.%[1]s_%[2]s PARTITION OF surehook.%[1]s FOR VALUES FROM (%[3]d) TO (%[4]d)`, table, day.Format("20060102"), key(day), key(day.Add(24*time.Hour))))
		}
	}
	return out
}
