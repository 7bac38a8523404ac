package row

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// Effects is what a store must do about an outcome, besides changing its pending row.
type Effects struct {
	storage.Effect
	// Ending is how the outcome ends its delivery, or NotEnded.
	Ending storage.Ending
	// MayHaveEnded means that the delivery may have ended before. The store must then set
	// Earlier with After, before it stores the attempt or settles a cancellation.
	MayHaveEnded bool
	Earlier      storage.Ending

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
	replayed := o.Delivery.FirstAttempt > 1
	switch o.Decision {
	case surehook.DecisionRelease:
	case surehook.DecisionSkip:
		e.Skipped = found
	case surehook.DecisionComplete:
		e.KeepAttempt = true
		e.Arrived = found
		e.Ending = storage.EndSucceeded
		e.MayHaveEnded = !found || replayed
		e.DeleteDeadLetter = !found || replayed
	case surehook.DecisionRetry:
		e.KeepAttempt = true
		e.Late = !found
	case surehook.DecisionFail:
		e.KeepAttempt = true
		e.Late = !found
		e.AddDeadLetter = found
		if found {
			e.Ending = storage.EndingOf(o.Attempt.Code)
			e.MayHaveEnded = replayed
		}
	case surehook.DecisionRecordOnly:
		e.KeepAttempt = true
		e.Missed = false
	}
	return e
}

// After returns the effects for a delivery that already counts as earlier.
func (e Effects) After(earlier storage.Ending) Effects {
	e.Earlier = earlier
	e.Arrived = e.Arrived && earlier != storage.EndSucceeded
	return e
}

// AppendChange appends the outcome's change to the delivery report, if it makes one.
func (e Effects) AppendChange(changes []storage.EndChange, o *storage.Outcome) []storage.EndChange {
	if !o.Origin.Metered || !e.Ending.Replaces(e.Earlier) {
		return changes
	}
	c := storage.EndChange{Origin: o.Origin, From: e.Earlier, To: e.Ending}
	if a := o.Attempt; e.Ending == storage.EndSucceeded {
		c.FirstAttempt = a.Number == 1
		c.Delay = a.CreatedAt.Add(a.Duration).Sub(o.Origin.Start)
	}
	return append(changes, c)
}
