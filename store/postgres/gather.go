package postgres

import (
	"sync/atomic"
	"time"
)

// A transaction has a large fixed cost on both sides. After one of busyWeight or
// more, the next therefore waits for the same publishers: as long as the last
// transaction took, but between minPause and mostPause.
const minPause = 5 * time.Millisecond

// gatherer forms the batches of one queue. The queue's workers share it.
type gatherer struct {
	jobs     <-chan *appendJob
	expected atomic.Pointer[expectation] // nil unless the last transaction was busy
}

// expectation says how many callers are worth waiting for, and until when.
type expectation struct {
	callers int
	until   time.Time
}

// gathered is the jobs of one transaction.
type gathered struct {
	jobs         []*appendJob
	weight, size int
}

func (b *gathered) add(j *appendJob) {
	b.jobs = append(b.jobs, j)
	b.weight += j.weight()
	b.size += j.dataBytes()
}

func (b *gathered) full() bool { return b.weight >= appendWeight || b.size >= appendBytes }

// fill takes the jobs that are waiting.
func (b *gathered) fill(jobs <-chan *appendJob) {
	for !b.full() {
		select {
		case j := <-jobs:
			b.add(j)
		default:
			return
		}
	}
}

// await takes jobs until there are count of them, or until the deadline.
func (b *gathered) await(jobs <-chan *appendJob, count int, deadline time.Time) {
	timer := time.NewTimer(time.Until(deadline))
	defer timer.Stop()
	for len(b.jobs) < count && !b.full() {
		select {
		case j := <-jobs:
			b.add(j)
		case <-timer.C:
			return
		}
	}
}

// gather returns the batch that begins with first.
func (g *gatherer) gather(first *appendJob) gathered {
	var b gathered
	b.add(first)
	b.fill(g.jobs)
	if e := g.expected.Load(); e != nil {
		b.await(g.jobs, len(b.jobs)+e.callers-1, e.until) // first may be one of the callers
		b.fill(g.jobs)
	}
	return b
}

// committed notes that a batch's transaction has ended.
func (g *gatherer) committed(b gathered, took time.Duration) {
	if b.weight < busyWeight {
		g.expected.Store(nil)
		return
	}
	pause := min(max(took, minPause), mostPause)
	g.expected.Store(&expectation{callers: len(b.jobs), until: time.Now().Add(pause)})
}
