package operation

// Operations on events.
var (
	PublishEvent        = declare(Spec{ID: "publishEvent", Access: publish})
	PublishEvents       = declare(Spec{ID: "publishEvents", Access: publish})
	ListEvents          = declare(Spec{ID: "listEvents", Access: read})
	FindEvents          = declare(Spec{ID: "findEvents", Access: read})
	GetEvent            = declare(Spec{ID: "getEvent", Access: read})
	CancelEvent         = declare(Spec{ID: "cancelEvent", Access: publish})
	ListEventDeliveries = declare(Spec{ID: "listEventDeliveries", Access: read})
	ListEventAttempts   = declare(Spec{ID: "listEventAttempts", Access: read})
	GetAttempt          = declare(Spec{ID: "getAttempt", Access: read})
	Erase               = declare(Spec{ID: "erase", Access: admin, RefusesNull: true})
)

// Operations on endpoints.
var (
	CreateWebhook        = declare(Spec{ID: "createWebhook", Access: manage, Outbound: endpointLookup})
	ListWebhooks         = declare(Spec{ID: "listWebhooks", Access: read})
	GetWebhook           = declare(Spec{ID: "getWebhook", Access: read})
	UpdateWebhook        = declare(Spec{ID: "updateWebhook", Access: manage, Outbound: endpointLookup})
	DeleteWebhook        = declare(Spec{ID: "deleteWebhook", Access: manage})
	RotateSecret         = declare(Spec{ID: "rotateSecret", Access: manage, RefusesEmptyText: true}) // a generated secret would lock out the receiver
	RevealSecret         = declare(Spec{ID: "revealSecret", Access: manage})
	RevokePreviousSecret = declare(Spec{ID: "revokePreviousSecret", Access: manage})
	TestWebhook          = declare(Spec{ID: "testWebhook", Access: manage, Outbound: Outbound{Limit: Tests}})
	WebhookSkipped       = declare(Spec{ID: "webhookSkipped", Access: read})
	DestinationSetup     = declare(Spec{ID: "getDestinationSetup", Access: manage})
	CheckURL             = declare(Spec{ID: "checkURL", Access: manage, Outbound: Outbound{Limit: Lookups, Callers: AllButAdmins}})
	Preview              = declare(Spec{ID: "preview", Access: read, MayBeEmpty: []string{"subjects"}})
	ListAttempts         = declare(Spec{ID: "listAttempts", Access: read})
	WebhookHistory       = declare(Spec{ID: "webhookHistory", Access: read})
	WebhookStats         = declare(Spec{ID: "webhookStats", Access: read})
)

// Operations on replays.
var (
	Replay       = declare(Spec{ID: "replay", Access: manage})
	ListReplays  = declare(Spec{ID: "listReplays", Access: read})
	GetReplay    = declare(Spec{ID: "getReplay", Access: read})
	CancelReplay = declare(Spec{ID: "cancelReplay", Access: manage})
)

// Operations on deliveries and dead letters.
var (
	ListDeliveries        = declare(Spec{ID: "listDeliveries", Access: read})
	GetDelivery           = declare(Spec{ID: "getDelivery", Access: read})
	ReplayDelivery        = declare(Spec{ID: "replayDelivery", Access: manage})
	ListDeadLetters       = declare(Spec{ID: "listDeadLetters", Access: read})
	GetDeadLetter         = declare(Spec{ID: "getDeadLetter", Access: read})
	ReplayDeadLetters     = declare(Spec{ID: "replayDeadLetters", Access: manage})
	BulkReplayDeadLetters = declare(Spec{ID: "bulkReplayDeadLetters", Access: manage})
	DiscardDeadLetters    = declare(Spec{ID: "discardDeadLetters", Access: manage, RefusesNull: true})
)

