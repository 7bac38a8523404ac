package dispatch

import (
	"maps"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/endpoint/retry"
	"github.com/surehook/surehook/internal/core/storage"
)

// stops remembers the endpoints that have been paused or held. Its lock is the last one to be taken.
type stops struct {
	mu      sync.Mutex
	resumed map[int64]time.Time // zero while the endpoint is stopped
}

func (s *stops) set(endpoint int64, stopped bool, now func() time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.resumed == nil {
		s.resumed = make(map[int64]time.Time)
	}
	switch resumed, known := s.resumed[endpoint]; {
	case stopped:
		s.resumed[endpoint] = time.Time{}
	case known && resumed.IsZero():
		s.resumed[endpoint] = now()
	}
}

// interrupt notes that an endpoint could not be sent to until now.
func (s *stops) interrupt(endpoint int64, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.resumed == nil {
		s.resumed = make(map[int64]time.Time)
	}
	if resumed, known := s.resumed[endpoint]; !known || !resumed.IsZero() {
		s.resumed[endpoint] = now
	}
}

func (s *stops) forget(endpoint int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.resumed, endpoint)
}

// since returns how much of a period that ends now followed an endpoint's last stop.
func (s *stops) since(endpoint int64, period time.Duration, now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	resumed, known := s.resumed[endpoint]
	switch {
	case !known:
		return period
	case resumed.IsZero():
		return 0
	}
	return min(period, max(now.Sub(resumed), 0))
}

// noteState records whether an endpoint's current configuration or a hold stops its attempts.
func (d *Dispatcher) noteState(e *surehook.Endpoint) {
	d.Faults.configured(e)
	if e.Deleted {
		d.stops.forget(e.Key)
		return
	}
	d.stops.set(e.Key, endpointstate.Of(e).Has(endpointstate.Paused|endpointstate.Recovering) || d.held(e), d.opt.Now)
}

func (d *Dispatcher) noteDormantLocked() {
	for _, e := range d.dormant {
		d.noteState(e)
	}
}

// limitDisabling returns the rules and the limits for recording a batch. Of the time since an
// endpoint's last failure, only the part in which this node could have sent to it counts as failing.
//
// Time without traffic does count, or an endpoint with few events would never be disabled. But
// one gap between failures counts as half of the period at most, unless retries can be that far apart.
func (d *Dispatcher) limitDisabling(outcomes []storage.Outcome, rules map[int64]storage.HealthRule) (map[int64]storage.HealthRule, map[int64]time.Duration) {
	var limits map[int64]time.Duration
	for i := range outcomes {
		a := outcomes[i].Attempt
		if a == nil || a.Status == surehook.AttemptSucceeded {
			continue
		}
		if limits == nil {
			limits = make(map[int64]time.Duration)
		}
		limits[a.EndpointKey] = max(rules[a.EndpointKey].Over/2, retry.LongestDelay)
	}
	if limits == nil {
		return rules, nil
	}
	reading := d.opt.Clock.Read()
	if !reading.Trusted() {
		rules = withoutAge(rules)
	}
	now := d.opt.Now()
	for endpoint, longestGap := range limits {
		limits[endpoint] = d.stops.since(endpoint, min(longestGap, reading.Uptime), now)
	}
	return rules, limits
}

// withoutAge returns rules that disable no endpoint for the length of its failure. A 410 still does.
func withoutAge(rules map[int64]storage.HealthRule) map[int64]storage.HealthRule {
	rules = maps.Clone(rules)
	for endpoint, rule := range rules {
		if rule.Over > 0 {
			rules[endpoint] = storage.HealthRule{Gone: rule.Gone, Disabled: rule.Disabled}
		}
	}
	return rules
}
