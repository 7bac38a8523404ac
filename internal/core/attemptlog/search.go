// Package attemptlog defines how an attempt's response is recorded and how attempts
// are searched.
package attemptlog

import (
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
