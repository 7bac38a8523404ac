package pagescan

import (
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestStepsAddUpToTheScanLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got := slices.Collect(Steps(100, 20_000))
		if want := []int{125, 500, 2000, 8000, 8192, 1183}; !slices.Equal(got, want) {
			t.Errorf("steps are %v, want %v", got, want)
		}
	})
}

func TestStepsEndAtTheTimeLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		steps := 0
		for range Steps(100, math.MaxInt) {
			steps++
			time.Sleep(TimeLimit / 4)
		}
		if steps != 4 {
			t.Errorf("%d steps were started, want 4", steps)
		}
	})
}
