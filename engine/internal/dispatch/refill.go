package dispatch

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/breaker"
	"github.com/surehook/surehook/internal/core/claim"
)

const (
	claimRetry = time.Second            // until a claim that failed is tried again
	claimPause = 100 * time.Millisecond // at least, after a claim that found nothing: the store's clock may be behind ours

	// probation is how long a process must run before it is considered stable.
	probation = 5 * time.Second
)

// crashPolicy decides how to treat deliveries that were held during crashes. A new
// process sends them one at a time and leaves the most affected for later, so a
// restart loop with another cause cannot turn them into dead letters. A stable
// process isolates only those that have also crashed a stable one.
func (d *Dispatcher) crashPolicy() claim.CrashPolicy {
	if d.now().Sub(d.createdAt) < probation {
		return claim.CrashPolicy{IsolateFrom: 3, DeferFrom: 5}
	}
	return claim.CrashPolicy{IsolateFrom: 6, DeferFrom: claim.MaxCrashes}
}

// depth returns how many rows of one class the lane may hold. Callers hold mu.
func (l *lane) depth() int {
	rows := max(l.prefetch.rows, queuedBatches*l.route.Batch.MaxEvents)
	if l.route.adaptive {
		return max(rows, 2*l.limiter.Limit())
	}
	return rows
}

// refill queues a claim if the lane needs rows from the store. Callers hold mu.
func (l *lane) refill(now time.Time) {
	if l.claiming || l.claimQueued[healthyClaim] {
		return
	}
	if selections := l.selections(now); len(selections) > 0 {
		l.queueClaim(l.kindOf(selections))
	}
}

// selections returns what the lane should claim now. Callers hold mu.
func (l *lane) selections(now time.Time) []claim.Selection {
	first, retries := l.selection(now, &l.first), l.selection(now, &l.retries)
	b := l.choose(first.Limit > 0, retries.Limit > 0)
	switch {
	case b == nil:
		return nil
	case first.Limit > 0 && retries.Limit > 0 && !l.breaker.Restricts(false):
		return []claim.Selection{first, retries}
	case b.retry():
		return []claim.Selection{retries}
	}
	return []claim.Selection{first}
}

// selection returns what to claim for one class. Its Limit is not positive if a
// claim is not worth its write.
func (l *lane) selection(now time.Time, b *backlog) claim.Selection {
	s := claim.Selection{Class: b.class, Newest: l.newestFirst(b), Followers: max(l.route.Batch.MaxEvents-1, 0)}
	if !b.due || !l.breakerAllows(now, b) {
		return s
	}
	mayPostpone := b.retry() && !l.route.profile.FixedSchedule
	if mayPostpone && l.ready(now, &l.first) && !l.retriesTurn() {
		return s
	}
	m, n, depth, size := &l.d.memory, b.occupied(), l.depth(), l.prefetch.eventSize
	switch {
	case l.breaker.Restricts(b.retry()):
		depth = 1
	case b.retry() && l.untried() && l.d.claims[unprovenClaim].crowded():
		depth = max(breaker.Threshold-l.failures, 1) - b.running // enough to open the breaker
	case s.Newest:
		depth /= 2 // leaves room for new events
	}
	available := m.available(l.account.responsive(now)) - size
	s.MaxBytes = max(min(available, int(m.limit/maxClaims)), 1)
	switch {
	case available < 0 && large(size):
		// The row cannot be queued, so it is read only when it can be sent at once.
		if n == 0 && l.belowLimit(now, b) && l.acquire(now, size) {
			s.Limit = 1
		}
		return s
	case available < claimBytes && !large(size):
		depth, s.MaxBytes = min(depth, m.guaranteed()), claimBytes
	}
	if n <= depth/2 || (!b.deep && b.overdue(now, passFor/2)) {
		s.Limit = depth - n
	}
	return s
}

// untried reports whether the receiver may be down without the breaker knowing it yet.
// After a restart, thousands of such endpoints can have retries due. Callers hold mu.
func (l *lane) untried() bool { return !l.wasUp && !l.route.profile.FixedSchedule }

