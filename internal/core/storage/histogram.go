package storage

import (
	"maps"
	"math"
	"slices"
	"time"
)

// Histogram counts durations by bucket. Bucket 0 ends at 1 ms, and each further bucket ends 10% later
// than the one before. Histograms are stored, so the buckets must never change.
type Histogram map[int]int64

const bucketGrowth = 1.1

var logBucketGrowth = math.Log(bucketGrowth)

// Observe counts a duration.
func (h *Histogram) Observe(d time.Duration) {
	ms := max(float64(d)/float64(time.Millisecond), 1)
	h.add(int(math.Ceil(math.Log(ms)/logBucketGrowth)), 1)
}

// Merge adds the counts of another histogram.
func (h *Histogram) Merge(other Histogram) {
	for bucket, n := range other {
		h.add(bucket, n)
	}
}

func (h *Histogram) add(bucket int, n int64) {
	if *h == nil {
		*h = Histogram{}
	}
	(*h)[bucket] += n
}

// Percentile returns the duration at the nearest rank, within 5% or 1 ms, or 0 if h is empty.
func (h Histogram) Percentile(percent int64) time.Duration {
	var total int64
	for _, n := range h {
		total += n
	}
	rank := (total*percent + 99) / 100
	for _, bucket := range slices.Sorted(maps.Keys(h)) {
		if rank -= h[bucket]; rank <= 0 {
			// This point has the same relative distance from both ends of the bucket.
			ms := 2 * math.Pow(bucketGrowth, float64(bucket)) / (bucketGrowth + 1)
			return time.Duration(ms * float64(time.Millisecond))
		}
	}
	return 0
}
