package service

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
	"github.com/surehook/surehook/internal/core/svixid"
	"github.com/surehook/surehook/internal/service/operation"
)

var allButAdmin = []string{"events:write", "events:pull", "webhooks:manage", "read"}

// The fixture's data belongs to the tenant acme, whose partner is north.
var principals = [...]KeyInput{
	{Name: "platform", Permissions: permissions},
	{Name: "partner", PartnerID: "north", Permissions: allButAdmin},
	{Name: "tenant", TenantID: "acme", Permissions: allButAdmin},
	{Name: "foreign tenant", TenantID: "other", Permissions: allButAdmin},
	{Name: "read-only", Permissions: []string{"read"}},
}

// outcomes has the expected result for each of principals.
type outcomes [len(principals)]surehook.ErrorCode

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
	return slices.Concat(applicationUseCases(f), tenantUseCases(f), adminUseCases(f))
}

func messageUseCases(f fixture) []useCase {
	path := MessagePath{App: "acme", Endpoint: f.hook, Message: f.dead[0].EventID, Attempt: svixid.FromNative(svixid.Attempt, f.attempt)}
	query, message := MessageQuery{MessagePath: path}, CreateMessageRequest{App: "acme", Body: MessageInput{EventType: "order.paid", Payload: []byte("{}")}}
	spare := MessagePath{App: "acme", Endpoint: f.idle, Message: f.dead[1].EventID}
	return []useCase{
		{"GetMessage", path, read},
		{"ListMessages", query, read},
		{"ListDestinations", query, read},
		{"ListMessageAttempts", query, read},
		{"GetMessageAttempt", path, read},
		{"CountAttempts", query, read},
		{"GetTask", ByID{f.task}, read},
		{"ListTasks", TaskQuery{}, readPlatform},
		{"CreateMessage", message, write},
		{"PrecheckMessage", message, write},
		{"SendExample", ExampleRequest{MessagePath: path, EventType: "svix.ping"}, write},
		{"ResendMessage", spare, write},
		{"StartReplayTask", ReplayTaskRequest{MessagePath: spare, Since: time.Now()}, write},
		{"ExpungeResponse", path, admin},
	}
}

func tenantUseCases(f fixture) []useCase {
	hook, inbox, event, session := ByWebhook{f.hook}, ByWebhook{f.inbox}, ByEvent{ID: f.dead[0].EventID}, acmeSession
	delivery := ByDelivery{ByWebhook: hook, EventID: event.ID}
	ackWebhook, ackSession := AckWebhookRequest{ByWebhook: inbox}, AckSessionRequest{BySession: session}
	ackWebhook.Body.Cursor, ackSession.Body.Cursor = f.inboxCursor, f.sessionCursor
	var discard, replay DeadLettersRequest
	discard.Body.IDs, replay.Body.IDs = []string{f.dead[0].ID}, []string{f.dead[1].ID}
	return append(messageUseCases(f), []useCase{
		{"GetWebhook", hook, read},
		{"ListWebhooks", ListWebhooksRequest{}, list},
		{"CountSkipped", hook, read},
		{"CountPending", hook, read},
		{"GetWebhookQueue", hook, read},
		{"GetWebhookStats", GetWebhookStatsRequest{ByWebhook: hook}, read},
		{"ListWebhookAttempts", ListWebhookAttemptsRequest{ByWebhook: hook}, read},
		{"ListWebhookHistory", ListWebhookHistoryRequest{ByWebhook: hook}, read},
		{"ListEvents", ListEventsRequest{}, list},
		{"GetEvent", event, read},
		{"Preview", PreviewInput{EventID: event.ID}, read},
		{"ListEventDeliveries", EventPage{ByEvent: event}, read},
		{"ListEventAttempts", ListEventAttemptsRequest{EventPage: EventPage{ByEvent: event}}, read},
		{"GetAttempt", GetAttemptRequest{ByEvent: event, AttemptID: f.attempt}, read},
		{"ListDeliveries", ListDeliveriesRequest{WebhookID: hook.ID, Status: "dead"}, read},
		{"GetDelivery", delivery, read},
		{"ListDeadLetters", ListDeadLettersRequest{}, list},
		{"GetDeadLetter", ByID{f.dead[0].ID}, read},
		{"ListReplays", ListReplaysRequest{}, list},
		{"GetReplay", ByID{f.replay}, read},
		{"GetOverview", GetOverviewRequest{}, list},
		{"GetStats", StatsWindow{}, list},
		{"GetSystemStatus", NoInput{}, readPlatform},
		{"ListNodes", NoInput{}, readPlatform},
		{"ListQueues", NoInput{}, readPlatform},
		{"GetInbox", inbox, read},
		{"PullWebhook", PullWebhookRequest{ByWebhook: inbox}, write},
		{"AckWebhook", ackWebhook, write},
		{"ListSessions", ListSessionsRequest{}, list},
		{"GetSession", session, outcomes{ok, ok, ok, denied, ok}},
		{"OpenSession", OpenSessionRequest{BySession: session}, writeNamed},
		{"PullSession", PullSessionRequest{BySession: session}, writeNamed},
		{"AckSession", ackSession, writeNamed},
		{"ListSentinels", ListSentinelsRequest{}, list},
		{"GetSentinel", ByID{f.sentinel}, read},
		{"ListSentinelProviders", NoInput{}, everyone},
		{"GetSentinelProvider", GetSentinelProviderRequest{"webhook"}, everyone},
		{"CreateSentinel", CreateSentinelRequest{Body: SentinelInput{TenantID: "acme", Subject: "order:2", SessionID: "agent"}}, writeNamed},
		{"PollSentinel", ByID{f.sentinel}, write},
		{"UpdateSentinel", UpdateSentinelRequest{ByID{f.sentinel}, SentinelPatch{Status: new("paused")}}, write},
		{"DeleteSentinel", ByID{f.sentinel}, write},
		{"CloseSession", session, writeNamed},
		{"DiscardDeadLetters", discard, writeByIDs},
		{"ReplayDeadLetters", replay, writeByIDs},
		{"BulkReplayDeadLetters", BulkReplayRequest{Body: BulkReplayInput{WebhookID: &f.idle}}, write},
		{"ReplayDelivery", ReplayDeliveryRequest{ByDelivery: delivery}, write},
		{"Replay", ReplayRequest{ByWebhook: hook, Body: ReplayInput{IDs: []string{event.ID}}}, write},
		{"CancelReplay", ByID{f.replay}, write},
		{"Publish", PublishRequest{Event: acmeEvent}, writeNamed},
		{"PublishBatch", PublishBatchRequest{Events: []surehook.Event{acmeEvent}}, writeNamed},
		{"CheckURL", CheckURLInput{f.url}, outcomes{ok, ok, ok, ok, denied}},
		{"CreateWebhook", CreateWebhookRequest{Body: WebhookInput{TenantID: "acme", URL: f.url}}, writeNamed},
		{"UpdateWebhook", UpdateWebhookRequest{hook, WebhookPatch{Paused: new(true)}}, write},
		{"TestWebhook", TestWebhookRequest{ByWebhook: hook}, write},
		{"RotateSecret", RotateSecretRequest{ByWebhook: hook}, write},
		{"RevokePreviousSecret", hook, write},
		{"DeleteWebhook", hook, write},
	}...)
}

