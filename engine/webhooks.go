package engine

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/internal/core/accept"
	"github.com/surehook/surehook/internal/core/destination"
	"github.com/surehook/surehook/internal/core/endpointsettings"
	"github.com/surehook/surehook/internal/core/endpointstate"
	"github.com/surehook/surehook/internal/core/seal"
	"github.com/surehook/surehook/profile"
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
	return e.register(ctx, e.endpoint(e.ids.newID("whk"), w), w, by)
}

// register checks and stores the endpoint that was built from w.
func (e *Engine) register(ctx context.Context, ep *surehook.Endpoint, w Webhook, by Actor) (*surehook.Endpoint, string, error) {
	if err := e.prepare(ctx, ep, w); err != nil {
		return nil, "", err
	}
	return e.create(ctx, ep, w.Secret, by)
}

// prepare checks the endpoint that was built from w, and seals its credentials.
func (e *Engine) prepare(ctx context.Context, ep *surehook.Endpoint, w Webhook) error {
	if err := cmp.Or(e.checkEndpoint(ep, nil), checkHeaders(w.Headers), checkFilters(&w.Subjects, &w.Identities)); err != nil {
		return err
	}
	if err := e.checkChangedExpressions(ctx, ep, nil); err != nil {
		return err
	}
	if ep.Pulled() {
		if err := e.checkPulled(ctx, ep, w); err != nil {
			return err
		}
	} else if err := e.checkURL(ctx, ep); err != nil {
		return cmp.Or(destination.CheckScheme(w.Credentials.Destination, w.URL), err)
	}
	var err error
	w.Credentials.Destination, err = e.resolveDestination(ctx, ep, w.Credentials.Destination)
	if err != nil {
		return err
	}
	if err := e.setCredentials(ep, w.Credentials); err != nil {
		return err
	}
	if err := e.checkTokenAddress(ctx, w.Credentials.OAuth2); err != nil {
		return err
	}
	return e.checkAWSAccess(ctx, ep, ep.Credentials.Destination)
}

// create stores an endpoint that was checked.
func (e *Engine) create(ctx context.Context, ep *surehook.Endpoint, given string, by Actor) (*surehook.Endpoint, string, error) {
	var shown string
	var err error
	if !ep.Pulled() {
		var raw []byte
		if raw, shown, err = e.secret(ep, given); err != nil {
			return nil, "", err
		}
		ep.Secrets.Readable = isSvix(ep)
		if ep.Secrets.Current, err = e.keys.Seal(seal.SecretTable, seal.CurrentColumn, ep.ID, raw); err != nil {
			return nil, "", err
		}
	}
	err = e.config.Change(func() error {
		return e.store.CreateEndpoint(ctx, ep, e.endpointLimit(ep), e.audit(by, "webhook.create", ep.ID, ep.Tenant, ""))
	})
	if err != nil {
		return nil, "", err
	}
	return ep, shown, nil
}

// endpoint is what an endpoint is when nobody has changed it yet.
func (e *Engine) endpoint(id string, w Webhook) *surehook.Endpoint {
	now := e.now()
	ep := &surehook.Endpoint{ID: id, Version: 1, Tenant: w.Tenant, Partner: w.Partner, Limits: w.Limits, Enabled: !w.Disabled, Managed: w.Managed,
		CreatedAt: now, UpdatedAt: now}
	endpointsettings.Copy(ep, &w)
	ep.Profile = e.profileOf(w)
	ep.Method = storedMethod(w.Method)
	if w.Disabled {
		ep.DisabledReason = surehook.ReasonManual
	}
	if w.Pull {
		ep.Inbox, ep.Urgency = surehook.OwnInbox, w.Urgency
	}
	if ep.EventTypes == nil {
		ep.EventTypes = []string{"*"}
	}
	if ep.Envelope == "" {
		ep.Envelope = surehook.EnvelopeStandard
		if ep.Profile == profile.PurpleWolf.Name {
			ep.Envelope = profile.PurpleWolf.Envelope
		}
	}
	if ep.Signature == "" {
		ep.Signature = "v1"
	}
	return ep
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
	update, err := e.updater(ctx, id, p)
	if err != nil {
		return nil, err
	}
	return e.change(ctx, id, update, e.audit(by, "webhook.update", id, "", ""))
}

