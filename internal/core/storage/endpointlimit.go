package storage

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/profile"
)

// GoneKept is how many gone endpoints a scope keeps, unless its limit of endpoints is higher.
// Beyond that, each new endpoint replaces the oldest of them.
const GoneKept = 100

// EndpointLimit returns the limit of endpoints that applies to e in its scope. 0 is unlimited.
type EndpointLimit func(e *surehook.Endpoint) int

// UncountedSQL is the negation of CountsTowardLimit, for a row e of endpoints without a sentinel.
// The cast keeps PostgreSQL from reading a scope through the index of all disabled and failing endpoints.
const UncountedSQL = `(CAST(e.enabled AS integer) = 0 AND e.disabled_reason = '` + surehook.ReasonGone + `' AND e.profile <> 'pylota')`

// CountsTowardLimit is false for an endpoint whose receiver has unsubscribed with a 410.
// The contract of the pylota profile counts those too, and so does the limit of sentinels.
func CountsTowardLimit(e *surehook.Endpoint) bool {
	if e.Sentinel != nil || e.Profile == profile.Pylota.Name {
		return true
	}
	return e.Enabled || e.DisabledReason != surehook.ReasonGone
}

// CountsAgain reports whether an update needs room in the endpoint's scope. Besides enabling
// a gone endpoint, a new URL or profile can have that effect.
func CountsAgain(before, after *surehook.Endpoint) bool {
	return !CountsTowardLimit(before) && CountsTowardLimit(after)
}
