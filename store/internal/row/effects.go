package row

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// Effects is what a store must do about an outcome, besides changing its pending row.
type Effects struct {
	storage.Effect
	// CheckEarlierSuccess means that Arrived holds only if the delivery had not succeeded before it was replayed.
	CheckEarlierSuccess bool

	KeepAttempt bool
	Late        bool // the attempt failed, and its delivery had been ended or claimed again
	// Missed means that there was no row to change. The delivery may have been canceled.
	Missed bool

	AddDeadLetter bool
	// DeleteDeadLetter removes the dead letter of a delivery that was ended during its successful attempt, or replayed.
	DeleteDeadLetter bool
}

// EffectsOf returns the effects of an outcome, given whether its statement found the pending row.
func EffectsOf(o *storage.Outcome, found bool) Effects {
	e := Effects{Missed: !found}
	switch o.Decision {
	case surehook.DecisionRelease:
	case surehook.DecisionSkip:
		e.Skipped = found
	case surehook.DecisionComplete:
		replayed := o.Delivery.FirstAttempt > 1
		e.KeepAttempt = true
		e.Arrived = found
		e.CheckEarlierSuccess = found && replayed
		e.DeleteDeadLetter = !found || replayed
	case surehook.DecisionRetry:
		e.KeepAttempt = true
		e.Late = !found
	case surehook.DecisionFail:
		e.KeepAttempt = true
		e.Late = !found
		e.AddDeadLetter = found
	case surehook.DecisionRecordOnly:
		e.KeepAttempt = true
		e.Missed = false
	}
	return e
}
