package endpoints

import (
	"reflect"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/pull"
)

// Limits overrides the limits of an endpoint's profile.
type Limits struct {
	WaitsMS       []int64 `json:"waits_ms,omitempty" maxItems:"100" doc:"The retry delays in milliseconds, each from 1 to 86400000."`
	Attempts      int     `json:"attempts,omitempty" minimum:"0" maximum:"100" doc:"The maximum number of attempts per delivery, including the first."`
	TimeoutMS     int64   `json:"timeout_ms,omitempty" minimum:"0" maximum:"60000" doc:"The timeout of one attempt in milliseconds, at least 100."`
	RatePerSecond float64 `json:"rate_per_second,omitempty" minimum:"0" doc:"The maximum number of requests per second, up to 100,000."`
	Concurrency   int     `json:"concurrency,omitempty" minimum:"0" maximum:"256" doc:"The maximum number of concurrent requests across all nodes. With 0, the server's default applies, which is normally adaptive."`

	InitialConcurrency int `json:"initial_concurrency,omitempty" minimum:"0" maximum:"1024" doc:"The number of concurrent requests with which a burst starts, across all nodes. It must not exceed concurrency. With 0, a burst starts with the cap if there is one, and otherwise with 32, or with 1 if the profile has a fixed retry schedule."`
}

func (l *Limits) domain() surehook.Limits {
	if l == nil {
		return surehook.Limits{}
	}
	out := surehook.Limits{Attempts: l.Attempts, Timeout: time.Duration(l.TimeoutMS) * time.Millisecond, Rate: l.RatePerSecond, Concurrency: l.Concurrency}
	out.InitialConcurrency = l.InitialConcurrency
	for _, ms := range l.WaitsMS {
		out.Waits = append(out.Waits, time.Duration(min(ms, 1<<40))*time.Millisecond)
	}
	return out
}

// overrides reports whether any limit is set.
func (l *Limits) overrides() bool { return !reflect.ValueOf(l.domain()).IsZero() }

func viewLimits(l surehook.Limits) Limits {
	out := Limits{Attempts: l.Attempts, TimeoutMS: l.Timeout.Milliseconds(), RatePerSecond: l.Rate, Concurrency: l.Concurrency}
	out.InitialConcurrency = l.InitialConcurrency
	for _, w := range l.Waits {
		out.WaitsMS = append(out.WaitsMS, w.Milliseconds())
	}
	return out
}

