package console

import (
	"html/template"
	"net/url"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/parse"
)

// readTime reads what a field for date and time sends; a zone may follow, UTC by
// default.
func readTime(text string) (time.Time, error) { return parse.TimeUTC(text) }

// notTime says what is wrong with a time that somebody typed.
const notTime = "must be a date and time, such as 2026-01-31T12:00 (UTC)"

// timeRange is the since and until of a filter. A zero time leaves that side open.
type timeRange struct{ since, until time.Time }

// readRange reads a filter's times, to the second.
func readRange(filter url.Values) (timeRange, error) {
	since, err := readBound(filter, "since")
	if err != nil {
		return timeRange{}, err
	}
	until, err := readBound(filter, "until")
	return timeRange{since, until}, err
}

func readBound(filter url.Values, name string) (time.Time, error) {
	if filter.Get(name) == "" {
		return time.Time{}, nil
	}
	t, err := readTime(filter.Get(name))
	if err != nil {
		return time.Time{}, surehook.Invalid(name, notTime)
	}
	return t.Truncate(time.Second), nil
}

// unixMilli converts a sentinel's time. 0 means none.
func unixMilli(ms int64) stamp {
	if ms == 0 {
		return stamp{}
	}
	return stamp(time.UnixMilli(ms))
}

// typed is a time as a field for date and time has it, in UTC; the page's script turns
// it into the viewer's zone, and back. What is no time stays as it was typed.
func typed(text string) string {
	t, err := readTime(text)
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
	t, err := readTime(text)
	if err != nil {
		return template.HTML(template.HTMLEscapeString(inert(text))) //nolint:gosec // escaped
	}
	return when(stamp(t))
}

// after says how long after one time another was.
func after(from, to stamp) string {
	if d := to.Time().Sub(from.Time()); d >= time.Minute {
		return "+" + spell(d)
	} else if d >= 0 {
		return "+" + millis(float64(d)/float64(time.Millisecond))
	}
	return ""
}
