package storage

import "context"

// RefusedEvents describes the events that stay in the store's outbox because they are refused.
type RefusedEvents struct {
	Count         int
	WithoutTenant int // those of Count that have no tenant, and are not marked as the platform's
}

// RefusedEventCounter counts them.
type RefusedEventCounter interface {
	CountRefusedEvents(ctx context.Context) (RefusedEvents, error)
}
