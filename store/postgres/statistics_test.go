package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/storetest"
	"github.com/surehook/surehook/store/internal/row"
)

const (
	largeTableRows = 30_000 // a whole index then has over 100 pages
	// A statement may read so many buffers, plus buffersPerRow for each row that it returns or writes.
	baseBuffers   = 70
	buffersPerRow = 30
)

// growingTables are filled by growTables. The partitions of events and attempts are among them.
const growingTables = `SELECT c.oid FROM pg_class c WHERE relnamespace = 'surehook'::regnamespace AND relkind = 'r'
	AND relname ~ '^(pending|events_|attempts_|event_keys|message_keys|dead_letters|outbox|owners|sentinel|endpoints$|tenants$)'`

// claimEmpty leaves the statistics of a VACUUM that found no rows and could not truncate the tables.
const claimEmpty = `UPDATE pg_class SET reltuples = 0, relpages = greatest(pg_relation_size(oid) / 8192, 1)
	WHERE oid IN (` + growingTables + `) OR oid IN (SELECT indexrelid FROM pg_index WHERE indrelid IN (` + growingTables + `))`

func TestHotStatementsDoNotDependOnStatistics(t *testing.T) {
	testkit.SkipUnderRace(t, "it checks the server's plans")
	testkit.NeedsPostgres(t)
	t.Parallel()
	server, err := pgserver.Start(t.Context(), pgserver.Config{Settings: map[string]string{"fsync": "off", "autovacuum": "off",
		"shared_preload_libraries": "pg_stat_statements", "pg_stat_statements.track_utility": "off"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := server.Close(); err != nil {
			t.Error(err)
		}
	})
	dsn := server.DSN("postgres")
	exec(t, dsn, `CREATE EXTENSION pg_stat_statements`)
	w := newHotPath(t, dsn)

	w.run()
	exec(t, dsn, `ANALYZE`)
	for range 6 { // the server now caches generic plans
		w.run()
	}
	w.growTables()
	w.measure("plans from tiny tables")
	w.s.pool.Reset()
	w.measure("statistics of tiny tables")
	exec(t, dsn, claimEmpty)
	w.measure("statistics of empty tables, and of tiny columns")
	exec(t, dsn, `DELETE FROM pg_statistic WHERE starelid IN (`+growingTables+`); `+claimEmpty)
	w.measure("statistics of empty tables")
	exec(t, dsn, `ANALYZE`)
	w.measure("true statistics")
	exec(t, dsn, claimEmpty)
	w.measure("statistics of empty tables, and of huge columns")
	exec(t, dsn, `ANALYZE`)
	w.shrinkTables()
	w.measure("statistics of huge tables")
}

// While the statistics say that no endpoint is failing, that index seems cheaper than the index of
// scopes. During an outage, creating an endpoint would then read all failing ones.
func TestTheEndpointLimitCannotUseTheIndexOfBrokenEndpoints(t *testing.T) {
	s := reopenable(t, migrated(t), Options{})()
	testkit.WaitFor(t, time.Minute, "the online indexes", func() bool { return s.buildIndexes(t.Context(), onlineIndexes) == nil })
	for condition, want := range map[string]bool{`e.enabled = false`: true, storage.UncountedSQL: false} {
		plan, err := listByIndex(t.Context(), s, pgx.RowTo[string], `EXPLAIN SELECT id FROM surehook.endpoints e WHERE `+condition)
		must(t, err)
		if uses := strings.Contains(plan[0], "endpoints_broken"); uses != want {
			t.Errorf("%s: using the index is %t, want %t: %q", condition, uses, want, plan)
		}
	}
}

// hotPath runs every statement of append, claim, record, pull and retention on a few rows.
type hotPath struct {
	t                        *testing.T
	s                        *Store
	dsn                      string
	plain, ordered, disabled *surehook.Endpoint
	inbox                    *surehook.Endpoint
	events                   int
	oldDay                   int64
	wideEvent                int64 // the key of an event with many deliveries
}

func newHotPath(t *testing.T, dsn string) *hotPath {
	t.Helper()
	w := &hotPath{t: t, dsn: dsn, s: reopenable(t, dsn, Options{MaxConns: 1})(), oldDay: time.Now().UnixMilli()/dayMs - 3}
	w.wideEvent = keyAt(time.Now().Add(-time.Minute).UnixMilli())
	w.plain = &surehook.Endpoint{ID: "whk_plain", Enabled: true}
	w.ordered = &surehook.Endpoint{ID: "whk_ordered", Enabled: true, Ordered: true}
	w.disabled = &surehook.Endpoint{ID: "whk_disabled"}
	for _, e := range []*surehook.Endpoint{w.plain, w.ordered, w.disabled} {
		w.check(w.s.CreateEndpoint(t.Context(), e, 0, nil))
	}
	w.inbox = inboxed(t, w.s)
	w.s.WatchEnds(func([]storage.EndChange) {}) // so that Record reads the events
	w.check(w.s.change(t.Context(), func(ctx context.Context, tx pgx.Tx) error {
		for _, table := range partitioned {
			if err := (partition{table, w.oldDay}).make(ctx, tx, w.s.schema); err != nil {
				return err
			}
		}
		return nil
	}))
	exec(t, dsn, `INSERT INTO surehook.tenants (key, id, name, partner, events_days, created_at) VALUES (0, 'kept', '', '', 30, 0)`)
	exec(t, dsn, `INSERT INTO surehook.sentinels VALUES (`+itoa(w.plain.Key)+`, '[]', 'never', 0, 0, 'active', '', true, '', '', '', '', '', '', 0, 0, '', 0)`)
	w.insertOld("kept", 1) // so the day is pruned row by row
	return w
}

func (w *hotPath) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatalf("%v: %s", err, sqlState(err))
	}
}

