package engine

import (
	"encoding/json"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpointsettings"
)

// changes says for the audit log which settings an update changed, by their names in
// the API, and where that left the endpoint. Values may be secret: they aren't told.
func changes(was, is *surehook.Endpoint) string {
	out := struct {
		Changed []string `json:"changed"`
		Enabled *bool    `json:"enabled,omitempty"`
		Reason  string   `json:"reason,omitempty"`
		Paused  *bool    `json:"paused,omitempty"`

		URLApplied bool `json:"url_applied,omitempty"` // the new URL needed no test
	}{Changed: endpointsettings.Changed(was, is), URLApplied: was.URL != is.URL && movesWithoutTest(was, is)}
	if was.Enabled != is.Enabled {
		out.Enabled = &is.Enabled
		out.Reason = is.DisabledReason
	}
	if was.Limits.Paused != is.Limits.Paused {
		out.Paused = &is.Limits.Paused
	}
	b, err := json.Marshal(out)
	if err != nil {
		return ""
	}
	return string(b)
}
