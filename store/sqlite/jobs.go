package sqlite

import (
	"context"

	"github.com/surehook/surehook/internal/core/system/background"
)

// startJobs reports the store's periodic work like the engine's. Job names appear in logs and problems.
func (s *Store) startJobs() {
	s.jobs = background.NewRunner(s.log, func() bool { return true })
	s.jobs.Add(s.space.status.Job("disk reserve"))
	s.jobs.Add(s.windows.Job())
	ctx, cancel := context.WithCancel(context.Background())
	s.bg.Go(func() {
		defer cancel()
		select {
		case <-s.closing:
		case <-s.failed:
		}
	})
	s.jobs.Start(ctx, &s.bg)
}
