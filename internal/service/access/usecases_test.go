package access_test

import (
	"encoding/json"
	"errors"
	"reflect"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/agents"
	"github.com/surehook/surehook/internal/service/apikeys"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/customprofiles"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/eventtypes"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/migration"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/service/publish"
	"github.com/surehook/surehook/internal/service/pull"
	"github.com/surehook/surehook/internal/service/signin"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/service/status"
	"github.com/surehook/surehook/internal/service/svix"
	"github.com/surehook/surehook/internal/service/tenants"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

// outcomes has the expected result for each of servicetest.Keys: the keys of the platform, of acme's
// partner, of acme, of another tenant, and a platform key that may only read.
type outcomes [len(servicetest.Keys)]surehook.ErrorCode

const (
	ok      = "ok"
	empty   = "empty" // succeeds, but shows none of acme's data
	denied  = surehook.Forbidden
	hidden  = surehook.NotFound
	invalid = surehook.InvalidRequest
)

var (
	everyone     = outcomes{ok, ok, ok, ok, ok}
	list         = outcomes{ok, ok, ok, empty, ok}
	read         = outcomes{ok, ok, ok, hidden, ok}
	write        = outcomes{ok, ok, ok, hidden, denied}
	writeNamed   = outcomes{ok, ok, ok, denied, denied} // the input names the tenant
	writeByIDs   = outcomes{ok, ok, ok, invalid, denied}
	readPartner  = outcomes{ok, ok, denied, denied, ok}
	readPlatform = outcomes{ok, denied, denied, denied, ok}
	admin        = outcomes{ok, denied, denied, denied, denied}
)

type useCase struct {
	method string
	in     any
	want   outcomes
}

// useCases lists every use case. They run in order, so deletions follow other uses.
func useCases(f fixture) []useCase {
	return slices.Concat(applicationUseCases(f), setupUseCases(f), messageUseCases(f), tenantUseCases(f), webhookChangeUseCases(f), adminUseCases(f))
}

func setupUseCases(f fixture) []useCase {
	return []useCase{
		{"DestinationSetup", endpoints.DestinationSetupRequest{}, outcomes{ok, ok, ok, ok, denied}},
		{"CallMCP", agents.MCPCall{Method: "events/unsubscribe"}, outcomes{ok, ok, ok, ok, denied}},
		{"ForwardMCP", agents.ForwardedMCPCall{MCPCall: agents.MCPCall{Method: "events/unsubscribe"}, MCPUser: agents.MCPUser{TenantID: "acme", User: "u"}}, writeNamed},
		{"EndMCPSubscriptions", agents.MCPUser{TenantID: "acme", User: "u"}, writeNamed},
		{"ListUsage", tenants.ListUsageRequest{}, everyone},
		{"CheckURL", endpoints.CheckURLInput{URL: f.url}, outcomes{ok, ok, ok, ok, denied}},
		{"CountUndelivered", history.CountUndeliveredRequest{ByWebhook: apitypes.ByWebhook{ID: f.hook}}, read},
		{"GetUndeliveredProgress", apitypes.ByID{ID: f.recovery}, read},
	}
}

func messageUseCases(f fixture) []useCase {
	path := svix.MessagePath{App: "acme", Endpoint: f.hook, Message: f.dead[0].EventID, Attempt: svixid.FromNative(svixid.Attempt, f.attempt)}
	query, message := svix.MessageQuery{MessagePath: path}, svix.CreateMessageRequest{App: "acme", Body: svix.MessageInput{EventType: "order.paid", Payload: []byte("{}")}}
	spare := svix.MessagePath{App: "acme", Endpoint: f.idle, Message: f.dead[1].EventID}
	return []useCase{
		{"GetMessage", path, read},
		{"ListMessages", query, read},
		{"ListDestinations", query, read},
		{"ListMessageAttempts", query, read},
		{"GetMessageAttempt", path, read},
		{"CountAttempts", query, read},
		{"GetTask", apitypes.ByID{ID: f.task}, read},
		{"ListTasks", svix.TaskQuery{}, readPlatform},
		{"CreateMessage", message, write},
		{"PrecheckMessage", message, write},
		{"SendExample", svix.ExampleRequest{MessagePath: path, EventType: "svix.ping"}, write},
		{"ResendMessage", spare, write},
		{"StartReplayTask", svix.ReplayTaskRequest{MessagePath: spare, Since: time.Now()}, write},
		{"ExpungeResponse", path, admin},
	}
}

func tenantUseCases(f fixture) []useCase {
	hook, inbox, event, session := apitypes.ByWebhook{ID: f.hook}, apitypes.ByWebhook{ID: f.inbox}, apitypes.ByEvent{ID: f.dead[0].EventID}, acmeSession
	delivery := history.ByDelivery{ByWebhook: hook, EventID: event.ID}
	ackWebhook, ackSession := pull.AckWebhookRequest{ByWebhook: inbox}, pull.AckSessionRequest{BySession: session}
	ackWebhook.Body.Cursor, ackSession.Body.Cursor = f.inboxCursor, f.sessionCursor
	var discard, replay history.DeadLettersRequest
	discard.Body.IDs, replay.Body.IDs = []string{f.dead[0].ID}, []string{f.dead[1].ID}
	return []useCase{
		{"GetWebhook", hook, read},
		{"ListWebhooks", endpoints.ListWebhooksRequest{}, list},
		{"CountSkipped", hook, read},
		{"CountPending", hook, read},
		{"GetWebhookQueue", hook, read},
		{"GetWebhookStats", status.GetWebhookStatsRequest{ByWebhook: hook}, read},
		{"ListWebhookAttempts", history.ListWebhookAttemptsRequest{ByWebhook: hook}, read},
		{"ListWebhookHistory", endpoints.ListWebhookHistoryRequest{ByWebhook: hook}, read},
		{"ListEvents", history.ListEventsRequest{}, list},
		{"FindEvents", history.FindEventsRequest{ID: event.ID}, list},
		{"GetEvent", event, read},
		{"Preview", endpoints.PreviewInput{EventID: event.ID}, read},
		{"ListEventDeliveries", history.EventPage{ByEvent: event}, read},
		{"ListEventEndpoints", history.EventPage{ByEvent: event}, read},
		{"ListEventAttempts", history.ListEventAttemptsRequest{EventPage: history.EventPage{ByEvent: event}}, read},
		{"GetAttempt", history.GetAttemptRequest{ByEvent: event, AttemptID: f.attempt}, read},
		{"ListDeliveries", history.ListDeliveriesRequest{WebhookID: hook.ID, Status: "dead"}, read},
		{"GetDelivery", delivery, read},
		{"ListDeadLetters", history.ListDeadLettersRequest{}, list},
		{"GetDeadLetter", apitypes.ByID{ID: f.dead[0].ID}, read},
		{"ListReplays", history.ListReplaysRequest{}, list},
		{"GetReplay", apitypes.ByID{ID: f.replay}, read},
		{"GetStatus", status.GetStatusRequest{}, list},
		{"GetOverview", status.GetOverviewRequest{}, list},
		{"GetStats", status.GetStatsRequest{}, list},
		{"FollowAttempts", paging.Listing{}, list},
		{"GetSystemStatus", apitypes.NoInput{}, readPlatform},
		{"ListProblems", apitypes.NoInput{}, readPlatform},
		{"ListNodes", apitypes.NoInput{}, readPlatform},
		{"ListQueues", apitypes.NoInput{}, readPlatform},
		{"GetInbox", inbox, read},
		{"PullWebhook", pull.WebhookRequest{ByWebhook: inbox}, write},
		{"AckWebhook", ackWebhook, write},
		{"GetInUse", apitypes.NoInput{}, list},
		{"ListEndpointActivity", status.ActivityRequest{IDs: []string{f.hook}}, list},
		{"ListTenantActivity", status.ActivityRequest{IDs: []string{"acme"}}, readPartner},
		{"ListTroubledTenants", apitypes.NoInput{}, readPartner},
		{"ListSessions", pull.ListSessionsRequest{}, list},
		{"GetSession", session, outcomes{ok, ok, ok, denied, ok}},
		{"OpenSession", pull.OpenSessionRequest{BySession: session}, writeNamed},
		{"PullSession", pull.SessionRequest{BySession: session}, writeNamed},
		{"AckSession", ackSession, writeNamed},
		{"ListSentinels", agents.ListSentinelsRequest{}, list},
		{"GetSentinel", apitypes.ByID{ID: f.sentinel}, read},
		{"ListSentinelProviders", apitypes.NoInput{}, everyone},
		{"GetSentinelProvider", agents.GetSentinelProviderRequest{Slug: "webhook"}, everyone},
		{"CreateSentinel", agents.CreateSentinelRequest{Body: agents.SentinelInput{TenantID: "acme", Subject: "order:2", SessionID: "agent"}}, writeNamed},
		{"PollSentinel", apitypes.ByID{ID: f.sentinel}, write},
		{"UpdateSentinel", agents.UpdateSentinelRequest{ByID: apitypes.ByID{ID: f.sentinel}, Body: agents.SentinelPatch{Status: new("paused")}}, write},
		{"DeleteSentinel", apitypes.ByID{ID: f.sentinel}, write},
		{"CloseSession", session, writeNamed},
		{"DiscardDeadLetters", discard, writeByIDs},
		{"ReplayDeadLetters", replay, writeByIDs},
		{"BulkReplayDeadLetters", history.BulkReplayRequest{Body: history.BulkReplayInput{WebhookID: &f.idle}}, write},
		{"ReplayDelivery", history.ReplayDeliveryRequest{ByDelivery: delivery}, write},
		{"Replay", history.ReplayRequest{ByWebhook: hook, Body: history.ReplayInput{IDs: []string{event.ID}}}, write},
		{"CancelReplay", apitypes.ByID{ID: f.replay}, write},
		{"CancelDeliveries", history.CancelDeliveriesRequest{Body: history.CancelDeliveriesInput{WebhookID: &f.idle, DryRun: true}}, write},
		{"CancelEvent", apitypes.ByEvent{ID: f.scheduled}, write},
		{"Publish", publish.Request{Event: servicetest.AcmeEvent}, writeNamed},
		{"PublishBatch", publish.BatchRequest{Events: []surehook.Event{servicetest.AcmeEvent}}, writeNamed},
	}
}

// webhookChangeUseCases end by deleting the endpoint that the other cases use.
func webhookChangeUseCases(f fixture) []useCase {
	hook := apitypes.ByWebhook{ID: f.hook}
	return []useCase{
		{"CreateWebhook", endpoints.CreateWebhookRequest{Body: endpoints.WebhookInput{TenantID: "acme", URL: f.url}}, writeNamed},
		{"UpdateWebhook", endpoints.UpdateWebhookRequest{ByWebhook: hook, Body: endpoints.WebhookPatch{Paused: new(true)}}, write},
		{"UpdateExpressions", endpoints.UpdateExpressionsRequest{ByWebhook: hook}, write},
		{"CheckWebhook", hook, write},
		{"TestWebhook", endpoints.TestWebhookRequest{ByWebhook: hook}, write},
		{"RotateSecret", endpoints.RotateSecretRequest{ByWebhook: hook}, write},
		{"RevealSecret", apitypes.ByWebhook{ID: f.idle}, write},
		{"RevokePreviousSecret", hook, write},
		{"DeleteWebhook", hook, write},
	}
}

func adminUseCases(f fixture) []useCase {
	return []useCase{
		{"PutEventType", eventtypes.PutEventTypeRequest{ByName: apitypes.ByName{Name: "order.sent"}}, admin},
		{"ImportEventTypes", eventtypes.ImportEventTypesInput{EventTypes: []catalog.ImportedEventType{{Name: "order.lost"}}}, admin},
		{"ApplyWebhooks", migration.ApplyWebhooksInput{}, admin},
		{"ImportWebhooks", migration.ImportWebhooksInput{Endpoints: []migration.ImportedWebhook{{}}}, admin},
		{"ExportWebhooks", apitypes.NoInput{}, admin},
		{"ListUnknownTypes", apitypes.NoInput{}, everyone},
		{"ListEventTypes", apitypes.NoInput{}, everyone},
		{"DescribeCatalog", apitypes.NoInput{}, everyone},
		{"ListVersionedEventTypes", apitypes.NoInput{}, everyone},
		{"ChangeEventType", svix.EventTypeChange{Name: "order.paid"}, admin},
		{"ImportOpenAPI", svix.OpenAPIImport{SpecRaw: new(`{"openapi":"3.1.0","webhooks":{"a":{"post":{"requestBody":{"content":{"application/json":{"schema":{}}}}}}}}`)}, admin},
		{"GetEventType", apitypes.ByName{Name: "order.paid"}, everyone},
		{"DeleteEventType", apitypes.ByName{Name: "order.paid"}, admin},
		{"CreateKey", apikeys.CreateKeyRequest{Body: apikeys.KeyInput{Platform: true, Permissions: []string{"read"}}}, admin},
		{"ListKeys", paging.Listing{}, admin},
		{"RevokeKey", apitypes.ByID{ID: f.key}, admin},
		{"ListAudit", history.ListAuditRequest{}, admin},
		{"CreateAppToken", svix.AppTokenInput{App: "acme"}, admin},
		{"ExpireAppTokens", svix.ExpireAppTokensInput{App: "acme"}, admin},
		{"Logout", apitypes.NoInput{}, outcomes{denied, denied, denied, denied, denied}}, // needs an app token
		{"CreatePortalLink", signin.PortalLinkInput{TenantID: "acme"}, admin},
		{"ExpungeMessage", svix.MessagePath{App: "acme", Message: f.dead[0].EventID}, admin},
		{"ExpungeAllMessages", svix.MessagePath{App: "acme"}, admin},
		{"Erase", tenants.EraseInput{TenantID: "acme"}, admin},
		{"ListTenants", tenants.ListTenantsRequest{}, readPartner},
		{"ListUnregisteredTenants", tenants.UnregisteredTenantsRequest{}, readPlatform},
		{"GetTenantLabels", tenants.TenantLabelsRequest{IDs: []string{"acme"}}, list},
		{"GetTenant", apitypes.ByID{ID: "acme"}, readPartner},
		{"PutTenant", tenants.PutTenantRequest{ByID: apitypes.ByID{ID: "acme"}}, admin},
		{"UpdateTenant", tenants.UpdateTenantRequest{ByID: apitypes.ByID{ID: "acme"}}, admin},
		{"Pause", status.PauseRequest{}, admin},
		{"Resume", apitypes.NoInput{}, admin},
		{"OffboardTenant", apitypes.ByID{ID: "leaving"}, admin},
		{"DeleteTenant", apitypes.ByID{ID: "leaving"}, admin},
		{"PutPartner", tenants.PutPartnerRequest{ByID: apitypes.ByID{ID: "south"}}, admin},
		{"PutProfile", customprofiles.PutProfileRequest{ByProfile: customprofiles.ByProfile{Name: "legacy"}}, admin},
		{"GetProfile", customprofiles.ByProfile{Name: "legacy"}, readPlatform},
		{"ListProfiles", apitypes.NoInput{}, readPlatform},
		{"CompareRequests", migration.ComparisonInput{Requests: []migration.RecordedRequest{{Method: "POST", Target: "/"}}}, admin},
		{"ComparedEndpoints", migration.ComparedEndpointsInput{}, admin},
		{"DeleteProfile", customprofiles.ByProfile{Name: "legacy"}, admin},
		{"ListSources", apitypes.NoInput{}, readPlatform},
		{"ListSourceRefusals", sources.ListSourceRefusalsRequest{Name: "orders"}, readPlatform},
		{"PreviewSource", sources.SourcePreviewInput{Message: &sources.SampleMessage{Body: "{}"}}, admin},
		{"ReprocessRefusals", sources.ReprocessRefusalsRequest{Name: "orders"}, admin},
		{"DiscardRefusals", sources.DiscardRefusalsRequest{Name: "orders", Body: sources.DiscardRefusalsInput{All: true}}, admin},
		{"TakeOverSource", sources.TakeOverSourceRequest{Name: "table"}, admin},
		{"RetireSource", sources.RetireSourceRequest{Name: "removed"}, admin},
		{"ListEmailFailures", status.EmailFailuresRequest{}, readPlatform},
		{"ListPartners", paging.Listing{}, readPlatform},
		{"GetPartner", apitypes.ByID{ID: "north"}, readPlatform},
		{"DeletePartner", apitypes.ByID{ID: "south"}, admin},
	}
}

var acmeSession = pull.BySession{ID: "agent", TenantID: "acme"}

type fixture struct {
	url, hook, inbox, attempt, replay, task, idle, sentinel, key, scheduled, inboxCursor, sessionCursor string
	dead                                                                                                [2]history.DeadLetterView

	quiet, recovery string // an endpoint without events, and a job that sends its undelivered ones
}

func newFixture(t *testing.T, s *servicetest.Node) fixture {
	ctx, c := t.Context(), s.Caller(t, servicetest.Keys[0])
	f := fixture{url: servicetest.FailingReceiver(t), key: c.Key.ID}
	must(s.Tenants.PutPartner(ctx, c, tenants.PutPartnerRequest{ByID: apitypes.ByID{ID: "north"}}))
	must(s.Profiles.PutProfile(ctx, c, customprofiles.PutProfileRequest{ByProfile: customprofiles.ByProfile{Name: "legacy"}}))
	must(s.Tenants.PutTenant(ctx, c, tenants.PutTenantRequest{ByID: apitypes.ByID{ID: "acme"}, Body: tenants.TenantInput{Name: new("Acme"), PartnerID: new("north")}}))
	must(s.EventTypes.PutEventType(ctx, c, eventtypes.PutEventTypeRequest{ByName: apitypes.ByName{Name: "order.paid"}}))
	f.hook = must(s.Endpoints.CreateWebhook(ctx, c, endpoints.CreateWebhookRequest{Body: endpoints.WebhookInput{TenantID: "acme", URL: f.url, Limits: &endpoints.Limits{Attempts: 1}}})).ID
	f.inbox = must(s.Endpoints.CreateWebhook(ctx, c, endpoints.CreateWebhookRequest{Body: endpoints.WebhookInput{TenantID: "acme", Target: "pull"}})).ID
	f.replay = must(s.History.Replay(ctx, c, history.ReplayRequest{ByWebhook: apitypes.ByWebhook{ID: f.inbox}, Body: history.ReplayInput{Since: new(time.Now().Add(-time.Hour)), Status: "dead", Background: true}})).Replay.ID
	f.idle = must(s.Endpoints.CreateWebhook(ctx, c, endpoints.CreateWebhookRequest{Body: endpoints.WebhookInput{TenantID: "acme", URL: f.url, Profile: "svix", EventTypes: apitypes.Optional[[]string]{Set: true, Value: []string{"unused"}}}})).ID
	f.task = must(s.Svix.StartReplayTask(ctx, c, svix.ReplayTaskRequest{MessagePath: svix.MessagePath{App: "acme", Endpoint: f.idle}, Since: time.Now()})).ID
	f.sessionCursor = must(s.Pull.PullSession(ctx, c, pull.SessionRequest{BySession: acmeSession})).Page.Next
	f.sentinel = must(s.Agents.CreateSentinel(ctx, c, agents.CreateSentinelRequest{Body: agents.SentinelInput{TenantID: "acme", Subject: "order:1", SessionID: "agent"}})).ID
	must(s.Publish.PublishBatch(ctx, c, publish.BatchRequest{Events: []surehook.Event{servicetest.AcmeEvent, servicetest.AcmeEvent}}))
	for end := time.Now().Add(time.Minute); copy(f.dead[:], must(s.History.ListDeadLetters(ctx, c, history.ListDeadLettersRequest{})).Items) < 2; {
		if time.Now().After(end) {
			t.Fatal("the deliveries did not fail")
		}
	}
	f.attempt = must(s.History.ListWebhookAttempts(ctx, c, history.ListWebhookAttemptsRequest{ByWebhook: apitypes.ByWebhook{ID: f.hook}, EventID: f.dead[0].EventID})).Items[0].ID
	f.inboxCursor = must(s.Pull.PullWebhook(ctx, c, pull.WebhookRequest{ByWebhook: apitypes.ByWebhook{ID: f.inbox}})).Page.Next
	f.quiet = must(s.Endpoints.CreateWebhook(ctx, c, endpoints.CreateWebhookRequest{Body: endpoints.WebhookInput{TenantID: "acme", URL: f.url, Subjects: []string{"none"}}})).ID
	f.recovery = must(s.History.Replay(ctx, c, history.ReplayRequest{ByWebhook: apitypes.ByWebhook{ID: f.quiet}, Body: history.ReplayInput{Status: "undelivered"}})).Replay.ID
	later := servicetest.AcmeEvent
	later.DeliverAt = time.Now().Add(time.Hour)
	f.scheduled = must(s.Publish.Publish(ctx, c, publish.Request{Event: later})).ID
	return f
}

// invoke calls a use case by name.
func invoke(t *testing.T, s *servicetest.Node, c *access.Principal, method string, in any) (any, error) {
	var call reflect.Value
	for _, part := range reflect.ValueOf(s.Parts).Elem().Fields() {
		if found := part.MethodByName(method); found.IsValid() {
			call = found
		}
	}
	out := call.Call([]reflect.Value{reflect.ValueOf(t.Context()), reflect.ValueOf(c), reflect.ValueOf(in)})
	err, _ := out[len(out)-1].Interface().(error)
	if receipts, _ := out[0].Interface().([]engine.Receipt); len(receipts) > 0 {
		err = receipts[0].Err
	}
	return out[0].Interface(), err
}

func must[T any](v T, err error) T { return servicetest.Must(v, err) }

// hasData matches JSON that holds an object's ID, a count above zero or a resource in use.
var hasData = regexp.MustCompile(`"id":|":[1-9]|"(Sentinels|Sessions)":true`)

func TestAccessToEveryUseCase(t *testing.T) {
	for i, key := range servicetest.Keys {
		t.Run(key.Name, func(t *testing.T) {
			s := servicetest.New(t)
			c := s.Caller(t, key)
			for _, u := range useCases(newFixture(t, s)) {
				result, err := invoke(t, s, c, u.method, u.in)
				got := surehook.CodeOf(err)
				switch {
				case errors.As(err, new(*access.PermissionError)):
					got = denied
				case err != nil:
				case u.want == list && !hasData.Match(must(json.Marshal(result))):
					got = empty
				default:
					got = ok
				}
				if got != u.want[i] {
					t.Errorf("%s: got %s (%v), want %s", u.method, got, err, u.want[i])
				}
			}
		})
	}
}

// withoutRule lists the methods of service.Parts that are not use cases, by the reason why they need no rule.
var withoutRule = []string{
	// They establish or limit the caller.
	"Admit", "Authenticate", "AuthenticateAppToken", "AuthenticateSession", "AuthenticateSvix", "AuthorizeScrape", "Reauthenticate", "ReserveOutbound",
	// They apply the rule of another use case.
	"AcceptSecondarySecret", "SubscriptionWarnings",
	// They return only what the public catalog shows, or what the caller gave them.
	"CatalogTypes", "DefaultProfile", "DestinationTypes", "ExampleRequest", "NewRequestID", "OfferSecondarySecret", "OpenReturnURL", "RecentDefaultProfile", "SealReturnURL",
	"OpenFromBrowser", "SealForBrowser",
	// It returns settings of the server, which the console shows only to the operator.
	"URLRules",
	// It returns the part of GetStatus that every page shows.
	"CurrentPause",
	// They are checks within a deletion.
	"RefuseRuleOfPartner", "RefuseRuleOfTenant",
	// They make the node read its stored state again.
	"AccessChanged", "ForgetDefault", "ForgetKeys",
	// They are for the server itself, and for the sources that the operator declared.
	"BudgetStats", "Close", "EndWaits", "NodeProblems", "Ready", "ShareProblems",
	"NewBypass", "PublishFromSource", "SaveSourceBookmark", "SourceBookmark", "StoreIncarnation", "OutboxRole", "ChangeOutboxRole", "HasEndpoint",
}

func TestEveryUseCaseIsInTheAccessTable(t *testing.T) {
	known := slices.Clone(withoutRule)
	for _, u := range useCases(fixture{}) {
		known = append(known, u.method)
	}
	owners := map[string]string{}
	for part := range reflect.TypeFor[service.Parts]().Fields() {
		for m := range part.Type.Methods() {
			if !slices.Contains(known, m.Name) {
				t.Errorf("add %s.%s to useCases", part.Name, m.Name)
			}
			if other, taken := owners[m.Name]; taken {
				t.Errorf("%s and %s both have %s, but useCases needs unique names", other, part.Name, m.Name)
			}
			owners[m.Name] = part.Name
		}
	}
}

func TestEveryUseCaseEnforcesItsOwnRule(t *testing.T) {
	s := servicetest.New(t)
	nobody, root := s.Caller(t, apikeys.KeyInput{Permissions: []string{"mail:read"}}), s.Caller(t, servicetest.Keys[0])
	var used, stated []string
	for _, u := range useCases(newFixture(t, s)) {
		if _, err := invoke(t, s, nobody, u.method, u.in); !errors.As(err, new(*access.PermissionError)) {
			t.Errorf("%s without a permission: %v", u.method, err)
		}
		_, _ = invoke(t, s, root, u.method, u.in) // only the rule matters here
		used = append(used, access.AdmittedOperation(root))
	}
	for _, op := range operation.All() {
		stated = append(stated, op.ID)
	}
	slices.Sort(used)
	slices.Sort(stated)
	if !slices.Equal(used, stated) {
		t.Errorf("rules used:\n%v\nstated:\n%v", used, stated)
	}
}
