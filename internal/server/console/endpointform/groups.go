package endpointform

import (
	"slices"
	"strings"

	"github.com/surehook/surehook"
)

// basicFields are the fields outside the advanced settings, by the names of their problems.
var basicFields = []string{"url", "description", "event_types", "tenant_id", "partner_id", "scope", "destination", "session_id", "urgency"}

// groupFields lists the fields in each group of the advanced settings, by the names of their problems.
var groupFields = map[string][]string{
	"subjects": {"subjects"},
	"headers":  {"headers"},
	"format":   {"profile", "envelope", "signature", "method", "batch", "transform"},
	"delivery": {"ordering", "success_statuses"},
	"limits":   {"limits", "timeout", "attempts", "rate", "concurrency", "initial_concurrency"},
	"metadata": {"metadata"},
}

// OpensAdvanced reports whether the advanced settings start unfolded.
func (p formPage) OpensAdvanced() bool {
	for _, name := range p.problemFields() {
		if !slices.Contains(basicFields, name) {
			return true
		}
	}
	return p.Opens("operational") || p.Opens("headers")
}

// Opens reports whether a group starts unfolded: for a problem, a subscription that is only
// shown there, or a header value that must be entered again.
func (p formPage) Opens(group string) bool {
	for _, name := range p.problemFields() {
		if slices.Contains(groupFields[group], name) {
			return true
		}
	}
	switch group {
	case "operational":
		return slices.ContainsFunc(p.Form.Types, surehook.IsOperational)
	case "headers":
		return slices.ContainsFunc(p.Form.Headers, headerRow.Reenter)
	}
	return false
}

// problemFields returns the first part of each problem's path, such as batch for batch.max_events.
func (p formPage) problemFields() (names []string) {
	for path := range p.Problems {
		name, _, _ := strings.Cut(path, ".")
		names = append(names, name)
	}
	return names
}

// bodyFormat is a choice of the form's body format.
type bodyFormat struct{ Name, Sends string }

// BodyFormats lists the body formats. The formats of other products are offered to customers
// only if the endpoint already has one.
func (p formPage) BodyFormats(portal bool) []bodyFormat {
	formats := []bodyFormat{
		{"standard", "ID, type, time and data"},
		{"payload", "only the event’s data"},
		{"thin", "ID, type and time, without data"},
		{"cloudevents", "a CloudEvent, in JSON"},
	}
	for _, other := range []bodyFormat{{"pylota", "Pylota’s format"}, {"purple-wolf.audit/v1", "purple-wolf’s format"}} {
		if !portal || other.Name == p.Form.Envelope {
			formats = append(formats, other)
		}
	}
	return formats
}