// updater makes the checks that need the network, and returns a function that applies p.
func (e *Engine) updater(ctx context.Context, id string, p Patch) (func(*surehook.Endpoint) error, error) {
	if err := checkFilters(p.Subjects, p.Identities); err != nil {
		return nil, err
	}
	if err := e.checkPatchedExpressions(ctx, id, &p); err != nil {
		return nil, err
	}
	if p.Headers != nil {
		if err := checkHeaders(*p.Headers); err != nil {
			return nil, err
		}
	}
	if err := e.checkTokenAddress(ctx, p.OAuth2); err != nil {
		return nil, err
	}
	if p.URL != nil {
		ep, err := e.store.Endpoint(ctx, id)
		if err != nil {
			return nil, err
		}
		if ep.Pulled() {
			return nil, surehook.Invalid("url", "cannot be set on a pull endpoint; create a new endpoint to deliver to a URL")
		}
		ep.URL = *p.URL
		if err := e.checkURL(ctx, ep); err != nil {
			return nil, err
		}
		p.URL = &ep.URL // in its canonical form
	}
	var err error
	p.Destination, err = e.patchedDestination(ctx, id, &p)
	if err != nil {
		return nil, err
	}
	return func(ep *surehook.Endpoint) error {
		if ep.Sentinel != nil {
			return errOfSentinel
		}
		if p.Profile != nil && (*p.Profile == profile.PurpleWolf.Name) != (ep.Profile == profile.PurpleWolf.Name) {
			return surehook.Invalid("profile", "uses a different kind of signing secret than this endpoint; create a new endpoint")
		}
		if err := p.guardCredentials(ep); err != nil {
			return err
		}
		was := *ep
		p.apply(ep)
		if err := p.mergeHeaders(ep); err != nil {
			return err
		}
		if err := e.moveReceiver(ep, &p); err != nil {
			return err
		}
		if err := p.enable(&was, ep); err != nil {
			return err
		}
		ep.UpdatedAt = e.now()
		if err := cmp.Or(checkUnsent(ep), e.setCredentials(ep, p.credentials(ep.Credentials))); err != nil {
			return err
		}
		return e.checkEndpoint(ep, &was)
	}, nil
}

// apply changes the settings that simply replace the stored value. The URL, the state and
// the credentials have their own rules.
func (p *Patch) apply(ep *surehook.Endpoint) {
	endpointsettings.Copy(ep, p, "url", "enabled")
	ep.Method = storedMethod(ep.Method)
	ep.Limits = p.limits(ep.Limits)
	set(&ep.Limits.Rate, p.Rate)
}

func set[T any](to *T, from *T) {
	if from != nil {
		*to = *from
	}
}

func (p *Patch) enable(was, ep *surehook.Endpoint) error {
	switch {
	case p.Enabled == nil:
	case !*p.Enabled:
		if ep.Enabled || p.URL == nil && endpointstate.Of(ep).Queues { // also ends the hold of an earlier URL change
			ep.Enabled, ep.DisabledReason = false, surehook.ReasonManual
		}
	case ep.DisabledReason == surehook.ReasonSession:
		return surehook.Invalid("enabled", "the endpoint's session has ended; create a new endpoint")
	case endpointstate.Of(ep).NeedsTest:
		return surehook.Invalid("enabled", "the URL has changed; a successful test (POST …/test) enables the endpoint")
	case p.KeepHold && endpointstate.Of(ep).Has(endpointstate.Untested) && staysHeld(was, ep):
	case p.KeepHold && !was.Enabled && sendsToBus(ep): // disabling has erased whether the bus was tested
		ep.Enabled = false
		ep.DisabledReason = surehook.ReasonURLChanged
	default:
		ep.Enabled, ep.DisabledReason, ep.Health.ConsecutiveFailures, ep.Health.FirstFailureAt = true, "", 0, time.Time{}
	}
	return nil
}

func (e *Engine) change(ctx context.Context, id string, f func(*surehook.Endpoint) error, a *surehook.AuditEntry) (*surehook.Endpoint, error) {
	var was surehook.Endpoint
	update := func(ep *surehook.Endpoint) error {
		a.Tenant = ep.Tenant
		was = *ep
		err := f(ep)
		if ep.Filter != was.Filter {
			ep.FilterChangedAt = e.now()
		}
		if a.Action == "webhook.update" {
			a.Details = changes(&was, ep)
		}
		return err
	}
	var ep *surehook.Endpoint
	err := e.config.Write(func() (err error) {
		ep, err = e.store.UpdateEndpoint(ctx, id, update, a)
		return err
	})
	if err != nil {
		return nil, err
	}
	e.trimmer.BuryMissedArrivals(context.WithoutCancel(ctx), &was, ep.UpdatedAt)
	e.config.Refresh()
	if ep.Enabled && !was.Enabled {
		e.sealAfterEnabling(ctx, ep)
	}
	return ep, nil
}

