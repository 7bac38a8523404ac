package surehook

import (
	"strconv"
	"strings"
	"time"
)

// Event types that the engine itself emits.
const (
	TypeDisabled = "webhook.disabled" // an endpoint was disabled by its health or by a 410
	TypeTest     = "webhook.test"     // one synchronous attempt; never fanned out, retried or replayed
)

// TypeAudit is the type of the relay's events. Their data is the purple-wolf
// envelope from its labels on: {"labels":…,"source":…,"event":…}.
const TypeAudit = "purple-wolf.audit"

// Event is an immutable fact. Its ID is the webhook-id of every attempt and
// replay, to every endpoint.
type Event struct {
	Key        int64  // internal, ascending in order of acceptance
	ID         string // evt_… or the caller's own; unique within the tenant
	Alias      string // the webhook-id in its place where others' events are seen too; see WebhookID
	Type       string // dotted name
	Tenant     string // empty: a platform event
	Partner    string // that sees it: the tenant's when it was accepted, or that of the endpoint it is about
	Identity   string
	Owner      string // names the ordered sequence that the event belongs to
	Sequence   int64  // position in the owner's sequence; 0: none
	Subjects   []string
	OccurredAt time.Time
	CreatedAt  time.Time // when it was accepted
	APIVersion string    // of the pylota envelope; fixed when the event was accepted
	Data       []byte    // the caller's JSON value, byte for byte but for texts that were cut; nil once erased
	Trace      string    // the publisher's traceparent, if any
	About      string    // the endpoint that a platform event is about
	Erased     bool

	// Given is ContentHash of the event as the caller gave it, where texts in Data
	// were cut since; zero: of the event as it is.
	Given [16]byte

	// TextLimit is set by the engine if the data's extracted_text is longer than its tenant
	// allows. Endpoints with the pylota profile get at most this many bytes of it.
	TextLimit int

	Message *Message // nil unless it was published through the Svix API

	// DeliverAt delays the first attempt, by at most MaxScheduleAhead. A zero or past time
	// means now. An event with a future time gets no Sequence, and is not ordered.
	DeliverAt  time.Time
	CanceledAt time.Time // set by the store; a canceled event is never delivered

	// Headers are sent with each request for this event, unless the endpoint or its profile sets
	// the same name. There may be 32, of 8 KiB together, and none may be a credential, a signature
	// or reserved. They are erased with Data, and are not part of ContentHash.
	Headers map[string]string

	// TraceState is the tracestate header that came with Trace. It is kept only by an engine with
	// Options.CarryTrace, not in the caller's own transaction, and is erased with Data. An invalid
	// value is dropped, and a long one loses entries until it has at most 512 bytes.
	TraceState string

	// WebhookIDs, unless nil, limits the event to 1 to 20 endpoints of its tenant, or of the
	// platform if it has none. Their states and filters still apply. Publish it with IDs or
	// uids; a stored event has the sorted IDs.
	WebhookIDs []string

	// Platform confirms that the event has no tenant. Without it, such an event is refused if it
	// would reach nobody while a tenant's endpoint subscribes to its type. It is not stored.
	Platform bool

	// Failure is set by the engine on a new event that must not be sent. Its deliveries are stored
	// as failed with this code, and can be replayed. It is not read back.
	Failure Code

	// Damaged is set by the stores to the name of a column that cannot be decoded. The event
	// is then incomplete, and is never sent.
	Damaged string
}

// WebhookID is the webhook-id of an event at an endpoint. Ids are a tenant's own,
// so that no tenant can take another one's. An endpoint that sees several
// tenants' events gets one whose id another tenant's had before under its Alias:
// a receiver that knows the id would take it for a repeat.
func (e *Event) WebhookID(at Scope) string {
	if e.Alias != "" && at != ScopeTenant {
		return e.Alias
	}
	return e.ID
}

// Scope says whose events an endpoint can see.
type Scope string

// The scopes of an endpoint.
const (
	ScopePlatform Scope = "platform" // every tenant's events
	ScopePartner  Scope = "partner"  // the events of the partner's own tenants
	ScopeTenant   Scope = "tenant"   // one tenant's events
)

// Envelope says what the body of a request looks like.
type Envelope string

