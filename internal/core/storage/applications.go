package storage

import (
	"context"
	"errors"
	"time"

	"github.com/surehook/surehook"
)

// IDRange selects rows in the byte order of their IDs.
type IDRange struct {
	After      string // exclusive; it need not exist
	Descending bool
	Limit      int
}

// Applications treats tenants as Svix's applications, which have uids and own their endpoints.
type Applications interface {
	// FindApplication prefers a uid, so that a tenant created later cannot take over its messages.
	FindApplication(ctx context.Context, idOrUID string) (*surehook.Tenant, error)
	// ApplicationID returns the ID of the application with a uid. It returns name itself if there
	// is none, or if endpoints exist under that name. anyUID is false if no tenant has a uid.
	ApplicationID(ctx context.Context, name string) (id string, anyUID bool, err error)
	ListApplications(ctx context.Context, partner string, r IDRange) ([]*surehook.Tenant, error)
	// SaveApplication creates a tenant, or changes an existing one. A taken ID or uid is a Conflict.
	// So is a uid that is the ID of an unregistered tenant with endpoints.
	SaveApplication(ctx context.Context, id string, create bool, change func(*surehook.Tenant), a *surehook.AuditEntry) (*surehook.Tenant, error)
	// DeleteApplication removes a tenant and its endpoints, and ends its sessions, atomically.
	DeleteApplication(ctx context.Context, id string, a *surehook.AuditEntry) error
	// The next three skip pull endpoints and sentinels. Without a tenant, they
	// read operational webhook endpoints.
	ApplicationEndpoint(ctx context.Context, tenant, idOrUID string) (*surehook.Endpoint, error)
	ApplicationEndpoints(ctx context.Context, tenant string, r IDRange) ([]*surehook.Endpoint, error)
	ApplicationEndpointsByKey(ctx context.Context, tenant string, keys []int64) ([]*surehook.Endpoint, error)
	// ExpireSessions makes a tenant's sessions of one kind expire no later than at. With
	// subjects, it changes only their sessions.
	ExpireSessions(ctx context.Context, kind SessionKind, tenant string, subjects []string, at time.Time, a *surehook.AuditEntry) error
	// Audit records an action that changes nothing.
	Audit(ctx context.Context, a *surehook.AuditEntry) error
}

// ErrUnregisteredHolder is the cause of a Conflict with a tenant that has endpoints but no entry.
var ErrUnregisteredHolder = errors.New("the uid is the ID of an unregistered tenant")
