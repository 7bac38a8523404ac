package engineparts

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// Router applies the engine's routing rules to stored events.
type Router interface {
	// Subscribed reports whether an endpoint's scope, event types, subjects and identities match an event.
	Subscribed(*surehook.Endpoint, *surehook.Event) bool
	// FilterAcceptedThen reports whether the filter that an endpoint had when an event was accepted did not
	// reject it, which also holds if that filter is not known. It loads the event's data if needed.
	FilterAcceptedThen(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event) (bool, error)
	// Exclusion returns why an endpoint in an event's scope has no delivery of it. The event must have its data.
	Exclusion(ctx context.Context, ep storage.ScopedEndpoint, ev *surehook.Event) Exclusion
}

// Exclusion says why an endpoint has no delivery of an event.
type Exclusion struct {
	Cause Cause
	// MissingField is the absent or null field that made the filter false, if any.
	MissingField string
}

// Cause is the kind of an Exclusion.
type Cause int

// The causes. The last three mean that the real one cannot be known.
const (
	CreatedLater Cause = iota
	Deleted
	Canceled
	NotAddressed // the event is only for other endpoints
	TypeMismatch
	SubjectMismatch
	IdentityMismatch
	FilterMismatch
	Disabled
	SubscriptionChanged
	FilterUnknown // the filter of that time, or the event's data, is not available
	Unexplained
)
