package engine

import (
	"encoding/json"
	"reflect"

	"github.com/surehook/surehook"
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
	}{Changed: []string{}, URLApplied: was.URL != is.URL && isSvix(is)}
	wasLimits, isLimits := was.Limits, is.Limits
	wasLimits.Paused, isLimits.Paused = false, false
	for _, c := range []struct {
		name    string
		was, is any
	}{
		{"url", was.URL, is.URL}, {"description", was.Description, is.Description}, {"event_types", was.EventTypes, is.EventTypes}, {"subjects", was.Subjects, is.Subjects},
		{"identity_ids", was.Identities, is.Identities}, {"profile", was.Profile, is.Profile}, {"envelope", was.Envelope, is.Envelope}, {"signature", was.Signature, is.Signature},
		{"headers", was.Headers, is.Headers}, {"limits", wasLimits, isLimits}, {"ordering", was.Ordered, is.Ordered}, {"secret", was.Secrets.Current, is.Secrets.Current},
		{"enabled", was.Enabled, is.Enabled}, {"paused", was.Limits.Paused, is.Limits.Paused},
		{"uid", was.UID, is.UID}, {"filter", was.Filter, is.Filter}, {"transform", was.Transform, is.Transform},
		{"success_statuses", was.SuccessStatuses, is.SuccessStatuses}, {"metadata", was.Metadata, is.Metadata},
		{"oauth2", was.Credentials.OAuth2, is.Credentials.OAuth2}, {"basic_auth", was.Credentials.BasicAuth, is.Credentials.BasicAuth},
		{"tls", was.Credentials.TLS, is.Credentials.TLS}, {"secondary_signature", was.Credentials.SecondarySignature, is.Credentials.SecondarySignature},
	} {
		if !reflect.DeepEqual(c.was, c.is) {
			out.Changed = append(out.Changed, c.name)
		}
	}
	if was.Enabled != is.Enabled {
		out.Enabled, out.Reason = &is.Enabled, is.DisabledReason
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