// insertRows adds events to every table that refers to them. rows has the columns key, id, tenant and endpoint.
func (w *hotPath) insertRows(rows string) {
	exec(w.t, w.dsn, `CREATE TEMP TABLE x AS `+rows+`;
		INSERT INTO surehook.events SELECT key, tenant, id, 'a.b', '', '', 0, '[]', 0, 0, '', '', '', '', '', '{}' FROM x;
		INSERT INTO surehook.event_keys SELECT id, tenant, key, '' FROM x;
		INSERT INTO surehook.message_keys SELECT id, key FROM x;
		INSERT INTO surehook.attempts SELECT key, key, endpoint, gen_random_uuid(), 0, 0, 0, 1, 500, 0, 0, 0, 0, 0, 0, 2, 0, '', '', NULL FROM x;
		INSERT INTO surehook.dead_letters SELECT key, key, endpoint, key, '', 500, 1, 0 FROM x;
		INSERT INTO surehook.pending (event_key, endpoint_key, id, due, order_key, sequence, attempt, first_attempt, size)
			SELECT key, endpoint, key, surehook.clock() + 3600000, CASE WHEN endpoint = `+itoa(w.ordered.Key)+` THEN key / 30 END, key, key / 3 % 2, 1, 2 FROM x`)
}

func (w *hotPath) insertOld(tenant string, n int) {
	w.insertRows(fmt.Sprintf(`SELECT %d + n AS key, 'old' || n AS id, '%s'::text AS tenant, %d AS endpoint FROM generate_series(%d, %d) n`,
		keyAt(w.oldDay*dayMs), tenant, w.plain.Key, w.events+1, w.events+n))
	w.events += n
}

