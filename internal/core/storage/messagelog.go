package storage

import (
	"context"

	"github.com/oklog/ulid/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/messagelog"
)

// MessageLog has the queries of the Svix API.
type MessageLog interface {
	Messages(ctx context.Context, q messagelog.Search) (messagelog.Page[messagelog.Message], error)
	// MessageAttempts leaves out tests, and endpoints that are not the tenant's own.
	MessageAttempts(ctx context.Context, q messagelog.Search) (messagelog.Page[messagelog.Attempt], error)
	// CountUnattempted counts the deliveries to the search's endpoint that have no attempt yet,
	// among its ScanLimit newest pending ones. It uses the search's times and HideScheduled.
	CountUnattempted(ctx context.Context, q messagelog.Search) (int64, error)
	// CountCanceled is CountUnattempted for canceled deliveries.
	CountCanceled(ctx context.Context, q messagelog.Search) (int64, error)
	// AttemptKey finds an attempt of the search's event or endpoint.
	AttemptKey(ctx context.Context, q messagelog.Search, id ulid.ULID) (int64, error)
	ExpungeResponse(ctx context.Context, of *surehook.Attempt, a *surehook.AuditEntry) error
	// KeyHolder returns the event that holds one of messagelog.Keys, and ReleaseKey takes it away.
	KeyHolder(ctx context.Context, key string) (event int64, err error)
	ReleaseKey(ctx context.Context, key string, event int64) error
	// UIDHolders returns the newest events that have a UID, among the registered tenants
	// of a partner, or among all of them if partner is empty.
	UIDHolders(ctx context.Context, partner, uid string, limit int) ([]int64, error)
	// Resend queues one manual attempt, unless a node holds the delivery.
	Resend(ctx context.Context, endpoint, event int64, a *surehook.AuditEntry) (queued bool, err error)
	// Tasks uses only the paging fields of q. An empty kind or state matches all.
	Tasks(ctx context.Context, q messagelog.Search, kind string, states []string) ([]*surehook.Replay, error)
}
