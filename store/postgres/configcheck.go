package postgres

import (
	"context"
	"errors"
	"math"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/configcheck"
)

// recentChangesSQL reads up to $2 changes of each kind after version $1, from columns
// that every release maintains. A suspension has no version, so each suspended partner
// among $3 counts as changed at the current version.
const recentChangesSQL = `(SELECT changed, key, tenant, partner FROM surehook.endpoints WHERE changed > $1 ORDER BY changed LIMIT $2)
	UNION ALL (SELECT changed, 0, tenant, '' FROM surehook.partner_changes WHERE changed > $1 ORDER BY changed LIMIT $2)
	UNION ALL SELECT (SELECT value FROM surehook.counters WHERE name = 'config'), 0, '', id FROM surehook.partners WHERE id = ANY($3) AND suspended`

// errOutdated rolls back a transaction that took event IDs for a refused job.
var errOutdated = errors.New("a job was matched with an outdated configuration")

// appendCurrent stores a batch, except for the jobs that checkConfig refuses.
func (s *Store) appendCurrent(ctx context.Context, b *appendBatch, take takeKeys) error {
	store := func(tx *terseTx) error {
		b.epoch = s.Lease().Epoch
		b.refuseOtherGenerations(tx.in.generation)
		return s.appendIn(ctx, tx, b.epoch, b, take)
	}
	for { // each repetition has at least one job fewer
		if err := s.terse(ctx, store); !errors.Is(err, errOutdated) {
			return err
		}
		if !slices.ContainsFunc(b.jobs, func(j *appendJob) bool { return !j.changed }) {
			b.reset()
			return nil
		}
	}
}

// refuseOtherGenerations refuses the jobs that were prepared from data which the database may have lost.
func (b *appendBatch) refuseOtherGenerations(current int64) {
	for i := range b.refs {
		r := &b.refs[i]
		if r.item.Generation != 0 && r.item.Generation != current {
			r.job.checked = true
			r.job.changed = true
		}
	}
}

// checkConfig refuses the jobs that are affected by a change after their version. It
// checks each job once: a later change is concurrent with the job's call of Append.
// Enabling an endpoint is the exception: it refuses a job in the endpoint's scope at
// any time, whatever check the job asks for. checkConfig returns errOutdated if it refuses a job.
//
// changes is nil unless they were read together with the batch's IDs.
func (s *Store) checkConfig(ctx context.Context, tx pgx.Tx, b *appendBatch, changes *configChanges) error {
	if changes == nil {
		var err error
		if changes, err = s.readChanges(ctx, tx, b); err != nil {
			return err
		}
	}
	var refused error
	for _, j := range b.jobs {
		if j.changed {
			continue
		}
		outdated := !j.checked && j.outdated(b.config, changes.recent)
		j.checked = true
		if outdated || j.skips(b.config, changes.enabled) {
			j.changed = true
			refused = errOutdated
		}
	}
	return refused
}

// configChanges is what checkConfig needs to know about the time since the jobs' versions.
type configChanges struct{ recent, enabled []configcheck.Change }

// mayBeOutdated reports whether checkConfig will probably need the changes, given the last version
// that a transaction saw. Reading them together with the IDs then saves a round trip.
func (b *appendBatch) mayBeOutdated(seen int64) bool {
	oldest, _ := b.oldestVersions()
	return b.refused || oldest < seen
}

// readChanges makes no query if all jobs have the current version.
func (s *Store) readChanges(ctx context.Context, tx pgx.Tx, b *appendBatch) (*configChanges, error) {
	if oldest, _ := b.oldestVersions(); oldest >= b.config {
		return &configChanges{}, nil
	}
	batch := &pgx.Batch{}
	changes := s.queueChanges(batch, b)
	return changes, tx.SendBatch(ctx, batch).Close()
}

// queueChanges adds the statements that read the changes. They must follow the one that takes
// the IDs, so that they see at least its version. The result is complete when the batch has run.
func (s *Store) queueChanges(batch *pgx.Batch, b *appendBatch) *configChanges {
	into := func(list *[]configcheck.Change) func(pgx.Rows) error {
		return func(rows pgx.Rows) (err error) {
			*list, err = pgx.CollectRows(rows, pgx.RowToStructByPos[configcheck.Change])
			return err
		}
	}
	changes := &configChanges{}
	oldest, oldestScoped := b.oldestVersions()
	if oldestScoped != noVersion {
		batch.Queue(s.q(recentChangesSQL), oldestScoped, configcheck.MaxChanges, b.partners()).Query(into(&changes.recent))
	}
	batch.Queue(s.q(enabledSinceSQL), oldest, configcheck.MaxChanges).Query(into(&changes.enabled))
	return changes
}

func (j *appendJob) outdated(config int64, changes []configcheck.Change) bool {
	if j.version >= config {
		return j.version > config
	}
	switch configcheck.Strictest(j.items) {
	case storage.CheckNone:
		return false
	case storage.CheckScopes:
		return configcheck.Affects(changes, j.version, j.items)
	default:
		return true
	}
}

// skips reports whether the job was routed before an endpoint in its scope was enabled.
func (j *appendJob) skips(config int64, enabled []configcheck.Change) bool {
	return j.version < config && configcheck.Affects(enabled, j.version, j.items)
}

// noVersion is the oldest version among no jobs.
const noVersion = math.MaxInt64

// oldestVersions returns the versions after which checkConfig needs the enabled endpoints and the other changes.
func (b *appendBatch) oldestVersions() (oldest, oldestScoped int64) {
	oldest = noVersion
	oldestScoped = noVersion
	for _, j := range b.jobs {
		if j.changed {
			continue
		}
		oldest = min(oldest, j.version)
		if !j.checked && configcheck.Strictest(j.items) == storage.CheckScopes {
			oldestScoped = min(oldestScoped, j.version)
		}
	}
	return oldest, oldestScoped
}

// partners lists the partners of the batch's events.
func (b *appendBatch) partners() []string {
	var ids []string
	for i := range b.refs {
		if id := b.refs[i].item.Event.Partner; id != "" {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
