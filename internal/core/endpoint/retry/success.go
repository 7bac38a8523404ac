package retry

import (
	"slices"

	"github.com/surehook/surehook"
)

// SuccessStatuses returns the statuses besides 2xx that count as success at an endpoint:
// its own, and those of its custom profile.
func SuccessStatuses(e *surehook.Endpoint) []int {
	if e.ProfileDefinition == nil {
		return e.SuccessStatuses
	}
	return slices.Concat(e.SuccessStatuses, e.ProfileDefinition.SuccessStatuses)
}