func adminUseCases(f fixture) []useCase {
	return []useCase{
		{"PutEventType", PutEventTypeRequest{ByName: ByName{"order.sent"}}, admin},
		{"ListEventTypes", NoInput{}, everyone},
		{"ListVersionedEventTypes", NoInput{}, everyone},
		{"ChangeEventType", EventTypeChange{Name: "order.paid"}, admin},
		{"GetEventType", ByName{"order.paid"}, everyone},
		{"DeleteEventType", ByName{"order.paid"}, admin},
		{"CreateKey", CreateKeyRequest{Body: KeyInput{Permissions: []string{"read"}}}, admin},
		{"ListKeys", Listing{}, admin},
		{"RevokeKey", ByID{f.key}, admin},
		{"ListAudit", ListAuditRequest{}, admin},
		{"CreateAppToken", AppTokenInput{App: "acme"}, admin},
		{"ExpireAppTokens", ExpireAppTokensInput{App: "acme"}, admin},
		{"Logout", NoInput{}, outcomes{denied, denied, denied, denied, denied}}, // needs an app token
		{"CreatePortalLink", PortalLinkInput{TenantID: "acme"}, admin},
		{"ExpungeMessage", MessagePath{App: "acme", Message: f.dead[0].EventID}, admin},
		{"ExpungeAllMessages", MessagePath{App: "acme"}, admin},
		{"Erase", EraseInput{TenantID: "acme"}, admin},
		{"ListTenants", Listing{}, readPartner},
		{"GetTenant", ByID{"acme"}, readPartner},
		{"PutTenant", PutTenantRequest{ByID: ByID{"acme"}}, admin},
		{"UpdateTenant", UpdateTenantRequest{ByID: ByID{"acme"}}, admin},
		{"DeleteTenant", ByID{"acme"}, admin},
		{"PutPartner", PutPartnerRequest{ByID: ByID{"north"}}, admin},
		{"ListPartners", Listing{}, readPlatform},
		{"GetPartner", ByID{"north"}, readPlatform},
		{"DeletePartner", ByID{"north"}, admin},
	}
}

var (
	acmeEvent   = surehook.Event{Type: "order.paid", Tenant: "acme", Data: []byte("1")}
	acmeSession = BySession{ID: "agent", TenantID: "acme"}
)

type fixture struct {
	url, hook, inbox, attempt, replay, task, idle, sentinel, key, inboxCursor, sessionCursor string
	dead                                                                                     [2]DeadLetterView
}

