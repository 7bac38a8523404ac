package engine

import (
	"context"

	"github.com/surehook/surehook"
)

// SkippedLetters counts an endpoint's dead letters that a replay left in place for one reason.
type SkippedLetters struct {
	WebhookID string
	Reason    SkipReason
	Count     int
}

// DeadLetterReceipt is the result of ReplayDeadLetters.
type DeadLetterReceipt struct {
	Queued     int
	InProgress int
	Skipped    []SkippedLetters
}

// TypeCheck reports whether the caller may replay events of a type.
type TypeCheck func(eventType string) (bool, error)

// ReplayDeadLetters queues every dead letter that can be replayed, and counts the others
// by reason. Each endpoint's letters are queued in one transaction, so an ordered endpoint
// stays in order if successive calls pass ascending event keys. A nil permitted allows all types.
func (e *Engine) ReplayDeadLetters(ctx context.Context, letters []surehook.DeadLetter, permitted TypeCheck, by Actor) (DeadLetterReceipt, error) {
	return e.replayer.ReplayDeadLetters(ctx, letters, permitted, by)
}
