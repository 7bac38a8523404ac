package storage

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit"
)

func TestStepsAddUpToTheScanLimit(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		var got []int
		err := ScanPage(100, 20_000, func(n int) (bool, error) {
			got = append(got, n)
			return false, nil
		})
		if want := []int{125, 500, 2000, 8000, 8192, 1183}; err != nil || !slices.Equal(got, want) {
			t.Errorf("steps are %v, want %v: %v", got, want, err)
		}
	})
}

func TestSearchEndsAtTheTimeLimit(t *testing.T) {
	for name, c := range map[string]struct {
		stepTime           time.Duration
		failingStep, steps int
		wantError          bool
	}{
		"slow steps":                 {stepTime: ScanTimeLimit / 4, steps: 4},
		"a later step times out":     {stepTime: ScanTimeLimit / 2, failingStep: 2, steps: 2},
		"the first step times out":   {stepTime: ScanTimeLimit, failingStep: 1, steps: 1, wantError: true},
		"a later step fails at once": {failingStep: 2, steps: 2, wantError: true},
	} {
		testkit.Bubble(t, func(t *testing.T) {
			steps := 0
			err := ScanPage(100, math.MaxInt, func(int) (bool, error) {
				steps++
				<-time.After(c.stepTime)
				if steps == c.failingStep {
					return false, surehook.Errorf(surehook.Unavailable, "the database is busy")
				}
				return false, nil
			})
			if steps != c.steps || (err != nil) != c.wantError {
				t.Errorf("%s: %d steps, %v", name, steps, err)
			}
		})
	}
}
