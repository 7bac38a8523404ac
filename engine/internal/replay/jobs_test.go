package replay

import (
	"testing"
	"time"

	"github.com/surehook/surehook"
)

func TestJobIsTakenOverWhenItsCursorStopsMoving(t *testing.T) {
	now := time.Now()
	for _, offset := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		var jobs Jobs
		job := &surehook.Replay{ID: "rpl_1", UpdatedAt: now.Add(offset)}
		for i, look := range []struct {
			cursor, generation int64
			after              time.Duration
			abandoned          bool
		}{
			{1, 0, 0, false},
			{2, 0, time.Minute, false},
			{2, 0, 90 * time.Second, false},
			{2, 0, 2 * time.Minute, true},
			{3, 0, 3 * time.Minute, false},
			{1, 1, 3 * time.Minute, true},
		} {
			job.Cursor = look.cursor
			found := jobs.abandoned([]*surehook.Replay{job}, look.generation, now.Add(look.after), time.Minute)
			if (len(found) == 1) != look.abandoned {
				t.Errorf("with the job's clock off by %s, check %d found %d jobs", offset, i, len(found))
			}
		}
	}
}
