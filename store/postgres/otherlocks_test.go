package postgres

import (
	"fmt"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

func TestALockedDeliveryIsReportedAndNotClaimedInALoop(t *testing.T) {
	t.Parallel()
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	ep := &surehook.Endpoint{ID: "whk_a", Enabled: true}
	must(t, s.CreateEndpoint(t.Context(), ep, 0, nil))
	item := ownedEvent("evt_a", "")
	item.Check = storage.CheckNone
	item.Targets = []storage.Target{{EndpointKey: ep.Key}}
	must(t, appendOne(t, s, item))
	exec(t, dsn, `UPDATE surehook.pending SET due = due - 60000`)
	session, unlock := holdLock(t, dsn, `SELECT FROM surehook.pending FOR UPDATE`)
	defer unlock()

	got, err := storetest.ClaimOldest(t.Context(), s, ep.Key, 10, 1<<20)
	must(t, err)
	if got.More || got.Next.IsZero() {
		t.Errorf("the claim is %+v, want Next without More", got)
	}
	awaitJobError(t, s, "database locks", session)
}

func TestALockedKeyDoesNotHideTheUseOfOthers(t *testing.T) {
	t.Parallel()
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	used := map[int64]time.Time{}
	for _, id := range []string{"locked", "free"} {
		key := &storage.APIKey{ID: id, Hash: []byte(id)}
		must(t, s.CreateKey(t.Context(), key, nil))
		used[key.Key] = time.Now()
	}
	_, unlock := holdLock(t, dsn, `SELECT FROM surehook.api_keys WHERE id = 'locked' FOR UPDATE`)
	defer unlock()
	must(t, s.RecordKeyUse(t.Context(), used))
	if n := countOf(t, connect(t, dsn), `surehook.api_keys WHERE last_used_at > 0`); n != 1 {
		t.Errorf("%d keys have a last use, want only the free one", n)
	}
}

// A node whose lease is locked keeps trying to renew it, and so stands first in the lock's queue.
func TestTheHolderOfAnExpiredLeaseIsFoundBehindAWaitingNode(t *testing.T) {
	t.Parallel()
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	const lease = `surehook.nodes WHERE name = 'locked'`
	exec(t, dsn, fmt.Sprintf(`INSERT INTO surehook.nodes (epoch, name, delivers, started_at, expires_at, place, format)
		VALUES (999999, 'locked', false, 0, surehook.clock() + 300000, '', %d)`, nodeFormat))
	holdLock(t, dsn, `SELECT FROM `+lease+` FOR KEY SHARE`)
	exec(t, dsn, `UPDATE surehook.nodes SET expires_at = 0 WHERE name = 'locked'`)
	waiter := connect(t, dsn)
	ended := inBackground(func() error {
		_, err := waiter.Exec(t.Context(), `DELETE FROM `+lease)
		return err
	})
	testkit.WaitFor(t, time.Minute, "the end of the lock", func() bool {
		_ = s.unlockExpiredLeases(t.Context()) // a slow machine may need several runs
		return len(ended) > 0
	})
	must(t, <-ended)
}

func TestALockedHealthRowLeavesTheStoreHealthy(t *testing.T) {
	t.Parallel()
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	_, unlock := holdLock(t, dsn, `SELECT FROM surehook.counters WHERE name = 'health' FOR UPDATE`)
	defer unlock()
	must(t, s.Health(t.Context()))
}
