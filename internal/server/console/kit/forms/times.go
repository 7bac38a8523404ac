package forms

import (
	"net/url"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/console/kit/format"
)

// NotTime is the error message for an invalid time in a form.
const NotTime = "must be a date and time, such as 2026-01-31T12:00 (UTC)"

// timeRange is the since and until of a filter. A zero time leaves that side open.
type timeRange struct{ Since, Until time.Time }

// ReadRange reads a filter's times, to the second.
func ReadRange(filter url.Values) (timeRange, error) {
	since, err := readBound(filter, "since")
	if err != nil {
		return timeRange{}, err
	}
	until, err := readBound(filter, "until")
	if err != nil {
		return timeRange{}, err
	}
	if !until.IsZero() && since.After(until) {
		return timeRange{}, surehook.Errorf(surehook.InvalidRequest, "The From time is after the To time.")
	}
	return timeRange{since, until}, nil
}

func readBound(filter url.Values, name string) (time.Time, error) {
	if filter.Get(name) == "" {
		return time.Time{}, nil
	}
	t, err := format.ReadTime(filter.Get(name))
	if err != nil {
		return time.Time{}, surehook.Invalid(name, NotTime)
	}
	return t.Truncate(time.Second), nil
}
