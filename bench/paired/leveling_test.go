package paired

import (
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/bench/traffic"
)

func TestSoakFailsOnlyOnLastingGrowth(t *testing.T) {
	for name, c := range map[string]struct {
		values []float64
		grows  bool
	}{
		"flat":                 {[]float64{100, 100, 100, 100, 100, 100, 100, 100, 100}, false},
		"warm-up":              {[]float64{10, 40, 70, 100, 100, 100, 100, 100, 100}, false},
		"one spike":            {[]float64{100, 100, 100, 100, 100, 100, 100, 100, 900}, false},
		"within the limit":     {[]float64{100, 100, 100, 100, 100, 100, 115, 115, 115}, false},
		"over the limit":       {[]float64{100, 100, 100, 100, 100, 100, 116, 116, 116}, true},
		"steady leak":          {[]float64{100, 110, 120, 130, 140, 150, 160, 170, 180}, true},
		"leak after an excess": {[]float64{900, 900, 900, 100, 100, 100, 200, 200, 200}, true},
	} {
		var samples [][]float64
		for _, value := range c.values {
			samples = append(samples, []float64{1, value})
		}
		err := judge(io.Discard, []gauge{{"constant", 1, 1, 0}, {name, 1, 1.1, 5}}, samples)
		if grows := err != nil; grows != c.grows {
			t.Errorf("%s: got %v, want growth to be %v", name, err, c.grows)
		}
	}
}

func TestSoakTellsLeaksFromPooledConnections(t *testing.T) {
	const otherFiles = 120
	sample := func(pooled, leakedConnections, leakedFiles int) []float64 {
		ages := slices.Repeat([]time.Duration{10 * time.Minute}, pooled)
		ages = append(ages, slices.Repeat([]time.Duration{12 * time.Minute}, leakedConnections)...)
		nodes := []traffic.NodeResources{{OpenFiles: float64(len(ages) + leakedFiles)}, {OpenFiles: otherFiles}}
		return processFigures(nodes, ages)
	}
	for name, c := range map[string]struct {
		middle, last []float64
		grows        string
	}{
		"larger bursts":            {sample(750, 0, 0), sample(900, 0, 0), ""},
		"a growing pool":           {sample(750, 0, 0), sample(1200, 0, 0), "receiver conns"},
		"one leaked connection":    {sample(750, 1, 0), sample(750, 1, 0), "leaked conns"},
		"a leak as the pool drops": {sample(900, 0, 0), sample(750, 0, 20), "other files"},
	} {
		err := judge(io.Discard, gauges[:len(c.last)], [][]float64{c.middle, c.middle, c.last})
		var got string
		if err != nil {
			got, _, _ = strings.Cut(err.Error(), " grew")
		}
		if got != c.grows {
			t.Errorf("%s: got %v, want growth of %q", name, err, c.grows)
		}
	}
}
