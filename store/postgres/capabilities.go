package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/claim"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
)

// Tombstone implements surehook.Endpoints.
func (s *Store) Tombstone(ctx context.Context, key int64) (*surehook.Endpoint, error) {
	if storage.AnswerProbe(ctx, s.capabilities) {
		return nil, notFound("endpoint")
	}
	return admin.Tombstone(ctx, adminDB{s}, key)
}

func (s *Store) capabilities() storage.BuiltIn {
	c := admin.Capabilities(adminDB{s})
	c.Backlog = admin.Backlog{DB: adminDB{s}, Held: heldSQL}
	c.BulkReplay = s.replayInBulk
	c.Cancellations = admin.Cancellations{DB: adminDB{s}, Write: s.writeCancellations}
	c.Claimer = s
	c.Credentials = &credential.Store{Vault: &s.vault, SealExisting: s.sealExisting}
	c.Deletion = admin.Deletion{DB: adminDB{s}, Write: s.writeDeletion}
	c.DueTimes = admin.DueTimes{DB: adminDB{s}, RecordedAt: fmt.Sprintf(`(x.key >> %d) + %d`, keyBits, keyEpoch)}
	c.EventTenants = s.eventTenants
	c.Cluster = clusterMember{s, s.flusher}
	c.Nodes = nodeRegistry{s}
	c.Jobs = s.jobs.runner
	c.PayloadExpiry = admin.PayloadExpiry{DB: adminDB{s}, End: payloadEndSQL, Ends: payloadEndsSQL}
	c.Stepper = stepper{s}
	c.Usage = admin.NewUsage(adminDB{s}, usageSQL)
	c.CarryOver = admin.CarryOver{DB: adminDB{s}, Identity: `SELECT ` + storeID + `::text`, Store: s, Cancellations: c.Cancellations, Deletion: c.Deletion,
		EnqueueAgain: s.enqueueAgain}
	return storage.BuiltIn{Store: s, Capabilities: c}
}

// clusterMember implements storage.Cluster.
type clusterMember struct {
	*Store
	claim.Flusher
}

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
