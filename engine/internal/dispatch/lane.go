package dispatch

import (
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/claim"
)

// item is a row in a lane, owned by this node.
type item struct {
	surehook.Delivery
	parcel   *parcel
	isolated bool // may be the cause of crashes; see crashPolicy
	arrival
	batching
}

// lane is an endpoint's queue on this node. It applies the limiter, the breaker
// and the fair scheduler to two backlogs. Waiting writes nothing to the store.
//
// Every change of state ends in kick, and every reason to wait has an event that
// calls kick again:
//
//	concurrency limit, probe in flight   the end of an attempt
//	no grant                             granted
//	held                                 Regate, and the end of reopen
//	pause, breaker, ramp, store error    the timer
//	a batch that is not full             the timer, or the next row
//	the store may have lost data         Replace
//	places reserved                      push or unreserve
//	claim queued, or endRows running     their completion
//	rows that this node is unaware of    the scan each minute
type lane struct {
	d   *Dispatcher
	key int64

	blocked lastBlock

	idleMinutes int // guarded by the dispatcher's lock

	mu    sync.Mutex
	route *route // compiled configuration; never nil

	first, retries backlog
	sinceRetry     int // first attempts started since the last retry
	prefetch       prefetch
	unclaimed      int // rows stored since the oldest queued one was claimed, and not claimed themselves; see regather
	*control
	account account
	rate    *rate.Limiter // nil without a rate limit
	holdState
	failedTrials failedTrials

	claimQueued [claimKinds]bool

	claiming bool
	ending   bool
	gone     bool      // forgotten: what an outcome still frees, the scan ends
	wakeAt   time.Time // when timer fires; zero: it doesn't
	timer    *time.Timer
}

// newLane returns a lane that the scheduler does not know yet.
func (d *Dispatcher) newLane(e *surehook.Endpoint) *lane {
	return &lane{d: d, key: e.Key, route: d.describe(e), control: &control{}, rate: rateLimiter(e.Limits.Rate), holdState: holdState{held: d.held(e)},
		first: backlog{class: claim.First}, retries: backlog{class: claim.Retry}, prefetch: prefetch{rows: queueStart}}
}

// backlogs returns both backlogs, indexed by class.
func (l *lane) backlogs() [2]*backlog {
	return [2]*backlog{claim.First: &l.first, claim.Retry: &l.retries}
}

func (l *lane) queued() int  { return l.first.rows() + l.retries.rows() }
func (l *lane) running() int { return l.first.running + l.retries.running }
func (l *lane) due() bool    { return l.first.due || l.retries.due }

// reserve promises a place for a row that is about to be committed. It refuses
// while older first attempts are overdue in the store, so that they do not starve.
func (l *lane) reserve(size int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, b := l.d.now(), &l.first
	if l.gone || !l.route.live || l.held || l.d.draining.Load() || l.breaker.Restricts(false) {
		return false
	}
	if !l.hasPlace(now) || !l.d.memory.fits(b.occupied(), size, l.account.responsive(now)) {
		return false
	}
	b.reserved++
	return true
}

// hasPlace reports whether a new row may join the queue. A steady event may join a full
// one, because it will leave at once. Callers hold mu.
func (l *lane) hasPlace(now time.Time) bool {
	b := &l.first
	overtakes := b.overdue(now, passFor) && !l.newestFirst(b)
	if !overtakes && b.occupied() < l.depth() {
		return true
	}
	if !l.route.adaptive {
		return false
	}
	return b.occupied() < 2*l.depth() && !l.belowLimit(now, b) && l.limiter.ExpectsSteady(now)
}

// unreserve takes a promise back: the append failed or was a duplicate.
func (l *lane) unreserve() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.first.reserved--
	l.again() // a claim may have waited for the place
}

// push hands a committed row over to its reserved place; recalls as in HandOff.
func (l *lane) push(it item, recalls int64) {
	l.d.memory.hold(it.parcel)
	l.lockRecalled(recalls, []*parcel{it.parcel})
	l.first.reserved--
	now := l.d.now()
	it.arrival = l.arrive(now)
	it.readyAt = l.route.readyAt(now, &it)
	l.first.add(it)
	l.kick()
	l.mu.Unlock()
}

