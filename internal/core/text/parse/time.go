package parse

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	errTime      = errors.New("must be a time, such as 2026-01-31T12:00:00Z")
	errTimeOrAgo = errors.New("must be a time (2026-01-31T12:00:00Z), a day (2026-01-31), or how long ago (24h, 7d)")
	errNoZone    = errors.New("needs a time zone: add Z for UTC or an offset, as in 2026-01-31T12:00:00+01:00")
	errZoneName  = errors.New("has an ambiguous time zone name: use Z or an offset, as in 2026-01-31T12:00:00-05:00")
	errDateOrder = errors.New("has an ambiguous order of day and month: write the year first, as in 2026-01-31")
	errNoSuchDay = errors.New("must be a time that exists: check the month, day, hour and offset")
	errNumber    = errors.New("is ambiguous as a bare number: write a time (2026-01-31T12:00:00Z) or Unix seconds after @ (@1769860800)")

	extendedTime = regexp.MustCompile(`^(\d{4})[-/](\d\d?)[-/](\d\d?)(?:[T ](\d\d?):(\d\d)(?::(\d\d)([.,]\d+)?)? ?(.*))?$`)
	basicTime    = regexp.MustCompile(`^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)([.,]\d+)?(.*)$`)
	zoneOffset   = regexp.MustCompile(`^([+-]\d\d)(?::?(\d\d))?(?: [A-Z]{3,5})?$`)
	zoneName     = regexp.MustCompile(`^[A-Z]{3,5}$`)
	yearLast     = regexp.MustCompile(`^\d\d?[-/.]\d\d?[-/.]\d\d`)
	unixSeconds  = regexp.MustCompile(`^@\d{1,11}$`)
	bareNumber   = regexp.MustCompile(`^\d+$`)
)

// Time parses an instant and returns it in UTC. It accepts RFC 3339 and the variants
// that databases and date(1) print (a space for T, no seconds, +00, +0000, UTC), HTTP
// and mail dates, Unix seconds after @, and a date alone, which means midnight UTC. A
// time of day without a zone is ambiguous and is refused.
func Time(s string) (time.Time, error) { return parseTime(s, "") }

// TimeUTC is Time for a field that is labeled as UTC, where the zone is optional.
func TimeUTC(s string) (time.Time, error) { return parseTime(s, "Z") }

// TimeOrAgo is Time that also accepts "now" and a duration before now (7d, 2 hours ago).
func TimeOrAgo(s string, now time.Time) (time.Time, error) {
	if s = Trim(s); strings.EqualFold(s, "now") {
		return now.UTC(), nil
	}
	d, durationErr := Duration(strings.TrimSuffix(s, " ago"))
	if durationErr == nil && d >= 0 {
		return now.Add(-d).UTC(), nil
	}
	t, err := Time(s)
	switch {
	case errors.Is(err, errNumber):
		return t, fmt.Errorf("%w, or add a unit (7d)", err)
	case !errors.Is(err, errTime):
		return t, err
	case durationErr == nil, errors.Is(durationErr, ErrDuration):
		return t, errTimeOrAgo
	}
	return t, durationErr
}

func parseTime(s, defaultZone string) (time.Time, error) {
	if len(s) > maxLength {
		return time.Time{}, errTime
	}
	s = strings.ToUpper(singleSpaced(s))
	for _, pattern := range []*regexp.Regexp{extendedTime, basicTime} {
		if m := pattern.FindStringSubmatch(s); m != nil {
			return fromFields(m, defaultZone)
		}
	}
	// The zone names are literals because time.Parse reads an unknown name as UTC.
	for _, layout := range []string{"Mon, 2 Jan 2006 15:04:05 -0700", "Mon, 2 Jan 2006 15:04:05 GMT", "Mon Jan 2 15:04:05 UTC 2006"} {
		if t, err := time.Parse(layout, s); err == nil {
			return t.UTC(), nil
		}
	}
	switch {
	case unixSeconds.MatchString(s):
		seconds, _ := strconv.ParseInt(s[1:], 10, 64) // at most 11 digits
		return time.Unix(seconds, 0).UTC(), nil
	case bareNumber.MatchString(s):
		return time.Time{}, errNumber
	case yearLast.MatchString(s):
		return time.Time{}, errDateOrder
	}
	return time.Time{}, errTime
}

// fromFields builds a time from a match of extendedTime or basicTime.
func fromFields(m []string, defaultZone string) (time.Time, error) {
	hour, zone := m[4], cmp.Or(m[8], defaultZone)
	switch offset := zoneOffset.FindStringSubmatch(zone); {
	case hour == "", zone == "Z", zone == "UTC", zone == "GMT":
		zone = "Z"
	case offset != nil:
		zone = offset[1] + ":" + cmp.Or(offset[2], "00")
	case zone == "":
		return time.Time{}, errNoZone
	case zoneName.MatchString(zone):
		return time.Time{}, errZoneName
	default:
		return time.Time{}, errTime
	}
	t, err := time.Parse(time.RFC3339, fmt.Sprintf("%s-%02s-%02sT%02s:%02s:%02s%s%s", m[1], m[2], m[3], hour, m[5], m[6], m[7], zone))
	if err != nil {
		return time.Time{}, errNoSuchDay
	}
	if year := t.UTC().Year(); year < 0 || year > 9999 {
		return t, nil // RFC 3339 can express this instant only with its offset
	}
	return t.UTC(), nil
}
