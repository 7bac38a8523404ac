package sqlite

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

func TestStatsCountAttemptsByTheirCode(t *testing.T) {
	s := openFile(t, migratedFile(t), Options{FreeFloor: -1})
	cases := []struct {
		status   surehook.AttemptStatus
		code     surehook.Code
		duration time.Duration
		counted  bool
	}{
		{surehook.AttemptSucceeded, surehook.OK, time.Millisecond, true},
		{surehook.AttemptFailed, surehook.Interrupted, time.Millisecond, false},
		{surehook.AttemptFailed, surehook.Status5xx, time.Millisecond, true},
		{surehook.AttemptDead, surehook.EndpointDisabled, 0, false},
		{surehook.AttemptDead, surehook.FilterFailed, 0, true},
		{surehook.AttemptDead, surehook.Status5xx, time.Millisecond, true},
	}
	since := time.Now().Add(-time.Hour)
	var want int64
	for i, c := range cases {
		appended, err := add(t, s, "e"+strconv.Itoa(i), 10, true)
		if err != nil {
			t.Fatal(err)
		}
		outcome := success(int64(i), appended.Deliveries[0])
		outcome.Attempt.Status = c.status
		outcome.Attempt.Code = c.code
		outcome.Attempt.Duration = c.duration
		if _, err := s.Record(t.Context(), storage.RecordRequest{Outcomes: []storage.Outcome{outcome}}); err != nil {
			t.Fatal(err)
		}
		if c.counted {
			want++
		}
		buckets, err := s.AttemptStats(t.Context(), storage.StatsFilter{}, since, since.Add(24*time.Hour), 24*time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		if got := buckets[0].Attempts; got != want {
			t.Fatalf("after %+v, %d attempts are counted, want %d", c, got, want)
		}
	}
}

// A lookup in the table for every attempt would make a chart several times slower.
func TestStatsReadAttemptsFromTheIndex(t *testing.T) {
	s := openFile(t, migratedFile(t), Options{FreeFloor: -1})
	if _, err := s.AttemptStats(t.Context(), storage.StatsFilter{}, time.Now().Add(-time.Hour), time.Now(), time.Minute); err != nil {
		t.Fatal(err)
	}
	plans := make(map[string]string)
	for range len(s.reads) {
		c := <-s.reads
		defer func() { s.reads <- c }()
		if err := explainAll(c, plans); err != nil {
			t.Fatal(err)
		}
	}
	for _, plan := range plans {
		if strings.Contains(plan, "SEARCH a USING COVERING INDEX attempts_endpoint (endpoint_key=? AND key>? AND key<?)") {
			return
		}
	}
	t.Errorf("no statement reads a range of the covering index: %v", plans)
}