// growTables adds rows that none of the statements needs, most of them for the same endpoints.
func (w *hotPath) growTables() {
	series := fmt.Sprintf(`generate_series(1, %d) n`, largeTableRows)
	w.insertRows(fmt.Sprintf(`SELECT %d + n AS key, 'bulk' || n AS id, 'bulk'::text AS tenant, (ARRAY[%d, %d, %d])[n %% 3 + 1] AS endpoint FROM %s`,
		keyAt(time.Now().UnixMilli()), w.plain.Key, w.ordered.Key, w.disabled.Key, series))
	exec(w.t, w.dsn, `INSERT INTO surehook.owners SELECT 'acme', 'owner' || n, 1 FROM `+series+`;
		INSERT INTO surehook.pending (event_key, endpoint_key, id, owner, due, attempt, first_attempt, size)
			SELECT `+itoa(w.wideEvent)+`, n, n, `+itoa(w.s.Lease().Epoch)+`, 0, 0, 1, 2 FROM `+series+`;
		INSERT INTO surehook.pending (event_key, endpoint_key, id, due, attempt, first_attempt, size, inbox, number)
			SELECT e.key, i.key, e.key, `+itoa(row.Parked)+`, 0, 1, 2, i.key, i.last + row_number() OVER (ORDER BY e.key)
			FROM surehook.events e, surehook.inboxes i WHERE e.tenant = 'bulk';
		UPDATE surehook.inboxes SET last = last + `+itoa(largeTableRows)+`;
		INSERT INTO surehook.sentinels SELECT n, '[]', 'never', 0, 0, 'active', '', true, '', '', '', '', '', '', 0, 0, '', 0 FROM `+series+`;
		INSERT INTO surehook.sentinel_events SELECT n, 'bulk', '', n FROM `+series+`;
		INSERT INTO surehook.tenants (key, id, name, partner, created_at) SELECT n, 'bulk' || n, '', '', 0 FROM `+series+`;
		INSERT INTO surehook.outbox (tenant, event_id, type, identity, owner, subjects, occurred_at, trace, about, hash, data)
			SELECT 'acme', 'queued' || n, 'a.b', 'identity' || n, CASE WHEN n % 2 = 0 THEN 'owner' || n ELSE '' END, '[]', 0, '', '', '', '{}' FROM `+series+`;
		INSERT INTO surehook.endpoints (key, id, version, changed, tenant, partner, url, description, event_types, subjects, identities, profile, envelope, signature,
			headers, limits, ordered, enabled, disabled_reason, consecutive_failures, first_failure_at, last_failure_at, last_success_at, created_at, updated_at, made_at)
			SELECT n, 'bulk' || n, 1, 0, 'bulk', '', '', '', '[]', '[]', '[]', '', '', '', '{}', '{}', false, true, '', 0, 0, 0, 0, 0, 0, 0 FROM `+series+` WHERE n % 3 = 0`)
}

// shrinkTables removes those rows, and keeps the statistics.
func (w *hotPath) shrinkTables() {
	exec(w.t, w.dsn, `TRUNCATE surehook.pending, surehook.events, surehook.event_keys, surehook.message_keys, surehook.attempts,
			surehook.dead_letters, surehook.owners, surehook.outbox;
		UPDATE pg_class SET reltuples = 1e8, relpages = 1 WHERE oid IN (`+growingTables+`)`)
	w.insertOld("kept", 1)
}

// measure compares the buffers of each statement with the rows that it handled.
func (w *hotPath) measure(state string) {
	w.t.Helper()
	exec(w.t, w.dsn, `SELECT pg_stat_statements_reset()`)
	for range 3 { // enough calls for both custom and generic plans
		w.run()
	}
	type statement struct {
		Query                string
		Calls, Rows, Buffers int64
	}
	all, err := list(w.t.Context(), w.s, pgx.RowToStructByPos[statement], `SELECT query, calls, rows, shared_blks_hit + shared_blks_read
		FROM pg_stat_statements WHERE query LIKE '%surehook.%' AND query !~ 'FROM x|TEMP|fixture'`)
	w.check(err)
	if len(all) < 50 {
		w.t.Errorf("%s: only %d statements ran", state, len(all))
	}
	for _, s := range all {
		if strings.Contains(s.Query, "WHERE owner = ANY") || strings.Contains(s.Query, "SELECT DISTINCT owner") {
			continue // the rare searches for an epoch's rows have no index; see ADR 0007
		}
		if s.Buffers > baseBuffers*s.Calls+buffersPerRow*s.Rows {
			w.t.Errorf("%s: %d buffers for %d calls and %d rows:\n%s", state, s.Buffers, s.Calls, s.Rows, s.Query)
		}
	}
}