// The envelopes.
const (
	EnvelopeStandard    Envelope = "standard"    // {id, type, timestamp, data}
	EnvelopePayload     Envelope = "payload"     // data alone, byte for byte
	EnvelopeThin        Envelope = "thin"        // {id, type, timestamp}: the receiver fetches the event
	EnvelopeCloudEvents Envelope = "cloudevents" // CloudEvents 1.0, structured
	EnvelopeSentinel    Envelope = "sentinel"    // {eventId, name, timestamp, data with subject and summary, cursor}; what the profile of that name sends for the standard one
	EnvelopePylota      Envelope = "pylota"      // with tenant, identity and sequence; what the profile of that name sends for the standard one

	// EnvelopeSvixOperational is {type, data} with the names of Svix's operational webhooks.
	EnvelopeSvixOperational Envelope = "svix-operational"

	// What the profile purple-wolf sends, and nothing else does; see PurpleWolfEnvelope.
	EnvelopePurpleWolf Envelope = "purple-wolf.audit/v1"
)

// PurpleWolfEnvelope is the envelope of a major version, 1 to 99. Others than 1
// have its shape under their own name, until one is defined.
func PurpleWolfEnvelope(major int) Envelope {
	return Envelope("purple-wolf.audit/v" + strconv.Itoa(major))
}

// PurpleWolf tells envelopes that PurpleWolfEnvelope gives.
func (e Envelope) PurpleWolf() bool {
	v, ok := strings.CutPrefix(string(e), "purple-wolf.audit/v")
	major, err := strconv.Atoi(v)
	return ok && err == nil && major >= 1 && major <= 99 && e == PurpleWolfEnvelope(major)
}

// Why an endpoint is disabled.
const (
	ReasonManual     = "manual"
	ReasonFailing    = "failing"
	ReasonGone       = "gone"
	ReasonURLChanged = "url_changed"
	ReasonSession    = "session_not_alive" // the session whose inbox it fed has ended
	ReasonExpired    = "expired"           // its sentinel's time is over
)

// Endpoint is a receiver: where to send, what, how, and how it has been doing.
type Endpoint struct {
	Key         int64
	ID          string // whk_…
	Version     int64  // goes up with each change of URL, secret, enablement or filter
	Tenant      string // set: tenant scope
	Partner     string // set, and Tenant empty: partner scope
	URL         string // empty where Inbox is set
	Inbox       int64  // where its events wait until they are pulled: its own or a session's; 0: they are sent to URL
	Urgency     string // what goes with each of its pulled events, as whoever made it said; mostly empty
	Description string
	EventTypes  []string // "*", exact names, or a trailing ".*"
	Subjects    []string // empty: no filter; a trailing "*" is a prefix
	Identities  []string // empty: no filter
	Profile     string
	Envelope    Envelope
	Signature   string            // "v1" or "v1a"; empty: the profile's
	Headers     map[string]string // added to each request; may replace Accept, Content-Type and User-Agent
	Limits      Limits
	Ordered     bool // events of one owner go out one at a time, in sequence
	Enabled     bool
	Deleted     bool // a tombstone, kept while rows point at it
	Managed     bool // created by surehook apply, which may prune it; never changes
	// Recovering is set by the stores while a background replay queues the undelivered events of an
	// endpoint that is ordered, or that the replay has enabled. Nothing is sent until the replay ends.
	Recovering bool

	DisabledReason string
	Health         Health
	Secrets        Secrets
	CreatedAt      time.Time
	UpdatedAt      time.Time

	Filter          string          // CEL expression that selects events; empty: no filter
	FilterChangedAt time.Time       // zero if the filter is the one that the endpoint was created with
	EarlierFilters  []EarlierFilter // oldest first; set by the stores
	Transform       string          // CEL expression whose value replaces the envelope; empty: none
	SuccessStatuses []int           // statuses that count as success in addition to the profile's
	Method          string          // "PUT", "PATCH" or "DELETE"; empty: POST
	Batch           Batch
	Credentials     Credentials
	Metadata        map[string]string
	UID             string          // the caller's own name for the endpoint; unique within its scope
	RetiredSecrets  []RetiredSecret // newest first; the svix profile uses them instead of Secrets.Previous

	// RequestTransform is a CEL expression that adds path segments, query parameters and
	// headers to each request. It is empty if there is none.
	RequestTransform string

	// ProfileDefinition is set by the stores if Profile names a custom profile that they have.
	// Endpoints share it, so it must not be changed.
	ProfileDefinition *ProfileDefinition

	// Damaged is set by the stores to the columns that cannot be decoded, whose fields are
	// empty. Nothing is sent until an update has given each of them a value.
	Damaged []string

	// Sentinel chooses the endpoint's events, where it is there; EventTypes, Subjects
	// and Identities are nothing to it then, unless it serves an MCP subscription.
	Sentinel *Sentinel
}