// WebhookInput is an endpoint to create.
type WebhookInput struct {
	Target      string                      `json:"target,omitempty" enum:"webhook,pull" doc:"How events are delivered: webhook (default) sends them to url, and pull keeps them in an inbox."`
	URL         string                      `json:"url,omitempty" maxLength:"2048" doc:"The receiver's HTTPS URL, of up to 2,048 bytes, with a public host name. Required unless target is pull." example:"https://hooks.example.com/in"`
	SessionID   string                      `json:"session_id,omitempty" maxLength:"200" doc:"For a pull endpoint, the open session whose inbox receives the events."`
	Urgency     string                      `json:"urgency,omitempty" maxLength:"100" doc:"For a pull endpoint, a hint that is returned with each event."`
	Description string                      `json:"description,omitempty" maxLength:"1000" doc:"A description for people to read."`
	EventTypes  apitypes.Optional[[]string] `json:"event_types,omitempty" required:"false" doc:"The event types to receive: exact names, prefixes such as order.* or a single asterisk. Omit it to receive all types. An empty list is rejected."`
	Subjects    []string                    `json:"subjects,omitempty" nullable:"true" doc:"Receive only events with one of these subjects. A trailing * matches a prefix. An empty list is rejected."`
	IdentityIDs []string                    `json:"identity_ids,omitempty" nullable:"true" doc:"Receive only events with one of these identities. An empty list is rejected."`
	TenantID    string                      `json:"tenant_id,omitempty" doc:"The tenant whose events the endpoint receives. One of tenant_id, partner_id and platform is required, unless the API key is a tenant's or session_id is given."`
	PartnerID   string                      `json:"partner_id,omitempty" doc:"The partner whose tenants' events the endpoint receives."`
	Platform    bool                        `json:"platform,omitempty" doc:"Whether the endpoint receives every tenant's events, and those without a tenant. It needs a platform key."`
	Profile     string                      `json:"profile,omitempty" doc:"The retry policy and wire format: standard, pylota, sentinel, purple-wolf, svix or, for a platform key, a custom profile. The default is the server's, which is standard unless it is configured."`
	Envelope    string                      `json:"envelope,omitempty" enum:"standard,payload,thin,cloudevents,pylota,purple-wolf.audit/v1,purple-wolf.audit/v2" doc:"The format of the request body."`
	Signature   string                      `json:"signature,omitempty" enum:"v1,v1a" doc:"The signature scheme: v1 (HMAC-SHA256) or v1a (Ed25519). The standardwebhooks and svix packages for Python and JavaScript cannot verify v1a."`
	Headers     map[string]string           `json:"headers,omitempty" doc:"Up to 20 headers with values of up to 8 KiB, stored encrypted. They may replace Accept, Content-Type and User-Agent, but not signature, delivery or connection headers."`
	Limits      *Limits                     `json:"limits,omitempty" doc:"Overrides for the profile's retry schedule, timeout, rate and concurrency."`
	Ordering    string                      `json:"ordering,omitempty" enum:"none,sequence" doc:"With sequence, each owner's events are sent in order, and an event blocks later ones until it succeeds or fails permanently. With none (default), order is not guaranteed."`
	Secret      string                      `json:"secret,omitempty" maxLength:"16384" doc:"An existing signing secret (whsec_…, or up to 16,384 bytes of any text for purple-wolf and custom profiles). Generated if omitted."`
	Enabled     *bool                       `json:"enabled,omitempty" doc:"Whether the endpoint receives new events."`

	DeliverySettings
	OAuth2             *OAuth2Input             `json:"oauth2,omitempty" doc:"Sends a bearer token from the OAuth 2.0 client credentials grant."`
	BasicAuth          *BasicAuthInput          `json:"basic_auth,omitempty" doc:"Sends a user name and password."`
	TLS                *TLSInput                `json:"tls,omitempty" doc:"A client certificate, trusted CAs, or both."`
	SecondarySignature *SecondarySignatureInput `json:"secondary_signature,omitempty" doc:"Sends an HMAC in addition to the standard signature."`
	Destination        *DestinationInput        `json:"destination,omitempty" doc:"Delivers to an SQS queue, an S3 bucket or an EventBridge bus instead of a webhook receiver."`
	UID                string                   `json:"uid,omitempty" maxLength:"256" doc:"Your own name for the endpoint, unique within its tenant, its partner or the platform. It may contain letters, digits, hyphens, underscores and periods."`
}

