package dispatch

import (
	"time"

	"github.com/surehook/surehook/engine/internal/dispatch/fairshare"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/storage"
)

type grant = fairshare.Grant[*lane]

// laneNode implements schedule.Node for one lane.
type laneNode struct{ *lane }

func (n laneNode) Phase() schedule.Phase {
	switch {
	case n.d.draining.Load():
		return schedule.Draining
	case n.d.started.Load():
		return schedule.Running
	}
	return schedule.Starting
}

func (n laneNode) Lease() storage.Lease {
	lease := n.d.store.Lease()
	n.d.Faults.removeFaulted(&lease, n.key)
	return lease
}

func (n laneNode) Generation() int64           { return n.d.generation.Load() }
func (n laneNode) StoreNow() time.Time         { return n.d.opt.StoreNow() }
func (n laneNode) ClaimsCrowded() bool         { return n.d.claims.crowded() }
func (n laneNode) Dequeued(p schedule.Payload) { n.d.memory.dequeue(parcelOf(p).charge) }
func (n laneNode) Random() float64             { return n.d.opt.Random() }

func (n laneNode) RecorderLate(now time.Time) bool {
	return n.d.recorder.late(now) || n.d.steps.late(now) || n.d.recorder.locked.holds(n.key)
}

func (n laneNode) Memory() schedule.Memory {
	return schedule.Memory{Queued: int(n.d.memory.queued.Load()), Limit: n.d.opt.MaxMemory}
}

func (n laneNode) ReserveConnection(now time.Time) time.Time {
	return now.Add(n.d.connections.ReserveN(now, 1).DelayFrom(now))
}

func (n laneNode) Acquire(need fairshare.Need) (schedule.Grant, WaitReason) {
	if g := n.d.scheduler.Acquire(n.flow, need); g != nil {
		return g, ""
	}
	if _, forBytes := n.d.scheduler.Waiting(n.flow); forBytes {
		return nil, schedule.WaitMemory
	}
	return nil, schedule.WaitCapacity
}

// Return passes the freed capacity on in other goroutines, because this one holds a lane's lock.
func (n laneNode) Return(g schedule.Grant) {
	for _, next := range n.d.scheduler.Release(g.(*grant), 0) {
		n.d.run(task{f: func() { next.Lane().handle(schedule.Granted{Grant: next}) }})
	}
}
