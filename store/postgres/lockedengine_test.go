package postgres_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/system/budget"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// lockedNode is an engine with an endpoint for each of two event types.
type lockedNode struct {
	*engine.Engine
	locked, free *receivertest.Receiver
	run          func(sql string) // in one session of another program
	dsn          string
}

func startLockedNode(t *testing.T) *lockedNode {
	t.Helper()
	n := &lockedNode{dsn: enginetest.Database(t), locked: receivertest.New(t, nil), free: receivertest.New(t, nil)}
	n.Engine = enginetest.Start(t, engine.Options{Store: enginetest.Open(t, n.dsn), AllowNetworks: enginetest.Loopback(), Retain: 48 * time.Hour})
	for eventType, receiver := range map[string]*receivertest.Receiver{"a.locked": n.locked, "a.free": n.free} {
		_, _, err := n.CreateWebhook(t.Context(), engine.Webhook{Platform: true, URL: receiver.URL, EventTypes: []string{eventType}}, engine.Actor{})
		check(t, err)
	}
	conn := session(t, n.dsn)
	n.run = func(sql string) {
		_, err := conn.Exec(t.Context(), sql)
		check(t, err)
	}
	return n
}

func (n *lockedNode) publish(t *testing.T, eventType string) {
	t.Helper()
	_, err := n.Publish(t.Context(), surehook.Event{Type: eventType, Data: []byte(`{}`)})
	check(t, err)
}

func (n *lockedNode) awaitNumber(t *testing.T, query string, want int) {
	t.Helper()
	conn := session(t, n.dsn)
	testkit.WaitFor(t, time.Minute, fmt.Sprint(want, " from ", query), func() bool {
		var got int
		check(t, conn.QueryRow(t.Context(), query).Scan(&got))
		return got == want
	})
}

func TestALockedOwnerDoesNotHoldUpTheOutbox(t *testing.T) {
	t.Parallel()
	n := startLockedNode(t)
	n.run(`INSERT INTO surehook.owners (tenant, owner, last) VALUES ('', 'locked', 0)`)
	n.run(`BEGIN; SELECT FROM surehook.owners FOR UPDATE`)
	const backlog = 300 // more than one read of the outbox
	application := session(t, n.dsn)
	_, err := application.Exec(t.Context(), fmt.Sprintf(`SELECT surehook.enqueue('a.other', to_json(i), owner => 'locked') FROM generate_series(1, %d) i;
		SELECT surehook.enqueue('a.locked', '1', owner => 'locked'); SELECT surehook.enqueue('a.free', '1', owner => 'free')`, backlog))
	check(t, err)
	n.free.Wait(t, 1)

	n.run(`ROLLBACK`)
	n.locked.Wait(t, 1)
	var ordered int
	check(t, application.QueryRow(t.Context(), `SELECT count(*) FROM surehook.events WHERE type = 'a.other' AND convert_from(data, 'UTF8') = sequence::text`).Scan(&ordered))
	if ordered != backlog {
		t.Errorf("%d of the owner's events kept their place, want %d", ordered, backlog)
	}
}

func TestALockedOwnerUnderAUIDDoesNotHoldUpTheOutbox(t *testing.T) {
	t.Parallel()
	n := startLockedNode(t)
	app := svixid.New(svixid.App)
	_, err := n.SaveApplication(t.Context(), app, engine.ApplicationPatch{Create: true, UID: new("initech")}, engine.Actor{})
	check(t, err)
	n.run(`INSERT INTO surehook.owners (tenant, owner, last) VALUES ('` + app + `', 'locked', 0)`)
	n.run(`BEGIN; SELECT FROM surehook.owners FOR UPDATE`)
	_, err = session(t, n.dsn).Exec(t.Context(), `SELECT surehook.enqueue('a.locked', '1', 'initech', owner => 'locked') FROM generate_series(1, 300);
		SELECT surehook.enqueue('a.free', '1')`) // after more than one read of the outbox
	check(t, err)
	n.free.Wait(t, 1)
	n.run(`ROLLBACK`)
}

func TestANodeStartsWhileTheRegistryIsLocked(t *testing.T) {
	t.Parallel()
	running := startLockedNode(t)
	running.run(`BEGIN; SELECT FROM surehook.settings FOR UPDATE`)
	starting := enginetest.New(t, engine.Options{Store: enginetest.Open(t, running.dsn), AllowNetworks: enginetest.Loopback(), Retain: time.Hour})
	check(t, starting.Start(t.Context()))
	if got, want := engineparts.Of(starting).Retain(), engineparts.Of(running.Engine).Retain(); got != want {
		t.Errorf("the new node keeps events for %s, want the running node's %s", got, want)
	}

	running.run(`ROLLBACK`)
	testkit.WaitFor(t, time.Minute, "the new node's registration", func() bool {
		return strings.Contains(engineparts.Of(running.Engine).Background.Differences(), "--retain")
	})
}

