package engine

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"math"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/endpoint"
	"github.com/surehook/surehook/internal/core/event/expr"
)

// MaxExpressionBytes is the size limit of a filter or a transform.
const MaxExpressionBytes = expr.MaxBytes

// MaxApplicationEndpoints replaces a lower Options.MaxWebhooks for endpoints with the svix
// profile whose tenant was created through the Svix API.
const MaxApplicationEndpoints = 1000

// Limits of a tenant's or an endpoint's metadata.
const (
	MaxMetadataEntries = endpoint.MaxMetadataEntries // 256
	MaxMetadataBytes   = endpoint.MaxMetadataBytes   // 4096, of all keys and values together
)

// MaxOverlap is the longest time for which a rotated secret keeps signing, with any profile.
const MaxOverlap = 168 * time.Hour

// Webhook describes an endpoint to create. URL is required, unless Pull is set. So is one of
// Tenant, Partner and Platform, unless Session is set.
type Webhook struct {
	Tenant, Partner string
	Platform        bool // it receives every tenant's events, and those without a tenant
	URL             string
	Description     string
	EventTypes      []string // nil: all types
	Subjects        []string
	Identities      []string
	Profile         string // built-in or custom; empty: the default for a new endpoint, and no change for an existing one
	Envelope        surehook.Envelope
	Signature       string // "v1", or "v1a" for ed25519
	Headers         map[string]string
	Limits          surehook.Limits
	Ordered         bool   // each owner's events are sent one at a time, in sequence
	Secret          string // an existing whsec_… secret, or any text with a custom profile; if empty, one is generated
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

	Pull    bool   // events wait in an inbox until they are pulled
	Session string // with Pull: the ID of an active session of the scope, whose inbox is used
	Urgency string // with Pull: returned with each event
}

// CreateWebhook registers an endpoint and returns its secret, which cannot be read again.
func (e *Engine) CreateWebhook(ctx context.Context, w Webhook, by Actor) (*surehook.Endpoint, string, error) {
	return e.editor.CreateWebhook(ctx, w, by)
}

// CheckWebhook validates w as CreateWebhook does, and stores nothing. It returns the number
// of endpoints that the scope may have, or 0 for any number.
func (e *Engine) CheckWebhook(ctx context.Context, w Webhook) (limit int, err error) {
	return e.editor.CheckWebhook(ctx, w)
}

// Declare creates the endpoint with an ID, or makes it match w. It is for programs that keep
// their endpoints in a file, and is idempotent. The endpoint is enabled unless w says otherwise,
// and its pending deliveries use the new settings. A new secret is a rotation with
// DefaultOverlap, unless the profile changes too. An existing platform endpoint needs no Platform.
//
// Unlike CreateWebhook and UpdateWebhook, it trusts the URL: a new one needs no test, and its
// name is not resolved before the first attempt. A destination that moves is still held until
// a test passes, and a new scheme, host or port needs the credentials' secrets in w.
func (e *Engine) Declare(ctx context.Context, id string, w Webhook, by Actor) (*surehook.Endpoint, error) {
	return e.editor.Declare(ctx, id, w, by)
}

// SvixWebhook is an endpoint to create with the svix profile. Its tenant must be registered.
type SvixWebhook struct {
	Webhook
	ID, UID   string
	CreatedAt *time.Time // nil: now
}

// CreateSvixWebhook registers an endpoint. ReadSecret returns its secret.
func (e *Engine) CreateSvixWebhook(ctx context.Context, w SvixWebhook, by Actor) (*surehook.Endpoint, error) {
	return e.editor.CreateSvixWebhook(ctx, w, by)
}

// CheckSvixWebhook validates w as CreateSvixWebhook does, and stores nothing. It returns the
// canonical URL and the number of endpoints that the tenant may have, or 0 for any number.
func (e *Engine) CheckSvixWebhook(ctx context.Context, w SvixWebhook) (url string, limit int, err error) {
	return e.editor.CheckSvixWebhook(ctx, w)
}

