package operation

// Operations on events.
var (
	PublishEvent        = declare(Spec{ID: "publishEvent", Access: publish, Cost: Publishing})
	PublishEvents       = declare(Spec{ID: "publishEvents", Access: publish, Cost: Publishing})
	ListEvents          = declare(Spec{ID: "listEvents", Access: read, Cost: Lookup, CostWith: searchesBy("search", "type", "subject", "status", "webhook_id")})
	FindEvents          = declare(Spec{ID: "findEvents", Access: read, Cost: Lookup})
	GetEvent            = declare(Spec{ID: "getEvent", Access: read, Cost: Lookup})
	CancelEvent         = declare(Spec{ID: "cancelEvent", Access: publish, Cost: Change})
	ListEventDeliveries = declare(Spec{ID: "listEventDeliveries", Access: read, Cost: Lookup})
	ListEventEndpoints  = declare(Spec{ID: "listEventEndpoints", Access: read, Cost: Lookup})
	ListEventAttempts   = declare(Spec{ID: "listEventAttempts", Access: read, Cost: Lookup})
	GetAttempt          = declare(Spec{ID: "getAttempt", Access: read, Cost: Expensive}) // renders the request again
	Erase               = declare(Spec{ID: "erase", Access: admin, Cost: Expensive, RefusesNull: true})
)

// Operations on endpoints.
var (
	CreateWebhook        = declare(Spec{ID: "createWebhook", Access: manageEndpoint, Cost: Change, Outbound: endpointLookup})
	ListWebhooks         = declare(Spec{ID: "listWebhooks", Access: read, Cost: Lookup, CostWith: searchesBy("event_type")})
	GetWebhook           = declare(Spec{ID: "getWebhook", Access: read, Cost: Lookup})
	ApplyWebhooks        = declare(Spec{ID: "applyWebhooks", Access: managePlatform, Cost: Change, MayBeEmpty: append([]string{"endpoints", "profiles"}, profileInputs...)})
	ImportWebhooks       = declare(Spec{ID: "importWebhooks", Access: managePlatform, Cost: Change, MayBeEmpty: []string{"event_types", "empty"}})
	ExportWebhooks       = declare(Spec{ID: "exportWebhooks", Access: managePlatform, Cost: Expensive})
	UpdateWebhook        = declare(Spec{ID: "updateWebhook", Access: manageEndpoint, Cost: Change, Outbound: endpointLookup})
	UpdateExpressions    = declare(Spec{ID: "updateExpressions", Access: manageTransforms, Cost: Change})
	DeleteWebhook        = declare(Spec{ID: "deleteWebhook", Access: manageEndpoint, Cost: Change})
	RotateSecret         = declare(Spec{ID: "rotateSecret", Access: manageSecret, Cost: Change, RefusesEmptyText: true}) // a generated secret would lock out the receiver
	RevealSecret         = declare(Spec{ID: "revealSecret", Access: viewSecret, Cost: Change})
	RevokePreviousSecret = declare(Spec{ID: "revokePreviousSecret", Access: manageSecret, Cost: Change})
	TestWebhook          = declare(Spec{ID: "testWebhook", Access: createAttempts, Cost: Change, Outbound: Outbound{Limit: Tests}})
	WebhookSkipped       = declare(Spec{ID: "webhookSkipped", Access: read, Cost: Expensive})
	DestinationSetup     = declare(Spec{ID: "getDestinationSetup", Access: manageEndpoint, Cost: Lookup})
	CheckWebhook         = declare(Spec{ID: "checkWebhook", Access: createAttempts, Cost: Change, Outbound: Outbound{Limit: Tests}})
	CheckURL             = declare(Spec{ID: "checkURL", Access: manageEndpoint, Cost: Change, Outbound: Outbound{Limit: Lookups, Callers: AllButAdmins}})
	Preview              = declare(Spec{ID: "preview", Access: read, Cost: Expensive, MayBeEmpty: []string{"subjects"}})
	ListAttempts         = declare(Spec{ID: "listAttempts", Access: read, Cost: Lookup, CostWith: searchesBy("outcome", "status", "error", "http_status", "event_type")})
	WebhookHistory       = declare(Spec{ID: "webhookHistory", Access: read, Cost: Lookup})
	WebhookStats         = declare(Spec{ID: "webhookStats", Access: read, Cost: Expensive})
)

