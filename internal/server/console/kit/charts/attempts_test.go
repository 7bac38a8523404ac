package charts

import (
	"strings"
	"testing"
)

func TestCountAxisHasRoundLabels(t *testing.T) {
	for most, want := range map[int64]string{1: "2|1|0", 100: "100|50|0", 501: "600|300|0", 15001: "20,000|10,000|0"} {
		c := Attempts{Buckets: []Bucket{{}, {Attempts: most}}}
		if got := strings.Join(c.CountLabels(), "|"); got != want {
			t.Errorf("%d attempts have the labels %s, want %s", most, got, want)
		}
	}
}

func TestLatencyAxisSpansPowersOfTen(t *testing.T) {
	for want, b := range map[string]Bucket{
		"10 ms|1 ms":                  {P50MS: 0.2, P99MS: 0.9},
		"1 s|100 ms":                  {P50MS: 100, P99MS: 1000},
		"10 s|1 s":                    {P50MS: 1000, P99MS: 1000},
		"100 s|10 s|1 s|100 ms|10 ms": {P50MS: 40, P99MS: 15001},
	} {
		c := Attempts{Buckets: []Bucket{{}, b}}
		if got := strings.Join(c.LatencyLabels(), "|"); got != want {
			t.Errorf("%g to %g ms has the labels %s, want %s", b.P50MS, b.P99MS, got, want)
		}
	}
}

func TestAHangingReceiverDoesNotFlattenTheChart(t *testing.T) {
	axis := newLatencyAxis([]Bucket{{P50MS: 20, P99MS: 30_000}})
	if gap := axis.height(200) - axis.height(20); gap < 0.2 {
		t.Errorf("20 ms and 200 ms are %.3f of the height apart, want at least a fifth", gap)
	}
	if got := axis.height(0); got != 0 {
		t.Errorf("a step without requests is at the height %g, want 0", got)
	}
}
