package schedule

import (
	"time"

	"github.com/surehook/surehook/engine/internal/dispatch/breaker"
	"github.com/surehook/surehook/internal/core/storage"
)

const (
	// StoreRetry is the delay before a failed operation in the store is tried again.
	StoreRetry = time.Second
	// claimPause is the least delay after an empty claim: the store's clock may be behind this node's.
	claimPause = 100 * time.Millisecond
	// probation is how long a process must run before it is considered stable.
	probation = 5 * time.Second
)

// A new process sends deliveries that were held during crashes one at a time, and leaves
// the most affected for later, so a restart loop with another cause cannot turn them into
// dead letters. A stable process isolates only those that have also crashed a stable one.
var (
	probationCrashes = storage.CrashPolicy{IsolateFrom: 3, DeferFrom: 5}
	stableCrashes    = storage.CrashPolicy{IsolateFrom: 6, DeferFrom: storage.MaxCrashes}
)

func crashPolicy(uptime time.Duration) storage.CrashPolicy {
	if uptime < probation {
		return probationCrashes
	}
	return stableCrashes
}

// claimer decides which rows a lane takes from the store, and which new rows bypass it.
type claimer struct {
	*env
	queue *queue
	gate  *gate

	// A lane can be in several claim queues, because its state changes while it waits.
	inQueue  [ClaimKinds]bool
	running  *storage.ClaimRequest // nil unless a claim is running
	dueSince time.Time             // of the first attempts, when that claim began

	// informed is set once the lane may know something that other nodes do not. Until then,
	// it has only had the results of scans, which every node makes.
	informed bool
}

// pending reports whether a claim is running or will start soon.
func (c *claimer) pending() bool {
	return c.running != nil || c.inQueue[HealthyClaim] || c.inQueue[UnprovenClaim]
}

// depth returns how many rows of one class the lane may hold.
func (c *claimer) depth() int {
	rows := max(c.queue.prefetch.rows, queuedBatches*c.policy.Batch.MaxEvents)
	if c.policy.adaptive {
		return max(rows, 2*c.gate.limiter.Limit())
	}
	return rows
}

// hasPlace reports whether a new row may join the queue. It may not while older first
// attempts are overdue in the store, so that they do not starve. A steady event may join
// a full queue, because it will leave at once.
func (c *claimer) hasPlace() bool {
	b := &c.queue.first
	overtakes := b.overdue(c.now, passFor) && !c.gate.newestFirst(b)
	if !overtakes && b.occupied() < c.depth() {
		return true
	}
	if !c.policy.adaptive {
		return false
	}
	return b.occupied() < 2*c.depth() && !c.gate.belowLimit(b) && c.gate.limiter.ExpectsSteady(c.now)
}

// refill asks for a turn in a claim queue if the lane needs rows from the store.
func (c *claimer) refill() {
	if c.running != nil || c.inQueue[HealthyClaim] {
		return
	}
	selections := c.selections()
	if len(selections) == 0 {
		return
	}
	kind := c.kindOf(selections)
	if c.inQueue[kind] {
		return
	}
	c.inQueue[kind] = true
	c.queue.prefetch.drained()
	c.actions.QueueClaim = &QueuedClaim{Kind: kind, outage: c.gate.breaker.OpenedAt()}
}

// selections returns what the lane should claim now.
func (c *claimer) selections() []storage.ClaimSelection {
	if len(c.queue.toClaim) > 0 {
		return []storage.ClaimSelection{c.queue.prioritySelection()}
	}
	first := c.selection(&c.queue.first)
	retries := c.selection(&c.queue.retries)
	b := c.gate.choose(first.Limit > 0, retries.Limit > 0)
	switch {
	case b == nil:
		return nil
	case first.Limit > 0 && retries.Limit > 0 && !c.gate.breaker.Restricts(false):
		return []storage.ClaimSelection{first, retries}
	case b.retry():
		return []storage.ClaimSelection{retries}
	}
	return []storage.ClaimSelection{first}
}

// wanted reports whether rows of a class could be used soon.
func (c *claimer) wanted(b *backlog) bool {
	if !b.due() && c.canary(b) == 0 { // only a claim shows that a canary has left the store
		return false
	}
	if allowed, nextProbe := c.gate.breaker.Allow(c.now, b.retry()); !allowed {
		c.wake(nextProbe)
		return false
	}
	if !b.retry() || c.policy.profile.FixedSchedule {
		return true
	}
	return !c.gate.ready(&c.queue.first) || c.gate.retriesTurn()
}

// canary returns the only event of a class that the breaker lets the lane claim, or 0.
func (c *claimer) canary(b *backlog) int64 {
	if !b.retry() {
		return 0
	}
	return c.gate.breaker.Canary()
}

// selection returns what to claim for one class. Its Limit is not positive if a
// claim is not worth its write.
func (c *claimer) selection(b *backlog) storage.ClaimSelection {
	if !c.wanted(b) {
		return storage.ClaimSelection{}
	}
	s := storage.ClaimSelection{Class: b.class, Newest: c.gate.newestFirst(b), Event: c.canary(b), Followers: max(c.policy.Batch.MaxEvents-1, 0)}
	memory := c.node.Memory()
	occupied := b.occupied()
	depth := c.depthFor(b)
	size := c.queue.prefetch.eventSize
	available := memory.available(c.gate.account.responsive()) - size
	s.MaxBytes = max(min(available, memory.Limit/maxClaims), 1)
	switch {
	case available < 0 && Large(size):
		// The row cannot be queued, so it is read only when it can be sent at once.
		if occupied == 0 && c.gate.belowLimit(b) && c.gate.account.acquire(size, c.queue.running()) {
			s.Limit = 1
		}
		return s
	case available < claimBytes && !Large(size):
		depth = min(depth, memory.guaranteed())
		s.MaxBytes = claimBytes
	}
	if occupied <= depth/2 || (b.stored != storeDeep && b.overdue(c.now, passFor/2)) {
		s.Limit = depth - occupied
	}
	return s
}