// Watches tells an endpoint that is, or was, a sentinel's.
func (e *Endpoint) Watches() bool { return e.Sentinel != nil || strings.HasPrefix(e.ID, "sen_") }

// Untested reports whether the endpoint is disabled because its URL changed. Its
// deliveries are held until a test passes or it is enabled.
func (e *Endpoint) Untested() bool {
	return !e.Enabled && !e.Deleted && e.DisabledReason == ReasonURLChanged
}

// Scope derives the endpoint's scope from its owner.
func (e *Endpoint) Scope() Scope {
	switch {
	case e.Tenant != "":
		return ScopeTenant
	case e.Partner != "":
		return ScopePartner
	}
	return ScopePlatform
}

// Limits override what the profile says, within bounds. Zero values keep the
// profile's.
type Limits struct {
	Waits       []time.Duration // between attempts
	Attempts    int             // 1–100
	Timeout     time.Duration   // of one attempt, 100 ms – 60 s
	Rate        float64         // attempts per second; 0: unlimited
	Concurrency int             // cap on requests in flight, 1–256; 0: the engine's default, normally adaptive
	Paused      bool            // nothing is sent: what is for the endpoint waits until this is lifted

	// MaxWait bounds each retry delay, jitter included: 1 ms to 24 h.
	MaxWait time.Duration

	// InitialConcurrency is how many requests a burst starts with, over all nodes: 1 to 1,024,
	// and not above Concurrency. Zero starts with the cap if there is one, and otherwise with 32,
	// or with 1 if the profile has a fixed schedule or serial retries.
	InitialConcurrency int
}

// Health is how an endpoint has been doing, as the rules for disabling see it.
type Health struct {
	ConsecutiveFailures int
	FirstFailureAt      time.Time // of the current run of failures
	LastFailureAt       time.Time
	LastSuccessAt       time.Time

	// ExpressionFailures counts the deliveries that the filter or the transform has failed
	// since the last success. They count toward the endpoint's state, but never disable it.
	ExpressionFailures int

	// ExpiredDeliveries counts all pending deliveries that have ended because their event
	// passed its retention period or replay window. It never disables the endpoint.
	ExpiredDeliveries int64
	LastExpiredAt     time.Time
}

// Failures counts the failed requests and expressions since the last success.
func (h Health) Failures() int { return h.ConsecutiveFailures + h.ExpressionFailures }

// Secrets are an endpoint's sealed signing secrets. Previous signs beside
// Current until PreviousUntil.
type Secrets struct {
	Current       string
	Previous      string
	PreviousUntil time.Time
	Readable      bool // Current was set under the svix profile, which allows reading it back
}

// RetiredSecret is a replaced secret that still signs during its grace period.
type RetiredSecret struct {
	Sealed    string
	Signature string // "v1" or "v1a"
	Until     time.Time
}

// DeliveryStatus is what became of an event at an endpoint.
type DeliveryStatus string

// The statuses of a delivery.
const (
	Pending   DeliveryStatus = "pending"
	Succeeded DeliveryStatus = "succeeded"
	Dead      DeliveryStatus = "dead"

	// DeliveryCanceled is a delivery that was canceled while it was pending. Only a replay that names its event sends it.
	DeliveryCanceled DeliveryStatus = "canceled"
)

// EndpointState is how an endpoint does, in one word.
type EndpointState string

// The states of an endpoint. Each has one.
const (
	Healthy  EndpointState = "healthy"  // enabled, and the last attempt succeeded, or there was none
	Degraded EndpointState = "degraded" // enabled, and the last attempt failed, but fewer than four in a row
	Failing  EndpointState = "failing"  // enabled, and at least four attempts in a row failed
	Paused   EndpointState = "paused"   // enabled, and nothing is sent
	Held     EndpointState = "held"     // enabled, and nothing is sent while its tenant or partner is suspended
	Disabled EndpointState = "disabled" // nothing is sent; events are queued only while a new URL awaits its test
)

// AttemptStatus is what one attempt meant for its delivery.
type AttemptStatus string

// The statuses of an attempt.
const (
	AttemptSucceeded AttemptStatus = "succeeded"
	AttemptFailed    AttemptStatus = "failed" // another one follows
	AttemptDead      AttemptStatus = "dead"   // it was the last
)