func newFixture(t *testing.T, s *Service) fixture {
	ctx, c := t.Context(), newPrincipal(t, s, principals[0])
	f := fixture{url: failingReceiver(t), key: c.Key.ID}
	must(s.PutPartner(ctx, c, PutPartnerRequest{ByID: ByID{"north"}}))
	must(s.PutTenant(ctx, c, PutTenantRequest{ByID{"acme"}, TenantInput{PartnerID: "north"}}))
	must(s.PutEventType(ctx, c, PutEventTypeRequest{ByName: ByName{"order.paid"}}))
	f.hook = must(s.CreateWebhook(ctx, c, CreateWebhookRequest{Body: WebhookInput{TenantID: "acme", URL: f.url, Limits: &Limits{Attempts: 1}}})).ID
	f.inbox = must(s.CreateWebhook(ctx, c, CreateWebhookRequest{Body: WebhookInput{TenantID: "acme", Target: "pull"}})).ID
	f.replay = must(s.Replay(ctx, c, ReplayRequest{ByWebhook: ByWebhook{f.inbox}, Body: ReplayInput{Since: new(time.Now().Add(-time.Hour)), Status: "dead", Background: true}})).Replay.ID
	f.idle = must(s.CreateWebhook(ctx, c, CreateWebhookRequest{Body: WebhookInput{TenantID: "acme", URL: f.url, EventTypes: Optional[[]string]{Set: true, Value: []string{"unused"}}}})).ID
	f.task = must(s.StartReplayTask(ctx, c, ReplayTaskRequest{MessagePath: MessagePath{App: "acme", Endpoint: f.idle}, Since: time.Now()})).ID
	f.sessionCursor = must(s.PullSession(ctx, c, PullSessionRequest{BySession: acmeSession})).Page.Next
	f.sentinel = must(s.CreateSentinel(ctx, c, CreateSentinelRequest{Body: SentinelInput{TenantID: "acme", Subject: "order:1", SessionID: "agent"}})).ID
	must(s.PublishBatch(ctx, c, PublishBatchRequest{Events: []surehook.Event{acmeEvent, acmeEvent}}))
	for end := time.Now().Add(20 * time.Second); copy(f.dead[:], must(s.ListDeadLetters(ctx, c, ListDeadLettersRequest{})).Items) < 2; {
		if time.Now().After(end) {
			t.Fatal("the deliveries did not fail")
		}
	}
	f.attempt = must(s.ListWebhookAttempts(ctx, c, ListWebhookAttemptsRequest{ByWebhook: ByWebhook{f.hook}, EventID: f.dead[0].EventID})).Items[0].ID
	f.inboxCursor = must(s.PullWebhook(ctx, c, PullWebhookRequest{ByWebhook: ByWebhook{f.inbox}})).Page.Next
	return f
}

// invoke calls a use case by name.
func invoke(t *testing.T, s *Service, c *Principal, method string, in any) (result any, err error) {
	out := reflect.ValueOf(s).MethodByName(method).Call([]reflect.Value{reflect.ValueOf(t.Context()), reflect.ValueOf(c), reflect.ValueOf(in)})
	err, _ = out[len(out)-1].Interface().(error)
	if receipts, _ := out[0].Interface().([]engine.Receipt); len(receipts) > 0 {
		err = receipts[0].Err
	}
	return out[0].Interface(), err
}

// hasData matches JSON that holds an object's ID or a count above zero.
var hasData = regexp.MustCompile(`"id":|":[1-9]`)

func TestAccessToEveryUseCase(t *testing.T) {
	for i, key := range principals {
		t.Run(key.Name, func(t *testing.T) {
			s := newService(t, RequestLimits{})
			c := newPrincipal(t, s, key)
			for _, u := range useCases(newFixture(t, s)) {
				result, err := invoke(t, s, c, u.method, u.in)
				got := surehook.CodeOf(err)
				switch {
				case errors.As(err, new(*PermissionError)):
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

func TestEveryUseCaseIsInTheAccessTable(t *testing.T) {
	known := []string{"Admit", "Authenticate", "AuthenticateAppToken", "AuthenticateSession", "AuthenticateSvix", "AuthorizeMetrics", "Close", "EndWaits", "NewRequestID", "Ready", "ReserveOutbound"}
	for _, u := range useCases(fixture{}) {
		known = append(known, u.method)
	}
	for m := range reflect.TypeFor[*Service]().Methods() {
		if !slices.Contains(known, m.Name) {
			t.Errorf("add %s to useCases", m.Name)
		}
	}
}

func TestEveryUseCaseEnforcesItsOwnRule(t *testing.T) {
	s := newService(t, RequestLimits{})
	nobody, root := newPrincipal(t, s, KeyInput{Permissions: []string{"mail:read"}}), newPrincipal(t, s, principals[0])
	var used, stated []string
	for _, u := range useCases(newFixture(t, s)) {
		if _, err := invoke(t, s, nobody, u.method, u.in); !errors.As(err, new(*PermissionError)) {
			t.Errorf("%s without a permission: %v", u.method, err)
		}
		_, _ = invoke(t, s, root, u.method, u.in) // only the rule matters here
		used = append(used, root.admitted.ID)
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
