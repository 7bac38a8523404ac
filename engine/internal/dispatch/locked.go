package dispatch

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// lockedRetry is the pause before an endpoint's outcomes meet a lock again.
const lockedRetry = time.Second

// lockedOutcomes takes over a batch that met another session's lock, and records it one
// endpoint at a time while the recorder continues. An endpoint starts no attempt while it
// has outcomes here, which bounds their number.
type lockedOutcomes struct {
	recorder *recorder
	count    atomic.Int64  // outcomes
	added    chan struct{} // wakes run
	work     sync.WaitGroup

	mu        sync.Mutex
	endpoints map[int64]*lockedEndpoint // run is active unless it is empty
}

type lockedEndpoint struct {
	outcomes []result // oldest first; only run removes any
	retryAt  time.Time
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
	for {
		key, batch, retryAt := l.next()
		if wait := retryAt.Sub(d.now()); wait > 0 {
			select {
			case <-time.After(wait):
			case <-l.added:
			case <-d.cut:
				d.log.Error("attempt results were not recorded before shutdown; those deliveries will be sent again", "outcomes", l.count.Load())
				return
			}
			continue
		}
		locked := l.recorder.record(batch)
		if len(locked) > 0 && retryAt.IsZero() {
			d.log.Warn("an endpoint's deliveries wait for a lock in the database", "endpoint", batch[0].lane.policy().ID)
		}
		if !l.replace(key, len(batch), locked) {
			return
		}
	}
}

// next returns the oldest outcomes of the endpoint whose turn it is. Endpoints that were never
// tried alone come first, because most of them only shared a batch with a locked one.
func (l *lockedOutcomes) next() (key int64, batch []result, retryAt time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var first *lockedEndpoint
	for k, e := range l.endpoints {
		if first == nil || e.retryAt.Before(first.retryAt) {
			key = k
			first = e
		}
	}
	return key, slices.Clone(first.outcomes[:min(len(first.outcomes), recordBatch)]), first.retryAt
}

// replace puts the outcomes that are still locked in the place of those that were tried. It
// reports whether any endpoint is left.
func (l *lockedOutcomes) replace(key int64, tried int, locked []result) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.endpoints[key]
	e.outcomes = slices.Replace(e.outcomes, 0, tried, locked...)
	l.count.Add(int64(len(locked) - tried))
	if len(locked) > 0 {
		e.retryAt = l.recorder.d.now().Add(lockedRetry)
	}
	if len(e.outcomes) == 0 {
		delete(l.endpoints, key)
	}
	return len(l.endpoints) > 0
}