// DeleteWebhook removes an endpoint; what waits for it is dropped.
func (e *Engine) DeleteWebhook(ctx context.Context, id string, by Actor) error {
	ep, err := e.store.Endpoint(ctx, id)
	if err == nil && ep.Sentinel != nil {
		err = errOfSentinel
	}
	if err != nil {
		return err
	}
	return e.config.Change(func() error {
		return e.store.DeleteEndpoint(ctx, id, e.audit(by, "webhook.delete", id, ep.Tenant, ""))
	})
}

func typePattern(p string) bool { return p == "*" || accept.ValidTypePattern(p) }

// checkEndpoint refuses settings out of bounds, all but the URL. was is nil for a new endpoint.
func (e *Engine) checkEndpoint(ep, was *surehook.Endpoint) error {
	switch {
	case len(ep.EventTypes) == 0:
		return surehook.Invalid("event_types", `must not be empty; omit it or use ["*"] for all event types`)
	case len(ep.EventTypes) > typeLimit(ep) || len(ep.Subjects) > 200 || len(ep.Identities) > 1000:
		return surehook.Invalid("event_types", "a filter has too many entries; the limits are 200 types (2,000 with the svix profile), 200 subjects and 1,000 identities")
	case utf8.RuneCountInString(ep.Description) > 1000:
		return surehook.Invalid("description", "must be at most 1,000 characters")
	case !accept.Printable(ep.Tenant):
		return surehook.Invalid("tenant_id", "must be at most 200 printable ASCII characters without spaces")
	case !accept.Printable(ep.Partner):
		return surehook.Invalid("partner_id", "must be at most 200 printable ASCII characters without spaces")
	case ep.Tenant != "" && ep.Partner != "":
		return surehook.Invalid("partner_id", "an endpoint belongs to a tenant or to a partner, not to both")
	case !slices.Contains([]string{profile.Standard.Name, profile.Pylota.Name, profile.Sentinel.Name, profile.PurpleWolf.Name, profile.Svix.Name}, ep.Profile):
		return surehook.Invalid("profile", `must be "standard", "pylota", "sentinel", "svix" or "purple-wolf"`)
	case ep.Profile == profile.PurpleWolf.Name && !ep.Envelope.PurpleWolf():
		return surehook.Invalid("envelope", "must be purple-wolf.audit/v1 (the default) to v99 with the purple-wolf profile")
	case ep.Profile == profile.PurpleWolf.Name && ep.Signature != "v1":
		return surehook.Invalid("signature", "must be omitted: the purple-wolf profile has its own signature scheme")
	case ep.Profile != profile.PurpleWolf.Name && !slices.Contains([]surehook.Envelope{surehook.EnvelopeStandard, surehook.EnvelopePayload, surehook.EnvelopeThin, surehook.EnvelopeCloudEvents,
		surehook.EnvelopePylota, surehook.EnvelopeSvixOperational}, ep.Envelope):
		return surehook.Invalid("envelope", "must be standard, payload, thin, cloudevents or pylota; purple-wolf envelopes require that profile")
	case ep.Signature != "v1" && ep.Signature != "v1a":
		return surehook.Invalid("signature", "must be v1 or v1a")
	}
	if i := slices.IndexFunc(ep.EventTypes, func(p string) bool { return !typePattern(p) && !svixType(ep, p) }); i >= 0 {
		return surehook.Invalid(fmt.Sprintf("event_types[%d]", i), `must be "*", a type, or a type with a trailing ".*", "/*" or ":*"`)
	}
	for name, list := range map[string][]string{"subjects": ep.Subjects, "identity_ids": ep.Identities} {
		if i := slices.IndexFunc(list, func(s string) bool { return s == "" || len(s) > 256 }); i >= 0 {
			return surehook.Invalid(fmt.Sprintf("%s[%d]", name, i), "must be 1 to 256 bytes")
		}
	}
	return cmp.Or(checkLimits(ep.Limits), checkSuccessStatuses(ep), checkSubscriptions(ep), checkSvixSettings(ep), checkMetadata(ep.Metadata), checkTransformable(ep),
		checkDeliveryOptions(ep, was))
}
