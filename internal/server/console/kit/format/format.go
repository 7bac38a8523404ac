package format

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html/template"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/text/rawjson"
	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// Segment is an id as a part of a path.
func Segment[T ~string](id T) string { return parse.PathSegment(string(id)) }

// MaxShownData bounds how much of an event's data a page shows; the rest is a file.
const MaxShownData = 24 << 10

// IndentedDepth limits pretty-printing, whose output grows with the square of the depth.
const IndentedDepth = 64

// Time is a time in one of the service's views.
type Time = apitypes.Timestamp

// Funcs are the template functions that format values.
var Funcs = template.FuncMap{
	"when":         when,
	"at":           at,
	"ms":           Millis,
	"count":        countAny,
	"bytes":        Size,
	"query":        func(s any) string { return url.QueryEscape(fmt.Sprint(s)) },
	"seg":          func(s any) string { return Segment(fmt.Sprint(s)) },
	"join":         Join,
	"plural":       pluralAny,
	"percent":      percent,
	"dict":         dict,
	"filled":       filled,
	"inert":        inertValue,
	"exact":        func(s string) exactText { return exactText(s) },
	"base64":       base64.StdEncoding.EncodeToString,
	"unixMilli":    unixMilli,
	"isPortalUser": func(actor any) bool { return strings.HasPrefix(fmt.Sprint(actor), "ses_") },
	"delay":        Delay,
	"tick":         tick,
	"once":         access.NewToken,
	"typed":        typed,
	"typedAt":      whenTyped,
	"after":        after,
	"options":      func(names ...string) []string { return names },
	"float":        func(n int64) float64 { return float64(n) },
	"cond": func(yes bool, a, b string) string {
		if yes {
			return a
		}
		return b
	},
}

// when shows a time in UTC. The page's script makes it relative, as in "5 minutes ago".
func when(s Time) template.HTML { return timeElement(s, "") }

// at is when for a time that stays absolute, as after "since" or "until". The page's script
// converts it to the viewer's zone.
func at(s Time) template.HTML { return timeElement(s, ` data-as="exact"`) }

func timeElement(s Time, attributes string) template.HTML {
	if s.IsZero() {
		return `<span class="none">never</span>`
	}
	t := s.Time()
	return template.HTML(fmt.Sprintf(`<time datetime="%s" title="%s UTC"%s>%s UTC</time>`, //nolint:gosec // digits and constants
		t.Format(time.RFC3339Nano), t.Format("2006-01-02 15:04:05.000"), attributes, t.Format("2 Jan 15:04:05")))
}

// tick is a time at a mark of a picture: an hour, or a day.
func tick(s Time, day bool) template.HTML {
	as, layout := "clock", "15:04"
	if day {
		as, layout = "day", "2 Jan"
	}
	return template.HTML(fmt.Sprintf(`<time datetime="%s" data-as="%s">%s</time>`, s.Time().Format(time.RFC3339), as, s.Time().Format(layout))) //nolint:gosec // digits alone
}

// Millis shows milliseconds as people say them.
func Millis(ms float64) string {
	switch {
	case ms <= 0:
		return "0 ms"
	case ms < 10:
		return strconv.FormatFloat(ms, 'f', 1, 64) + " ms"
	case ms < 1000:
		return strconv.FormatFloat(ms, 'f', 0, 64) + " ms"
	case ms < 60_000:
		return strconv.FormatFloat(ms/1000, 'f', 1, 64) + " s"
	}
	return Duration(time.Duration(ms * float64(time.Millisecond)))
}

// Duration writes a duration with its two largest units.
func Duration(d time.Duration) string {
	units := []struct {
		name string
		d    time.Duration
	}{{"d", 24 * time.Hour}, {"h", time.Hour}, {"min", time.Minute}, {"s", time.Second}}
	var out []string
	for _, u := range units {
		if n := int64(d / u.d); n > 0 {
			out = append(out, fmt.Sprintf("%d %s", n, u.name))
			d %= u.d
		} else if len(out) > 0 {
			break
		}
		if len(out) == 2 {
			break
		}
	}
	if len(out) == 0 {
		return fmt.Sprintf("%d ms", d.Milliseconds())
	}
	return strings.Join(out, " ")
}

func whole(n any) int64 {
	switch n := n.(type) {
	case int:
		return int64(n)
	case int64:
		return n
	case *int64:
		return ValueOrZero(n)
	}
	return 0
}

func countAny(n any) string {
	if c, ok := n.(count.Count); ok {
		return c.String()
	}
	return Count(whole(n))
}

func pluralAny(n any, one, many string) string {
	if c, ok := n.(count.Count); ok {
		return c.Phrase(one, many)
	}
	return Plural(whole(n), one, many)
}

// Count groups the digits of a number.
func Count(n int64) string { return count.Digits(n) }

// Size formats a number of bytes.
func Size(size any) string {
	n := whole(size)
	switch {
	case n >= 1<<30:
		return strconv.FormatFloat(float64(n)/(1<<30), 'f', 1, 64) + " GiB"
	case n >= 1<<20:
		return strconv.FormatFloat(float64(n)/(1<<20), 'f', 1, 64) + " MiB"
	case n >= 1<<10:
		return strconv.FormatFloat(float64(n)/(1<<10), 'f', 1, 64) + " KiB"
	}
	return Plural(n, "byte", "bytes")
}

// Plural formats a count with its noun.
func Plural(n int64, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return Count(n) + " " + many
}

func percent(part, whole int64) string {
	switch {
	case whole == 0:
		return "–"
	case part == whole:
		return "100%"
	}
	share := min(99.99, float64(part)/float64(whole)*100)
	if share < 99 {
		return strconv.FormatFloat(share, 'f', 1, 64) + "%"
	}
	return strconv.FormatFloat(share, 'f', 2, 64) + "%"
}

// Join separates items with commas.
func Join(list []string) string { return strings.Join(list, ", ") }

func dict(pairs ...any) (map[string]any, error) {
	out := make(map[string]any)
	for i := 0; i+1 < len(pairs); i += 2 {
		name, ok := pairs[i].(string)
		if !ok {
			return nil, fmt.Errorf("dict key %v is not a string", pairs[i])
		}
		out[name] = pairs[i+1]
	}
	return out, nil
}

// Seconds formats a duration as whole seconds, rounded up.
func Seconds(d time.Duration) string {
	return strconv.FormatInt(int64((d+time.Second-1)/time.Second), 10)
}

// ValueOrZero dereferences a pointer that may be nil.
func ValueOrZero[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}

// Delay formats a configured number of milliseconds.
func Delay(ms int64) string {
	if ms >= 1000 && ms < 60_000 {
		return fmt.Sprintf("%g s", float64(ms)/1000)
	}
	return Duration(time.Duration(ms) * time.Millisecond)
}

// EditableJSON indents a value and writes invisible characters as JSON escapes, so
// that submitting the text yields the same value.
func EditableJSON(raw json.RawMessage) string {
	if len(raw) == 0 {
		return "{}"
	}
	var indented bytes.Buffer
	if !rawjson.ExceedsDepth(raw, IndentedDepth) && json.Indent(&indented, raw, "", "  ") == nil {
		raw = indented.Bytes()
	}
	return usertext.EscapeJSON(string(raw))
}
