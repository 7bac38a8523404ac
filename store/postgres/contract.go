package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/background"
	"github.com/surehook/surehook/store/internal/admin"
)

var _ storage.Store = (*Store)(nil)

func (s *Store) newShared() admin.Shared {
	db := adminDB{s}
	shared := admin.NewShared(db)
	shared.Backlog = admin.Backlog{DB: db, Held: heldSQL}
	shared.Cancellations = admin.Cancellations{DB: db, Write: s.writeCancellations}
	shared.Deletion = admin.Deletion{DB: db, Write: s.writeDeletion}
	shared.DueTimes = admin.DueTimes{DB: db, RecordedAt: fmt.Sprintf(`(x.key >> %d) + %d`, keyBits, keyEpoch)}
	shared.PayloadExpiry = admin.PayloadExpiry{DB: db, End: payloadEndSQL, Ends: payloadEndsSQL}
	shared.Usage = admin.NewUsage(db, usageSQL, &s.ends)
	shared.CarryOver = admin.CarryOver{DB: db, Identity: `SELECT ` + storeID + `::text`, Store: s, Cancellations: shared.Cancellations,
		Deletion: shared.Deletion, EnqueueAgain: s.enqueueAgain}
	return shared
}

// Credentials implements storage.Runtime.
func (s *Store) Credentials() *credential.Store {
	return &credential.Store{Vault: &s.vault, SealExisting: s.sealExisting}
}

// Jobs implements storage.Runtime.
func (s *Store) Jobs() *background.Runner { return s.jobs.runner }

// Cluster implements storage.Optional.
func (s *Store) Cluster() storage.Cluster { return clusterMember{s} }

// NodeRegistry implements storage.Optional.
func (s *Store) NodeRegistry() storage.NodeRegistry { return nodeRegistry{s} }

// Monitor implements storage.Optional. The store recovers from every failure.
func (s *Store) Monitor() storage.Monitor { return nil }

// Timestamps implements storage.Optional.
func (s *Store) Timestamps() storage.Timestamps { return nil }

// FreeDisk implements storage.Optional. The disk belongs to the database server.
func (s *Store) FreeDisk() (bytes int64, known bool) { return 0, false }

// clusterMember implements storage.Cluster.
type clusterMember struct{ *Store }

func (m clusterMember) MayDelay() bool { return m.flusher.MayDelay() }

func (m clusterMember) FlushOthers(ctx context.Context) error { return m.flusher.FlushOthers(ctx) }

func (m clusterMember) WatchFlush(f func(context.Context)) { m.flusher.WatchFlush(f) }

func (m clusterMember) Now() time.Time { return m.clock.now() }

func (m clusterMember) Incarnation() int64 { return m.incarnation.Load().id }

func (m clusterMember) Announce(endpoint int64) { m.calls.add(endpoint) }

func (m clusterMember) AnnouncePriority(ctx context.Context) error {
	return wrap(m.do(ctx, `SELECT pg_notify($1, $2)`, m.opt.Schema, priorityNotice))
}

func (m clusterMember) WatchPriority(f func()) { m.watch.priority.Store(&f) }

func (m clusterMember) MeasureClock(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	return wrap(m.again(ctx, func() error { return m.measureClockOffset(ctx, m.pool) }))
}

func (m clusterMember) Abstain(abstain bool) {
	if m.abstains.Swap(abstain) != abstain {
		m.renewSoon()
	}
}

func (m clusterMember) Abstaining() []int64 { return *m.abstaining.Load() }
