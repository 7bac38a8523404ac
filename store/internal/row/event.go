package row

import (
	"bytes"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/compression"
)

// The functions in this file decode one column of an event. They never fail, because one
// row must not fail the query of a batch: they set Event.Damaged instead. Event.Erased must
// be set first. The parsers' errors are dropped, because they can quote the stored value.

// DecodeSubjects sets an event's Subjects.
func DecodeSubjects[T string | []byte](e *surehook.Event, raw T) {
	var err error
	e.Subjects, err = ParseList(raw)
	noteDamage(e, "subjects", err)
}

// DecodeMessage sets an event's Message.
func DecodeMessage(e *surehook.Event, text string) {
	var err error
	e.Message, err = ParseMessage(text)
	noteDamage(e, "message", err)
}

// DecodeHeaders sets an event's Headers, TraceState and TextLimit.
func DecodeHeaders[T string | []byte](e *surehook.Event, raw T) {
	noteDamage(e, "headers", parseEventHeaders(e, raw))
}

// DecodeData sets an event's Data, which does not share memory with stored. It must come
// last, because an event with any damage gets no data.
func DecodeData(e *surehook.Event, stored []byte, originalSize int) {
	e.Data = nil
	if e.Erased || e.Damaged != "" {
		return
	}
	if originalSize == 0 && !compression.IsCompressed(stored) {
		e.Data = bytes.Clone(stored)
		return
	}
	var err error
	e.Data, err = compression.Decompress(stored, originalSize)
	noteDamage(e, "data", err)
}

// MarkDamaged records a column that cannot be decoded. An erased event is never sent and has
// no data to withhold, so it stays readable.
func MarkDamaged(e *surehook.Event, column string) {
	if !e.Erased {
		e.Damaged = column
	}
}

func noteDamage(e *surehook.Event, column string, err error) {
	if err != nil {
		MarkDamaged(e, column)
	}
}
