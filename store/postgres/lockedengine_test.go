package postgres_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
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
	n.Engine = enginetest.Start(t, engine.Options{Store: enginetest.Open(t, n.dsn), AllowNetworks: enginetest.Loopback()})
	for eventType, receiver := range map[string]*receivertest.Receiver{"a.locked": n.locked, "a.free": n.free} {
		_, _, err := n.CreateWebhook(t.Context(), engine.Webhook{URL: receiver.URL, EventTypes: []string{eventType}}, engine.Actor{})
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
	conn := session(t, n.dsn)
	awaitAttempts := func(want int) {
		testkit.WaitFor(t, time.Minute, fmt.Sprint(want, " recorded attempts"), func() bool {
			var attempts int
			check(t, conn.QueryRow(t.Context(), `SELECT count(*) FROM surehook.attempts`).Scan(&attempts))
			return attempts == want
		})
	}
	awaitAttempts(2)

	n.run(`ROLLBACK`)
	awaitAttempts(3)
	n.publish(t, "a.locked")
	n.locked.Wait(t, 2)
}
