package outbox

import (
	"errors"
	"testing"
	"time"
)

func TestRivalIsReportedByItsEvidence(t *testing.T) {
	const nothing, warning, failure = "nothing", "a warning", "a failure"
	type times = []time.Duration // since the start
	for _, c := range []struct {
		name     string
		markers  times
		vanished times
		at       time.Duration
		want     string
	}{
		{name: "no evidence", want: nothing},
		{name: "a recent marker", markers: times{0}, at: markerMemory - 1, want: failure},
		{name: "an old marker", markers: times{0}, at: markerMemory, want: nothing},
		{name: "an old marker and vanished rows", markers: times{0}, vanished: times{0}, at: markerMemory, want: warning},
		{name: "rows vanished once", vanished: times{0}, at: vanishedMemory - 1, want: warning},
		{name: "rows vanished long ago", vanished: times{0}, at: vanishedMemory, want: nothing},
		{name: "one DELETE met two batches", vanished: times{0, vanishedApart - 1}, at: vanishedApart, want: warning},
		{name: "rows vanished twice", vanished: times{0, vanishedApart}, at: vanishedApart, want: failure},
		{name: "rows vanish from every batch", vanished: times{0, vanishedApart / 2, vanishedApart}, at: vanishedApart, want: failure},
		{name: "the latest time counts", vanished: times{0, time.Minute}, at: time.Minute + vanishedMemory - 1, want: failure},
		{name: "the rival has stopped", vanished: times{0, time.Minute}, at: time.Minute + vanishedMemory, want: nothing},
		{name: "two unrelated DELETEs", vanished: times{0, vanishedMemory}, at: vanishedMemory, want: warning},
		{name: "a DELETE long after a rival", vanished: times{0, time.Minute, time.Hour}, at: time.Hour, want: warning},
	} {
		t.Run(c.name, func(t *testing.T) {
			start := time.Now()
			r := newRivals()
			for _, at := range c.markers {
				r.markerAt = start.Add(at)
			}
			for _, at := range c.vanished {
				r.rowsVanished(start.Add(at))
			}
			got := nothing
			text, err := r.report(start.Add(c.at))
			if errors.Is(err, errRival) {
				got = failure
			} else if text != "" {
				got = warning
			}
			if got != c.want {
				t.Errorf("the report is %s (%q, %v), want %s", got, text, err, c.want)
			}
		})
	}
}
