package storage

import (
	"errors"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/rawjson"
)

// damagedEventError carries the readable part of an event to AllowDamaged.
type damagedEventError struct {
	err   *surehook.Error
	event *surehook.Event
}

func (e *damagedEventError) Error() string { return e.err.Error() }
func (e *damagedEventError) Unwrap() error { return e.err }

// DamageReason explains why a damaged event is not sent.
func DamageReason(e *surehook.Event) string {
	return "the stored event is damaged: its " + e.Damaged + " column cannot be decoded"
}

// CheckJSON marks an event as damaged if its data is not JSON. Small data has no checksum, and
// must not spoil a document that holds other events too. The caller must own the event.
func CheckJSON(e *surehook.Event) {
	if len(e.Data) == 0 || rawjson.ValidAtAnyDepth(e.Data) {
		return
	}
	e.Data = nil
	e.Damaged = "data"
}

// RequireIntact turns the result of a read into an error if the event is damaged.
func RequireIntact(e *surehook.Event, err error) (*surehook.Event, error) {
	if err != nil || e.Damaged == "" {
		return e, err
	}
	return nil, &damagedEventError{event: e, err: surehook.Errorf(surehook.Conflict,
		"cannot read the event %s, because %s; restore the row from a backup, or erase the event", e.ID, DamageReason(e))}
}

// AllowDamaged reverses RequireIntact, for a caller that can do without the event's data.
func AllowDamaged(e *surehook.Event, err error) (*surehook.Event, error) {
	if damaged, ok := errors.AsType[*damagedEventError](err); ok {
		return damaged.event, nil
	}
	return e, err
}

// DamagedTask is the Error of a job whose Task cannot be decoded. Such a job must not run.
const DamagedTask = "the stored task is damaged; start it again"
