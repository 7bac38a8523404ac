package postgres

import (
	"time"

	"github.com/surehook/surehook/store/internal/groupcommit"
)

// gatherer forms the batches of one queue. The queue's workers share it.
type gatherer struct {
	jobs   <-chan *appendJob
	waiter groupcommit.Waiter[*appendJob]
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

// work is the batch's weight with its data.
func (b *gathered) work() int { return b.weight + b.size/bytesPerWeight }

// large reports whether the commit is a small part of the batch's cost, so that waiting for more jobs gains little.
func (b *gathered) large() bool { return b.work() >= largeWeight || b.full() }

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

// gather returns the batch that begins with first.
func (g *gatherer) gather(first *appendJob) gathered {
	var b gathered
	b.add(first)
	b.fill(g.jobs)
	g.waiter.Await(g.jobs, b.add, b.large)
	b.fill(g.jobs)
	return b
}

// committed notes that a batch's transaction has ended.
func (g *gatherer) committed(b gathered, took time.Duration) {
	if b.work() < busyWeight {
		g.waiter.Idle()
		return
	}
	g.waiter.Busy(len(b.jobs), took)
}
