package engineparts

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
)

// Subscriptions manages the sentinels of MCP Events. It checks no
// permissions. An error that the MCP client caused is an *mcpevents.Error.
type Subscriptions interface {
	// CanonicalURL validates a callback's URL without resolving its host.
	CanonicalURL(raw string) (string, error)
	// Subscribe renews a live subscription, or else creates it.
	Subscribe(ctx context.Context, r SubscribeRequest) (ep *surehook.Endpoint, created bool, err error)
	// List returns the subscriptions for which keep holds, including those that another node
	// has just created. They must not be changed, and their ends may be outdated.
	List(ctx context.Context, keep func(*surehook.Endpoint) bool) ([]*surehook.Endpoint, error)
	// End deletes subscriptions, and counts the live ones. With a cause, it then sends them terminated.
	End(ctx context.Context, endpoints []*surehook.Endpoint, cause *mcpevents.Error, by Actor) (int, error)
	// CheckAccessWith sets the function that the job "subscription access" calls.
	CheckAccessWith(check func(context.Context) error)
}

// Actor is engine.Actor.
type Actor struct{ ID, RequestID string }

// SubscribeRequest is an authorized call of events/subscribe.
type SubscribeRequest struct {
	mcpevents.Subscription
	Existing   *surehook.Endpoint // the stored subscription with this ID, or nil
	URL        string             // canonical
	Secret     string
	Subjects   []string // not empty
	Allowed    []string // the forwarder's limit on subjects, if any
	Identities []string
	TTL        time.Duration
	Limit      int // of the subscriber's live subscriptions, if positive
	By         Actor

	// AllowChallenge is called before each verification of the callback, and may refuse it.
	AllowChallenge func() error
	// Watch is called after the verification of a new subscription, and sets its schema revision,
	// and the provider and the watch of its sentinel. abandon is called if the sentinel is then not stored.
	Watch func(ep *surehook.Endpoint) (abandon func(), err error)
}
