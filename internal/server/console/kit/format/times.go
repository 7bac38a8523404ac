package format

import (
	"html/template"
	"time"

	"github.com/surehook/surehook/internal/core/text/parse"
)

// ReadTime parses the value of a date and time field. The time zone is optional, and defaults to UTC.
func ReadTime(text string) (time.Time, error) { return parse.TimeUTC(text) }

// unixMilli converts a sentinel's time. 0 means none.
func unixMilli(ms int64) Time {
	if ms == 0 {
		return Time{}
	}
	return Time(time.UnixMilli(ms))
}

// typed formats a time in UTC for a date and time field. The page's script converts it to the viewer's
// time zone and back. Text that is not a time is returned unchanged.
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

// whenTyped displays a submitted time in the console's usual format.
func whenTyped(text string) template.HTML {
	t, err := ReadTime(text)
	if err != nil {
		return template.HTML(template.HTMLEscapeString(Inert(text))) //nolint:gosec // escaped
	}
	return at(Time(t))
}

// after describes the interval between two times.
func after(from, to Time) string {
	if d := to.Time().Sub(from.Time()); d >= time.Minute {
		return "+" + Duration(d)
	} else if d >= 0 {
		return "+" + Millis(float64(d)/float64(time.Millisecond))
	}
	return ""
}
