// Package deadletter extends surehook.DeadLetters, which cannot change, with a scan in replay order.
package deadletter

import (
	"context"

	"github.com/surehook/surehook"
)

// Position is a place in the order of endpoints and, within each, of events.
// The zero value is both the start and the end.
type Position struct{ Endpoint, Event int64 }

// Scanner is implemented by both built-in stores.
type Scanner interface {
	// ScanDeadLetters examines up to limit dead letters after a position. It returns those
	// that match f, and the position from which to continue.
	ScanDeadLetters(ctx context.Context, f surehook.DeadLetterFilter, after Position, limit int) ([]surehook.DeadLetter, Position, error)
}
