package validator

import (
	"bytes"
	"context"
	"runtime"
	"time"

	"golang.org/x/sync/semaphore"
)

const (
	concurrency = 8 // of the small and the large queue
	smallMemory = 256 << 10
	largeMemory = 32 << 20

	// maxSlowWait is how long a slow document waits for its turn before it gets ErrBusy.
	maxSlowWait = 10 * time.Second
)

// queue limits the number and the memory of the validations that run at once, of all schemas.
type queue struct {
	memory  *semaphore.Weighted
	slots   int
	maxWait time.Duration // 0 for no limit
}

func newQueue(slots int, maxWait time.Duration) *queue {
	return &queue{memory: semaphore.NewWeighted(largeMemory), slots: slots, maxWait: maxWait}
}

// First attempts have two queues, so that small documents never wait behind large ones.
// Slow documents get half of the processors, but two slots, so that one schema cannot hold all.
var (
	smallQueue = newQueue(concurrency, 0)
	largeQueue = newQueue(concurrency, 0)
	slowQueue  = newQueue(min(max(runtime.GOMAXPROCS(0)/2, 2), concurrency), maxSlowWait)
	deepQueue  = semaphore.NewWeighted(1) // for validations that need more than one stack
)

// lane is a schema's entrance to a queue. It admits only a few documents, and the others wait
// without holding anything that another schema needs. Schemas therefore take turns in the queue.
type lane struct {
	*queue
	turns *semaphore.Weighted
}

// openLanes lets a schema validate up to n small documents at once. It makes room for an
// evaluator for every turn, so that the lanes do not wait for each other.
func (s *Schema) openLanes(n int) {
	evaluators := 0
	open := func(q *queue, turns int) lane {
		evaluators += turns
		return lane{queue: q, turns: semaphore.NewWeighted(int64(turns))}
	}
	s.small = open(smallQueue, n)
	s.large = open(largeQueue, n/2)
	s.slow = open(slowQueue, min(n, slowQueue.slots)/2)
	s.idle = make(chan *evaluator, evaluators)
}

// estimateMemory returns the approximate size of the decoded form of data.
func estimateMemory(data []byte) int {
	count := func(c byte) int { return bytes.Count(data, []byte{c}) }
	return 4*len(data) + 64*count(',') + 400*count('{') + 64*count('[')
}

// enter waits for the schema's turn, and then for a place in the queue.
func (s *Schema) enter(ctx context.Context, l *lane, memory int) (e *evaluator, leave func(), err error) {
	if l.maxWait > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, l.maxWait, ErrBusy)
		defer cancel()
	}
	if l.turns.Acquire(ctx, 1) != nil {
		return nil, nil, context.Cause(ctx)
	}
	if e, err = s.takeEvaluator(); err != nil {
		l.turns.Release(1)
		return nil, nil, err
	}
	weight := int64(min(max(memory, largeMemory/l.slots), largeMemory))
	if l.memory.Acquire(ctx, weight) != nil {
		s.idle <- e
		l.turns.Release(1)
		return nil, nil, context.Cause(ctx)
	}
	return e, func() {
		if e.deep {
			deepQueue.Release(1)
		}
		e.run = run{}
		l.memory.Release(weight)
		s.idle <- e
		l.turns.Release(1)
	}, nil
}

// takeEvaluator must be called with a turn. Extensions get no per-call state from the
// library, so each concurrent validation needs its own compiled copy.
func (s *Schema) takeEvaluator() (*evaluator, error) {
	select {
	case e := <-s.idle:
		return e, nil
	default:
		return s.newEvaluator()
	}
}
