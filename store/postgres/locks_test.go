package postgres

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

// holdLock runs statements in a transaction that stays open. session is how errors name it.
func holdLock(t *testing.T, dsn, sql string) (session string, end func()) {
	t.Helper()
	conn := connect(t, dsn)
	_, err := conn.Exec(t.Context(), `BEGIN; `+sql)
	must(t, err)
	return fmt.Sprintf("pid %d ", conn.PgConn().PID()), func() {
		_, err := conn.Exec(t.Context(), `ROLLBACK`)
		must(t, err)
	}
}

func ownedEvent(id, owner string) storage.Append {
	return storage.Append{Event: &surehook.Event{ID: id, Type: "a", Tenant: "acme", Owner: owner, Data: []byte("1")}}
}

// appendOne returns the error of the call or of its event.
func appendOne(t *testing.T, s *Store, item storage.Append) error {
	out, err := s.Append(t.Context(), storage.AppendRequest{Version: 0, Items: []storage.Append{item}})
	if err != nil {
		return err
	}
	return out[0].Err
}

// awaitJobError runs one of the store's jobs until its error contains a text.
func awaitJobError(t *testing.T, s *Store, job, text string) {
	t.Helper()
	var err error
	if !testkit.Eventually(time.Minute, func() bool {
		err = s.Jobs().RunNow(t.Context(), job)
		known, ok := errors.AsType[*surehook.Error](err)
		return ok && strings.Contains(known.Message, text)
	}) {
		t.Fatalf("the job %q gives %v, want a message with %q", job, err, text)
	}
}

func TestALockDelaysOnlyItsOwnEvents(t *testing.T) {
	t.Parallel() // it mostly waits
	for name, c := range map[string]struct {
		lock   string
		locked func(n int) storage.Append
	}{
		"locked owners": {`SELECT FROM surehook.owners WHERE owner LIKE 'old%' FOR UPDATE`,
			func(n int) storage.Append { return ownedEvent(fmt.Sprint("evt_", n), fmt.Sprint("old", n%8)) }},
		"updated owners": {`UPDATE surehook.owners SET last = last WHERE owner LIKE 'old%'`,
			func(n int) storage.Append { return ownedEvent(fmt.Sprint("evt_", n), fmt.Sprint("old", n%8)) }},
		"an uncommitted owner": {`INSERT INTO surehook.owners (tenant, owner, last) VALUES ('acme', 'new', 0)`,
			func(n int) storage.Append { return ownedEvent(fmt.Sprint("evt_", n), "new") }},
		"an uncommitted ID": {`INSERT INTO surehook.event_keys (id, tenant, key, hash) VALUES ('evt_held', 'acme', 1, '')`,
			func(int) storage.Append { return ownedEvent("evt_held", "") }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dsn := migrated(t)
			s := reopenable(t, dsn, Options{MaxConns: 2})()
			exec(t, dsn, `INSERT INTO surehook.owners (tenant, owner, last) SELECT 'acme', 'old' || i, 0 FROM generate_series(0, 7) i`)
			session, unlock := holdLock(t, dsn, c.lock)
			var publishers sync.WaitGroup
			for n := range 24 {
				publishers.Go(func() {
					err := appendOne(t, s, c.locked(n))
					for storage.IsLocked(err) {
						err = appendOne(t, s, c.locked(n))
					}
					if err != nil {
						t.Errorf("a locked event gives %v, want it to be stored in the end", err)
					}
				})
			}
			out, err := s.Append(t.Context(), storage.AppendRequest{Version: 0, Items: []storage.Append{ownedEvent("evt_a", "free"), c.locked(100), ownedEvent("evt_b", "free"), ownedEvent("evt_c", "")}})
			must(t, err)
			for i, result := range out {
				if locked := i == 1; storage.IsLocked(result.Err) != locked || (result.EventKey == 0) != locked {
					t.Errorf("event %d of a mixed batch gives %+v, want only event 1 to be locked out", i, result)
				}
			}
			for n := range 5 {
				must(t, appendOne(t, s, ownedEvent(fmt.Sprint("evt_free_", n), "free")))
			}
			awaitJobError(t, s, "database locks", session)

			unlock()
			publishers.Wait()
			must(t, s.jobs.runner.RunNow(t.Context(), "database locks"))
			if n := s.countRows(t, `surehook.owners w WHERE last <> (SELECT count(DISTINCT sequence) FROM surehook.events WHERE owner = w.owner)`); n != 0 {
				t.Errorf("%d owners have gaps or repeats in their sequences, want none", n)
			}
		})
	}
}

func TestALockedDeliveryDoesNotHoldUpTheRestOfItsLease(t *testing.T) {
	t.Parallel() // it mostly waits
	dsn := migrated(t)
	nodes := twoOn(t, dsn, Options{})
	ep := &surehook.Endpoint{ID: "whk_1", Enabled: true}
	must(t, nodes[0].CreateEndpoint(t.Context(), ep, 0, nil))
	events := queueThree(t, nodes[0], ep)
	_, err := storetest.ClaimOldest(t.Context(), nodes[0], ep.Key, 10, 1<<20)
	must(t, err)
	_, unlock := lockDeliveries(t, dsn, events[1])
	nodes[0].die()
	exec(t, dsn, `UPDATE surehook.nodes SET expires_at = 0 WHERE epoch = `+itoa(nodes[0].Lease().Epoch))
	s := nodes[1]
	const held = `surehook.pending WHERE owner IS NOT NULL`
	testkit.WaitFor(t, time.Minute, "the release of two deliveries", func() bool {
		must(t, s.reap(t.Context()))
		return s.countRows(t, held) == 1
	})
	unlock()
	testkit.WaitFor(t, time.Minute, "the release of the third", func() bool { return s.countRows(t, held) == 0 })
}

func TestFailedPartitionMaintenanceFailsItsJob(t *testing.T) {
	t.Parallel()
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	name := `surehook.` + partition{"events", time.Now().UnixMilli()/dayMs + daysAhead}.name()
	exec(t, dsn, `DROP TABLE `+name+`; CREATE TABLE `+name+` ()`) // it cannot be attached
	awaitJobError(t, s, "partitions", "the store failed")
	exec(t, dsn, `DROP TABLE `+name)
	must(t, s.jobs.runner.RunNow(t.Context(), "partitions"))
}
