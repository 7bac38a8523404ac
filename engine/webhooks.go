package engine

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/endpoint"
)

// Webhook is an endpoint to be created. URL is required, unless its events are to be
// pulled.
type Webhook struct {
	Tenant, Partner string
	URL             string
	Description     string
	EventTypes      []string // nil: every type
	Subjects        []string
	Identities      []string
	Profile         string // empty: Options.DefaultProfile
	Envelope        surehook.Envelope
	Signature       string // "v1", or "v1a" for ed25519
	Headers         map[string]string
	Limits          surehook.Limits
	Ordered         bool   // events of one owner go out one at a time, in sequence
	Secret          string // an existing whsec_… to go on with; empty: a new one
	Disabled        bool

	Filter          string // CEL expression that selects events
	Transform       string // CEL expression whose value is the request body
	SuccessStatuses []int  // additional statuses that count as success
	Method          string // "POST" (default), "PUT", "PATCH" or "DELETE"
	Batch           surehook.Batch
	Credentials     surehook.Credentials
	Metadata        map[string]string
	UID             string // the caller's own name for the endpoint; unique within its scope
	Managed         bool   // see surehook.Endpoint

	RequestTransform string // CEL expression that adds path segments, query parameters and headers

	Pull    bool   // its events wait in an inbox until they are pulled
	Session string // with Pull: in that of its scope's session with this id, which lives
	Urgency string // with Pull: goes with each of its events
}

// CreateWebhook registers an endpoint and gives its secret, which can't be read
// again.
func (e *Engine) CreateWebhook(ctx context.Context, w Webhook, by Actor) (*surehook.Endpoint, string, error) {
	return e.editor.CreateWebhook(ctx, w, by)
}

// Effective gives the limits that hold for an endpoint: its own, or else its
// profile's.
func Effective(ep *surehook.Endpoint) surehook.Limits { return dispatch.Effective(ep) }

// Envelope gives the envelope that an endpoint's bodies have: its own, or the one
// that its profile sends for the standard one.
func Envelope(ep *surehook.Endpoint) surehook.Envelope { return request.Envelope(ep) }

// Patch changes an endpoint: nil fields stay. The next attempt of whatever is
// pending goes by the new settings. Filters choose among new events alone: what
// was queued before is finished, also of a type that isn't selected any more. So
// does Ordered: what was queued before has no place in a sequence.
type Patch struct {
	URL         *string
	Description *string
	EventTypes  *[]string
	Subjects    *[]string
	Identities  *[]string
	Profile     *string
	Envelope    *surehook.Envelope
	Headers     *map[string]string
	Limits      *surehook.Limits // Paused in it doesn't count
	Paused      *bool            // nothing is sent while it is; what is for the endpoint waits
	Ordered     *bool
	Enabled     *bool

	// KeepHold is for a caller that sends Enabled with every edit. Enabled then ends neither the
	// hold of an unchanged receiver nor that of a destination.
	KeepHold bool

	// Concurrency sets the cap alone, after Limits is applied. Zero removes the cap,
	// including a legacy one, which Limits without a Concurrency leaves in place.
	Concurrency *int

	UID          *string
	Rate         *float64            // sets Limits.Rate alone
	MergeHeaders *map[string]*string // applied after Headers, ignoring case; a nil value removes a header

	// A pointer to the zero value removes each of these settings. An empty secret
	// keeps the stored one, unless the token URL or the username changes.
	Filter             *string
	Transform          *string
	RequestTransform   *string
	SuccessStatuses    *[]int
	Method             *string
	Batch              *surehook.Batch
	Metadata           *map[string]string
	OAuth2             *surehook.OAuth2
	BasicAuth          *surehook.BasicAuth
	TLS                *surehook.ClientTLS
	SecondarySignature *surehook.SecondarySignature
	Destination        *surehook.Destination // a new type or event bus counts as a new URL

	// RequireSecrets is for an editor who may not know the stored credentials. They must then be
	// given again if the URL's origin changes, or the OAuth scopes, audience or resource.
	// A destination's keys must be given again if it delivers to another resource.
	RequireSecrets bool
}

// UpdateWebhook changes an endpoint. A new URL disables it and holds its deliveries,
// new ones included, until a test passes or it is enabled. The pylota profile
// requires the test and skips new events meanwhile; see Skipped. Enabling an
// endpoint resets its count of failures. With the svix profile and no destination,
// a new URL applies at once.
func (e *Engine) UpdateWebhook(ctx context.Context, id string, p Patch, by Actor) (*surehook.Endpoint, error) {
	return e.editor.UpdateWebhook(ctx, id, p, by)
}

// DeleteWebhook removes an endpoint; what waits for it is dropped.
func (e *Engine) DeleteWebhook(ctx context.Context, id string, by Actor) error {
	return e.editor.DeleteWebhook(ctx, id, by)
}

// Limits of a tenant's or an endpoint's metadata.
const (
	MaxMetadataEntries = endpoint.MaxMetadataEntries // 256
	MaxMetadataBytes   = endpoint.MaxMetadataBytes   // 4096, of all keys and values together
)