// Patch changes an endpoint. A nil field keeps its value. Pending deliveries use the new
// settings from their next attempt. Subscriptions and Ordered apply only to new events:
// queued deliveries are still made, and have no place in a sequence.
type Patch struct {
	URL         *string
	Description *string
	EventTypes  *[]string
	Subjects    *[]string
	Identities  *[]string
	Profile     *string
	Envelope    *surehook.Envelope
	Headers     *map[string]string
	Limits      *surehook.Limits // its Paused is ignored
	Paused      *bool            // while an endpoint is paused, its deliveries stay pending
	Ordered     *bool
	Enabled     *bool

	// KeepHold is for a caller that sends Enabled with every edit. Enabled then ends neither the
	// hold of an unchanged receiver nor that of a destination, and false keeps the reason of a
	// disabled endpoint whose URL changes.
	KeepHold bool

	// MergeLimits computes Limits from the stored limits, in the update's transaction.
	// It may be called more than once.
	MergeLimits func(stored surehook.Limits) surehook.Limits

	// Concurrency sets the cap alone, after Limits is applied. Zero removes the cap.
	// Without Limits, a cap below the endpoint's InitialConcurrency lowers that too.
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
	// given again if the OAuth scopes, audience or resource change, or a destination delivers
	// to another resource.
	RequireSecrets bool

	// MayFollow names the stored settings that may follow the URL to another scheme, host or port:
	// headers, basic_auth, oauth2, tls, destination, or a secret that the profile sends in a header.
	// The patch must give the others again, or remove them.
	MayFollow []string
}

// UpdateWebhook changes an endpoint. A new URL disables it and holds its deliveries,
// new ones included, until a test passes or it is enabled. The pylota profile
// requires the test and skips new events meanwhile; see Skipped. Enabling an
// endpoint resets its count of failures. With a custom profile, or the svix profile and no
// destination, a new URL applies at once. Except with the pylota profile, an endpoint that was
// disabled by hand stays disabled.
//
// An endpoint that is disabled as gone does not count toward Options.MaxWebhooks, so a change
// that ends this state can fail with LimitReached. CheckUpdate does not check that limit.
func (e *Engine) UpdateWebhook(ctx context.Context, id string, p Patch, by Actor) (*surehook.Endpoint, error) {
	return e.editor.UpdateWebhook(ctx, id, p, by)
}

// CheckUpdate validates p as UpdateWebhook does, and stores nothing. It returns the
// endpoint as p would leave it.
func (e *Engine) CheckUpdate(ctx context.Context, id string, p Patch) (*surehook.Endpoint, error) {
	return e.editor.CheckUpdate(ctx, id, p)
}

// PatchTo returns the patch that gives an endpoint the settings that CreateWebhook would give
// w, defaults included. It leaves out the secret, the UID, an omitted profile and whether the endpoint is enabled.
// It fails if w differs from the endpoint in a setting that cannot change.
func (e *Engine) PatchTo(ep *surehook.Endpoint, w Webhook) (Patch, error) {
	return e.editor.PatchTo(ep, w)
}

// DeleteWebhook deletes an endpoint, and cancels its pending deliveries.
func (e *Engine) DeleteWebhook(ctx context.Context, id string, by Actor) error {
	return e.editor.DeleteWebhook(ctx, id, by)
}

// CheckURL validates a URL as CreateWebhook does, and returns its canonical form.
func (e *Engine) CheckURL(ctx context.Context, url string) (canonical string, err error) {
	ep := &surehook.Endpoint{URL: url}
	err = endpoint.CheckURL(ctx, e.client, ep)
	return ep.URL, err
}

// DefaultOverlap selects the overlap of the endpoint's profile in a rotation: 24 hours, or the
// profile's maximum if that is lower.
const DefaultOverlap time.Duration = math.MinInt64

// RotateSecret gives an endpoint a new secret. The old one also signs during the overlap,
// which is usually DefaultOverlap; 0 ends it at once.
func (e *Engine) RotateSecret(ctx context.Context, id string, overlap time.Duration, by Actor) (*surehook.Endpoint, string, error) {
	return e.rotator.RotateSecretTo(ctx, id, "", overlap, by)
}

