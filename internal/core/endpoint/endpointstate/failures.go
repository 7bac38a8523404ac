package endpointstate

import "github.com/surehook/surehook"

// FailingFrom is the number of failures in a row that makes an endpoint failing, in pages, lists,
// metrics, operational events and email. One delivery reaches it with its own retries, so an
// outage shows without further traffic.
const FailingFrom = 4

// AfterFailures returns the state of an enabled endpoint that is not paused, given its Health.Failures.
func AfterFailures(failures int) surehook.EndpointState {
	switch {
	case failures >= FailingFrom:
		return surehook.Failing
	case failures > 0:
		return surehook.Degraded
	}
	return surehook.Healthy
}
