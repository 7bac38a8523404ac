package paired

import (
	"io"
	"testing"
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
