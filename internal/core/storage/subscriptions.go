package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// Subscriptions stores the sentinels of MCP Events. A subscription's ID is its endpoint's uid.
type Subscriptions interface {
	// FindSubscription returns the subscription with a uid in a scope, or nil.
	FindSubscription(ctx context.Context, tenant, partner, uid string) (*surehook.Endpoint, error)
	// CreateSubscription is CreateEndpoint, and reports false if the uid is taken. It fails with LimitReached
	// if limit is positive, and the subscriber has that many live subscriptions.
	CreateSubscription(ctx context.Context, e *surehook.Endpoint, limit int, a *surehook.AuditEntry) (created bool, err error)
	// RenewSubscription sets a sentinel's end, and reports false if it has ended by the store's clock. It does
	// not change the configuration's version, so the nodes' copies keep the previous end.
	RenewSubscription(ctx context.Context, endpoint int64, until time.Time) (live bool, err error)
	// DeleteSubscriptions deletes endpoints, each with an audit entry like a. It returns the previous state of
	// those that still existed, so only one of several callers gets each.
	DeleteSubscriptions(ctx context.Context, endpoints []int64, a *surehook.AuditEntry) ([]*surehook.Endpoint, error)
	// ValidKeys returns those of the API keys that are not revoked.
	ValidKeys(ctx context.Context, ids []string) ([]*APIKey, error)
	// SchemaRevisions returns the revisions of event types by name. A revision is a random text
	// that a write with NewSchemaRevision replaces. A type has none before the first such write.
	SchemaRevisions(ctx context.Context, types []string) (map[string]string, error)
}
