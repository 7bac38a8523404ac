package admin

import (
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// hasHoldingReplay reports whether a running job holds an endpoint's deliveries. A job
// without until_implied is from 1.0.0, and has paused the endpoint instead.
func hasHoldingReplay(tx Tx, endpoint int64) (bool, error) {
	return scalar[bool](tx, "replay", `SELECT EXISTS (SELECT 1 FROM surehook.replays
		WHERE endpoint_key = $1 AND state = 'running' AND status = $2 AND until_implied = true)`, endpoint, storage.ReplayUndeliveredThenResume)
}

// updateHold makes Endpoint.Recovering agree with the endpoint's jobs, in the transaction
// that starts or ends one of them. With resume, it also lifts the pause.
func updateHold(tx Tx, endpoint int64, resume bool) error {
	if _, err := tx.Exec(`SELECT 1 FROM surehook.endpoints WHERE key = $1 FOR NO KEY UPDATE`, endpoint); err != nil {
		return err
	}
	e, err := EndpointByKey(tx, endpoint)
	if err != nil || e.Deleted {
		return err
	}
	if slices.Contains(e.Damaged, "limits") {
		return nil // the damage holds the endpoint, and must not be overwritten
	}
	holds, err := hasHoldingReplay(tx, endpoint)
	if err != nil {
		return err
	}
	if holds == e.Recovering && !resume {
		return nil
	}
	e.Recovering = holds
	e.Limits.Paused = e.Limits.Paused && !resume
	e.Version++
	if err := (columns{{"limits", encodedLimits(e)}, {"version", &e.Version}}).update(tx, `endpoints`, e.Key); err != nil {
		return err
	}
	return tx.EndpointChanged(e.Key)
}

// releaseHold ends the hold of a job that has ended. job is as it was before this transaction.
func releaseHold(tx Tx, job *surehook.Replay) error {
	if job.Status != storage.ReplayUndeliveredThenResume {
		return nil
	}
	end, err := readEnd(tx, job.ID)
	if err != nil {
		return err
	}
	pausedByJob := !end.UntilImplied && job.State == surehook.ReplayRunning
	return updateHold(tx, job.EndpointKey, pausedByJob)
}