// take removes a row from a backlog. Callers hold mu.
func (l *lane) take(b *backlog, i int) item {
	it := b.remove(i)
	for row := range it.rows() {
		l.d.memory.dequeue(row.parcel)
	}
	return it
}

// drop forgets a row that was taken, with its followers.
func (l *lane) drop(it item) {
	for row := range it.rows() {
		l.d.memory.drop(row.parcel)
	}
}

// overflow notes that new rows of a class are due in the store.
func (l *lane) overflow(class claim.Class) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.arrive(l.d.now())
	l.unclaimed++
	l.markDue(class)
	l.kick()
}

// freed notes that existing rows have become available in the store.
func (l *lane) freed() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.markDue(claim.Any)
	l.handOver()
	l.kick()
}

// markDue notes that the store may have due rows of a class. Callers hold mu.
func (l *lane) markDue(class claim.Class) {
	for _, b := range l.backlogs() {
		b.due = b.due || class == claim.Any || class == b.class
	}
}

// dueAt notes when a row will be due. Those of a deleted endpoint needn't wait.
func (l *lane) dueAt(class claim.Class, t time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.route.Deleted {
		l.again()
		return
	}
	l.expect(class, t)
}

// scanned notes the first due time that a scan found, whose class is unknown.
func (l *lane) scanned(due time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.route.Deleted:
		l.again()
	case !l.route.live:
		l.expect(claim.Any, due)
	case l.standingBy():
		// Every node scans for itself, so these rows are not announced to the home node.
		l.markDue(claim.Any)
		l.wake(l.limiter.StandbyUntil())
	case l.probesOnlyRetries():
		l.expect(claim.Retry, due) // the probe's claim also looks for first attempts
	default:
		l.expect(claim.Any, due)
	}
}

// expect notes when a row will be due. Callers hold mu.
func (l *lane) expect(class claim.Class, t time.Time) {
	for _, b := range l.backlogs() {
		if (class == claim.Any || class == b.class) && (b.nextDue.IsZero() || t.Before(b.nextDue)) {
			b.nextDue = t
		}
	}
	l.wake(t)
}

// wake makes sure that the lane looks again at t. Callers hold mu.
func (l *lane) wake(t time.Time) {
	if l.d.draining.Load() || (!l.wakeAt.IsZero() && !t.Before(l.wakeAt)) {
		return
	}
	l.wakeAt = t
	wait := max(t.Sub(l.d.now()), 1) // never 0: a timer that is due already is run by the caller in a synctest bubble, and the race detector dies of it
	if l.timer == nil {
		l.timer = time.AfterFunc(wait, l.woken)
	} else {
		l.timer.Reset(wait)
	}
}

func (l *lane) woken() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.wakeAt = time.Time{}
	for _, b := range l.backlogs() {
		switch {
		case b.nextDue.IsZero():
		case l.d.now().Before(b.nextDue):
			l.wake(b.nextDue)
		default:
			b.due, b.nextDue = true, time.Time{}
			l.handOver()
		}
	}
	l.kick()
}

// kick starts what can be started. Callers hold mu.
func (l *lane) kick() {
	lease := l.d.store.Lease()
	switch {
	case l.gone:
		l.d.Look() // a drain doesn't know this lane, so nothing may start from it
	case l.d.draining.Load():
	case lease.Generation != l.d.generation.Load(): // the route may be lost
	case !l.route.live:
		l.endRows()
	case !l.setBounds(&lease) || l.held:
		l.blocked.note(l.d.now())
		l.release() // not to be sent now, or another node's, since the nodes have changed
	default:
		now := l.d.now()
		paused := l.paused(now) // checked first, because a rate limit pauses the lane after every start
		if l.blockedByReceiver(paused) {
			l.blocked.note(now)
		}
		l.regather(now)
		l.startAttempts(now, &lease)
		l.evict(now)
		if !paused {
			l.refill(now)
		}
	}
	if !l.awaitsClaim() {
		l.returnSpare()
	}
}

// again looks at a lane that something has just ended in. That of a deleted
// endpoint ends its rows once more: if it is quiet then, it is forgotten.
// Callers hold mu.
func (l *lane) again() {
	if l.route.Deleted {
		l.markDue(claim.Any)
	}
	if l.due() || l.queued() > 0 || l.account.spare != nil {
		l.kick()
	}
}

func (l *lane) ordered() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.route.Ordered
}
