package display

import "github.com/surehook/surehook/internal/service/endpoints"

// retryStep is a row of a retry schedule: one attempt, or the final attempts that
// repeat the last delay.
type retryStep struct {
	First, Last        int
	DelayMS, ElapsedMS int64
}

// Limits are an endpoint's retry and rate settings.
type Limits endpoints.Limits

// Schedule lists the retries that the endpoint's effective limits allow.
func (e Endpoint) Schedule() []retryStep { return Limits(e.Effective).Schedule() }

// Schedule lists the retries that follow the first attempt.
func (l Limits) Schedule() (steps []retryStep) {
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
