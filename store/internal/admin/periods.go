package admin

import (
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// recovered matches the periods whose events a job has queued. A job that ran while the
// clock was ahead does not count, because it took some of them for too old.
const recovered = `(recovered_at BETWEEN 1 AND surehook.clock())`

// A trigger on the endpoints table writes the disabled periods.
var disabledPeriods = source[storage.Period]{from: `disabled_periods`, columns: func(p *storage.Period) columns {
	return columns{{"after_key", &p.After}, {"last_key", &p.Last}, {"started_at", &p.Start}, {"ended_at", &p.End}, {recovered, &p.Recovered}}
}}

func (r recovery) DisabledPeriods(ctx context.Context, endpoint int64, since time.Time) ([]storage.Period, error) {
	return values(disabledPeriods.list(ctx, r.db, `WHERE endpoint_key = $1 AND (ended_at = 0 OR ended_at >= $2) ORDER BY version DESC`, endpoint, since))
}

func (r recovery) SealPeriods(ctx context.Context, endpoints ...int64) error {
	return r.db.SealPeriods(ctx, endpoints...)
}

func (r recovery) ReplayEnd(ctx context.Context, id string) (storage.ReplayEnd, error) {
	return readValue(ctx, r.db, func(tx Tx) (storage.ReplayEnd, error) { return readEnd(tx, id) })
}

func endColumns(end *storage.ReplayEnd) columns {
	return columns{{"last_key", &end.Last}, {"until_implied", &end.UntilImplied}}
}

var replayEnds = source[storage.ReplayEnd]{what: "replay", from: `replays`, columns: endColumns}

func readEnd(tx Tx, id string) (storage.ReplayEnd, error) {
	end, err := replayEnds.one(tx, `WHERE id = $1`, id)
	if err != nil {
		return storage.ReplayEnd{}, err
	}
	return *end, nil
}

func (r recovery) FixReplayEnd(ctx context.Context, job *surehook.Replay) (end storage.ReplayEnd, err error) {
	if err := r.db.SealPeriods(ctx, job.EndpointKey); err != nil {
		return end, err
	}
	err = r.db.Write(ctx, func(tx Tx) error {
		stored, err := replays.one(tx, lockReplay, job.ID)
		if err != nil {
			return err
		}
		end, err = readEnd(tx, job.ID)
		if err != nil || end.Last != 0 {
			return err
		}
		if err := claimPeriods(tx, stored); err != nil {
			return err
		}
		// This comes second, so that it includes every event of those periods.
		if end.Last, err = tx.LastEventKey(); err != nil {
			return err
		}
		_, err = tx.Exec(`UPDATE surehook.replays SET last_key = $2 WHERE key = $1`, stored.Key, end.Last)
		return err
	})
	return end, err
}

// claimPeriods marks the sealed periods as the ones that a job recovers, unless the job
// leaves out some events or has already passed some.
func claimPeriods(tx Tx, job *surehook.Replay) error {
	if job.Partner != "" || job.Cursor != 0 {
		return nil
	}
	_, err := tx.Exec(`UPDATE surehook.disabled_periods SET replay_id = $2, recovered_at = 0 WHERE endpoint_key = $1 AND last_key < $3 AND NOT `+recovered,
		job.EndpointKey, job.ID, AllKeys.High)
	return err
}

// recoverPeriods records that a job has queued all events of the periods that it claimed.
func recoverPeriods(tx Tx, job *surehook.Replay, now time.Time) error {
	at := slices.MaxFunc([]time.Time{job.CreatedAt, job.UpdatedAt, now}, time.Time.Compare)
	_, err := tx.Exec(`UPDATE surehook.disabled_periods SET recovered_at = $3 WHERE endpoint_key = $1 AND replay_id = $2`, job.EndpointKey, job.ID, at)
	return err
}
