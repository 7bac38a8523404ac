package storage_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

func TestMergedHistogramsKeepTheErrorBound(t *testing.T) {
	const longest = 90 * 24 * time.Hour
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		durations := make([]time.Duration, 1+random.IntN(300))
		var days [7]storage.Histogram
		for i := range durations {
			durations[i] = time.Duration(math.Pow(float64(longest), random.Float64()))
			days[i%len(days)].Observe(durations[i])
		}
		var week storage.Histogram
		for _, day := range days {
			week.Merge(day)
		}
		slices.Sort(durations)
		for _, percent := range []int{50, 95, 99} {
			want := durations[(len(durations)*percent+99)/100-1]
			if got := week.Percentile(int64(percent)); (got - want).Abs() > max(want/20, time.Millisecond) {
				t.Errorf("seed %d: p%d is %v, want about %v", seed, percent, got, want)
			}
		}
	}
}
