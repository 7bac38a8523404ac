package sentinel

import "encoding/json"

// EventType describes a type of event that a provider produces.
type EventType struct {
	Name, Description string
	// Schema is a JSON Schema that the data (surehook.Event.Content) of every such event satisfies.
	Schema json.RawMessage
}

// TypeLister is a provider that knows the types of its events.
type TypeLister interface {
	// EventTypes lists every type that the provider produces once it is set up.
	EventTypes() []EventType
}