// WebhookPatch changes an endpoint. An absent field keeps its value.
type WebhookPatch struct {
	URL         *string                              `json:"url,omitempty" maxLength:"2048" doc:"A new URL disables the endpoint and holds pending and new events until a test passes or enabled is set to true. The pylota profile requires the test and skips new events meanwhile. With the svix profile or a custom one, the URL applies at once. With other profiles than pylota, an endpoint that was disabled by hand stays disabled. A new scheme, host or port needs the headers and credentials again, or their removal."`
	Description apitypes.Optional[string]            `json:"description,omitempty" required:"false" doc:"A description for people to read, of up to 1,000 characters."`
	EventTypes  apitypes.Optional[[]string]          `json:"event_types,omitempty" required:"false" doc:"The event types to receive. A single asterisk selects all types."`
	Subjects    apitypes.Optional[[]string]          `json:"subjects,omitempty" required:"false" doc:"Replaces this filter. To remove it, name it in clear."`
	IdentityIDs apitypes.Optional[[]string]          `json:"identity_ids,omitempty" required:"false" doc:"Replaces this filter. To remove it, name it in clear."`
	Profile     *string                              `json:"profile,omitempty" doc:"The retry policy and wire format. Only a platform key can choose or leave a custom profile."`
	Envelope    *string                              `json:"envelope,omitempty" enum:"standard,payload,thin,cloudevents,pylota,purple-wolf.audit/v1,purple-wolf.audit/v2" doc:"The format of the request body."`
	Headers     apitypes.Optional[map[string]string] `json:"headers,omitempty" required:"false" doc:"Replaces all custom headers. Null removes them."`
	Limits      apitypes.Optional[Limits]            `json:"limits,omitempty" required:"false" doc:"Changes the given limits, and keeps the others. 0 or an empty list restores a limit's default, and null restores all of them."`
	Ordering    *string                              `json:"ordering,omitempty" enum:"none,sequence" doc:"The delivery order. Changing it to sequence affects only events accepted afterward."`
	Enabled     *bool                                `json:"enabled,omitempty" doc:"Enables or disables the endpoint. Enabling it resets the failure count."`
	Paused      *bool                                `json:"paused,omitempty" doc:"Pauses or resumes the endpoint. While it is paused, deliveries stay pending and only tests are sent."`
	Concurrency *int                                 `json:"concurrency,omitempty" minimum:"0" maximum:"256" doc:"Sets limits.concurrency and keeps the other limits, but lowers a higher limits.initial_concurrency to it. 0 removes the cap."`

	DeliveryPatch
	OAuth2             apitypes.Optional[OAuth2Input]             `json:"oauth2,omitempty" required:"false" doc:"Sends a bearer token from the OAuth 2.0 client credentials grant. Omitted members are kept. Null removes it."`
	BasicAuth          apitypes.Optional[BasicAuthInput]          `json:"basic_auth,omitempty" required:"false" doc:"Sends a user name and password. Null removes them."`
	TLS                apitypes.Optional[TLSInput]                `json:"tls,omitempty" required:"false" doc:"A client certificate, trusted CAs, or both. Omitted members are kept. Null removes it."`
	SecondarySignature apitypes.Optional[SecondarySignatureInput] `json:"secondary_signature,omitempty" required:"false" doc:"Sends an HMAC in addition to the standard signature. Omitted members are kept, unless the format changes. Null removes it."`
	Destination        apitypes.Optional[DestinationInput]        `json:"destination,omitempty" required:"false" doc:"Delivers to an SQS queue, an S3 bucket or an EventBridge bus. Omitted members are kept, unless the type changes. Null removes it. A new type or event bus counts as a new URL."`
	UID                apitypes.Optional[string]                  `json:"uid,omitempty" required:"false" maxLength:"256" doc:"Your own name for the endpoint, unique within its scope. Null removes it."`

	Clear []string `json:"clear,omitempty" maxItems:"100" doc:"The settings to remove, such as subjects or filter. If the request also gives one of them, it keeps none of its stored members."`
}

func (b *WebhookPatch) domain() engine.Patch {
	p := engine.Patch{EventTypes: b.EventTypes.Patch([]string{"*"}), Identities: b.IdentityIDs.Patch(nil), Batch: patchBatch(b.Batch),
		Destination: b.Destination.Patch(DestinationInput{}).domain()}
	endpointsettings.Copy(&p, b, "event_types")
	switch {
	case b.Limits.Null:
		p.Limits = &surehook.Limits{}
	case b.Limits.Set:
		p.MergeLimits = b.mergeLimits
	}
	if b.Ordering != nil {
		p.Ordered = new(*b.Ordering == inSequence)
	}
	return p
}

