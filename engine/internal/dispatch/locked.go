package dispatch

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// lockedRetry is the pause before an endpoint's outcomes meet a lock again.
	lockedRetry = time.Second
	// maxLockedGroup bounds the endpoints of one try, because each needs its own if that meets a lock.
	maxLockedGroup = 64
)

// lockedOutcomes takes over a batch that met another session's lock, and records it apart from
// the recorder. An endpoint starts no attempt while it has outcomes here, which bounds their number.
//
// After a lock, it tries one endpoint, and after each success twice as many. A table's lock
// can leave thousands of endpoints here, and a commit for each would take minutes.
type lockedOutcomes struct {
	recorder *recorder
	count    atomic.Int64  // outcomes
	added    chan struct{} // wakes run
	work     sync.WaitGroup

	mu        sync.Mutex
	endpoints map[int64]*lockedEndpoint // run is active unless it is empty
}

type lockedEndpoint struct {
	outcomes []result  // oldest first; only run removes any
	retryAt  time.Time // zero until it has met a lock by itself
	alone    bool      // its last group met a lock, so its next try is by itself
}

// lockedGroup is the outcomes of one try.
type lockedGroup struct {
	outcomes []result
	taken    map[int64]int // the number of outcomes, by endpoint
	retryAt  time.Time     // of the first endpoint
}

func (g *lockedGroup) add(key int64, outcomes []result) {
	g.outcomes = append(g.outcomes, outcomes...)
	g.taken[key] = len(outcomes)
}

func newLockedOutcomes(r *recorder) *lockedOutcomes {
	return &lockedOutcomes{recorder: r, added: make(chan struct{}, 1), endpoints: map[int64]*lockedEndpoint{}}
}

// holds reports whether an endpoint has outcomes here.
func (l *lockedOutcomes) holds(endpoint int64) bool {
	if l.count.Load() == 0 {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.endpoints[endpoint] != nil
}

// divert takes the outcomes of the endpoints that are here already, and returns the others.
func (l *lockedOutcomes) divert(batch []result) []result {
	if l.count.Load() == 0 {
		return batch
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(batch, func(o result) bool {
		e := l.endpoints[o.Delivery.EndpointKey]
		if e == nil {
			return false
		}
		e.outcomes = append(e.outcomes, o)
		l.count.Add(1)
		return true
	})
}

func (l *lockedOutcomes) add(batch []result) {
	if len(batch) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.endpoints) == 0 {
		l.work.Go(l.run)
	}
	for _, o := range batch {
		key := o.Delivery.EndpointKey
		if l.endpoints[key] == nil {
			l.endpoints[key] = &lockedEndpoint{}
		}
		l.endpoints[key].outcomes = append(l.endpoints[key].outcomes, o)
	}
	l.count.Add(int64(len(batch)))
	select {
	case l.added <- struct{}{}:
	default:
	}
}

// run returns when no outcome is left, or the drain has run out of time.
func (l *lockedOutcomes) run() {
	d := l.recorder.d
	size := 1
	for {
		group := l.next(size)
		if wait := group.retryAt.Sub(d.now()); wait > 0 {
			select {
			case <-time.After(wait):
			case <-l.added:
			case <-d.cut:
				d.log.Error("attempt results were not recorded before shutdown; those deliveries will be sent again", "outcomes", l.count.Load())
				return
			}
			continue
		}
		locked := l.recorder.record(group.outcomes)
		size = min(2*size, maxLockedGroup)
		if len(locked) > 0 {
			size = 1
			l.warn(group)
		}
		if !l.replace(group, locked) {
			return
		}
	}
}

// warn names an endpoint when it first meets a lock by itself.
func (l *lockedOutcomes) warn(g lockedGroup) {
	if len(g.taken) == 1 && g.retryAt.IsZero() {
		l.recorder.d.log.Warn("an endpoint's deliveries wait for a lock in the database", "endpoint", g.outcomes[0].lane.policy().ID)
	}
}

// next returns the oldest outcomes of up to size endpoints whose turn it is. Endpoints that were
// never tried alone come first, because most of them only shared a batch with a locked one.
func (l *lockedOutcomes) next(size int) lockedGroup {
	l.mu.Lock()
	defer l.mu.Unlock()
	var firstKey int64
	var first *lockedEndpoint
	for key, e := range l.endpoints {
		if first == nil || e.retryAt.Before(first.retryAt) {
			firstKey = key
			first = e
		}
	}
	g := lockedGroup{taken: map[int64]int{}, retryAt: first.retryAt}
	g.add(firstKey, first.outcomes[:min(len(first.outcomes), recordBatch)])
	now := l.recorder.d.now()
	for key, e := range l.endpoints {
		if len(g.taken) == size {
			break
		}
		fits := len(g.outcomes)+len(e.outcomes) <= recordBatch
		if fits && e.mayJoin(first, now) {
			g.add(key, e.outcomes)
		}
	}
	return g
}

// mayJoin reports whether e may share a try with first. An endpoint that has met a lock by
// itself shares none with those that have not.
func (e *lockedEndpoint) mayJoin(first *lockedEndpoint, now time.Time) bool {
	switch {
	case e == first, e.alone, first.alone, e.retryAt.After(now):
		return false
	}
	return e.retryAt.IsZero() == first.retryAt.IsZero()
}

// replace puts the outcomes that are still locked in the place of those that were tried. It
// reports whether any endpoint is left.
func (l *lockedOutcomes) replace(g lockedGroup, locked []result) bool {
	remaining := map[int64][]result{}
	for _, o := range locked {
		key := o.Delivery.EndpointKey
		remaining[key] = append(remaining[key], o)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.count.Add(int64(len(locked) - len(g.outcomes)))
	for key, tried := range g.taken {
		e := l.endpoints[key]
		e.outcomes = slices.Replace(e.outcomes, 0, tried, remaining[key]...)
		e.alone = false
		switch {
		case len(e.outcomes) == 0:
			delete(l.endpoints, key)
		case len(remaining[key]) == 0:
		case len(g.taken) > 1:
			e.alone = true
		default:
			e.retryAt = l.recorder.d.now().Add(lockedRetry)
		}
	}
	return len(l.endpoints) > 0
}
