package charts

import (
	"math"
	"strconv"
)

// latencyAxis is a logarithmic axis, on which one receiver's timeouts do not flatten the
// response times of the others. Its ends are exponents of ten, in milliseconds.
type latencyAxis struct{ bottom, top int }

// newLatencyAxis returns the shortest axis that holds the buckets. It starts at 1 ms or above.
func newLatencyAxis(bs []Bucket) latencyAxis {
	slowest := 1.0
	for _, b := range bs {
		slowest = max(slowest, b.P99MS)
	}
	fastest := slowest
	for _, b := range bs {
		if b.P50MS > 0 {
			fastest = min(fastest, b.P50MS)
		}
	}
	var a latencyAxis
	for math.Pow10(a.bottom+1) <= fastest {
		a.bottom++
	}
	a.top = a.bottom + 1
	for math.Pow10(a.top) < slowest {
		a.top++
	}
	return a
}

// height returns the position of a time, from 0 at the bottom to 1 at the top.
func (a latencyAxis) height(ms float64) float64 {
	return max(math.Log10(ms)-float64(a.bottom), 0) / float64(a.top-a.bottom)
}

// labels names each power of ten, from the top.
func (a latencyAxis) labels() []string {
	var labels []string
	for exponent := a.top; exponent >= a.bottom; exponent-- {
		ms := int(math.Pow10(exponent))
		if ms < 1000 {
			labels = append(labels, strconv.Itoa(ms)+" ms")
		} else {
			labels = append(labels, strconv.Itoa(ms/1000)+" s")
		}
	}
	return labels
}
