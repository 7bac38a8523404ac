// Package attemptlog defines how an attempt's response is recorded and how attempts
// are searched.
package attemptlog

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// Filter selects attempts of one endpoint. Other zero fields match everything.
type Filter struct {
	Endpoint     int64
	Event        int64
	EventType    string // exact, or with a trailing wildcard
	Status       surehook.AttemptStatus
	Outcome      surehook.AttemptStatus // like Status, but failed includes dead
	Code         surehook.Code
	HTTPStatus   int
	Since, Until time.Time
}

// Searcher is implemented by both built-in stores.
type Searcher interface {
	// SearchAttempts returns the matching attempts of events that still exist, and of expired deliveries, newest
	// first. Unless the filter names an event, it examines at most scanLimit attempts. If it stopped at that
	// limit, resume is the cursor from which to continue; otherwise it is 0.
	SearchAttempts(ctx context.Context, f Filter, p surehook.Page, scanLimit int) (rows []surehook.Attempt, resume int64, err error)
}
