package claim

import (
	"context"

	"github.com/surehook/surehook"
)

// Step ends a delivery at an ordered endpoint, and asks for the next one of its sequence.
type Step struct {
	// Outcome is a Finish or a Skip that no store has seen. It is filled in as by surehook.Queue.Record.
	Outcome *surehook.Outcome
	// MaxBytes is the size of event data from which the next delivery stays in the store.
	MaxBytes int
}

// StepResult is the result of a Step.
type StepResult struct {
	// Recorded is false if nothing has changed. The outcome must then go to surehook.Queue.Record.
	Recorded bool
	// Next is the delivery that was claimed, if any, and Class is its class.
	Next  *surehook.Claimed
	Class Class
	// Waiting reports whether the sequence's next delivery was left to an ordinary claim.
	Waiting bool
}

// Stepper is a store that can record an outcome and claim the next delivery in one transaction.
// Its Append also accepts targets that are both ordered and owned. It returns such a delivery
// without an epoch, unless it has claimed it as the first of its sequence.
type Stepper interface {
	// Step returns one result per step. It claims only a delivery that a Claimer would return without
	// isolating it, and only while the endpoint has the outcome's version. After an error, nothing
	// is claimed, and all outcomes must go to surehook.Queue.Record.
	Step(ctx context.Context, steps []Step) ([]StepResult, error)
}
