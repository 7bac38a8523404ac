package outbox

import (
	"cmp"
	"errors"
	"math"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/server/eventjson"
	"github.com/surehook/surehook/internal/source"
)

func eventID(t *testing.T, r row) string {
	t.Helper()
	events, err := eventjson.FromSource(&source.Config{Name: "shop"}, &source.Message{Envelope: r.envelope(), Body: r.event}, 1000)
	if err != nil {
		t.Fatal(err)
	}
	return events[0].Event.ID
}

// A changed derivation would repeat the events of rows that are stored but not deleted during an upgrade.
func TestTheIDOfARowNeverChanges(t *testing.T) {
	const (
		created = "2001-02-03 04:05:06.789+00"
		event   = `{"type":"a","data":1}`
		want    = "evt_00E4727978652F556SVI6USL43BSLJD6"
		prefix  = len("evt_") + 16
	)
	for name, c := range map[string]struct {
		number, created, event string
		same, adjacent         bool
	}{
		"the row":                {"512", created, event, true, true},
		"another type of column": {"512", "2001-02-03 04:05:06.789000", event, true, true},
		"the next number":        {"513", created, event, false, true},
		"another block":          {"768", created, event, false, false},
		"a reused number":        {"512", "2001-02-03 04:05:06.789001+00", event, false, false},
		"other content":          {"512", created, `{"type":"a","data":2}`, false, true},
		"an arbitrary time":      {"512", "infinity", event, false, false},
	} {
		r := newRow(c.number, c.created)
		r.event = []byte(c.event)
		got := eventID(t, r)
		if (got == want) != c.same || (got[:prefix] == want[:prefix]) != c.adjacent {
			t.Errorf("%s has the ID %s; want it to equal %s: %t, and to share its prefix: %t", name, got, want, c.same, c.adjacent)
		}
	}
}

func TestReasonsFitAnyColumn(t *testing.T) {
	storable := regexp.MustCompile(`^[ -~]{1,500}$`)
	for _, text := range []string{"a\x00b\xff\n", "größe 🙂", strings.Repeat("é", 499), strings.Repeat("a", 500), strings.Repeat("a", 501)} {
		if got := storableReason(errors.New(text)); !storable.MatchString(got) || got[0] != text[0] && got[0] != '\\' {
			t.Errorf("%.20q became %q, want its start in at most 500 ASCII characters", text, got)
		}
	}
}

func TestPollsSlowDown(t *testing.T) {
	const ms = time.Millisecond
	started := time.Now()
	for _, c := range []struct{ idle, quiet, duration, want time.Duration }{
		{idle: time.Hour, quiet: 10 * ms, duration: ms, want: 20 * ms},
		{idle: time.Hour, quiet: 50 * time.Second, duration: ms, want: 10 * time.Second},
		{idle: time.Hour, quiet: time.Minute, duration: ms, want: time.Hour},
		{quiet: 10 * ms, duration: ms, want: 20 * ms},
		{quiet: 500 * ms, duration: ms, want: 100 * ms},
		{quiet: time.Hour, duration: ms, want: 280 * ms},
		{quiet: 0, duration: 200 * ms, want: 800 * ms},
		{quiet: 0, duration: 20 * time.Second, want: 25 * time.Second},
	} {
		if got := nextPoll(started, started.Add(c.duration), started.Add(-c.quiet), cmp.Or(c.idle, defaultIdleInterval)).Sub(started); got != c.want {
			t.Errorf("after %s without a row and a poll of %s, polls are %s apart, want %s", c.quiet, c.duration, got, c.want)
		}
	}
}

func TestRowsAgeFromTheirFirstCount(t *testing.T) {
	var a arrivals
	start := time.Now()
	at := func(step int) time.Time { return start.Add(time.Duration(step) * time.Second) }
	for i, c := range []struct {
		first, last int64
		since       int
	}{
		{first: 1, last: 5, since: 0},
		{first: 1, last: 9, since: 0},
		{first: 6, last: 14, since: 1},
		{first: math.MaxInt64, since: 3}, // none waits
		{first: 1, last: 1, since: 4},    // after a TRUNCATE
	} {
		a.add(c.last, at(i))
		if got := a.since(c.first, at(i)); !got.Equal(at(c.since)) {
			t.Errorf("count %d: the first row has waited since %s, want count %d", i, got.Sub(start), c.since)
		}
	}
}
