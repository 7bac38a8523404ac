package storage

import (
	"context"

	"github.com/surehook/surehook"
)

// Addressing checks surehook.Event.WebhookIDs.
type Addressing interface {
	// ResolveWebhookIDs replaces each event's WebhookIDs with the sorted IDs of the endpoints that they
	// name, which may be deleted. refusals[i] is set if events[i] has an unknown name.
	ResolveWebhookIDs(ctx context.Context, events []*surehook.Event) (refusals []error, err error)
}
