package fairshare

import (
	"cmp"
	"container/heap"
	"slices"
	"time"
)

// Flows wait in one of four queues, chosen by two flags, so that a flow that
// cannot be admitted does not block flows with other needs.
const (
	idleQueue  = 1 // the flow may use all of the idle reserve
	largeQueue = 2 // the request counts against the byte budget
	queueCount = 4
	notWaiting = -1
)

// maxDebt bounds how much past use counts against a tenant.
const maxDebt = time.Minute

// waitList holds a tenant's flows in one queue, in order of arrival.
type waitList[T any] struct {
	flows []*Flow[T]
	index int // of the tenant in the queue's heap
}

// waitQueue is a heap of the tenants that have waiting flows.
type waitQueue[T any] struct {
	id      int
	tenants []*tenant[T]
}

func (t *tenant[T]) before(u *tenant[T]) bool {
	return cmp.Or(cmp.Compare(t.held, u.held), cmp.Compare(t.timeHeld, u.timeHeld), cmp.Compare(t.ticket, u.ticket)) < 0
}

func (q *waitQueue[T]) Len() int           { return len(q.tenants) }
func (q *waitQueue[T]) Less(i, j int) bool { return q.tenants[i].before(q.tenants[j]) }

func (q *waitQueue[T]) Swap(i, j int) {
	q.tenants[i], q.tenants[j] = q.tenants[j], q.tenants[i]
	q.tenants[i].waiting[q.id].index, q.tenants[j].waiting[q.id].index = i, j
}

func (q *waitQueue[T]) Push(x any) {
	t := x.(*tenant[T])
	t.waiting[q.id].index = len(q.tenants)
	q.tenants = append(q.tenants, t)
}

func (q *waitQueue[T]) Pop() any {
	last := len(q.tenants) - 1
	t := q.tenants[last]
	q.tenants = slices.Delete(q.tenants, last, last+1)
	return t
}

func (q *waitQueue[T]) head() *Flow[T] {
	if len(q.tenants) == 0 {
		return nil
	}
	return q.tenants[0].waiting[q.id].flows[0]
}

// enqueue makes a flow wait. It keeps its place if it is in the right queue already.
func (s *Scheduler[T]) enqueue(f *Flow[T]) {
	f.need.Responsive = false // may no longer be true when the flow is served
	id := 0
	if f.held == 0 && !f.need.Slow {
		id |= idleQueue
	}
	if cost(f.need.Bytes) > 0 {
		id |= largeQueue
	}
	if f.queue == id {
		return
	}
	s.dequeue(f)
	t := f.tenant
	t.timeHeld = min(max(t.timeHeld, s.clock), s.clock+maxDebt) // idle time earns no credit
	f.queue = id
	t.waiting[id].flows = append(t.waiting[id].flows, f)
	if len(t.waiting[id].flows) == 1 {
		heap.Push(&s.queues[id], t)
	}
	s.reorder(t)
}

func (s *Scheduler[T]) dequeue(f *Flow[T]) {
	if f.queue == notWaiting {
		return
	}
	list := &f.tenant.waiting[f.queue]
	i := slices.Index(list.flows, f)
	if list.flows = slices.Delete(list.flows, i, i+1); len(list.flows) == 0 {
		heap.Remove(&s.queues[f.queue], list.index)
	}
	f.queue = notWaiting
}

// reorder restores the heaps after a tenant's usage changed.
func (s *Scheduler[T]) reorder(t *tenant[T]) {
	for id := range t.waiting {
		if list := &t.waiting[id]; len(list.flows) > 0 {
			heap.Fix(&s.queues[id], list.index)
		}
	}
}
