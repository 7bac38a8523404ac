package request

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestTimestampMatchesTheStandardFormatter(t *testing.T) {
	const thousandYears = 1000 * 365 * 24 * 60 * 60
	rapid.Check(t, func(t *rapid.T) {
		seconds := rapid.Int64Range(-2*thousandYears, 9*thousandYears).Draw(t, "seconds")
		nanoseconds := rapid.Int64Range(0, int64(time.Second)-1).Draw(t, "nanoseconds")
		at := time.Unix(seconds, nanoseconds).In(time.FixedZone("", 5400))
		if got, want := Timestamp(at), at.UTC().Format("2006-01-02T15:04:05.000Z"); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	})
}
