package postgres

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

const (
	lockedPoll   = 100 * time.Millisecond // between checks of the locked owners
	backOffPause = time.Second            // between tries of events that met any other lock
	backOffLife  = 30 * time.Second       // after which such events are forgotten
)

// lockKey names the events that wait for a lock together: those of an owner, which must
// keep their order, or those that have one ID and no owner.
type lockKey struct{ tenant, owner, id string }

func lockKeyOf(e *surehook.Event) lockKey {
	if owner := row.SequenceOwner(e); owner != "" {
		return lockKey{tenant: e.Tenant, owner: owner}
	}
	return lockKey{tenant: e.Tenant, id: e.ID}
}

// keyLock describes why a key's events wait. Exactly one field is set.
type keyLock struct {
	// holder is the xmax of the owner's locked row, which identifies the locking transaction.
	holder int64
	// retryAt is for a lock that only another try can detect, such as an uncommitted row
	// with the same owner or event ID.
	retryAt time.Time
}

// lockedKeys remembers the events that other sessions' locks keep out, so that they stay
// away from the append workers. It is empty, and costs nothing, unless a lock has timed out.
type lockedKeys struct {
	s    *Store
	some atomic.Bool // locks is not empty

	mu      sync.Mutex
	locks   map[lockKey]keyLock
	checked time.Time // by refresh
}

func newLockedKeys(s *Store) *lockedKeys { return &lockedKeys{s: s, locks: map[lockKey]keyLock{}} }

// edit is the only way to change locks.
func (l *lockedKeys) edit(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
	l.some.Store(len(l.locks) > 0)
}

// admission says how a key's events may be stored now.
type admission int

const (
	admitted    admission = iota
	admitAlone            // the caller may find out whether the lock is gone
	ownerLocked           // not until refresh finds the owner's row free
	retryLater
)

// admit lets only one caller per backOffPause try a key.
func (l *lockedKeys) admit(key lockKey) admission {
	l.mu.Lock()
	defer l.mu.Unlock()
	lock, known := l.locks[key]
	switch {
	case !known:
		return admitted
	case lock.holder != 0:
		return ownerLocked
	case time.Now().Before(lock.retryAt):
		return retryLater
	}
	l.locks[key] = keyLock{retryAt: time.Now().Add(backOffPause)}
	return admitAlone
}

func (l *lockedKeys) backOff(key lockKey) {
	l.edit(func() { l.locks[key] = keyLock{retryAt: time.Now().Add(backOffPause)} })
}

func (l *lockedKeys) release(key lockKey) { l.edit(func() { delete(l.locks, key) }) }

// lockedOwnersSQL returns the owners among a list whose rows are locked. It does not wait for them.
const lockedOwnersSQL = `SELECT x.tenant, x.owner, w.xmax::text::bigint FROM unnest($1::text[], $2::text[]) x(tenant, owner)
	CROSS JOIN LATERAL (SELECT xmax FROM surehook.owners WHERE tenant = x.tenant AND owner = x.owner OFFSET 0) w
	WHERE NOT EXISTS (SELECT FROM surehook.owners WHERE tenant = x.tenant AND owner = x.owner FOR UPDATE SKIP LOCKED)`

// probe returns the locks on the rows of the keys' owners. After an error it returns none:
// the events are then tried, and fail for the same reason.
func (l *lockedKeys) probe(keys []lockKey) map[lockKey]keyLock {
	var tenants, owners []string
	for _, key := range keys {
		if key.owner != "" {
			tenants = append(tenants, key.tenant)
			owners = append(owners, key.owner)
		}
	}
	if owners == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), readLimit)
	defer cancel()
	found := map[lockKey]keyLock{}
	var key lockKey
	var holder int64
	batch := &pgx.Batch{}
	batch.Queue(l.s.q(lockedOwnersSQL), tenants, owners).Query(func(rows pgx.Rows) error {
		_, err := pgx.ForEachRow(rows, []any{&key.tenant, &key.owner, &holder}, func() error {
			if holder != 0 {
				found[key] = keyLock{holder: holder}
			}
			return nil
		})
		return err
	})
	if err := l.s.terse(ctx, func(tx *terseTx) error { return tx.last(ctx, batch) }); err != nil {
		return nil
	}
	return found
}

