package dispatch

import (
	"context"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/storage"
)

// claims runs the workers that move due rows from the store into lanes.
type claims struct {
	d *Dispatcher

	mu     sync.Mutex
	queues [schedule.ClaimKinds]schedule.ClaimQueue[*lane]
	probes schedule.ProbeBudget
}

func (c *claims) push(l *lane, queued schedule.QueuedClaim) {
	c.mu.Lock()
	needsWorker := c.queues[queued.Kind].Push(l, queued)
	c.mu.Unlock()
	if needsWorker {
		c.d.run(task{f: func() { c.serve(queued.Kind) }})
	}
}

func (c *claims) pop(kind schedule.ClaimKind) (*lane, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.queues[kind].Pop()
}

func (c *claims) crowded() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.queues[schedule.UnprovenClaim].Crowded()
}

// serve makes the claims of one kind until none is waiting.
func (c *claims) serve(kind schedule.ClaimKind) {
	for {
		if kind == schedule.ProbeClaim {
			c.awaitProbeBudget()
		}
		l, ok := c.pop(kind)
		if !ok {
			return
		}
		l.mu.Lock()
		request := l.stepLocked(schedule.ClaimTurn{Kind: kind, Uptime: c.d.now().Sub(c.d.createdAt)}).Claim
		l.mu.Unlock()
		if request == nil {
			continue
		}
		if kind == schedule.ProbeClaim {
			c.chargeProbes(c.probeCost())
		}
		c.claim(l, request)
	}
}

func (c *claims) claim(l *lane, request *storage.ClaimRequest) {
	d := c.d
	recalls := d.recalls.Load()
	// An error must mean that nothing was claimed, so the claim cannot be canceled.
	results, err := d.store.Claim(context.Background(), *request)
	if err != nil {
		d.log.Warn("cannot claim due deliveries; retrying", "endpoint", l.policy().ID, "error", err)
		l.handle(schedule.ClaimFailed{})
		return
	}
	var payloads []schedule.Payload
	for _, result := range results {
		c.catchUp(l, result.Version)
		policy := l.policy()
		for _, row := range result.Rows {
			payloads = append(payloads, c.parcelFor(row.Event, policy))
		}
	}
	d.handleRows(l, schedule.Claimed{Claims: results, Payloads: payloads}, payloads, recalls)
}

// parcelFor prepares a claimed event for its lane, and counts it as queued.
func (c *claims) parcelFor(e *surehook.Event, policy *schedule.Policy) *parcel {
	if policy.Batch.Enabled() {
		storage.CheckJSON(e)
	}
	p := newParcel(e)
	c.d.memory.hold(p.charge)
	return p
}

// catchUp reloads the configuration if a claim has seen a newer one than the lane. Rows
// that are claimed after a change therefore follow it, even if its notification was lost.
func (c *claims) catchUp(l *lane, version int64) {
	if version <= l.policy().Version {
		return
	}
	if err := c.d.opt.Refresh(c.d.ctx); err != nil && !c.d.draining.Load() {
		c.d.log.Warn("cannot reload the configuration; the previous one stays in use", "error", err)
	}
}

func (c *claims) probeCost() time.Duration { return schedule.ProbeCost(len(c.d.store.Lease().Nodes)) }

func (c *claims) refundProbe() { c.chargeProbes(-c.probeCost()) }

func (c *claims) chargeProbes(cost time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.probes.Charge(c.d.now(), cost)
}

// awaitProbeBudget returns early during a drain, when claims do nothing.
func (c *claims) awaitProbeBudget() {
	for {
		c.mu.Lock()
		wait := c.probes.Wait(c.d.now())
		c.mu.Unlock()
		if wait <= 0 || !c.d.sleep(min(wait, c.probeCost())) {
			return
		}
	}
}
