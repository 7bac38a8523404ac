package dispatch

import (
	"time"

	"github.com/surehook/surehook"
)

// The values of package schedule's rules that these tests observe from outside.
const (
	initialConcurrency = 32
	queueStart         = 32
	queueMax           = 512
	claimBytes         = 64 << 10
	passFor            = 25 * time.Millisecond
	scheduleGrace      = 250 * time.Millisecond
	extraAttempts      = 12
	maxUnprovenClaims  = 3
	maxProbeClaims     = 2
	probeInterval      = time.Second / 50
	probation          = 5 * time.Second
)

// codeOf returns the code of a response's status, where 0 is a timeout.
func codeOf(status int) surehook.Code {
	switch {
	case status == 0:
		return surehook.Timeout
	case status == 429:
		return surehook.Status429
	case status >= 500:
		return surehook.Status5xx
	case status >= 400:
		return surehook.Status4xx
	}
	return surehook.OK
}