// Operations on custom profiles.
var (
	PutProfile    = declare(Spec{ID: "putProfile", Access: managePlatform, Cost: Change, MayBeEmpty: profileInputs})
	GetProfile    = declare(Spec{ID: "getProfile", Access: readPlatform, Cost: Lookup})
	ListProfiles  = declare(Spec{ID: "listProfiles", Access: readPlatform, Cost: Lookup})
	DeleteProfile = declare(Spec{ID: "deleteProfile", Access: managePlatform, Cost: Change})

	// A comparison tells whether a secret is right, so reading is not enough.
	CompareRequests = declare(Spec{ID: "compareRequests", Access: managePlatform, Cost: Export,
		MayBeEmpty: append([]string{"headers", "value", "host"}, profileInputs...)})
	ComparedEndpoints = declare(Spec{ID: "comparedEndpoints", Access: managePlatform, Cost: Expensive})

	profileInputs = []string{"signatures", "separator", "secret_prefix"}
)

// Operations on replays.
var (
	Replay       = declare(Spec{ID: "replay", Access: createAttempts, Cost: Expensive})
	ListReplays  = declare(Spec{ID: "listReplays", Access: read, Cost: Lookup})
	GetReplay    = declare(Spec{ID: "getReplay", Access: read, Cost: Lookup})
	CancelReplay = declare(Spec{ID: "cancelReplay", Access: manage, Cost: Change})

	CountUndelivered    = declare(Spec{ID: "countUndelivered", Access: read, Cost: Expensive})
	UndeliveredProgress = declare(Spec{ID: "undeliveredProgress", Access: read, Cost: Expensive})
)

// Operations on deliveries and dead letters.
var (
	ListDeliveries        = declare(Spec{ID: "listDeliveries", Access: read, Cost: Lookup})
	GetDelivery           = declare(Spec{ID: "getDelivery", Access: read, Cost: Lookup})
	ReplayDelivery        = declare(Spec{ID: "replayDelivery", Access: createAttempts, Cost: Change})
	CancelDeliveries      = declare(Spec{ID: "cancelDeliveries", Access: manage, Cost: Expensive, RefusesNull: true})
	ListDeadLetters       = declare(Spec{ID: "listDeadLetters", Access: read, Cost: Lookup, CostWith: map[string]Cost{"data": Export}})
	GetDeadLetter         = declare(Spec{ID: "getDeadLetter", Access: read, Cost: Lookup})
	ReplayDeadLetters     = declare(Spec{ID: "replayDeadLetters", Access: createAttempts, Cost: Expensive})
	BulkReplayDeadLetters = declare(Spec{ID: "bulkReplayDeadLetters", Access: createAttempts, Cost: Expensive})
	DiscardDeadLetters    = declare(Spec{ID: "discardDeadLetters", Access: manage, Cost: Change, RefusesNull: true})
)

