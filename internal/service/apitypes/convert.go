package apitypes

import (
	"errors"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/surehook/surehook"
)

// MapSlice converts each element. The result is never nil, so an empty one is [] in JSON.
func MapSlice[T, V any](items []T, convert func(T) V) []V {
	out := make([]V, len(items))
	for i, item := range items {
		out[i] = convert(item)
	}
	return out
}

// Assign copies a value unless from is nil.
func Assign[T any](to, from *T) {
	if from != nil {
		*to = *from
	}
}

// Millis returns a duration in milliseconds, to the microsecond.
func Millis(d time.Duration) float64 {
	return float64(d.Microseconds()) / 1000
}

// TextOrBytes returns a body as text if JSON can carry it, and otherwise as bytes.
func TextOrBytes(body []byte) (string, []byte) {
	if utf8.Valid(body) {
		return string(body), nil
	}
	return "", body
}

// PublicMessage leaves out an error's cause, which is only for the log.
func PublicMessage(err error) string {
	if known, ok := errors.AsType[*surehook.Error](err); ok {
		return known.Message
	}
	return "the store failed"
}

// DidYouMean returns the sentence with which a warning suggests names.
func DidYouMean(names ...string) string { return " Did you mean " + strings.Join(names, ", ") + "?" }
