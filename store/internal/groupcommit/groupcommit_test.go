package groupcommit

import (
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

func TestAwait(t *testing.T) {
	const (
		interval = 100 * time.Microsecond // between two jobs
		capacity = 25
	)
	for _, tc := range []struct {
		name       string
		callers    int           // of the last transaction; 0 if it was not busy
		took, idle time.Duration // its duration, and the time since
		arriving   int
		wantJobs   int
		wantWait   time.Duration
	}{
		{"not busy", 0, 0, 0, 30, 0, 0},
		{"a single caller", 1, 0, 0, 30, 0, 0},
		{"all return", 20, 0, 0, 30, 19, 19 * interval},
		{"full", 40, 0, 0, 30, capacity, capacity * interval},
		{"some return", 20, 0, 0, 5, 5, minWait},
		{"slow store", 20, 2 * time.Millisecond, 0, 5, 5, 6 * time.Millisecond},
		{"stalled store", 20, time.Second, 0, 5, 5, maxWait},
		{"after a pause", 20, 0, minWait, 5, 0, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			testkit.Bubble(t, func(t *testing.T) {
				var w Waiter[int]
				w.Busy(tc.callers, tc.took)
				if tc.callers == 0 {
					w.Busy(capacity, tc.took)
					w.Idle()
				}
				<-time.After(tc.idle)
				start := time.Now()
				jobs := make(chan int, tc.arriving)
				for i := range tc.arriving {
					time.AfterFunc(time.Duration(i+1)*interval, func() { jobs <- i })
				}
				added := 0
				w.Await(jobs, func(int) { added++ }, func() bool { return added == capacity })
				if waited := time.Since(start); added != tc.wantJobs || waited != tc.wantWait {
					t.Errorf("took %d jobs in %v, want %d in %v", added, waited, tc.wantJobs, tc.wantWait)
				}
			})
		})
	}
}