// depthFor returns up to how many rows a claim fills a backlog.
func (c *claimer) depthFor(b *backlog) int {
	// Such a receiver may be down without the breaker knowing it yet. After a restart,
	// thousands of them can have retries due.
	untried := !c.gate.wasUp && !c.policy.profile.FixedSchedule
	switch {
	case c.gate.breaker.Restricts(b.retry()):
		return 1
	case b.retry() && untried && c.node.ClaimsCrowded():
		return max(breaker.Threshold-c.gate.failures, 1) - b.running // enough to open the breaker
	case c.gate.newestFirst(b):
		return c.depth() / 2 // leaves room for new events
	}
	return c.depth()
}

func (c *claimer) kindOf(selections []storage.ClaimSelection) ClaimKind {
	retry := selections[0].Class == storage.Retries // first attempts come first, if there are any
	switch {
	case len(c.queue.toClaim) > 0:
		return HealthyClaim
	case c.gate.breaker.Restricts(retry):
		return ProbeClaim
	case c.gate.breaker.Restricts(true):
		return UnprovenClaim
	case !c.gate.lastSuccess.IsZero():
		return HealthyClaim
	case !retry && c.gate.hadNewEvent:
		return HealthyClaim
	}
	return UnprovenClaim
}

// begin uses a turn in a claim queue. It clears the due marks that the claim's result
// will replace. It returns false if the lane no longer needs a claim of that kind.
func (c *claimer) begin(turn ClaimTurn) bool {
	if turn.Kind == ProbeClaim && c.gate.probesOnlyRetries() {
		c.queue.markDue(storage.FirstAttempts) // see Lane.scanned
	}
	if !c.policy.live || c.gate.hold.active() || c.draining() {
		return false
	}
	selections := c.selections()
	if len(selections) == 0 || c.kindOf(selections) > turn.Kind {
		return false
	}
	if c.leavesToHome() {
		c.queue.clearDue()
		return false
	}
	c.running = &storage.ClaimRequest{Endpoint: c.policy.Key, Selections: selections, Crashes: crashPolicy(turn.Uptime), MayPostpone: true,
		Ordered: c.policy.Ordered}
	c.actions.Claim = c.running
	c.dueSince = c.queue.first.dueSince
	for _, s := range selections {
		b := c.queue.backlogs()[s.Class]
		b.stored = storeEmpty
		b.dueSince = time.Time{}
	}
	if c.queue.batcher != nil {
		c.queue.batcher.claimBegan()
	}
	return true
}

// leavesToHome reports whether only the endpoint's home node should claim the rows that a scan
// has found. After a restart, thousands of endpoints can have retries due. Every node would
// otherwise spend enough of them to open its own breaker. The next scan finds any that remain.
func (c *claimer) leavesToHome() bool {
	if c.informed || c.policy.profile.FixedSchedule {
		return false
	}
	return c.node.ClaimsCrowded() && c.gate.secondary(new(c.node.Lease()))
}

// finish queues the rows of a claim, and notes what it left in the store.
func (c *claimer) finish(result Claimed) {
	payloads := result.Payloads
	for i := range result.Claims {
		got := &result.Claims[i]
		b := c.queue.backlogs()[c.running.Selections[i].Class]
		c.enqueue(b, got, payloads)
		payloads = payloads[len(got.Rows):]
		if b.retry() && len(b.items) == 0 {
			c.gate.sinceRetry = 0 // there was no retry to use the turn
		}
		if canary := c.canary(b); canary != 0 && c.running.Selections[i].Event == canary && len(got.Rows) == 0 {
			c.gate.breaker.CanaryMissed(c.now)
		}
		c.noteRemainder(b, got)
	}
	c.queue.promoteClaimed(c.running.Selections[0].Event)
	c.running = nil
}

func (c *claimer) noteRemainder(b *backlog, got *storage.Claim) {
	soon := c.now.Add(claimPause)
	switch {
	case got.More:
		b.stored = storeDeep
		b.dueSince = c.dueSince
	case got.Next.IsZero():
	case len(got.Rows) == 0 && c.local(got.Next).Before(soon):
		c.queue.expect(b.class, soon)
	default:
		c.queue.expect(b.class, c.local(got.Next))
	}
}

func (c *claimer) enqueue(b *backlog, got *storage.Claim, payloads []Payload) {
	if c.queue.batcher != nil {
		c.queue.batcher.claimed(len(got.Rows))
	}
	item := func(i int) Item {
		d := got.Rows[i].Delivery
		return Item{Delivery: d, Payload: payloads[i], isolated: d.Lost >= c.running.Crashes.IsolateFrom}
	}
	for i := 0; i < len(got.Rows); {
		first := item(i)
		first.arrival = c.arrival(&first.Delivery, got.More)
		var followers []Item
		for i++; i < len(got.Rows) && got.Rows[i].Follows; i++ {
			followers = append(followers, item(i))
		}
		c.queue.add(b, first, followers)
	}
}

// arrival treats a row that another node or the outbox has just stored like one
// that was pushed, unless it is part of a backlog.
func (c *claimer) arrival(d *storage.Delivery, backlog bool) arrival {
	if backlog || d.Attempt > 0 || c.storeTime().Sub(d.Due) > onTimeFor {
		return arrival{}
	}
	return c.gate.meter(c.now)
}

func (c *claimer) failed() {
	c.running = nil
	c.queue.toClaim = nil
	c.queue.clearDue()
	c.queue.expect(storage.AnyClass, c.now.Add(StoreRetry))
}