// Operations on event types, tenants, keys and the audit log.
var (
	PutEventType      = declare(Spec{ID: "putEventType", Access: writeCatalog, Cost: Change, MayBeEmpty: []string{"requires", "tags", "feature_flags"}})
	ImportEventTypes  = declare(Spec{ID: "importEventTypes", Access: writeCatalog, Cost: Change, MayBeEmpty: []string{"event_types", "requires", "tags", "feature_flags"}})
	ListUnknownTypes  = declare(Spec{ID: "listUnknownTypes", Access: read, Cost: Lookup})
	ListEventTypes    = declare(Spec{ID: "listEventTypes", Access: readCatalog, Cost: Lookup})
	DescribeCatalog   = declare(Spec{ID: "describeCatalog", Access: readCatalog, Cost: Export})
	GetEventType      = declare(Spec{ID: "getEventType", Access: readCatalog, Cost: Lookup})
	DeleteEventType   = declare(Spec{ID: "deleteEventType", Access: writeCatalog, Cost: Change})
	PutTenant         = declare(Spec{ID: "putTenant", Access: admin, Cost: Change, MayBeEmpty: []string{"partner_id", "contact_emails"}})
	UpdateTenant      = declare(Spec{ID: "updateTenant", Access: admin, Cost: Change, MayBeEmpty: []string{"contact_emails"}})
	ListEmailFailures = declare(Spec{ID: "listEmailFailures", Access: readPlatform, Cost: Lookup})
	ListTenants       = declare(Spec{ID: "listTenants", Access: readPartner, Cost: Lookup})
	GetTenant         = declare(Spec{ID: "getTenant", Access: readPartner, Cost: Lookup})
	DeleteTenant      = declare(Spec{ID: "deleteTenant", Access: admin, Cost: Change})
	OffboardTenant    = declare(Spec{ID: "offboardTenant", Access: admin, Cost: Change})
	CreateKey         = declare(Spec{ID: "createKey", Access: admin, Cost: Change})
	ListKeys          = declare(Spec{ID: "listKeys", Access: admin, Cost: Lookup})
	RevokeKey         = declare(Spec{ID: "revokeKey", Access: admin, Cost: Change})
	ListAudit         = declare(Spec{ID: "listAudit", Access: admin, Cost: Lookup})
)

// Operations on tenants that only the console uses.
var (
	ListUnregisteredTenants = declare(Spec{ID: "listUnregisteredTenants", Access: readPlatform, Cost: Expensive})
	GetTenantLabels         = declare(Spec{ID: "getTenantLabels", Access: read, Cost: Lookup})
)

// Operations on partners.
var (
	PutPartner    = declare(Spec{ID: "putPartner", Access: admin, Cost: Change})
	ListPartners  = declare(Spec{ID: "listPartners", Access: readPlatform, Cost: Lookup})
	GetPartner    = declare(Spec{ID: "getPartner", Access: readPlatform, Cost: Lookup})
	DeletePartner = declare(Spec{ID: "deletePartner", Access: admin, Cost: Change})
)

// Operations on sentinels.
var (
	CreateSentinel = declare(Spec{
		ID:         "createSentinel",
		Access:     manage,
		Cost:       Change,
		Outbound:   Outbound{Limit: Lookups, Inputs: []string{"target.url"}},
		MayBeEmpty: []string{"match", "subject", "prUrl", "sessionId", "routineId"}, // alternatives with their own error codes
	})
	ListSentinels         = declare(Spec{ID: "listSentinels", Access: read, Cost: Lookup})
	GetSentinel           = declare(Spec{ID: "getSentinel", Access: read, Cost: Lookup})
	UpdateSentinel        = declare(Spec{ID: "updateSentinel", Access: manage, Cost: Change, Outbound: Outbound{Limit: Lookups, Inputs: []string{"secret"}}})
	DeleteSentinel        = declare(Spec{ID: "deleteSentinel", Access: manage, Cost: Change})
	PollSentinel          = declare(Spec{ID: "pollSentinel", Access: manage, Cost: Change, Outbound: lookup})
	ListSentinelProviders = declare(Spec{ID: "listSentinelProviders", Access: read, Cost: Change, Outbound: lookup})
	GetSentinelProvider   = declare(Spec{ID: "getSentinelProvider", Access: read, Cost: Change, Outbound: lookup})
)

// Operations of MCP Events. They count a challenge against the outbound limits only if they need one,
// and events/list waits for a Lookup's turn on the subscriber's account.
var (
	CallMCP             = declare(Spec{ID: "callMcp", Access: manage, Cost: Change})
	ForwardMCP          = declare(Spec{ID: "forwardMcp", Access: manage, Cost: Change, RefusesNull: true, MayBeEmpty: []string{"restricted_types"}})
	EndMCPSubscriptions = declare(Spec{ID: "endMcpSubscriptions", Access: manage, Cost: Change})
)

