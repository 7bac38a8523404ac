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
	// SkippedWhileDisabled counts, by event, the endpoints that v may see, that were disabled
	// when the event was accepted, and that have no delivery of it. It counts only the pairs
	// for which subscribed returns true.
	SkippedWhileDisabled(ctx context.Context, events []*surehook.Event, v surehook.Viewer, subscribed func(*surehook.Endpoint, *surehook.Event) bool) (map[int64]int, error)
}

// ScopedEndpoint is an endpoint with its history since an event.
type ScopedEndpoint struct {
	*surehook.Endpoint
	CreatedLater bool
	// ChangedAt is set if its event types, subjects or identities may have changed since the event.
	ChangedAt time.Time
	// URLChangedAt is the latest change of its URL since the event, if any.
	URLChangedAt time.Time
	// DisabledAt is set if it was disabled when the event was accepted, and EnabledAt if that period has ended.
	DisabledAt, EnabledAt time.Time
}