// Attempt is one HTTP request and its outcome, or the record of why none was
// made.
type Attempt struct {
	Key         int64
	ID          string // dlv_…
	EventKey    int64
	EndpointKey int64
	EventID     string // filled when read
	EventType   string // filled when read
	EndpointID  string // filled when read
	EventTenant string // filled when read
	Number      int    // 1 for a delivery's first
	Status      AttemptStatus
	Code        Code
	HTTPStatus  int
	Error       string // host at most; never a path, query or secret. A redirect's has the path that it leads to: not for logs
	Response    []byte // the start of the response body: up to 1 KiB, or 256 bytes for a success
	CreatedAt   time.Time
	Duration    time.Duration
	Phases      Phases
	NextDue     time.Time // zero: no further attempt is scheduled
	Late        bool      // recorded after the row had gone on without it
	Test        bool

	// These fields describe the event. They are filled when read.
	EventPartner  string
	EventErased   bool
	EventSchedule ScheduleStatus

	// Stores keep these opaque values unchanged, and erase ResponseRecord with Response.
	RequestRecord  []byte // the endpoint settings that the request used; see engine.SentRequest
	ResponseRecord []byte // the response headers
}

// Phases are the parts of an attempt's time.
type Phases struct {
	Resolve, Connect, TLS, Write, Wait, Read time.Duration
}

// DeadLetter is a delivery that ended dead.
type DeadLetter struct {
	Key         int64
	EventKey    int64
	EndpointKey int64
	EventID     string // filled when read
	EventType   string // filled when read
	EndpointID  string // filled when read
	Code        Code   // why, as the last attempt saw it
	HTTPStatus  int
	Attempts    int
	CreatedAt   time.Time

	EventPartner    string         // filled when read
	EventTenant     string         // filled when read
	EventSchedule   ScheduleStatus // filled when read
	EndpointDeleted bool           // filled when read
}

// MaxEventsDays bounds how long a tenant's events may be kept.
const MaxEventsDays = 3650

// Partner stands between the platform and tenants of its own. While it is
// suspended nothing is sent to its endpoints and to those of its tenants.
type Partner struct {
	Key       int64
	ID        string
	Name      string
	Suspended bool
	CreatedAt time.Time
	UpdatedAt time.Time
}

// Permissions of an API key. Event types may require others, by any name.
const (
	PermEventsWrite    = "events:write"
	PermWebhooksManage = "webhooks:manage"
	PermEventsPull     = "events:pull" // take events out of inboxes, and have sessions
	PermRead           = "read"
	PermAdmin          = "admin" // keys, tenants, event types, audit log

	// These two grant parts of PermAdmin, and only in a platform key that the API created.
	// In a key that is written to the store directly, they are custom permissions.
	PermPortalCreate = "portal:create"
	PermCatalogWrite = "catalog:write"
)

// AuditEntry records who changed what.
type AuditEntry struct {
	Key       int64
	At        time.Time
	Actor     string // key id, or "system"
	ActorName string // read alone: the key's name, as it is now; empty: it has none
	Action    string // e.g. webhook.create
	Target    string // id of what was changed
	Tenant    string
	RequestID string
	Details   string // JSON; never a secret
}

// EventType is an entry of the catalogue.
type EventType struct {
	Name        string
	Description string
	Example     []byte // JSON
	Schema      []byte // JSON Schema; empty: none
	Validate    bool   // refuse published data that the schema refuses
	Requires    string // permission of a key that subscribes to it or replays it; empty: none
	CreatedAt   time.Time
	UpdatedAt   time.Time

	Attributes *EventTypeAttributes // saving nil keeps the stored ones
}

// Replay is a background job that queues past events for an endpoint again.
type Replay struct {
	Key         int64
	ID          string // rpl_…
	EndpointKey int64
	EndpointID  string // filled when read
	Since       time.Time
	Until       time.Time
	Status      string // filter: "", missed, dead, failed, succeeded, undelivered
	State       ReplayState
	Cursor      int64 // the last event key looked at
	Scanned     int64
	Queued      int64
	Total       int64 // estimate of events in the window
	Error       string
	CreatedAt   time.Time
	UpdatedAt   time.Time

	Partner string // if set, only events that were accepted under this partner are replayed

	Task *MessageFilter // set for a background task of the Svix API, whose kind is Status

	LeftOut LeftOut
}

// ReplayState is where a background replay stands.
type ReplayState string

// The states of a background replay.
const (
	ReplayRunning   ReplayState = "running"
	ReplayDone      ReplayState = "done"
	ReplayCancelled ReplayState = "cancelled"
	ReplayFailed    ReplayState = "failed"
)
