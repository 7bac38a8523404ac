package admin

import (
	"cmp"
	"context"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

var replays = source[surehook.Replay]{
	what: "replay",
	from: `replays r LEFT JOIN surehook.endpoints w ON w.key = r.endpoint_key`,
	columns: func(r *surehook.Replay) columns {
		return append(columns{{"w.id", &r.EndpointID}}, replayColumns(r).of("r")...)
	},
	damaged: func(r *surehook.Replay, column string) string {
		if strings.HasSuffix(column, "left_out") {
			return r.ID // only a report is lost
		}
		r.Task = &surehook.MessageFilter{}
		r.Error = storage.DamagedTask
		return r.ID
	},
}

const lockReplay = `WHERE r.id = $1 FOR NO KEY UPDATE OF r`

func replayColumns(r *surehook.Replay) columns {
	return columns{
		{"key", &r.Key}, {"id", &r.ID}, {"endpoint_key", &r.EndpointKey}, {"since", &r.Since}, {"until", &r.Until},
		{"status", &r.Status}, {"state", (*string)(&r.State)}, {"cursor", &r.Cursor}, {"scanned", &r.Scanned},
		{"queued", &r.Queued}, {"total", &r.Total}, {"error", &r.Error}, {"created_at", &r.CreatedAt}, {"updated_at", &r.UpdatedAt},
		{"task", asJSON(&r.Task)}, {"partner", &r.Partner}, {"left_out", asJSON(&r.LeftOut)},
	}
}

// CreateReplay stores a replay job. If r.Total is 0, it is estimated. If r.Until is zero,
// it is set to the current time, and only the job's last key bounds its events.
func CreateReplay(ctx context.Context, db DB, r *surehook.Replay, a *surehook.AuditEntry) (err error) {
	total := r.Total
	if total == 0 {
		if total, err = readHistory(ctx, db, func(tx HistoryTx) (int64, error) { return estimateTotal(tx, r) }); err != nil {
			return err
		}
	}
	return save(ctx, db, r, func(tx Tx, r *surehook.Replay) (err error) {
		if r.Status != surehook.TaskPurge {
			if err := RequireEndpoint(tx, r.EndpointKey); err != nil {
				return err
			}
		}
		if r.Key, r.CreatedAt, err = tx.NewKey(); err != nil {
			return err
		}
		r.Total, r.State, r.UpdatedAt = total, cmp.Or(r.State, surehook.ReplayRunning), r.CreatedAt
		end := storage.ReplayEnd{UntilImplied: r.Until.IsZero()}
		if end.UntilImplied {
			r.Until = r.CreatedAt
		}
		if storage.SendsUndelivered(r.Status) { // FixReplayEnd sets its last key
			end.UntilImplied = true // see hasHoldingReplay
		} else if end.Last, err = tx.LastEventKey(); err != nil {
			return err
		}
		if err := append(replayColumns(r), endColumns(&end)...).create(tx, `replays`, "a replay with this ID"); err != nil {
			return err
		}
		if err := Audit(tx, a); err != nil || r.Status != storage.ReplayUndeliveredThenResume {
			return err
		}
		return updateHold(tx, r.EndpointKey, false)
	})
}

// AdvanceReplay implements storage.Replays.
func (s Store) AdvanceReplay(ctx context.Context, step storage.ReplayStep) (*surehook.Replay, error) {
	return writeValue(ctx, s.db, func(tx Tx) (*surehook.Replay, error) {
		job, err := replays.one(tx, lockReplay, step.ID)
		if err != nil {
			return nil, err
		}
		if job.State != surehook.ReplayRunning || step.Cursor <= job.Cursor || step.From != s.originOf(job) {
			return job, nil
		}
		queued, err := requeueFor(tx, job, step.Events)
		if err != nil {
			return nil, err
		}
		job.Cursor, job.Scanned, job.Queued = step.Cursor, step.Scanned, job.Queued+queued
		if job.UpdatedAt, err = tx.Now(); err != nil {
			return nil, err
		}
		job.LeftOut = job.LeftOut.Plus(step.LeftOut)
		progress := columns{{"cursor", &job.Cursor}, {"scanned", &job.Scanned}, {"queued", &job.Queued}, {"left_out", asJSON(&job.LeftOut)}, {"updated_at", &job.UpdatedAt}}
		return job, progress.update(tx, `replays`, job.Key)
	})
}

// originOf returns the origin that the next step of a locked job must have.
func (s Store) originOf(job *surehook.Replay) storage.StepOrigin {
	return storage.StepOrigin{Cursor: job.Cursor, Generation: s.db.Generation()}
}

func requeueFor(tx Tx, job *surehook.Replay, events []int64) (int64, error) {
	if storage.SendsUndelivered(job.Status) {
		return requeueUndelivered(tx, job.EndpointKey, events)
	}
	return tx.Requeue(job.EndpointKey, events, job.Task != nil)
}

// GetReplay finds a replay job by ID.
func (s Store) GetReplay(ctx context.Context, id string) (*surehook.Replay, error) {
	return replays.find(ctx, s.db, `WHERE r.id = $1`, id)
}

// ListReplays lists the jobs that v may see, newest first. An endpoint of 0 means any.
func (s Store) ListReplays(ctx context.Context, endpoint int64, v surehook.Viewer, p surehook.Page) ([]*surehook.Replay, error) {
	return readHistory(ctx, s.db, func(tx HistoryTx) ([]*surehook.Replay, error) {
		set, err := VisibleEndpoints(tx, v, endpoint)
		if err != nil {
			return nil, err
		}
		q := Query{Conds: `r.endpoint_key <> 0`} // leaves out purges
		q.Before(`r.key`, p.Cursor)
		if !set.All {
			keys, err := set.highest(tx, replayJobs, AllKeys.below(p.Cursor), row.PageSize(p))
			if err != nil {
				return nil, err
			}
			q.anyOf(`r.key`, keys)
		}
		rest := q.Where() + ` ORDER BY r.key DESC` + q.Limit(p)
		return replays.all(tx, rest, q.Args...)
	})
}

// RunningReplays lists running jobs, oldest first.
func (s Store) RunningReplays(ctx context.Context) ([]*surehook.Replay, error) {
	return replays.list(ctx, s.db, `WHERE r.state = 'running' ORDER BY r.key`)
}

// EndReplay sets a job's final state, unless it has already ended, and ends its hold.
func (s Store) EndReplay(ctx context.Context, r storage.EndReplayRequest) error {
	return s.db.Write(ctx, func(tx Tx) error {
		job, err := replays.one(tx, lockReplay, r.ID)
		if err != nil {
			return err
		}
		if r.From != nil && *r.From != s.originOf(job) {
			return nil // the step is outdated
		}
		if job.State == surehook.ReplayRunning {
			if err := endReplay(tx, job, r); err != nil {
				return err
			}
		}
		return releaseHold(tx, job)
	})
}

func endReplay(tx Tx, job *surehook.Replay, r storage.EndReplayRequest) error {
	now, err := tx.Now()
	if err != nil {
		return err
	}
	if _, err := tx.Exec(`UPDATE surehook.replays SET state = $2, error = $3, updated_at = $4 WHERE key = $1`, job.Key, string(r.State), r.Reason, now); err != nil {
		return err
	}
	if r.State == surehook.ReplayDone && !r.Partial && storage.SendsUndelivered(job.Status) {
		if err := recoverPeriods(tx, job, now); err != nil {
			return err
		}
	}
	return Audit(tx, r.Audit)
}
