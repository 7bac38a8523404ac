package endpointsettings

import (
	"slices"

	"github.com/surehook/surehook"
)

// ShapingRequests returns the name of a setting that changes the form of an endpoint's
// requests, or "" if it has none.
func ShapingRequests(e *surehook.Endpoint) string {
	for _, s := range table {
		if s.shapesRequest && s.isSet(e) {
			return s.name
		}
	}
	return ""
}

// CheckExclusions rejects an endpoint with two settings that cannot be combined.
func CheckExclusions(e *surehook.Endpoint) error {
	for _, s := range table {
		for _, x := range s.excludes {
			excluded := func(other Setting) bool { return other.name == x.name && other.isSet(e) }
			if s.isSet(e) && slices.ContainsFunc(table, excluded) {
				return surehook.Invalid(s.name, "cannot be combined with "+x.name+", because "+x.because)
			}
		}
	}
	return nil
}