// Operations on event types, tenants, keys and the audit log.
var (
	PutEventType      = declare(Spec{ID: "putEventType", Access: admin, MayBeEmpty: []string{"requires"}})
	ListEventTypes    = declare(Spec{ID: "listEventTypes", Access: read})
	GetEventType      = declare(Spec{ID: "getEventType", Access: read})
	DeleteEventType   = declare(Spec{ID: "deleteEventType", Access: admin})
	PutTenant         = declare(Spec{ID: "putTenant", Access: admin, MayBeEmpty: []string{"partner_id", "contact_emails"}})
	UpdateTenant      = declare(Spec{ID: "updateTenant", Access: admin, MayBeEmpty: []string{"contact_emails"}})
	ListEmailFailures = declare(Spec{ID: "listEmailFailures", Access: readPlatform})
	ListTenants       = declare(Spec{ID: "listTenants", Access: readPartner})
	GetTenant         = declare(Spec{ID: "getTenant", Access: readPartner})
	DeleteTenant      = declare(Spec{ID: "deleteTenant", Access: admin})
	CreateKey         = declare(Spec{ID: "createKey", Access: admin})
	ListKeys          = declare(Spec{ID: "listKeys", Access: admin})
	RevokeKey         = declare(Spec{ID: "revokeKey", Access: admin})
	ListAudit         = declare(Spec{ID: "listAudit", Access: admin})
)

// Operations on tenants that only the console uses.
var (
	ListUnregisteredTenants = declare(Spec{ID: "listUnregisteredTenants", Access: readPlatform})
	GetTenantLabels         = declare(Spec{ID: "getTenantLabels", Access: read})
)

// Operations on partners.
var (
	PutPartner    = declare(Spec{ID: "putPartner", Access: admin})
	ListPartners  = declare(Spec{ID: "listPartners", Access: readPlatform})
	GetPartner    = declare(Spec{ID: "getPartner", Access: readPlatform})
	DeletePartner = declare(Spec{ID: "deletePartner", Access: admin})
)

// Operations on sentinels.
var (
	CreateSentinel = declare(Spec{
		ID:         "createSentinel",
		Access:     manage,
		Outbound:   Outbound{Limit: Lookups, Inputs: []string{"target.url"}},
		MayBeEmpty: []string{"match", "subject", "prUrl", "sessionId", "routineId"}, // alternatives with their own error codes
	})
	ListSentinels         = declare(Spec{ID: "listSentinels", Access: read})
	GetSentinel           = declare(Spec{ID: "getSentinel", Access: read})
	UpdateSentinel        = declare(Spec{ID: "updateSentinel", Access: manage, Outbound: Outbound{Limit: Lookups, Inputs: []string{"secret"}}})
	DeleteSentinel        = declare(Spec{ID: "deleteSentinel", Access: manage})
	PollSentinel          = declare(Spec{ID: "pollSentinel", Access: manage, Outbound: lookup})
	ListSentinelProviders = declare(Spec{ID: "listSentinelProviders", Access: read, Outbound: lookup})
	GetSentinelProvider   = declare(Spec{ID: "getSentinelProvider", Access: read, Outbound: lookup})
)

// Operations on inboxes and pull sessions.
var (
	PullEvents   = declare(Spec{ID: "pullEvents", Access: pull})
	AckEvents    = declare(Spec{ID: "ackEvents", Access: pull})
	GetInbox     = declare(Spec{ID: "getInbox", Access: read})
	ListSessions = declare(Spec{ID: "listSessions", Access: pullOrRead})
	OpenSession  = declare(Spec{ID: "openSession", Access: pull})
	GetSession   = declare(Spec{ID: "getSession", Access: pullOrRead})
	CloseSession = declare(Spec{ID: "closeSession", Access: pull})
	PullSession  = declare(Spec{ID: "pullSession", Access: pull})
	AckSession   = declare(Spec{ID: "ackSession", Access: pull})
)

// Operations on statistics and nodes.
var (
	Overview       = declare(Spec{ID: "overview", Access: read})
	Stats          = declare(Spec{ID: "stats", Access: read})
	WebhookLane    = declare(Spec{ID: "webhookLane", Access: read})
	WebhookPending = declare(Spec{ID: "webhookPending", Access: read})
	System         = declare(Spec{ID: "system", Access: readPlatform})
	Nodes          = declare(Spec{ID: "nodes", Access: readPlatform})
	ListProblems   = declare(Spec{ID: "listProblems", Access: readPlatform})
	Lanes          = declare(Spec{ID: "lanes", Access: readPlatform})
)

// Operations on brokers and inbound webhooks.
var (
	ListSources        = declare(Spec{ID: "listSources", Access: readPlatform})
	ListSourceRefusals = declare(Spec{ID: "listSourceRefusals", Access: readPlatform})
)

// Operations on the portal.
var (
	CreatePortalLink = declare(Spec{ID: "createPortalLink", Access: admin})
)
