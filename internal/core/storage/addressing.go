package storage

import (
	"context"

	"github.com/surehook/surehook"
)

// Addressing is a store that keeps surehook.Event.WebhookIDs.
type Addressing interface {
	// Resolve replaces each event's WebhookIDs with the sorted IDs of the endpoints that they
	// name, which may be deleted. refusals[i] is set if events[i] has an unknown name.
	Resolve(ctx context.Context, events []*surehook.Event) (refusals []error, err error)
}

// AllowAddressing fails for a custom store.
func (c *Capabilities) AllowAddressing() error {
	if c.Addressing == nil {
		return surehook.Invalid("webhook_ids", "requires the SQLite or PostgreSQL store")
	}
	return nil
}
