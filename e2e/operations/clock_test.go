package operations

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/core/system/clock"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/alerttest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const day = 24 * time.Hour

// holdEvent publishes an event for a new paused endpoint, and returns the endpoint's path.
func holdEvent(t *testing.T, node *nodetest.Node, receiver *receivertest.Receiver, id string) string {
	t.Helper()
	path := "/v1/webhooks/" + node.Call("POST", "/v1/webhooks", fmt.Sprintf(`{"platform":true,"url":%q,"event_types":[%q]}`, receiver.URL, id)).Get("id").String()
	node.Call("PATCH", path, `{"paused":true}`)
	publish(t, node, fmt.Sprintf(`{"id":%[1]q,"type":%[1]q,"data":{}}`, id))
	return path
}

func awaitDeletion(t *testing.T, node *nodetest.Node, event string) {
	t.Helper()
	testkit.WaitFor(t, patience, "retention", func() bool {
		status, _, _ := node.Request(nodetest.AdminKey, "GET", "/v1/events/"+event, "") // a jump in time closes connections
		return status == http.StatusNotFound
	})
}

// pretendRunning moves the database's clock ahead, and makes the store look as if a node had run until then.
func pretendRunning(t *testing.T, dsn string, d time.Duration) {
	t.Helper()
	nodetest.SetDatabaseClock(t, dsn, d)
	column(t, dsn, fmt.Sprintf(`INSERT INTO surehook.settings (name, value) VALUES ('clock_checkpoint', '{"at":%q}')
		ON CONFLICT (name) DO UPDATE SET value = excluded.value`, time.Now().Add(d).Format(time.RFC3339)))
}

func TestClockAYearAheadDeletesNothingAndExpiryIsReported(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		node := nodetest.New(t, dsn)
		shifted := node.ShiftableClock()
		node.Start()
		receiver := receivertest.New(t, nil)
		resumed := holdEvent(t, node, receiver, "resumed")
		forgotten := holdEvent(t, node, receiver, "forgotten")
		var elapsed time.Duration
		pass := func(d time.Duration) {
			elapsed += d
			nodetest.SetDatabaseClock(t, dsn, elapsed)
			shifted.Pass(d)
		}

		shifted.Step(365 * day)
		node.Call("GET", "/v1/problems", "")
		pass(2 * time.Minute)
		alerts := []string{"SurehookClockUntrusted"}
		if dsn != "" {
			alerts = append(alerts, "SurehookClockOffset")
			testkit.WaitFor(t, patience, "the offset to be measured", func() bool { return strings.Contains(node.Log.String(), "differs from the database") })
		}
		expectProblem(t, node, "365 days ahead", alerts...)
		shifted.Step(-365 * day)
		node.Call("PATCH", resumed, `{"paused":false}`)
		if got := receiver.Wait(t, 1)[0].ID(); got != "resumed" {
			t.Errorf("got %s", got)
		}
		node.Call("GET", "/v1/problems", "")
		pass(clock.Settle + time.Minute)
		expectNoProblem(t, node)
		node.Call("GET", "/v1/events/forgotten", "")

		pass(32 * day)
		awaitDeletion(t, node, "forgotten")
		if n := node.Call("GET", forgotten, "").Get("expired_deliveries").Int(); n != 1 {
			t.Errorf("the endpoint shows %d expired deliveries", n)
		}
		attempts := node.Call("GET", forgotten+"/attempts", "")
		if got := attempts.Get("items.#.[event_id,error]").Raw; got != `[["forgotten","event_unavailable"]]` {
			t.Errorf("the endpoint's attempts are %s, want only the record of the expired delivery", attempts.Raw)
		}
		testkit.WaitFor(t, patience, "the log line", func() bool { return strings.Contains(node.Log.String(), "pending deliveries expired") })
		// Until each job has run again, its age includes the 32 days, so other alerts may fire too.
		alerttest.ExpectAmong(t, []string{node.Addr}, `alertname="SurehookDeliveriesExpired"`, "SurehookDeliveriesExpired")
	})
}