// RotateSecretTo is RotateSecret with a secret supplied by the caller, under the
// same rules as Webhook.Secret. If secret is empty, a new one is generated.
func (e *Engine) RotateSecretTo(ctx context.Context, id, secret string, overlap time.Duration, by Actor) (*surehook.Endpoint, string, error) {
	return e.rotator.RotateSecretTo(ctx, id, secret, overlap, by)
}

// RotateSvixSecret is RotateSecretTo by Svix's rules, for that profile only: older keys
// keep their grace periods even if grace is 0, and the current secret may be given again.
func (e *Engine) RotateSvixSecret(ctx context.Context, id, secret string, grace time.Duration, by Actor) (ep *surehook.Endpoint, shown string, err error) {
	return e.rotator.RotateSvixSecret(ctx, id, secret, grace, by)
}

// SetSecret replaces an endpoint's secret with the given one, without an overlap.
func (e *Engine) SetSecret(ctx context.Context, id, secret string, by Actor) error {
	_, _, err := e.rotator.rotate(ctx, id, secret, 0, by)
	return err
}

// RevokePrevious ends a rotation's overlap at once. Without a previous secret, it changes nothing.
func (e *Engine) RevokePrevious(ctx context.Context, id string, by Actor) (*surehook.Endpoint, error) {
	return e.rotator.RevokePrevious(ctx, id, by)
}

// ReadSecret returns an endpoint's secret or public key, and writes an audit entry. The
// endpoint must have the svix profile, and must have had it when the secret was set.
func (e *Engine) ReadSecret(ctx context.Context, id string, by Actor) (string, error) {
	return e.rotator.ReadSecret(ctx, id, by)
}

// IsCurrentSecret reports whether an endpoint signs with a secret. It fails if the secret
// is not valid for the endpoint.
func (e *Engine) IsCurrentSecret(ep *surehook.Endpoint, secret string) (bool, error) {
	return e.rotator.IsCurrentSecret(ep, secret)
}

// TestEvent chooses the content of a test delivery.
type TestEvent struct {
	Type string // default: webhook.test
	Data []byte // one JSON value; default: the type's stored or generated example, or {"message":"hello"}

	Headers map[string]string // as in a published event; nil: the type's ExampleHeaders
}

// TestWebhook makes one attempt with a webhook.test event, and returns it. It works on a
// disabled endpoint, and is never retried. A success enables an endpoint whose URL has changed.
func (e *Engine) TestWebhook(ctx context.Context, id string, by Actor) (*surehook.Attempt, error) {
	return e.SendTest(ctx, id, TestEvent{}, by)
}

// SendTest is TestWebhook with a type and data chosen by the caller. The event is
// stored as webhook.test whichever type is sent, so no fan-out or replay includes it.
func (e *Engine) SendTest(ctx context.Context, id string, test TestEvent, by Actor) (*surehook.Attempt, error) {
	return e.tester.SendTest(ctx, id, test, by)
}

// Preview shows what an endpoint's filter and transform do with an event.
type Preview struct {
	Matched        bool   // the filter is true, or there is none
	MissingField   string // the absent or null field that made the filter false, if any
	FilterError    string // why the filter would make a dead letter
	Body           []byte // the request body, whether or not the filter matched
	TransformError string // why the transform would make a dead letter

	RequestTransformError string // why the request transform would make a dead letter

	// Request has the method, the masked URL and the masked headers, but no body. It is nil for a pull endpoint.
	Request *surehook.SentRequest
}

// Preview evaluates the expressions of ep, which need not be saved, for a stored or an
// example event. It stores and sends nothing, and ignores the endpoint's event types,
// subjects and identities.
func (e *Engine) Preview(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event) (Preview, error) {
	return e.tester.Preview(ctx, ep, ev)
}

// ExampleRequest returns the first attempt to deliver an event to a tenant's endpoint with
// the named profile, for documentation. The request has fixed IDs and times, and is signed
// with the fake secret that is also returned. data must be JSON. Only a custom profile is read from the store.
func (e *Engine) ExampleRequest(profileName, eventType string, data []byte) (sent *surehook.SentRequest, secret string, err error) {
	return e.tester.ExampleRequest(profileName, eventType, data)
}

