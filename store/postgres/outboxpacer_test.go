package postgres

import (
	"testing"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

func TestOutboxPacer(t *testing.T) {
	const me, other = 7, 8
	const ms = time.Millisecond
	var pacer outboxPacer
	start := time.Now()
	for _, c := range []struct {
		name           string
		at             time.Duration
		oldest, poller int64 // oldest is 0 for an empty read
		want           pacerAction
	}{
		{"a new node marks an empty outbox", 0, 0, 0, pacerAction{mark: markAsleep}},
		{"an idle node only polls slowly", 250 * ms, 0, 0, pacerAction{}},
		{"the first event starts quick polls", 300 * ms, 1, 0, pacerAction{mark: -me, wait: quickPoll}},
		{"later events need no mark", 340 * ms, 2, me, pacerAction{wait: quickPoll}},
		{"one empty read keeps the pace", 380 * ms, 0, 0, pacerAction{wait: quickPoll}},
		{"the wait doubles", 420 * ms, 0, 0, pacerAction{wait: 80 * ms}},
		{"and again", 500 * ms, 0, 0, pacerAction{wait: 160 * ms}},
		{"then the outbox sleeps", 660 * ms, 0, 0, pacerAction{mark: markAsleep}},
		{"another node polls quickly", 700 * ms, 3, other, pacerAction{}},
		{"and keeps its mark", 2000 * ms, 0, 0, pacerAction{}},
		{"until it is gone", 2250 * ms, 4, 0, pacerAction{mark: -me, wait: quickPoll}},
		{"a failed move is retried slowly", 2290 * ms, 4, me, pacerAction{}},
	} {
		read := outboxRead{at: start.Add(c.at), poller: c.poller}
		if c.oldest != 0 {
			read.events = []storage.OutboxEvent{{ID: c.oldest}}
		}
		if got := pacer.next(read, me); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestOneNodePollsTheOutboxQuicklyUntilItStops(t *testing.T) {
	dsn := migrated(t)
	first := reopenable(t, dsn, Options{Name: "first"})()
	second := reopenable(t, dsn, Options{Name: "second"})()
	conn := connect(t, dsn)
	enqueue(t, conn, `SELECT surehook.enqueue('a.b', '1')`)
	expectPoller := func(reader, want *Store) {
		t.Helper()
		if rows, err := reader.ReadOutbox(t.Context(), 10); err != nil || len(rows) != 1 {
			t.Fatal(rows, err)
		}
		if got := enqueue(t, conn, `SELECT (-value)::text FROM surehook.counters WHERE name = 'asleep'`); got != itoa(want.Lease().Epoch) {
			t.Errorf("the poller is %s, want %d", got, want.Lease().Epoch)
		}
	}
	expectPoller(first, first)
	expectPoller(second, first)
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	expectPoller(second, second)
}

func TestAReadThatFindsEventsIsFollowedByAnother(t *testing.T) {
	dsn := migrated(t)
	enqueue(t, connect(t, dsn), `SELECT surehook.enqueue('a.b', '1')`) // no node was asleep, so it notifies nobody
	h := listening(t, dsn, Options{})
	if _, err := h.ReadOutbox(t.Context(), 10); err != nil {
		t.Fatal(err)
	}
	h.next("the next read", func(c storage.Change) bool { return c.Outbox && !c.Config })
}