func keysOf(jobs []*appendJob) []lockKey {
	keys := map[lockKey]bool{}
	for _, j := range jobs {
		for i := range j.items {
			keys[lockKeyOf(j.items[i].Event)] = true
		}
	}
	return slices.Collect(maps.Keys(keys))
}

// explain finds the locked owners of a batch whose lock has timed out, and returns the error for its jobs.
func (l *lockedKeys) explain(jobs []*appendJob, timeout error) error {
	found := l.probe(keysOf(jobs))
	if len(found) == 0 {
		return timeout
	}
	l.edit(func() { maps.Copy(l.locks, found) })
	return errOwnerLocked
}

// screen hands back the jobs with an owner that a known holder has locked, and returns the others.
// A transaction that locks many owners therefore costs the workers only one timeout.
func (l *lockedKeys) screen(jobs []*appendJob) []*appendJob {
	if !l.some.Load() {
		return jobs
	}
	holders := map[int64]bool{}
	for _, lock := range l.lockedOwners() {
		holders[lock.holder] = true
	}
	if len(holders) == 0 {
		return jobs
	}
	found := l.probe(keysOf(jobs))
	maps.DeleteFunc(found, func(_ lockKey, lock keyLock) bool { return !holders[lock.holder] })
	l.edit(func() { maps.Copy(l.locks, found) })
	return slices.DeleteFunc(slices.Clone(jobs), func(j *appendJob) bool {
		locked := slices.ContainsFunc(j.items, func(item storage.Append) bool { return found[lockKeyOf(item.Event)].holder != 0 })
		if locked {
			j.done <- errOwnerLocked
		}
		return locked
	})
}

func (l *lockedKeys) lockedOwners() map[lockKey]keyLock {
	l.mu.Lock()
	defer l.mu.Unlock()
	owners := maps.Clone(l.locks)
	maps.DeleteFunc(owners, func(_ lockKey, lock keyLock) bool { return lock.holder == 0 })
	return owners
}

// refresh releases the owners whose holder has ended, with one query per lockedPoll for all
// callers. An owner with a new holder is released too: it is busy, and may never be seen free.
func (l *lockedKeys) refresh() {
	if !l.some.Load() || !l.beginRefresh() {
		return
	}
	owners := l.lockedOwners()
	found := l.probe(slices.Collect(maps.Keys(owners)))
	l.edit(func() {
		l.checked = time.Now()
		for key, lock := range owners {
			if found[key].holder == lock.holder {
				l.s.locks.noteWait()
			} else {
				delete(l.locks, key)
			}
		}
		maps.DeleteFunc(l.locks, func(_ lockKey, lock keyLock) bool { return lock.holder == 0 && time.Since(lock.retryAt) > backOffLife })
	})
}

// beginRefresh keeps other callers out until refresh has set checked again.
func (l *lockedKeys) beginRefresh() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.checked) < lockedPoll {
		return false
	}
	l.checked = time.Now().Add(readLimit)
	return true
}

// notLockedInOutbox is true for the outbox rows b whose lockKey is not in the lists $1 to $3.
var notLockedInOutbox = ` AND (` + admin.OutboxTenantSQL + `, CASE WHEN deliver_at > 0 THEN '' ELSE coalesce(nullif(owner, ''), identity) END,
	CASE WHEN deliver_at > 0 OR owner || identity = '' THEN event_id ELSE '' END) NOT IN (SELECT * FROM unnest($1::text[], $2::text[], $3::text[]))`

// outboxFilter returns a condition that leaves the waiting events in the outbox, where they
// would otherwise fill every read. It is empty if there are none.
func (l *lockedKeys) outboxFilter() (condition string, args []any) {
	if !l.some.Load() {
		return "", nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	var tenants, owners, ids []string
	for key, lock := range l.locks {
		if lock.holder != 0 || time.Now().Before(lock.retryAt) {
			tenants = append(tenants, key.tenant)
			owners = append(owners, key.owner)
			ids = append(ids, key.id)
		}
	}
	return notLockedInOutbox, []any{tenants, owners, ids}
}
