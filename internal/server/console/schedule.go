package console

import (
	"fmt"
	"time"

	"github.com/surehook/surehook/internal/service"
)

// retryStep is a row of a retry schedule: one attempt, or the final attempts that
// repeat the last delay.
type retryStep struct {
	First, Last        int
	DelayMS, ElapsedMS int64
}

// limits are an endpoint's retry and rate settings.
type limits service.Limits

// Schedule lists the retries that the endpoint's effective limits allow.
func (e endpoint) Schedule() []retryStep { return limits(e.Effective).Schedule() }

// Schedule lists the retries that follow the first attempt.
func (l limits) Schedule() (steps []retryStep) {
	var elapsed int64
	for i, wait := range l.WaitsMS[:max(0, min(len(l.WaitsMS), l.Attempts-1))] {
		step := retryStep{First: i + 2, Last: i + 2, DelayMS: wait}
		if i == len(l.WaitsMS)-1 {
			step.Last = l.Attempts
		}
		elapsed += wait * int64(step.Last-step.First+1)
		step.ElapsedMS = elapsed
		steps = append(steps, step)
	}
	return steps
}

// delay formats a configured number of milliseconds.
func delay(ms int64) string {
	if ms >= 1000 && ms < 60_000 {
		return fmt.Sprintf("%g s", float64(ms)/1000)
	}
	return spell(time.Duration(ms) * time.Millisecond)
}