func (w *hotPath) run() {
	w.appendEvents()
	exec(w.t, w.dsn, `INSERT /* fixture */ INTO surehook.pending (event_key, endpoint_key, id, due, attempt, first_attempt, size)
		VALUES (`+itoa(w.wideEvent)+`, `+itoa(w.plain.Key)+`, 0, 1, 0, 1, 2) ON CONFLICT DO NOTHING`)
	w.deliver(w.plain, storage.ClaimSelection{Class: storage.FirstAttempts})
	w.deliver(w.plain, storage.ClaimSelection{Class: storage.Retries})
	w.deliver(w.plain, storage.ClaimSelection{Class: storage.FirstAttempts, Newest: true})
	w.deliver(w.plain, storage.ClaimSelection{Class: storage.AnyClass})
	w.step()
	w.deliver(w.ordered, storage.ClaimSelection{Class: storage.FirstAttempts})
	w.deliver(w.ordered, storage.ClaimSelection{Class: storage.AnyClass, Followers: 3})
	ctx := w.t.Context()
	_, err := w.s.EndDeliveries(ctx, storage.EndRequest{Endpoint: w.disabled.Key, Code: surehook.EndpointDisabled, DueOnly: true, Limit: 5})
	w.check(err)
	_, err = w.s.DueEndpoints(ctx)
	w.check(err)
	_, _, err = w.s.ExpireDeliveries(ctx, storage.ExpireRequest{Endpoint: w.plain.Key, Window: storage.Window{Most: 24 * time.Hour}, Limit: 5})
	w.check(err)
	w.pull()
	w.prune()
}

// pull adds an event to the inbox, and reads the inbox's first page and its end.
func (w *hotPath) pull() {
	ctx := w.t.Context()
	_, err := w.s.Append(ctx, storage.AppendRequest{Version: 0, Items: []storage.Append{{Event: w.event("acme", ""), Targets: []storage.Target{{EndpointKey: w.inbox.Key}}, Check: storage.CheckNone}}})
	w.check(err)
	page, err := w.s.Pull(ctx, w.inbox.Key, 0, 5, 1<<20)
	w.check(err)
	_, err = w.s.NumberedDeliveries(ctx, w.inbox.Key, page.Last, 5)
	w.check(err)
	_, err = w.s.Pull(ctx, w.inbox.Key, page.Last, 5, 1<<20)
	w.check(err)
}

func (w *hotPath) event(tenant, owner string) *surehook.Event {
	w.events++
	return &surehook.Event{ID: fmt.Sprint("evt", w.events), Type: "a.b", Tenant: tenant, Owner: owner, Data: []byte(`{}`), OccurredAt: time.Now()}
}

func (w *hotPath) appendEvents() {
	ctx := w.t.Context()
	targets := []storage.Target{{EndpointKey: w.plain.Key, Match: storage.SentinelMatch{Sentinel: true}},
		{EndpointKey: w.ordered.Key, Ordered: true}, {EndpointKey: w.inbox.Key + 1, Ordered: true, Owned: true}, {EndpointKey: w.disabled.Key}}
	store := func(outbox int64, events ...*surehook.Event) {
		var items []storage.Append
		for _, e := range events {
			items = append(items, storage.Append{Event: e, Targets: targets, Outbox: outbox, Check: storage.CheckNone})
		}
		_, err := w.s.Append(ctx, storage.AppendRequest{Version: 0, Items: items})
		w.check(err)
	}
	w.s.append.careful.Store(0)
	first := w.event("acme", "ann")
	message := w.event("acme", "")
	message.Message = &surehook.Message{UID: message.ID}
	store(0, first, message, w.event("acme", "ann"), w.event("acme", "ann"), w.event("acme", "bob"), w.event("acme", "bob"))
	store(0, &surehook.Event{ID: first.ID, Type: "a.b", Tenant: "acme", Data: []byte(`{}`)}, &surehook.Event{ID: first.ID, Type: "a.b", Tenant: "globex", Data: []byte(`{}`)})
	for _, owner := range []string{"", "dan"} {
		for _, events := range [][]*surehook.Event{{w.event("acme", owner)}, {{ID: first.ID, Type: "a.b", Tenant: "globex", Data: []byte(`{}`)}, w.event("acme", owner)}} {
			var items []storage.Append // without a sentinel, which makes it a direct append
			for _, e := range events {
				items = append(items, storage.Append{Event: e, Targets: targets[1:]})
			}
			_, err := w.s.Append(ctx, storage.AppendRequest{Version: w.s.append.config.Load(), Items: items})
			w.check(err)
		}
	}

	queued := w.event("acme", "cat")
	w.check(w.s.changeByIndex(ctx, func(ctx context.Context, tx pgx.Tx) error {
		_, err := w.s.putOutbox(ctx, tx, queued)
		return err
	}))
	store(0, w.event("acme", "cat")) // joins the outbox
	rows, err := w.s.ReadOutbox(ctx, 2)
	w.check(err)
	for _, r := range rows {
		store(r.ID, r.Event)
	}
	// An outdated version makes the store read the recent changes.
	_, err = w.s.Append(ctx, storage.AppendRequest{Version: 1, Items: []storage.Append{{Event: w.event("acme", ""), Check: storage.CheckScopes}}})
	if !errors.Is(err, storage.ErrConfigChanged) {
		w.t.Fatalf("got %v, want ErrConfigChanged", err)
	}
}

