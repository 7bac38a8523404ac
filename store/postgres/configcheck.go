package postgres

import (
	"context"
	"errors"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/configcheck"
)

// recentChangesSQL reads up to $2 changes of each kind after version $1, from columns
// that every release maintains. A suspension has no version, so each suspended partner
// among $3 counts as changed at the current version, $4.
const recentChangesSQL = `(SELECT changed, key, tenant, partner FROM surehook.endpoints WHERE changed > $1 ORDER BY changed LIMIT $2)
	UNION ALL (SELECT changed, 0, tenant, '' FROM surehook.partner_changes WHERE changed > $1 ORDER BY changed LIMIT $2)
	UNION ALL SELECT $4::bigint, 0, '', id FROM surehook.partners WHERE id = ANY($3) AND suspended`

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
func (s *Store) checkConfig(ctx context.Context, tx pgx.Tx, b *appendBatch) error {
	changes, enabled, err := s.readChanges(ctx, tx, b)
	if err != nil {
		return err
	}
	var refused error
	for _, j := range b.jobs {
		if j.changed {
			continue
		}
		outdated := !j.checked && j.outdated(b.config, changes)
		j.checked = true
		if outdated || j.skips(b.config, enabled) {
			j.changed = true
			refused = errOutdated
		}
	}
	return refused
}

// readChanges returns the changes and the enabled endpoints that checkConfig needs, in at most one round trip.
func (s *Store) readChanges(ctx context.Context, tx pgx.Tx, b *appendBatch) (changes, enabled []configcheck.Change, err error) {
	oldest, oldestScoped := b.oldestVersions()
	if oldest == b.config {
		return nil, nil, nil
	}
	into := func(list *[]configcheck.Change) func(pgx.Rows) error {
		return func(rows pgx.Rows) (err error) {
			*list, err = pgx.CollectRows(rows, pgx.RowToStructByPos[configcheck.Change])
			return err
		}
	}
	batch := &pgx.Batch{}
	if oldestScoped < b.config {
		batch.Queue(s.q(recentChangesSQL), oldestScoped, configcheck.MaxChanges, b.partners(), b.config).Query(into(&changes))
	}
	batch.Queue(s.q(enabledSinceSQL), oldest, configcheck.MaxChanges).Query(into(&enabled))
	err = tx.SendBatch(ctx, batch).Close()
	return changes, enabled, err
}

func (j *appendJob) outdated(config int64, changes []configcheck.Change) bool {
	if j.version >= config {
		return j.version > config
	}
	switch configcheck.Strictest(j.items) {
	case surehook.CheckNone:
		return false
	case surehook.CheckScopes:
		return configcheck.Affects(changes, j.version, j.items)
	default:
		return true
	}
}

// skips reports whether the job was routed before an endpoint in its scope was enabled.
func (j *appendJob) skips(config int64, enabled []configcheck.Change) bool {
	return j.version < config && configcheck.Affects(enabled, j.version, j.items)
}

// oldestVersions returns the versions after which checkConfig needs the enabled endpoints and the other changes.
func (b *appendBatch) oldestVersions() (oldest, oldestScoped int64) {
	oldest = b.config
	oldestScoped = b.config
	for _, j := range b.jobs {
		if j.changed {
			continue
		}
		oldest = min(oldest, j.version)
		if !j.checked && configcheck.Strictest(j.items) == surehook.CheckScopes {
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
