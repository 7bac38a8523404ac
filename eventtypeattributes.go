package surehook

import "encoding/json"

// EventTypeAttributes organize an event type in the catalog. They do not affect delivery.
type EventTypeAttributes struct {
	Archived     bool                       `json:"archived"` // no longer offered to tenants
	Deprecated   bool                       `json:"deprecated"`
	Group        string                     `json:"group,omitempty"`
	FeatureFlags []string                   `json:"feature_flags,omitempty"` // shown only to app tokens with one of these
	Schemas      map[string]json.RawMessage `json:"schemas,omitzero"`        // by version; EventType.Schema is version 1
}
