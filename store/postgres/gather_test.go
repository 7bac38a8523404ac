package postgres

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/surehook/surehook"
)

func TestAppendsWaitOnlyForRecentPublishers(t *testing.T) {
	const interval = 100 * time.Microsecond // between two appends
	newJob := func() *appendJob {
		return &appendJob{items: []surehook.Append{{Event: &surehook.Event{}}}}
	}
	for _, tc := range []struct {
		name       string
		lastJobs   int
		took, idle time.Duration // of the last transaction, and since then
		publishers int
		wantJobs   int
		wantWait   time.Duration
	}{
		{"low load", busyWeight - 1, 0, 0, 40, 1, 0},
		{"all return", 30, 0, 0, 40, 30, 29 * interval},
		{"some return", 30, 0, 0, 5, 5, minPause},
		{"slow database", 30, time.Second, 0, 5, 5, mostPause},
		{"after a pause", 30, 0, minPause, 5, 1, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				jobs := make(chan *appendJob, tc.publishers)
				g := &gatherer{jobs: jobs}
				var last gathered
				for range tc.lastJobs {
					last.add(newJob())
				}
				g.committed(last, tc.took)
				time.Sleep(tc.idle)
				start := time.Now()
				for i := 1; i < tc.publishers; i++ {
					time.AfterFunc(time.Duration(i)*interval, func() { jobs <- newJob() })
				}
				b := g.gather(newJob())
				if waited := time.Since(start); len(b.jobs) != tc.wantJobs || waited != tc.wantWait {
					t.Errorf("gathered %d jobs in %v, want %d in %v", len(b.jobs), waited, tc.wantJobs, tc.wantWait)
				}
			})
		})
	}
}
