package storage

import (
	"context"

	"github.com/surehook/surehook"
)

// Endpoints stores endpoints. Each write raises the configuration's version.
type Endpoints interface {
	// CreateEndpoint stores an endpoint with its Sentinel, if any, and sets its Key. If limit is
	// positive, it fails with LimitReached when the scope has that many endpoints of the same kind.
	CreateEndpoint(ctx context.Context, e *surehook.Endpoint, limit int, a *surehook.AuditEntry) error
	// UpdateEndpoint applies a change to a copy of the endpoint, stores it with a higher Version in the
	// same transaction, and returns it. Of a Sentinel, it stores only Status, Ended, Watch, Group, Label and LastError.
	UpdateEndpoint(ctx context.Context, c EndpointChange) (*surehook.Endpoint, error)
	// DeleteEndpoint leaves a tombstone without secrets. It deletes a sentinel, and queues its watch for cancellation.
	DeleteEndpoint(ctx context.Context, id string, a *surehook.AuditEntry) error
	// Endpoint never returns a tombstone.
	Endpoint(ctx context.Context, id string) (*surehook.Endpoint, error)
	// Tombstone returns a deleted endpoint.
	Tombstone(ctx context.Context, key int64) (*surehook.Endpoint, error)
	ListEndpoints(ctx context.Context, f surehook.EndpointFilter, p surehook.Page) ([]*surehook.Endpoint, error)
}

// EndpointChange is a call of Endpoints.UpdateEndpoint.
type EndpointChange struct {
	ID string
	// Change must be quick, and may run more than once. UpdateEndpoint returns its error unchanged.
	Change func(*surehook.Endpoint) error
	// Limit makes the update fail with LimitReached if the endpoint CountsAgain, and its scope is full.
	// It may be nil for a change that leaves the endpoint's state, URL and profile alone.
	Limit EndpointLimit
	Audit *surehook.AuditEntry
}