// WebhookView is an endpoint in a response. It never has the signing secret.
type WebhookView struct {
	ID                  string              `json:"id" doc:"The object's ID."`
	Scope               string              `json:"scope" doc:"Who owns the endpoint: tenant, partner or platform."`
	TenantID            apitypes.NullString `json:"tenant_id" doc:"The tenant's ID."`
	PartnerID           apitypes.NullString `json:"partner_id" doc:"The partner's ID."`
	Target              string              `json:"target" enum:"webhook,pull" doc:"How events are delivered: webhook sends them to url, and pull keeps them in an inbox."`
	URL                 string              `json:"url" doc:"The receiver's URL. Empty for a pull endpoint. The query and token-like path segments are hidden from keys without webhooks:manage."`
	Description         string              `json:"description" doc:"A description for people to read."`
	EventTypes          []string            `json:"event_types" doc:"The event types that the endpoint receives."`
	Subjects            []string            `json:"subjects,omitempty" doc:"The subject filter."`
	IdentityIDs         []string            `json:"identity_ids,omitempty" doc:"The identity filter."`
	Profile             string              `json:"profile" doc:"The retry policy and wire format."`
	Envelope            string              `json:"envelope" doc:"The format of the request body. The pylota profile replaces standard with its own format."`
	Signature           string              `json:"signature" doc:"The signature scheme: v1 (HMAC-SHA256) or v1a (Ed25519)."`
	Headers             map[string]string   `json:"headers,omitempty" doc:"The custom headers. Values are hidden from keys without webhooks:manage."`
	Limits              Limits              `json:"limits" doc:"The limits set on this endpoint."`
	Effective           Limits              `json:"effective_limits" doc:"The limits in effect, including the profile's defaults."`
	Adaptive            bool                `json:"adaptive_concurrency" doc:"Whether concurrency adapts to the receiver's capacity. If so, effective_limits.concurrency is a nominal 8, and the endpoint's lane has the current limit."`
	Ordering            string              `json:"ordering" enum:"none,sequence" doc:"The delivery order: none or sequence."`
	Enabled             bool                `json:"enabled" doc:"Whether the endpoint receives new events."`
	Paused              bool                `json:"paused" doc:"Whether the endpoint is paused. Its deliveries stay pending."`
	DisabledReason      apitypes.NullString `json:"disabled_reason" doc:"Why the endpoint was disabled, or null."`
	ConsecutiveFailures int                 `json:"consecutive_failures" doc:"The number of failures since the last success."`
	ExpressionFailures  int                 `json:"expression_failures,omitempty" doc:"The number of deliveries that the filter or the transform has failed since the last success. They count toward the states degraded and failing, but never disable it."`
	ExpiredDeliveries   int64               `json:"expired_deliveries,omitempty" doc:"The number of deliveries that were still pending when their event passed its retention period or replay window."`
	LastExpiredAt       apitypes.Timestamp  `json:"last_expired_at,omitzero" required:"false" doc:"When a delivery last expired. It is absent if none has."`
	FirstFailureAt      apitypes.Timestamp  `json:"first_failure_at" doc:"When the current run of failures began. With the pylota profile, a passing test clears it."`
	LastFailureAt       apitypes.Timestamp  `json:"last_failure_at" doc:"When the latest failure occurred."`
	LastSuccessAt       apitypes.Timestamp  `json:"last_success_at" doc:"The time of a successful attempt. For a healthy endpoint, this is when it last recovered; list its attempts to find the latest success."`
	PreviousSecretUntil apitypes.Timestamp  `json:"previous_secret_until" doc:"When the previous signing secret stops signing requests. Null if none signs."`
	CreatedAt           apitypes.Timestamp  `json:"created_at" doc:"When the object was created."`
	UpdatedAt           apitypes.Timestamp  `json:"updated_at" doc:"When the object was last changed."`
	SessionID           apitypes.NullString `json:"session_id" doc:"For a pull endpoint, the session that receives its events. Null if it has its own inbox."`
	Urgency             string              `json:"urgency,omitempty" doc:"For a pull endpoint, a hint that is returned with each event."`
	LastError           apitypes.NullString `json:"last_error,omitempty" doc:"The error code of a degraded or failing endpoint's latest attempt. Present only in lists."`
	LastStatus          int                 `json:"last_http_status,omitempty" doc:"The response status that goes with last_error. Absent if there was no response."`
	Inbox               *pull.InboxView     `json:"inbox,omitempty" doc:"The size of a pull endpoint's own inbox. Present only in lists."`
	Unsubscribed        *Unsubscribed       `json:"unsubscribed,omitempty" doc:"Present if this request changed the subscription or filter, and pending deliveries no longer match. To cancel them, send webhook_id and unsubscribed to POST /v1/deliveries/cancel."`
	Skipped             *SkippedView        `json:"skipped,omitempty" doc:"Present if this request enabled the endpoint and its outage left events undelivered."`
	Warnings            []string            `json:"warnings,omitempty" doc:"Probable mistakes, such as an event type in this request that is deprecated or not in the catalog, or recent events without an owner at an ordered endpoint. Absent in lists."`

	ProfileDefinition *surehook.ProfileDefinition `json:"profile_definition,omitempty" doc:"The content of a custom profile. Absent in lists, and if the profile is missing, which holds the endpoint's deliveries."`
	MaxOverlapHours   float64                     `json:"max_overlap_hours" required:"false" doc:"The longest overlap that a rotation of the signing secret can have. It is 0 if the profile signs with one secret."`

	HTTPMethod string `json:"http_method,omitempty" doc:"Replaces method if that is not POST, PUT or PATCH: currently DELETE."`

	DeliverySettings
	UID     string `json:"uid,omitempty" doc:"Your own name for the endpoint."`
	Managed bool   `json:"managed,omitempty" doc:"Whether surehook apply created the endpoint, and may prune it."`
	Held    bool   `json:"held,omitempty" doc:"Whether the endpoint's tenant or partner is suspended, so that its deliveries wait."`
	CredentialsView
}

