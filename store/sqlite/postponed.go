package sqlite

import (
	"sync"
	"time"
)

// revisitEvery limits how often retention returns to the scheduled events that it passed over.
const revisitEvery = time.Hour

// postponed lets retention, which reads events in order of acceptance, step over those
// that are kept longer because they were scheduled. It saves an index on every event.
type postponed struct {
	mu      sync.Mutex
	revisit time.Time        // the cutoff from which Prune starts over; zero if it passed over nothing
	tenants map[string]int64 // the last key that an unfinished pass of PruneTenant has read
}

// pass notes that Prune has kept an event that starts at or after the cutoff.
func (p *postponed) pass(start, cutoff time.Time) {
	if soonest := cutoff.Add(revisitEvery); start.Before(soonest) {
		start = soonest
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.revisit.IsZero() || start.Before(p.revisit) {
		p.revisit = start
	}
}

// expired reports, once, that an event that was passed over is now older than the cutoff.
func (p *postponed) expired(cutoff time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.revisit.IsZero() || !p.revisit.Before(cutoff) {
		return false
	}
	p.revisit = time.Time{}
	return true
}

// resume returns and forgets the key after which a tenant's pass continues.
func (p *postponed) resume(tenant string) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	key := p.tenants[tenant]
	delete(p.tenants, tenant)
	return key
}

// pause saves the key for resume.
func (p *postponed) pause(tenant string, key int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.tenants == nil {
		p.tenants = make(map[string]int64)
	}
	p.tenants[tenant] = key
}
