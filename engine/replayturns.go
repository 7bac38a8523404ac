package engine

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/budget"
)

// replaySteps is how many steps of background replays run at once. An account can start
// any number of replays, but runs one step at a time.
const replaySteps = 2

func newReplayQueue() *budget.Queue {
	return budget.NewQueue(budget.Limits{Turns: replaySteps, AccountTurns: 1})
}

// stepReplayInTurn runs one step of a background replay, on the connections for expensive queries.
func (e *Engine) stepReplayInTurn(r *surehook.Replay) (more bool, err error) {
	ctx, step := budget.NewRequest(e.ctx)
	defer step.Release()
	if err := step.Enter(e.replayAccount(r), budget.Need{Class: budget.Expensive, Queue: e.replayQueue}); err != nil {
		return false, err
	}
	return e.stepReplay(ctx, r.ID)
}

// replayAccount returns the owner of a replay's endpoint, or the tenant of a task without one.
func (e *Engine) replayAccount(r *surehook.Replay) budget.Account {
	if ep := e.index.Endpoint(r.EndpointKey); ep != nil {
		return budget.Account{Tenant: ep.Tenant, Partner: ep.Partner}
	}
	if r.Task != nil {
		return budget.Account{Tenant: r.Task.Tenant}
	}
	return budget.Account{}
}
