package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// DeletedEndpointsListed is how long after its deletion an endpoint is still in the scope of new events.
const DeletedEndpointsListed = 30 * 24 * time.Hour

// Routing reads what is known about the endpoints that an event could have reached. Routing
// itself stores nothing about the endpoints that it leaves out.
type Routing interface {
	// EndpointsInScope lists the endpoints of an event's tenant, partner and platform that v may see, with
	// keys above p.Cursor, in ascending order. It includes deleted endpoints, but no sentinels.
	EndpointsInScope(ctx context.Context, ev *surehook.Event, v surehook.Viewer, p surehook.Page) ([]ScopedEndpoint, error)
	// SkippedWhileDisabled finds the endpoints that were disabled when an event was accepted, and have no delivery of it.
	SkippedWhileDisabled(ctx context.Context, q SkipQuery) (Skips, error)
}

// SkipQuery is a call of Routing.SkippedWhileDisabled.
type SkipQuery struct {
	Events   []*surehook.Event
	For      surehook.Viewer
	Endpoint int64 // if set, the only endpoint to examine
	// Subscribed selects among the pairs. It gets each endpoint with the subscription that it had then.
	Subscribed func(*surehook.Endpoint, *surehook.Event) bool
}

// Skips is the result of Routing.SkippedWhileDisabled.
type Skips struct {
	ByEvent map[int64][]*surehook.Endpoint
	More    bool // too many endpoints were disabled to examine all of them
}

// ScopedEndpoint is an endpoint with its history since an event.
type ScopedEndpoint struct {
	*surehook.Endpoint
	CreatedLater bool
	// Then is the endpoint with the subscription that it had when the event was accepted, unless ChangedAt is set.
	Then *surehook.Endpoint
	// ChangedAt is set if its event types, subjects or identities may have changed since the event, and the earlier ones are not known.
	ChangedAt time.Time
	// URLChangedAt is the latest change of its URL since the event, if any.
	URLChangedAt time.Time
	// DisabledAt is set if it was disabled when the event was accepted, and EnabledAt if that period has ended.
	DisabledAt, EnabledAt time.Time
}
