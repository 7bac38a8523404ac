package postgres

import (
	"testing"
	"time"
)

func TestALateResponseDoesNotUndoAClockStep(t *testing.T) {
	for _, step := range []time.Duration{time.Hour, -time.Hour} {
		t.Run(step.String(), func(t *testing.T) {
			var clock databaseClock
			newer := time.Now()
			older := newer.Add(-time.Second)
			clock.observe(newer.Add(step).UnixMilli(), newer)
			clock.observe(older.UnixMilli(), older)
			if ahead := time.Until(clock.now()).Round(time.Hour); ahead != step {
				t.Errorf("after a late response, the estimate is %s ahead, want %s", ahead, step)
			}
			latest := time.Now()
			clock.observe(latest.UnixMilli(), latest)
			if ahead := time.Until(clock.now()).Round(time.Hour); ahead != 0 {
				t.Errorf("after a step back to the node's time, the estimate is %s ahead, want 0", ahead)
			}
		})
	}
}
