package row

import "github.com/surehook/surehook"

// Statuses are stored as their index in this list.
var Statuses = []surehook.AttemptStatus{1: surehook.AttemptSucceeded, 2: surehook.AttemptFailed, 3: surehook.AttemptDead}

// Status decodes an attempt's status. A damaged one counts as a failure.
func Status(stored int) surehook.AttemptStatus {
	if stored < 1 || stored >= len(Statuses) {
		return surehook.AttemptFailed
	}
	return Statuses[stored]
}

// The flags of an attempt, added up.
const (
	Late = 1
	Test = 2
)

// The stored statuses, as SQL literals. A statement that binds them could not use a partial index.
const (
	SucceededSQL = `1`
	FailedSQL    = `2`
	DeadSQL      = `3`
)

// Expressions over a row of attempts. Each begins with its only column, so an alias can precede it.
const (
	IsSucceeded  = `status = ` + SucceededSQL
	NotSucceeded = `status <> ` + SucceededSQL
	IsFailed     = `status = ` + FailedSQL
	IsDead       = `status = ` + DeadSQL

	NotTest = `flags & 2 = 0`
	// Decisive matches an attempt that decided its delivery's state, so neither a test nor a late one.
	Decisive = `flags = 0`
	// LateFlag is 1 for a late attempt, and otherwise 0.
	LateFlag = `flags & 1`
)
