package postgres

import (
	"context"
	"time"

	"github.com/surehook/surehook/internal/core/system/background"
	"github.com/surehook/surehook/store/internal/admin"
)

// scanLimit is how long a job that reads a whole table may run before it is reported.
const scanLimit = 12 * time.Hour

// jobs is the store's periodic work. Every node runs it, and reports it like the engine's.
type jobs struct {
	runner          *background.Runner
	orphans         *background.Handle
	leases, reserve admin.LoopStatus // of renewLoop and reserve.loop

	publications []string // that the node has warned of; only transferPartitions uses it after the start
}

// addJobs declares the periodic work. Job names appear in logs and problems.
func (s *Store) addJobs() {
	j := &s.jobs
	j.runner = background.NewRunner(s.log, func() bool { return true })
	add, once := j.runner.Add, background.Once
	add(background.Job{Name: "database locks", Every: lockCheckEvery, Run: once(notAtStart(s.checkLocks))})
	add(background.Job{Name: "partitions", Every: partitionEvery, Run: once(notAtStart(s.ensurePartitions))})
	add(background.Job{Name: "table ownership", Every: partitionEvery, Retry: partitionRetry, Run: once(notAtStart(s.transferPartitions))})
	add(background.Job{Name: "stranded deliveries", Every: strandedScanPause, Retry: strandedScanPause, Limit: scanLimit,
		Run: once(func(ctx context.Context) error { return s.releaseStranded(ctx, strandedPage) })})
	j.orphans = add(background.Job{Name: "orphaned deliveries", Every: orphansEvery, Retry: time.Minute, Run: once(s.orphans)})
	add(j.leases.Job("node leases"))
	add(j.reserve.Job("disk reserve"))
	add(s.windows.Job())
}

// startJobs waits briefly for the first try to build the indexes.
func (s *Store) startJobs(ctx context.Context) {
	s.jobs.publications = s.warnOfPublications(ctx, nil)
	ctx, tried := context.WithTimeout(ctx, indexStartWait)
	defer tried()
	s.jobs.runner.Add(s.indexJob(onlineIndexes, tried))
	s.jobs.runner.Start(s.ctx, &s.bg)
	<-ctx.Done()
}

// notAtStart skips a job's first call, for work that Open has just done.
func notAtStart(f func(context.Context) error) func(context.Context) error {
	started := false
	return func(ctx context.Context) error {
		if !started {
			started = true
			return nil
		}
		return f(ctx)
	}
}
