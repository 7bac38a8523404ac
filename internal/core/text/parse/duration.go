package parse

import (
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

// ErrDuration means that the text is not a duration at all. Duration's other errors
// are more specific.
var ErrDuration = errors.New("must be a duration, such as 30s, 15m, 12h or 7d")

var (
	errNoUnit      = errors.New("needs a unit after each number: ms, s, m, h, d or w")
	errCalendar    = errors.New("cannot be in months or years, whose length varies: use days, such as 30d or 365d")
	errCapitalM    = errors.New("has the ambiguous unit M: use m for minutes, or days (30d) for months")
	errComma       = errors.New("has an ambiguous comma: use a point for decimals, and no thousands separator")
	errLongestSpan = errors.New("must be shorter than 292 years")

	durationTerm = regexp.MustCompile(`^(\d+\.?\d*|\.\d+) ?(\pL*) ?`)
	isoDuration  = regexp.MustCompile(`^p((?:[\d.]+[ymwd])*)(?:t((?:[\d.]+[hms])+))?$`)
	commaNumber  = regexp.MustCompile(`^\d+,\d`)
)

// Duration parses Go durations (1h30m), days and weeks (7d, 2w), spelled-out units
// (90 seconds, 1 h 30 min) and ISO 8601 durations (P1DT12H). A day is 24 hours. The
// result can be negative, so the caller must check its range.
func Duration(s string) (time.Duration, error) {
	if len(s) > maxLength {
		return 0, ErrDuration
	}
	s = singleSpaced(s)
	if d, err := time.ParseDuration(s); err == nil {
		return d, nil
	}
	s, negative := strings.CutPrefix(s, "-")
	if m := isoDuration.FindStringSubmatch(strings.ToLower(s)); m != nil {
		s = strings.ReplaceAll(m[1], "m", "mo") + m[2]
	}
	d, err := sumTerms(s)
	if negative {
		d = -d
	}
	return d, err
}

func sumTerms(s string) (sum time.Duration, err error) {
	for {
		m := durationTerm.FindStringSubmatch(s)
		switch {
		case commaNumber.MatchString(s):
			return 0, errComma
		case m == nil, m[2] == "" && m[0] != s:
			return 0, ErrDuration
		}
		unit, factor, err := durationUnit(m[2])
		if err != nil {
			return 0, err
		}
		d, err := time.ParseDuration(m[1] + unit)
		if err != nil || int64(d) > int64(math.MaxInt64-sum)/factor {
			return 0, errLongestSpan
		}
		sum += time.Duration(int64(d) * factor)
		if s = s[len(m[0]):]; s == "" {
			return sum, nil
		}
	}
}

// durationUnit expresses a unit as a multiple of one that time.ParseDuration knows.
func durationUnit(name string) (unit string, factor int64, err error) {
	if name == "M" {
		return "", 0, errCapitalM
	}
	switch name = strings.ToLower(name); name {
	case "":
		return "", 0, errNoUnit
	case "ns", "us", "µs", "μs":
		return name, 1, nil
	case "ms", "msec", "millisecond", "milliseconds":
		return "ms", 1, nil
	case "s", "sec", "secs", "second", "seconds", "m", "min", "mins", "minute", "minutes", "h", "hr", "hrs", "hour", "hours":
		return name[:1], 1, nil
	case "d", "day", "days":
		return "h", 24, nil
	case "w", "wk", "wks", "week", "weeks":
		return "h", 7 * 24, nil
	case "mo", "mon", "mons", "month", "months", "y", "yr", "yrs", "year", "years":
		return "", 0, errCalendar
	}
	return "", 0, ErrDuration
}

// FormatDuration writes d without zero components (10m, 24h, 30d), in a form that
// Duration reads back. It uses days from 48 hours on.
func FormatDuration(d time.Duration) string {
	days := ""
	if d >= 2*day {
		days = strconv.FormatInt(int64(d/day), 10) + "d"
		if d %= day; d == 0 {
			return days
		}
	}
	return days + strings.Replace(strings.Replace(d.String(), "m0s", "m", 1), "h0m", "h", 1)
}
