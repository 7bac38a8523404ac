package storage

import (
	"context"

	"github.com/surehook/surehook"
)

// DeadLetterPosition is a place in the order of endpoints and, within each, of events.
// The zero value is both the start and the end.
type DeadLetterPosition struct{ Endpoint, Event int64 }

// DeadLetters stores the deliveries that have failed permanently.
type DeadLetters interface {
	// ListDeadLetters lists them newest first.
	ListDeadLetters(ctx context.Context, f surehook.DeadLetterFilter, p surehook.Page) ([]surehook.DeadLetter, error)
	DeadLetter(ctx context.Context, key int64) (*surehook.DeadLetter, error)
	// CountDeadLetters counts them by endpoint, and omits endpoints without any.
	CountDeadLetters(ctx context.Context) (map[int64]int64, error)
	// DiscardDeadLetters returns the number that it deleted.
	DiscardDeadLetters(ctx context.Context, keys []int64, a *surehook.AuditEntry) (int, error)
	// ScanDeadLetters examines up to limit dead letters after a position. It returns those
	// that match f, and the position from which to continue.
	ScanDeadLetters(ctx context.Context, f surehook.DeadLetterFilter, after DeadLetterPosition, limit int) ([]surehook.DeadLetter, DeadLetterPosition, error)
}
