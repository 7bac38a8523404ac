package storage

import (
	"context"

	"github.com/surehook/surehook"
)

// DeadLetterPosition is a place in the order of endpoints and, within each, of events.
// The zero value is both the start and the end.
type DeadLetterPosition struct{ Endpoint, Event int64 }

// DeadLetterScanner reads dead letters in replay order.
type DeadLetterScanner interface {
	// ScanDeadLetters examines up to limit dead letters after a position. It returns those
	// that match f, and the position from which to continue.
	ScanDeadLetters(ctx context.Context, f surehook.DeadLetterFilter, after DeadLetterPosition, limit int) ([]surehook.DeadLetter, DeadLetterPosition, error)
}