// deliver claims rows, and records every kind of outcome for them.
func (w *hotPath) deliver(e *surehook.Endpoint, selection storage.ClaimSelection) {
	ctx := w.t.Context()
	selection.Limit = 5
	selection.MaxBytes = 1 << 20
	claims, err := w.s.Claim(ctx, storage.ClaimRequest{Endpoint: e.Key, Selections: []storage.ClaimSelection{selection},
		Crashes: storage.CrashPolicy{IsolateFrom: 3, DeferFrom: 5}})
	w.check(err)
	decisions := []surehook.Decision{surehook.DecisionComplete, surehook.DecisionRetry, surehook.DecisionFail, surehook.DecisionRelease, surehook.DecisionSkip}
	statuses := []surehook.AttemptStatus{surehook.AttemptSucceeded, surehook.AttemptFailed, surehook.AttemptDead}
	var outcomes []storage.Outcome
	for i, r := range claims[0].Rows {
		kind := i % len(decisions)
		o := storage.Outcome{Delivery: r.Delivery, Decision: decisions[kind], Version: e.Version}
		o.Delivery.FirstAttempt = 2 // as after a replay, which looks for earlier successes and dead letters
		if kind < len(statuses) {
			o.Attempt = &surehook.Attempt{ID: newAttemptID(millis(time.Now())), EventKey: r.Delivery.EventKey, EndpointKey: e.Key,
				Number: r.Delivery.Attempt + 1, Status: statuses[kind], CreatedAt: time.Now()}
		}
		outcomes = append(outcomes, o)
	}
	_, err = w.s.Record(ctx, storage.RecordRequest{Outcomes: outcomes})
	w.check(err)
}

// step makes a direct claim, and follows its sequences for a few steps.
func (w *hotPath) step() {
	ctx := w.t.Context()
	exec(w.t, w.dsn, `UPDATE /* fixture */ surehook.endpoints SET consecutive_failures = 0, last_failure_at = 0, last_success_at = 1 WHERE key = `+itoa(w.ordered.Key))
	owner := fmt.Sprint("stepping", w.events)
	for range 3 {
		_, err := w.s.Append(ctx, storage.AppendRequest{Version: 0, Items: []storage.Append{{Event: w.event("acme", owner), Targets: []storage.Target{{EndpointKey: w.ordered.Key, Ordered: true}}, Check: storage.CheckNone}}})
		w.check(err)
	}
	claims, err := w.s.Claim(ctx, storage.ClaimRequest{Endpoint: w.ordered.Key, Ordered: true, Crashes: storage.DefaultCrashPolicy,
		Selections: []storage.ClaimSelection{{Class: storage.FirstAttempts, Newest: true, Limit: 3, MaxBytes: 1 << 20}, {Class: storage.Retries, Limit: 1, MaxBytes: 1 << 20}}})
	w.check(err)
	for _, c := range claims {
		for _, first := range c.Rows {
			_, err := followSequence(ctx, w.s, first.Delivery, 3)
			w.check(err)
		}
	}
}

func (w *hotPath) prune() {
	ctx := w.t.Context()
	before := at((w.oldDay + 1) * dayMs)
	w.insertOld("brief", 2)
	_, _, err := storetest.PruneCounts(w.s.PruneTenant(ctx, "brief", storage.PruneRequest{Before: before, Limit: 5}))
	w.check(err)
	w.insertOld("", 2)
	w.s.days.forget()
	for more := true; more; {
		_, more, err = storetest.PruneCounts(w.s.Prune(ctx, storage.PruneRequest{Before: before, Limit: 5}))
		w.check(err)
	}
}