// claim moves due rows from the store into the lane.
func (l *lane) claim(kind claimKind) {
	request, dueSince := l.beginClaim(kind)
	if len(request.Selections) == 0 {
		return
	}
	if kind == probeClaim {
		l.d.probes.charge(l.d.now(), l.d.probeCost())
	}
	recalls := l.d.recalls.Load()
	// An error must mean that nothing was claimed, so the claim can't be cancelled.
	claims, err := l.d.opt.Claimer.ClaimByClass(context.WithoutCancel(l.d.ctx), request)
	if err != nil {
		l.claimFailed(err)
		return
	}
	var parcels []*parcel
	for _, c := range claims {
		l.catchUp(c.Version)
		for _, r := range c.Rows {
			parcels = append(parcels, newParcel(r.Event))
		}
	}
	l.lockRecalled(recalls, parcels)
	defer l.mu.Unlock()
	l.claiming = false
	for i, c := range claims {
		b := l.backlogs()[request.Selections[i].Class]
		l.enqueue(b, &c, parcels, request.Crashes)
		parcels = parcels[len(c.Rows):]
		if b.retry() && len(b.items) == 0 {
			l.sinceRetry = 0 // there was no retry to use the turn
		}
		if b.deep = c.More; c.More {
			b.due, b.dueSince = true, dueSince
		} else if !c.Next.IsZero() {
			if soon := l.d.now().Add(claimPause); len(c.Rows) == 0 && c.Next.Before(soon) {
				c.Next = soon
			}
			l.expect(b.class, c.Next)
		}
	}
	if l.d.draining.Load() {
		l.release() // the drain has been here
	}
	l.again()
}

// enqueue adds the rows of a claim to a backlog. Callers hold mu.
func (l *lane) enqueue(b *backlog, c *surehook.Claim, parcels []*parcel, crashes claim.CrashPolicy) {
	now := l.d.now()
	if len(l.first.items) > 0 {
		l.unclaimed = max(l.unclaimed-len(c.Rows), 0)
	}
	var first item // of a sequence
	for i, r := range c.Rows {
		l.d.memory.hold(parcels[i])
		it := item{Delivery: r.Delivery, parcel: parcels[i], isolated: r.Delivery.Lost >= crashes.IsolateFrom}
		if r.Follows {
			first.followers = append(first.followers, it)
		} else {
			first = it
			first.arrival = l.claimedArrival(&r.Delivery, c.More)
			first.readyAt = l.route.readyAt(now, &it)
		}
		if i+1 == len(c.Rows) || !c.Rows[i+1].Follows {
			b.add(first)
		}
	}
}

// claimedArrival treats a row that another node or the outbox has just stored like one
// that was handed over, unless it is part of a backlog. Callers hold mu.
func (l *lane) claimedArrival(d *surehook.Delivery, backlog bool) arrival {
	now := l.d.now()
	if backlog || d.Attempt > 0 || now.Sub(d.Due) > onTimeFor {
		return arrival{}
	}
	return l.meter(now)
}

// beginClaim decides what to claim, and clears the due marks that the claim's
// result will replace. It also returns since when first attempts have been due.
func (l *lane) beginClaim(kind claimKind) (claim.Request, time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.claimQueued[kind] = false
	if l.claiming {
		return claim.Request{}, time.Time{}
	}
	if kind == probeClaim && l.probesOnlyRetries() {
		l.markDue(claim.First) // see scanned
	}
	r := claim.Request{Endpoint: l.key, Crashes: l.d.crashPolicy(), MayPostpone: true}
	if l.route.live && !l.held && !l.d.draining.Load() {
		r.Selections = l.selections(l.d.now())
	}
	if len(r.Selections) == 0 || l.kindOf(r.Selections) > kind {
		l.again() // the lane's state has changed while it waited
		return claim.Request{}, time.Time{}
	}
	l.claiming = true
	if len(l.first.items) == 0 {
		l.unclaimed = 0
	}
	dueSince := l.first.dueSince
	for _, s := range r.Selections {
		b := l.backlogs()[s.Class]
		b.due, b.dueSince = false, time.Time{}
	}
	return r, dueSince
}

func (l *lane) claimFailed(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.d.log.Warn("cannot claim due deliveries; retrying", "endpoint", l.route.ID, "error", err)
	l.claiming, l.first.due, l.retries.due = false, false, false
	l.expect(claim.Any, l.d.now().Add(claimRetry))
	l.again()
}
