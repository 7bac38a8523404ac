package admin

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook/internal/core/system/background"
)

// LoopStatus holds the latest result of periodic work that keeps its own schedule, so that
// lasting failures are reported like those of a job. The zero value is ready to use.
type LoopStatus struct{ err atomic.Pointer[error] }

// Note records the result of a run.
func (l *LoopStatus) Note(err error) { l.err.Store(&err) }

// Job returns a job that fails while the latest run has failed.
func (l *LoopStatus) Job(name string) background.Job {
	return background.Job{Name: name, Every: 5 * time.Second, Run: background.Once(func(context.Context) error {
		if err := l.err.Load(); err != nil {
			return *err
		}
		return nil
	})}
}
