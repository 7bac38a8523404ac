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

// span gives the times of a filter to the API. An address keeps them as they are: in
// UTC, they mean the same to everybody who gets it.
func span(q, shown url.Values) error {
	for _, name := range []string{"since", "until"} {
		if shown.Get(name) == "" {
			continue
		}
		t, err := readTime(shown.Get(name))
		if err != nil {
			return surehook.Invalid(name, notTime)
		}
		q.Set(name, t.Format(time.RFC3339))
	}
	return nil
}

// typed is a time as a field for date and time has it, in UTC; the page's script turns
// it into the viewer's zone, and back. What is no time stays as it was typed.
func typed(text string) string {
	t, err := readTime(text)
	switch {
	case err != nil:
		return inert(text)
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
	return when(stamp{t})
}

// after says how long after one time another was.
func after(from, to stamp) string {
	if d := to.Sub(from.Time); d >= time.Minute {
		return "+" + spell(d)
	} else if d >= 0 {
		return "+" + millis(float64(d)/float64(time.Millisecond))
	}
	return ""
}
