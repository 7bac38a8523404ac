package storage

import (
	"context"

	"github.com/surehook/surehook"
)

// EndpointBatches reads and writes many endpoints with few statements. Each endpoint gets the
// audit entry and the operational events that Endpoints would give it.
type EndpointBatches interface {
	// FindEndpoints returns the endpoint that has each name, or nil.
	FindEndpoints(ctx context.Context, names []EndpointName) ([]*surehook.Endpoint, error)
	// CheckEndpoints applies the rules for uids and limits as CreateEndpoints and then UpdateEndpoints would, and stores
	// nothing. It sets Err and Capacity. Each update must have its expected Result.
	CheckEndpoints(ctx context.Context, creates []*NewEndpoint, updates []*EndpointUpdate) error
	// CreateEndpoints stores endpoints in one transaction, except those whose Err it sets. Each needs a
	// uid that the batch does not repeat in its scope. None may belong to a sentinel or a session.
	CreateEndpoints(ctx context.Context, batch []*NewEndpoint) error
	// UpdateEndpoints changes distinct endpoints in one transaction, except those whose Err it sets.
	UpdateEndpoints(ctx context.Context, batch []*EndpointUpdate) error
}

// EndpointName identifies an endpoint within its scope. UID may also be the endpoint's ID.
type EndpointName struct{ Tenant, Partner, UID string }

// NewEndpoint is a validated endpoint to create.
type NewEndpoint struct {
	Endpoint *surehook.Endpoint
	Limit    int                  // of endpoints in its scope; 0 is unlimited
	Audit    *surehook.AuditEntry // required

	Capacity int   // with a Limit, how many more endpoints the scope could have before the batch
	Err      error // why the endpoint was refused
}

// EndpointUpdate is a change of a stored endpoint.
type EndpointUpdate struct {
	Key int64
	// Change must be quick, and may run more than once. It must leave the uid and the scope alone.
	Change   func(*surehook.Endpoint) error
	Reorders bool // Change may set Ordered
	Limit    EndpointLimit
	Audit    *surehook.AuditEntry // required

	Capacity int                // as in NewEndpoint; set only by CheckEndpoints, for an endpoint that CountsAgain
	Result   *surehook.Endpoint // the endpoint after the change
	Err      error              // why the change was refused
}
