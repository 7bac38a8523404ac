package format

import (
	"html/template"
	"time"

	"github.com/surehook/surehook/internal/core/text/parse"
)

// ReadTime reads what a field for date and time sends; a zone may follow, UTC by
// default.
func ReadTime(text string) (time.Time, error) { return parse.TimeUTC(text) }

// unixMilli converts a sentinel's time. 0 means none.
func unixMilli(ms int64) Time {
	if ms == 0 {
		return Time{}
	}
	return Time(time.UnixMilli(ms))
}

// typed is a time as a field for date and time has it, in UTC; the page's script turns
// it into the viewer's zone, and back. What is no time stays as it was typed.
func typed(text string) string {
	t, err := ReadTime(text)
	switch {
	case err != nil:
		return text
	case t.Second() != 0:
		return t.UTC().Format("2006-01-02T15:04:05")
	}
	return t.UTC().Format("2006-01-02T15:04")
}

// whenTyped shows a time that somebody typed as other times are shown.
func whenTyped(text string) template.HTML {
	t, err := ReadTime(text)
	if err != nil {
		return template.HTML(template.HTMLEscapeString(Inert(text))) //nolint:gosec // escaped
	}
	return at(Time(t))
}

// after says how long after one time another was.
func after(from, to Time) string {
	if d := to.Time().Sub(from.Time()); d >= time.Minute {
		return "+" + Duration(d)
	} else if d >= 0 {
		return "+" + Millis(float64(d)/float64(time.Millisecond))
	}
	return ""
}