// Operations on inboxes and pull sessions.
var (
	PullEvents   = declare(Spec{ID: "pullEvents", Access: pull, Cost: Lookup})
	AckEvents    = declare(Spec{ID: "ackEvents", Access: pull, Cost: Change})
	GetInbox     = declare(Spec{ID: "getInbox", Access: read, Cost: Lookup})
	ListSessions = declare(Spec{ID: "listSessions", Access: pullOrRead, Cost: Lookup})
	OpenSession  = declare(Spec{ID: "openSession", Access: pull, Cost: Change})
	GetSession   = declare(Spec{ID: "getSession", Access: pullOrRead, Cost: Lookup})
	CloseSession = declare(Spec{ID: "closeSession", Access: pull, Cost: Change})
	PullSession  = declare(Spec{ID: "pullSession", Access: pull, Cost: Lookup})
	AckSession   = declare(Spec{ID: "ackSession", Access: pull, Cost: Change})
)

// Operations on statistics and nodes.
var (
	GetStatus      = declare(Spec{ID: "getStatus", Access: read, Cost: Expensive})
	Overview       = declare(Spec{ID: "overview", Access: read, Cost: Expensive})
	GetInUse       = declare(Spec{ID: "getInUse", Access: read, Cost: Lookup})
	Stats          = declare(Spec{ID: "stats", Access: read, Cost: Expensive})
	FollowAttempts = declare(Spec{ID: "followAttempts", Access: read, Cost: Expensive})
	ListUsage      = declare(Spec{ID: "listUsage", Access: read, Cost: Expensive})
	WebhookLane    = declare(Spec{ID: "webhookLane", Access: read, Cost: Lookup})
	WebhookPending = declare(Spec{ID: "webhookPending", Access: read, Cost: Lookup})
	System         = declare(Spec{ID: "system", Access: readPlatform, Cost: Expensive})
	Nodes          = declare(Spec{ID: "nodes", Access: readPlatform, Cost: Lookup})
	Pause          = declare(Spec{ID: "pause", Access: admin, Cost: Change, MayBeEmpty: []string{"reason"}})
	Resume         = declare(Spec{ID: "resume", Access: admin, Cost: Change})
	ListProblems   = declare(Spec{ID: "listProblems", Access: readPlatform, Cost: Lookup})
	Lanes          = declare(Spec{ID: "lanes", Access: readPlatform, Cost: Lookup})
)

// Operations on brokers and inbound webhooks.
var (
	ListSources        = declare(Spec{ID: "listSources", Access: readPlatform, Cost: Lookup})
	ListSourceRefusals = declare(Spec{ID: "listSourceRefusals", Access: readPlatform, Cost: Lookup})
	DiscardRefusals    = declare(Spec{ID: "discardRefusals", Access: admin, Cost: Change, RefusesNull: true})
	TakeOverSource     = declare(Spec{ID: "takeOverSource", Access: admin, Cost: Change})
	RetireSource       = declare(Spec{ID: "retireSource", Access: admin, Cost: Change})

	// These two read refused bodies, which only admins may see.
	PreviewSource     = declare(Spec{ID: "previewSource", Access: admin, Cost: Expensive, MayBeEmpty: []string{"body", "key", "headers"}})
	ReprocessRefusals = declare(Spec{ID: "reprocessRefusals", Access: admin, Cost: Expensive, RefusesNull: true})
)

// Operations on the portal.
var (
	CreatePortalLink = declare(Spec{ID: "createPortalLink", Access: createPortal, Cost: Change})
)

// Operations on the health of endpoints and tenants that only the console uses.
var (
	ListEndpointActivity = declare(Spec{ID: "listEndpointActivity", Access: read, Cost: Lookup})
	ListTenantActivity   = declare(Spec{ID: "listTenantActivity", Access: readPartner, Cost: Lookup})
	ListTroubledTenants  = declare(Spec{ID: "listTroubledTenants", Access: readPartner, Cost: Expensive})
)