// WebhookCreated is a new endpoint with its secret.
type WebhookCreated struct {
	WebhookView
	Secret string `json:"secret,omitempty" doc:"The signing secret, or the public key for v1a signatures. It will not be shown again."`
}

// TargetPull is the target of a pull endpoint.
const TargetPull = "pull"

func target(e *surehook.Endpoint) string {
	if e.Pulled() {
		return TargetPull
	}
	return "webhook"
}

// checkTarget refuses fields that do not fit an endpoint's target.
func checkTarget(b *WebhookInput) error {
	pull := b.Target == TargetPull
	switch {
	case !pull && b.URL == "":
		return surehook.Invalid("url", "is required")
	case !pull && b.SessionID != "":
		return surehook.Invalid("session_id", "requires target to be pull")
	case !pull && b.Urgency != "":
		return surehook.Invalid("urgency", "requires target to be pull")
	}
	return nil
}

// inSequence is the ordering of an endpoint that receives each owner's events in order.
const inSequence = "sequence"

func ordering(ordered bool) string {
	if ordered {
		return inSequence
	}
	return "none"
}

// InputOf returns the input that would create an endpoint, without its uid, its event types and its
// credentials. It leaves out the defaults that no server setting changes.
func InputOf(c *access.Principal, ep *surehook.Endpoint) WebhookInput {
	w := WebhookInput{
		TenantID:    ep.Tenant,
		PartnerID:   ep.Partner,
		Platform:    ep.Scope() == surehook.ScopePlatform,
		Target:      unlessDefault(target(ep), "webhook"),
		Urgency:     ep.Urgency,
		IdentityIDs: ep.Identities,
		Envelope:    unlessDefault(string(ep.Envelope), string(surehook.EnvelopeStandard)),
		Signature:   unlessDefault(ep.Signature, "v1"),
		Ordering:    unlessDefault(ordering(ep.Ordered), ordering(false)),
	}
	endpointsettings.Copy(&w, c.Readable(ep), "uid", "envelope", "signature", "enabled")
	w.Batch = viewBatch(ep.Batch)
	w.URL, w.Headers = credential.Display(ep.URL, ep.Headers, false)
	limits := viewLimits(ep.Limits)
	if !reflect.ValueOf(limits).IsZero() {
		w.Limits = &limits
	}
	if ep.DisabledReason == surehook.ReasonManual {
		w.Enabled = new(false)
	}
	return w
}

func unlessDefault(value, defaultValue string) string {
	if value == defaultValue {
		return ""
	}
	return value
}
