package storage

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire"
)

// Signers lets the server rebuild requests with the endpoints' secrets. It changes nothing.
type Signers interface {
	// Endpoints returns all endpoints by key, from memory. They must not be changed.
	Endpoints(ctx context.Context) (map[int64]*surehook.Endpoint, error)
	// Signer decrypts an endpoint's secrets. With a normalized draft, it returns the
	// endpoint as it would be after a move to that profile, or why it cannot move.
	Signer(e *surehook.Endpoint, draft *surehook.ProfileDefinition) (*wire.Signer, error)
	// MaxEventBytes returns the limit of an event's data.
	MaxEventBytes() int
}
