// Package engineparts gives the server the parts of an engine that only it needs. Exported
// methods of Engine would be permanent.
package engineparts

import (
	"context"
	"net/netip"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/schema/typecheck"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/background"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// Parts are set for every engine. Importer and Checker are parameters because their methods
// take the engine's types.
type Parts[Importer, Checker any] struct {
	Common
	NewImporter func() Importer               // starts one batch of an import
	NewChecker  func(profiles.Drafts) Checker // makes dry runs as if the drafts were stored
}

// Common has the parts that need no type of the engine.
type Common struct {
	// Store is the whole contract of the store that Engine.Store returns.
	Store storage.Store
	// EventTypes has the schemas that the engine applies. Invalidate it after changing a type.
	EventTypes *typecheck.Cache
	// RefusedEnqueued returns the events that stay in the store's outbox because they are refused.
	RefusedEnqueued func() storage.RefusedEvents
	// ReachedQuotas returns the current limits that some tenants have reached today.
	ReachedQuotas func(ctx context.Context, tenants []string) ([]storage.QuotaNotice, error)
	// Background is the state of the engine's periodic jobs and its clock.
	Background background.Status
	// WaitRecorded lets a test wait until the outcomes of the attempts made so far are in the store.
	WaitRecorded func(ctx context.Context) error

	// Serve tells the other nodes that this one is a server at an address, with further settings
	// that should be the same on all. Call it before Engine.Start.
	Serve func(address string, settings map[string]string)
	// ShareProblems sets the problems that the other nodes see in this node's registration, within seconds.
	ShareProblems func([]storage.NodeProblem)
	// SetDefaultRetain sets the retention period of a store that has none yet. Call it before Engine.Start.
	SetDefaultRetain func(time.Duration)
	// Retain returns the retention period that applies, or 0 if events are kept forever.
	Retain func() time.Duration
	// Drain stops new attempts while the engine still accepts events. The channel is closed when
	// those in flight have ended. Engine.Stop must follow.
	Drain func() <-chan struct{}

	// Profiles resolves the names of profiles, with the engine's default.
	Profiles profiles.Resolver
	// ExampleRequest is Engine.ExampleRequest with the profile, envelope and method of an endpoint.
	ExampleRequest func(like *surehook.Endpoint, eventType string, data []byte) (sent *surehook.SentRequest, secret string, err error)
	// RequestRecipe returns what it takes to repeat a request, or nil if its format is unknown.
	RequestRecipe func(ctx context.Context, a *surehook.Attempt, ev *surehook.Event, sent *surehook.SentRequest) *wire.Recipe
	// ChargeTestData counts the data that a caller gave to a test, or returns the quota's refusal.
	ChargeTestData func(ctx context.Context, ev *surehook.Event) error
	// CheckConnections is egress.Client.CheckConnections with an endpoint's settings.
	CheckConnections func(ctx context.Context, ep *surehook.Endpoint) (checks []egress.ConnectionCheck, unchecked int, err error)
	// AllowNetworks and AllowHTTP are the engine's options of those names.
	AllowNetworks []netip.Prefix
	AllowHTTP     bool
	// EndpointLimit is the limit that the engine applies when it creates or updates an endpoint.
	EndpointLimit storage.EndpointLimit
	// WatchPause returns the installation's pause or nil, from memory, and a channel that is closed when it may have changed.
	WatchPause func() (*storage.Pause, <-chan struct{})
	// FirstExpiry returns when the first pending delivery expires if nothing is sent, or the zero time. It reads all of them.
	FirstExpiry func(context.Context) (time.Time, error)
	// EndpointCount returns the number of endpoints and sentinels in memory.
	EndpointCount func() int
	// DamagedEndpoints returns the endpoints whose stored settings cannot be decoded, from memory.
	DamagedEndpoints func() []*surehook.Endpoint
	// Watched reports whether a sentinel's types ask for a new event, even if another node has just created it.
	Watched func(ctx context.Context, ev surehook.Event) (bool, error)
	// RevealSecret is Engine.ReadSecret for the profiles that are profiles.Revealable.
	RevealSecret func(ctx context.Context, id, actor, requestID string) (string, error)
	// HasOverlap reports whether an endpoint's previous secret still signs. The stored end of an overlap stays after it has passed.
	HasOverlap func(ep *surehook.Endpoint) bool
	// HadSecret is endpoint.History.Had, which recognizes an endpoint's earlier signing secrets.
	HadSecret func(ctx context.Context, ep *surehook.Endpoint, secret string) (had, unknown bool, err error)

	Faults  Faults
	Retrier Retrier
	Router  Router
	Signers Signers
	Keys    credential.Opener

	Subscriptions Subscriptions
}

// Signers rebuilds requests with the endpoints' secrets. It changes nothing.
type Signers interface {
	// Endpoints returns all endpoints by key, from memory. They must not be changed.
	Endpoints(ctx context.Context) (map[int64]*surehook.Endpoint, error)
	// Signer decrypts an endpoint's secrets. With a draft, it returns the
	// endpoint as it would be after a move to that profile, or why it cannot move.
	Signer(e *surehook.Endpoint, draft *profiles.Profile) (*wire.Signer, error)
	// Suspended reports whether an endpoint's tenant or partner is suspended.
	Suspended(e *surehook.Endpoint) bool
	// MaxEventBytes returns the limit of an event's data.
	MaxEventBytes() int
}

// Holder is embedded in the engine. Its only method is unexported, so only Of can call it.
type Holder[Importer, Checker any] struct{ parts *Parts[Importer, Checker] }

// Hold returns a Holder of p.
func Hold[Importer, Checker any](p *Parts[Importer, Checker]) Holder[Importer, Checker] {
	return Holder[Importer, Checker]{p}
}

func (h *Holder[Importer, Checker]) heldParts() *Parts[Importer, Checker] { return h.parts }

// Of returns an engine's parts.
func Of[Importer, Checker any](engine interface {
	heldParts() *Parts[Importer, Checker]
}) *Parts[Importer, Checker] {
	return engine.heldParts()
}
