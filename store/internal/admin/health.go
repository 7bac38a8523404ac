package admin

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
)

// recordingDelay is how long after its end an attempt is usually recorded, at most. A larger
// difference from the store's clock is taken for an error of the node's clock.
const recordingDelay = 15 * time.Second

// Standing is the stored state that decides about an endpoint's health.
type Standing struct {
	Key, Version int64
	Enabled      bool
	Health       surehook.Health // by the store's clock
	Failing      bool            // as last reported by an operational event
	// ExcludedMS is the time between the first and the last failure that does not count
	// towards disabling the endpoint.
	ExcludedMS int64
	// TracksSuccesses is the value of TracksSuccessesSQL.
	TracksSuccesses bool
}

// TracksSuccessesSQL holds for an endpoint whose health has the time of its latest success, and
// not only that of its last recovery. Each renewal of an MCP subscription reports that time, and
// reading it from the attempts would triple a renewal's cost.
const TracksSuccessesSQL = `profile IN ('` + mcpevents.ProfileSEP + `', '` + mcpevents.ProfileSketch + `')`

// Verdict is an endpoint's standing after a batch of attempts.
type Verdict struct {
	Standing
	Changed bool // the standing must be stored

	rule    storage.HealthRule
	reason  string // for disabling the endpoint, or ""
	trigger *surehook.Attempt
	expired int
}

// countExpired adds deliveries that have ended for their age to an endpoint's total.
func countExpired(tx Tx, endpoint int64, deliveries int) error {
	if deliveries == 0 {
		return nil
	}
	_, err := tx.Exec(`UPDATE surehook.endpoints SET expired_deliveries = expired_deliveries + $2, last_expired_at = surehook.clock() WHERE key = $1`,
		endpoint, deliveries)
	return err
}

// Apply counts a locked endpoint's expired deliveries, and disables it if its attempts violate its health rule.
func (v *Verdict) Apply(tx Tx, out *storage.Recorded) error {
	if err := countExpired(tx, v.Key, v.expired); err != nil {
		return err
	}
	if v.reason == "" || !v.Enabled {
		return nil
	}
	return DisableEndpoint(tx, v.Key, v.reason, v.trigger, v.rule, out)
}

// Judge applies the health rules to one call of Record.
type Judge struct {
	rules  map[int64]storage.HealthRule
	limits map[int64]time.Duration // see storage.RecordRequest
	now    time.Time
}

// NewJudge takes the time by the store's clock.
func NewJudge(r storage.RecordRequest, now time.Time) Judge {
	return Judge{rules: r.Rules, limits: r.FailureLimits, now: now.Round(0)}
}

// Decide returns the verdict on an endpoint. See Tally.Failing for the duties of the caller.
func (j Judge) Decide(st Standing, t *Tally) Verdict {
	// Attempts have the times of the node that made them, and stored health has the store's.
	skew := t.end.Sub(j.now)
	if skew.Abs() <= recordingDelay {
		skew = 0
	}
	before := shifted(st.Health, skew)

	v := Verdict{Standing: st, rule: j.rules[st.Key], expired: t.expired}
	var after surehook.Health
	after, v.Changed, v.reason, v.trigger = t.Settle(before, st.Version, v.rule)
	if st.TracksSuccesses && t.success != nil {
		v.Changed = true
	}
	v.Health = shifted(after, -skew)
	v.ExcludedMS = j.excludedMS(st, v.Health, t)
	if v.reason == surehook.ReasonFailing && failureSpanMS(v.Health)-v.ExcludedMS < v.rule.Over.Milliseconds() {
		v.reason = ""
	}

	v.Failing = t.Failing(st.Failing, st.Health, v.Health)
	v.Changed = v.Changed || v.Failing != st.Failing || v.expired > 0
	return v
}

// excludedMS returns Standing.ExcludedMS for the health after a batch.
func (j Judge) excludedMS(st Standing, after surehook.Health, t *Tally) int64 {
	var counted, earlierSpan int64
	if t.success == nil { // otherwise a new run of failures has begun, if any
		earlierSpan = failureSpanMS(st.Health)
		counted = max(earlierSpan-st.ExcludedMS, 0)
	}
	span := failureSpanMS(after)
	added := max(span-earlierSpan, 0)
	if limit, limited := j.limits[st.Key]; limited {
		added = min(added, limit.Milliseconds())
	}
	return max(span-counted-added, 0)
}

// failureSpanMS returns the time from the first to the last failure of the current run.
func failureSpanMS(h surehook.Health) int64 {
	if h.FirstFailureAt.IsZero() {
		return 0
	}
	return max(h.LastFailureAt.UnixMilli()-h.FirstFailureAt.UnixMilli(), 0)
}

// shifted converts the timestamps of h to a clock that is ahead by d.
func shifted(h surehook.Health, d time.Duration) surehook.Health {
	for _, t := range []*time.Time{&h.FirstFailureAt, &h.LastFailureAt, &h.LastSuccessAt} {
		if !t.IsZero() {
			*t = t.Add(d)
		}
	}
	return h
}
