package engine

import (
	"fmt"
	"slices"
	"strings"

	"github.com/surehook/surehook"
)

// checkOperationalTypes rejects wildcards and unknown names among the operational
// types, because such a subscription would never match.
func checkOperationalTypes(patterns []string) error {
	if !slices.ContainsFunc(patterns, surehook.IsOperational) {
		return nil
	}
	var names []string
	for _, t := range surehook.OperationalEventTypes() {
		names = append(names, t.Name)
	}
	for i, pattern := range patterns {
		if surehook.IsOperational(pattern) && !slices.Contains(names, pattern) {
			return surehook.Invalid(fmt.Sprintf("event_types[%d]", i), "must be the full name of an operational event: "+strings.Join(names, ", "))
		}
	}
	return nil
}
