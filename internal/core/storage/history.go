package storage

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/core/text/count"
)

// History reads events, deliveries and attempts. surehook.Store describes the methods that it shares.
type History interface {
	Event(ctx context.Context, tenant *string, id string) (*surehook.Event, error)
	EventByKey(ctx context.Context, key int64) (*surehook.Event, error)
	ListEvents(ctx context.Context, f surehook.EventFilter, p surehook.Page) ([]*surehook.Event, error)
	// EventBelow bounds a search. It returns the key of the n-th newest event below the cursor that
	// matches the filter's tenant, partner and times, or 0 if there are fewer. With an Endpoint, it
	// returns a key above which that endpoint has at most n each of attempts, pending deliveries
	// and dead letters. With a Status, a store may count only the rows that can have that status.
	EventBelow(ctx context.Context, f surehook.EventFilter, cursor int64, n int) (int64, error)
	// EventTenants returns up to limit of the tenants that have an event with an ID.
	EventTenants(ctx context.Context, id string, limit int) ([]string, error)
	// Payloads reads the data of distinct events in the given order, until it has at
	// least maxBytes. Events that are gone, erased or damaged have none.
	Payloads(ctx context.Context, events []int64, maxBytes int) (map[int64][]byte, error)

	EventDeliveries(ctx context.Context, event int64, p surehook.Page) ([]surehook.DeliveryView, error)
	ListDeliveries(ctx context.Context, f surehook.DeliveryFilter, p surehook.Page) ([]surehook.DeliveryView, error)
	// CountDeliveries counts events' deliveries at the endpoints that v may see. It examines about limit
	// deliveries of each status, and omits events without deliveries.
	CountDeliveries(ctx context.Context, events []int64, v surehook.Viewer, limit int) (map[int64]DeliveryCounts, error)

	EventAttempts(ctx context.Context, event, endpoint int64, p surehook.Page) ([]surehook.Attempt, error)
	EndpointAttempts(ctx context.Context, endpoint int64, p surehook.Page) ([]surehook.Attempt, error)
	// LatestAttempts returns each endpoint's latest attempt, which may be a test.
	LatestAttempts(ctx context.Context, endpoints []int64) (map[int64]surehook.Attempt, error)
	// SearchAttempts returns the matching attempts of events that still exist, and of expired deliveries, newest
	// first. Unless the filter names an event, it examines at most scanLimit attempts. If it stopped at that
	// limit, resume is the cursor from which to continue; otherwise it is 0.
	SearchAttempts(ctx context.Context, f attemptlog.Filter, p surehook.Page, scanLimit int) (rows []surehook.Attempt, resume int64, err error)
	// FollowAttempts returns up to limit attempts above a key, lowest key first, at the endpoints that v sees or saw
	// before their deletion. No attempt is later stored below a key that it has returned.
	FollowAttempts(ctx context.Context, v surehook.Viewer, after int64, limit int) ([]surehook.Attempt, error)
}

// DeliveryCounts counts an event's deliveries by status.
type DeliveryCounts struct {
	Pending, Succeeded, Dead, Canceled count.Count
	// Replaying counts those among Succeeded that have a pending replay.
	Replaying count.Count
}