// SentRequest returns the request of attempt a for its event ev. Later changes to the
// endpoint do not affect the result. It returns nil if the attempt built no request or
// was recorded by a release that did not keep requests. A custom profile's headers are in the
// store, so only Engine.SentRequest has them.
func SentRequest(a *surehook.Attempt, ev *surehook.Event) *surehook.SentRequest {
	return request.Rebuild(a, ev, expr.Plan{}, nil)
}

// SentRequest is like the function of that name, and also rebuilds a transformed body
// if the endpoint's current transform still produces it. It adds the values of a request
// transform that has not changed since the attempt. These are event data, like the body.
func (e *Engine) SentRequest(ctx context.Context, a *surehook.Attempt, ev *surehook.Event) *surehook.SentRequest {
	return e.tester.SentRequest(ctx, a, ev)
}

// SentURL returns the masked URL of an attempt, or "" if it was not recorded.
func SentURL(a *surehook.Attempt) string { return request.SentURL(a) }

// Manual reports whether Resend or a task caused an attempt.
func Manual(a *surehook.Attempt) bool { return request.Manual(a) }

// Transformed reports whether the body of attempt a came from a transform.
func Transformed(a *surehook.Attempt) bool { return request.Transformed(a) }

// RequestTransformed reports whether a request transform added to the request of attempt a.
func RequestTransformed(a *surehook.Attempt) bool { return request.Computed(a) }

// Endpoint returns an endpoint from this node's cache, or nil if it is unknown or deleted.
// The result must not be changed.
func (e *Engine) Endpoint(key int64) *surehook.Endpoint { return e.index.Endpoint(key) }

// Effective returns the limits that apply to an endpoint: its own, or else its profile's.
func Effective(ep *surehook.Endpoint) surehook.Limits { return dispatch.Effective(ep) }

// EffectiveLimits is like Effective, but also applies Options.DefaultConcurrency.
// For an adaptive endpoint, Concurrency is a nominal 8; LaneStats has the current limit.
func (e *Engine) EffectiveLimits(ep *surehook.Endpoint) surehook.Limits {
	l := Effective(ep)
	if ep.Limits.Concurrency == 0 && e.opt.DefaultConcurrency > 0 {
		l.Concurrency = e.opt.DefaultConcurrency
		l.InitialConcurrency = min(l.InitialConcurrency, l.Concurrency)
	}
	return l
}

// Adaptive reports whether the endpoint's concurrency limit follows the capacity of
// its receiver instead of a fixed cap.
func (e *Engine) Adaptive(ep *surehook.Endpoint) bool {
	return !ep.Pulled() && ep.Limits.Concurrency == 0 && e.opt.DefaultConcurrency == 0
}

// Envelope returns the envelope of an endpoint's bodies: its own, or the one that its profile
// uses in place of the standard one.
func Envelope(ep *surehook.Endpoint) surehook.Envelope { return request.Envelope(ep) }

// DestinationTypes returns the types that endpoints of a scope may use.
func (e *Engine) DestinationTypes(scope surehook.Scope) []surehook.DestinationType {
	return e.destinations.Types(scope)
}

// ExternalID returns the external ID that the IAM roles of a tenant or a partner must
// require. With neither, it returns the platform's. It differs only while the master key is lost.
func (e *Engine) ExternalID(ctx context.Context, tenant, partner string) (string, error) {
	return e.destinations.ExternalID(ctx, tenant, partner)
}

// AWSPrincipal returns the ARN that the trust policy of a destination's role must name.
// It is empty if the server has no usable AWS identity, and so cannot assume roles.
func (e *Engine) AWSPrincipal(ctx context.Context) string { return e.aws.Principal(ctx) }

// SetTLS replaces Options.RootCAs and Options.ClientCertificates for new
// connections. Established connections stay in use until they expire.
func (e *Engine) SetTLS(roots *x509.CertPool, certificates []tls.Certificate) {
	e.client.SetTLS(roots, certificates)
}

// Notice tells the operator that an endpoint was disabled; see Options.Notify.
type Notice struct {
	WebhookID string    `json:"webhook_id"`
	TenantID  string    `json:"tenant_id,omitempty"`
	Reason    string    `json:"reason"`
	Failures  int       `json:"consecutive_failures"`
	At        time.Time `json:"at"`
}