func TestNodeWithACorrectClockTakesOverRetention(t *testing.T) {
	t.Parallel()
	dsn := enginetest.Database(t)
	wrong, right := nodetest.New(t, dsn), nodetest.New(t, dsn)
	wrongClock, rightClock := wrong.ShiftableClock(), right.ShiftableClock()
	wrong.Start()
	publish(t, wrong, `{"id":"old","type":"a.created","data":{}}`)
	wrong.Stop()

	pretendRunning(t, dsn, 20*day)
	wrongClock.Pass(400 * day)
	rightClock.Pass(20 * day)
	wrong.Start() // first, so that it has the lowest epoch
	publish(t, wrong, `{"id":"new","type":"a.created","data":{}}`)
	right.Args = append(right.Args, "--retain", "7d")
	right.Start()
	awaitDeletion(t, right, "old")
	right.Call("GET", "/v1/events/new", "")
	testkit.WaitFor(t, patience, "the warning", func() bool { return strings.Contains(wrong.Log.String(), "holds back") })
	if log := wrong.Log.String(); strings.Contains(log, "removed expired events") {
		t.Errorf("the node with the wrong clock logged:\n%s", log)
	}
}

func TestEventsKeepTheirRetentionWhenTheDatabasesClockWasBehind(t *testing.T) {
	t.Parallel()
	dsn := enginetest.Database(t)
	node := nodetest.New(t, dsn)
	shifted := node.ShiftableClock()
	node.Start()
	publish(t, node, `{"id":"old","type":"a.created","data":{}}`)
	node.Stop()
	pretendRunning(t, dsn, 20*day)
	shifted.Pass(20 * day)
	node.Start()

	nodetest.SetDatabaseClock(t, dsn, -60*day)
	publish(t, node, `{"id":"backdated","type":"a.created","data":{}}`)
	nodetest.SetDatabaseClock(t, dsn, 32*day)
	shifted.Pass(12 * day)
	awaitDeletion(t, node, "old") // retention starts with the oldest day
	node.Call("GET", "/v1/events/backdated", "")

	nodetest.SetDatabaseClock(t, dsn, 52*day)
	shifted.Pass(20 * day)
	awaitDeletion(t, node, "backdated")
}

func TestEventsSkippedAfterAStartWithEveryClockBehindAreRecovered(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		node := nodetest.New(t, dsn)
		shifted := node.ShiftableClock()
		node.Start()
		receiver := receivertest.New(t, nil)
		node.Call("PUT", "/v1/tenants/acme", `{"events_days":7}`)
		path := "/v1/webhooks/" + node.Call("POST", "/v1/webhooks", fmt.Sprintf(`{"url":%q,"tenant_id":"acme"}`, receiver.URL)).Get("id").String()
		node.Call("PATCH", path, `{"enabled":false}`)
		const event = `{"type":"a.created","tenant_id":"acme","data":{}}`
		publish(t, node, event)
		node.Stop()

		nodetest.SetDatabaseClock(t, dsn, -400*day)
		shifted.Step(-400 * day)
		node.Start()
		publish(t, node, event)
		node.Stop()

		nodetest.SetDatabaseClock(t, dsn, 0)
		shifted.Step(400 * day)
		node.Start()
		node.Call("PATCH", path, `{"enabled":true}`)
		node.Call("POST", path+"/replay", `{"status":"undelivered","background":true}`)
		receiver.Wait(t, 2)
	})
}

