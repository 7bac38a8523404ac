package console

import "github.com/surehook/surehook/internal/service"

var waitDescriptions = map[service.NullString]string{
	"in_flight":       "the request is in flight",
	"ready":           "the next attempt is about to start",
	"scheduled":       "the next attempt is scheduled",
	"sequence":        "an earlier event with the same owner is still pending",
	"pull":            "the inbox has not been pulled",
	"paused":          "the endpoint is paused",
	"held":            "the endpoint is on hold",
	"disabled":        "the endpoint is disabled",
	"breaker":         "requests are slowed after repeated failures",
	"retry_after":     "the receiver asked for a pause",
	"rate_limit":      "the endpoint’s rate limit is reached",
	"concurrency":     "the endpoint’s concurrency limit is reached",
	"server_capacity": "the endpoint is using its full share of the sending capacity",
	"memory":          "the endpoint is using its full share of the sender’s memory",
	"batch":           "the batch is not full yet",
	"store":           "the sender is waiting for its database",
	"other_node":      "another node is responsible for sending",
	"no_node":         "no node is delivering",
}

// describeWait returns a waiting reason as a lower-case clause.
func describeWait(r service.NullString) string {
	if text, ok := waitDescriptions[r]; ok {
		return text
	}
	return string(r)
}
