package dispatch

import (
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/claim"
)

const (
	endStep  = 1000        // rows that are ended in one transaction
	heldLong = time.Second // that a suspect may wait in a lane; about how often others' are asked for
)

// catchUp reads the configuration when a claim met a newer one than the lane
// has: what was claimed after a change goes out by it, whatever notice of the
// change was lost.
func (l *lane) catchUp(version int64) {
	l.mu.Lock()
	behind := version > l.route.Version
	l.mu.Unlock()
	if !behind {
		return
	}
	if err := l.d.opt.Refresh(l.d.ctx); err != nil && !l.d.draining.Load() {
		l.d.log.Warn("cannot reload the configuration; the previous one stays in use", "error", err)
	}
}

// endRows buries the due rows of a disabled endpoint, or all of a deleted one. What
// waits to be pulled may be so from a disabled one too. Callers hold mu.
func (l *lane) endRows() {
	l.release()
	if !l.due() || l.ending || (l.route.Pulled() && !l.route.Deleted) {
		return
	}
	l.ending, l.first.due, l.retries.due = true, false, false
	l.d.work.Go(func() {
		deleted, err := l.end()
		l.mu.Lock()
		l.ending = false
		if err != nil {
			l.d.log.Warn("cannot move a disabled endpoint's deliveries to the dead letters; retrying", "endpoint", l.route.ID, "error", err)
			l.expect(claim.Any, l.d.now().Add(claimRetry))
		}
		l.kick() // rows may have come free meanwhile, or the endpoint be enabled again
		l.mu.Unlock()
		if deleted && err == nil {
			l.d.forget(l)
		}
	})
}

// end works in bounded steps, and only as long as the endpoint is to be ended:
// it may be enabled again at any time.
func (l *lane) end() (deleted bool, err error) {
	for {
		l.mu.Lock()
		live, deleted := l.route.live, l.route.Deleted
		code, letters := endCode(l.route.Endpoint)
		l.mu.Unlock()
		if live || l.d.draining.Load() {
			return false, nil
		}
		n, err := l.d.store.End(l.d.ctx, l.key, code, !deleted, letters, endStep)
		if letters {
			l.d.ended(code, n)
		}
		if err != nil || n < endStep {
			return deleted, err
		}
	}
}

// release frees the queued rows. Callers hold mu.
func (l *lane) release() {
	for _, b := range l.backlogs() {
		l.releaseIf(b, func(*item) bool { return true })
	}
}

// releaseIf returns matching rows to the store, the last first. Callers hold mu.
func (l *lane) releaseIf(b *backlog, match func(*item) bool) {
	var taken []item
	for i := len(b.items) - 1; i >= 0; i-- {
		if match(&b.items[i]) {
			taken = append(taken, l.take(b, i))
		}
	}
	slices.Reverse(taken)
	l.free(taken)
}

// free returns rows that were taken to the store, with their followers.
func (l *lane) free(taken []item) {
	if len(taken) == 0 {
		return
	}
	rows := make([]surehook.Delivery, 0, len(taken))
	for _, it := range taken {
		for row := range it.rows() {
			rows = append(rows, row.Delivery)
		}
		l.drop(it)
	}
	l.d.work.Go(func() {
		for _, row := range rows {
			l.d.recorder.put(result{Outcome: surehook.Outcome{Delivery: row, Decision: surehook.Release}, lane: l})
		}
	})
}

// evict releases the rows that should not wait in memory. Callers hold mu.
func (l *lane) evict(now time.Time) {
	for _, b := range l.backlogs() {
		allowed, _ := l.breaker.Allow(now, b.retry())
		switch {
		case len(b.items) == 0:
		case !allowed: // the next probe is chosen when it is due
			l.releaseIf(b, func(*item) bool { return true })
		case b.items[0].isolated && l.pausedUntil.After(now.Add(heldLong)): // other lanes are waiting for it
			l.releaseIf(b, func(it *item) bool { return it.isolated })
		case l.d.memory.exceeded():
			l.releaseIf(b, func(it *item) bool {
				if !large(it.parcel.size()) || !l.d.memory.exceeded() {
					return false
				}
				l.prefetch.eventSize = max(l.prefetch.eventSize, it.parcel.size())
				return true
			})
		}
	}
}

// fresh gives the lane's route, compiled anew when its secrets have been in
// memory long enough. Callers hold mu.
func (l *lane) fresh(now time.Time) *route {
	if now.After(l.route.expires) || (l.route.signer == nil && l.route.broken == surehook.OK) {
		l.route = l.d.compile(l.route.Endpoint)
	}
	return l.route
}

// shed forgets the secrets of a lane that hasn't needed them for a while.
func (l *lane) shed(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.limiter.Expire(now)
	if l.route.signer == nil || !now.After(l.route.expires) {
		return
	}
	r := *l.route // attempts in flight keep theirs
	r.signer, r.auth = nil, nil
	l.route = &r
}