func TestALockedEndpointDoesNotHoldUpOtherResults(t *testing.T) {
	t.Parallel()
	n := startLockedNode(t)
	n.publish(t, "a.free")
	n.free.Wait(t, 1)
	enginetest.WaitRecorded(t, n.Engine)
	// An endpoint's first success updates its row.
	n.run(`BEGIN; SELECT FROM surehook.endpoints WHERE last_success_at = 0 FOR UPDATE`)
	n.publish(t, "a.locked")
	n.locked.Wait(t, 1)
	n.publish(t, "a.free")
	n.free.Wait(t, 2)
	n.awaitNumber(t, `SELECT count(*) FROM surehook.attempts`, 2)

	n.run(`ROLLBACK`)
	n.awaitNumber(t, `SELECT count(*) FROM surehook.attempts`, 3)
	n.publish(t, "a.locked")
	n.locked.Wait(t, 2)
}

// whileWaiting runs others while some calls wait for the locks of n.run. The calls succeed
// only if others has ended before they give up.
func (n *lockedNode) whileWaiting(t *testing.T, calls int, call func(context.Context) error, others func()) {
	t.Helper()
	var waiting sync.WaitGroup
	defer waiting.Wait()
	defer n.run(`ROLLBACK`)
	for range calls {
		waiting.Go(func() {
			request, _ := budget.NewRequest(t.Context())
			if err := call(request); err != nil {
				t.Errorf("a waiting call failed, want it to outlast the other tenants' work: %v", err)
			}
		})
	}
	conn := session(t, n.dsn)
	testkit.WaitFor(t, time.Minute, "a call to wait", func() (waits bool) {
		check(t, conn.QueryRow(t.Context(), `SELECT count(*) > 0 FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`).Scan(&waits))
		return waits
	})
	others()
}

func TestEditsOfALockedTenantHoldUpNoOtherTenant(t *testing.T) {
	t.Parallel()
	n := startLockedNode(t)
	edit := func(ctx context.Context, tenant string) error {
		_, err := n.UpdateTenant(ctx, tenant, engine.TenantPatch{Name: new("name")}, engine.Actor{})
		return err
	}
	check(t, edit(t.Context(), "locked"))
	n.run(`BEGIN; SELECT FROM surehook.tenants FOR UPDATE`)
	const edits = 6 // more than the requests' share of the pool
	n.whileWaiting(t, edits, func(ctx context.Context) error { return edit(ctx, "locked") }, func() {
		request, _ := budget.NewRequest(t.Context())
		check(t, edit(request, "free"))
		_, _, err := n.CreateWebhook(request, engine.Webhook{Platform: true, URL: n.free.URL, EventTypes: []string{"a.new"}}, engine.Actor{})
		check(t, err)
		n.publish(t, "a.new")
		n.free.Wait(t, 1)
	})
}

func TestErasingALockedEventHoldsUpNoResults(t *testing.T) {
	t.Parallel()
	n := startLockedNode(t)
	echo := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
		return receivertest.Answer{Body: "a response to record"}
	})
	_, _, err := n.CreateWebhook(t.Context(), engine.Webhook{Platform: true, URL: echo.URL, EventTypes: []string{"a.echoed"}}, engine.Actor{})
	check(t, err)
	_, err = n.Publish(t.Context(), surehook.Event{Tenant: "locked", Type: "a.other", Data: []byte(`{}`)})
	check(t, err)
	n.run(`BEGIN; SELECT FROM surehook.events FOR UPDATE`)
	erase := func(ctx context.Context) error {
		_, err := n.Erase(ctx, engine.EraseRequest{Tenant: "locked"}, engine.Actor{})
		return err
	}
	n.whileWaiting(t, 2, erase, func() {
		n.publish(t, "a.echoed")
		n.awaitNumber(t, `SELECT count(*) FROM surehook.attempts`, 1)
	})
}

func TestALockedUsageRowHoldsUpNoOtherTenantsUsage(t *testing.T) {
	t.Parallel()
	n := startLockedNode(t)
	publishForAll := func() {
		for _, tenant := range []string{"a", "locked", "z"} {
			_, err := n.Publish(t.Context(), surehook.Event{Tenant: tenant, Type: "a.other", Data: []byte(`{}`)})
			check(t, err)
		}
	}
	const events = `SELECT coalesce(sum(events), 0) FROM surehook.usage_days`
	publishForAll()
	n.awaitNumber(t, events, 3)
	n.run(`BEGIN; SELECT FROM surehook.usage_days WHERE tenant = 'locked' FOR UPDATE`)
	publishForAll()
	n.awaitNumber(t, events+` WHERE tenant <> 'locked'`, 4)
	n.run(`ROLLBACK`)
	n.awaitNumber(t, events, 6)
}