func TestRetentionResumesAfterEveryClockWasAheadAndTrusted(t *testing.T) {
	t.Parallel()
	dsn := enginetest.Database(t)
	node := nodetest.New(t, dsn)
	shifted := node.ShiftableClock()
	nodetest.SetDatabaseClock(t, dsn, 400*day)
	shifted.Step(400 * day)
	node.Start()
	publish(t, node, `{"type":"a.created","data":{}}`)
	node.Stop()

	nodetest.SetDatabaseClock(t, dsn, 0)
	shifted.Step(-400 * day)
	node.Start()
	publish(t, node, `{"id":"seems-backdated","type":"a.created","data":{}}`)
	nodetest.SetDatabaseClock(t, dsn, time.Hour)
	shifted.Pass(time.Hour)
	awaitCheckpoint(t, dsn, `(point ->> 'at')::timestamptz < now() + interval '1 day'`)
	nodetest.SetDatabaseClock(t, dsn, 32*day)
	shifted.Pass(32*day - time.Hour)
	awaitDeletion(t, node, "seems-backdated")
}

func TestRestartDoesNotEndTheDoubtAfterEveryClockSteppedAhead(t *testing.T) {
	t.Parallel()
	dsn := enginetest.Database(t)
	node := nodetest.New(t, dsn)
	shifted := node.ShiftableClock()
	node.Start()
	awaitCheckpoint(t, dsn, `true`)
	nodetest.SetDatabaseClock(t, dsn, 90*day)
	shifted.Step(90 * day)
	awaitCheckpoint(t, dsn, `point ->> 'stepped' = 'true'`)
	node.Kill()
	node.Start()
	if problems := node.Call("GET", "/v1/problems", "").Raw; !strings.Contains(problems, "90 days ahead") {
		t.Errorf("the problems are %s", problems)
	}
}

// awaitCheckpoint waits until the store's last trusted time, the JSON value point, meets an SQL condition.
func awaitCheckpoint(t *testing.T, dsn, condition string) {
	t.Helper()
	testkit.WaitFor(t, patience, "a checkpoint with "+condition, func() bool {
		return len(column(t, dsn, `SELECT name FROM (SELECT name, convert_from(value, 'UTF8')::json AS point
			FROM surehook.settings WHERE name = 'clock_checkpoint' OFFSET 0) s WHERE `+condition)) == 1
	})
}

func TestBackdatedEventOfASuspendedTenantDoesNotExpire(t *testing.T) {
	t.Parallel()
	dsn := enginetest.Database(t)
	node := nodetest.New(t, dsn)
	shifted := node.ShiftableClock()
	node.Start()
	awaitCheckpoint(t, dsn, `true`)
	receiver := receivertest.New(t, nil)
	node.Call("PUT", "/v1/tenants/acme", `{}`)
	path := "/v1/webhooks/" + node.Call("POST", "/v1/webhooks", fmt.Sprintf(`{"url":%q,"tenant_id":"acme"}`, receiver.URL)).Get("id").String()
	node.Call("PATCH", path, `{"paused":true}`)
	nodetest.SetDatabaseClock(t, dsn, -45*day)
	shifted.Step(-45 * day)
	publish(t, node, `{"type":"a.created","tenant_id":"acme","data":{}}`)
	node.Stop()

	nodetest.SetDatabaseClock(t, dsn, 0)
	shifted.Step(45 * day)
	node.Start()
	node.Call("PUT", "/v1/tenants/acme", `{"status":"suspended"}`)
	node.Call("PATCH", path, `{"paused":false}`)
	node.Call("PUT", "/v1/tenants/acme", `{"status":"active"}`)
	receiver.Wait(t, 1)
}

func TestFailingJobIsReported(t *testing.T) {
	t.Parallel()
	dsn := enginetest.Database(t)
	column(t, dsn, `ALTER TABLE surehook.usage_writers RENAME TO misplaced`)
	column(t, dsn, `ALTER TABLE surehook.operational_windows RENAME TO mislaid`) // for one of the store's own jobs
	node := nodetest.New(t, dsn)
	node.Start()
	expectProblem(t, node, "rate-limited operational events", "SurehookJobFailing")
	expectProblem(t, node, "usage retention", "SurehookJobFailing")

	column(t, dsn, `ALTER TABLE surehook.mislaid RENAME TO operational_windows`)
	column(t, dsn, `ALTER TABLE surehook.misplaced RENAME TO usage_writers`)
	expectNoProblem(t, node)
}
