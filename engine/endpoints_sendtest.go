package engine

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/endpoint"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/engine/internal/intake"
	"github.com/surehook/surehook/engine/internal/lifecycle"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/core/schema/outline"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/profile"
)

// testSender is the part of the dispatcher that sends a single request.
type testSender interface {
	Test(context.Context, *surehook.Endpoint, *surehook.Event) (*surehook.Attempt, error)
}

// tester sends test events, and renders requests without sending them. Its exported methods
// are documented on Engine.
type tester struct {
	store       testerStore
	types       storage.EventTypeCatalog
	index       *fanout.Index
	writer      *endpoint.Writer
	rules       *intake.Rules
	appender    *intake.Appender
	lanes       testSender
	sender      *request.Sender
	profiles    *profileManager
	expressions *expr.Evaluator
	gate        *lifecycle.Gate
	ids         *idSource
	audit       auditFunc
	now         func() time.Time
	maySend     func() error
}

type testerStore interface {
	storage.Endpoints
	storage.Queue
}

func (ts *tester) SendTest(ctx context.Context, id string, test TestEvent, by Actor) (*surehook.Attempt, error) {
	ep, err := ts.store.Endpoint(ctx, id)
	if err != nil {
		return nil, err
	}
	if err := requireSettings(ep); err != nil {
		return nil, err
	}
	if mcpevents.Is(ep) {
		return nil, surehook.Errorf(surehook.Conflict, "an MCP subscription cannot be tested, because its agent would take the test for a real event")
	}
	ownData := hasOwnData(&test) || len(test.Headers) > 0
	if err := ts.addExample(ctx, &test); err != nil {
		return nil, err
	}
	if err := ts.checkTest(ep, &test); err != nil {
		return nil, err
	}
	if err := ts.maySend(); err != nil {
		return nil, err
	}
	ctx, leave, err := ts.gate.EnterCancelable(ctx)
	if err != nil {
		return nil, err
	}
	defer leave()
	ev := &surehook.Event{ID: ts.ids.newID("evt"), Type: surehook.TypeTest, Tenant: ep.Tenant, Partner: ts.index.PartnerOf(ep), OccurredAt: ts.now(), About: ep.ID,
		Data: test.Data, Headers: test.Headers}
	if ownData {
		if err := ts.appender.ChargeTestData(ctx, ev); err != nil {
			return nil, err
		}
	}
	if ep.Pulled() {
		return ts.testInbox(ctx, ep, ev)
	}
	if _, err := ts.appender.Append(ctx, []*surehook.Event{ev}, intake.Mode{}); err != nil {
		return nil, err
	}
	sent := *ev
	sent.Type = test.Type
	a, err := ts.lanes.Test(ctx, ep, &sent)
	if err != nil || a.Status != surehook.AttemptSucceeded {
		return a, err
	}
	if !endpointstate.Of(ep).Has(endpointstate.Untested) {
		return a, ts.restartFailurePeriod(ctx, ep, by)
	}
	_, err = ts.writer.Update(ctx, id, func(now *surehook.Endpoint) error {
		if endpoint.SameReceiver(now, ep) && endpointstate.Of(now).Has(endpointstate.Untested) {
			now.Enabled, now.DisabledReason, now.UpdatedAt = true, "", ts.now()
			now.Health.ConsecutiveFailures, now.Health.FirstFailureAt = 0, time.Time{}
		}
		return nil
	}, ts.audit(by, "webhook.enable", id, ep.Tenant, `{"by":"test"}`))
	return a, err
}

func hasOwnData(test *TestEvent) bool {
	return test.Data != nil && string(test.Data) != accept.DefaultTestData
}

// requireSettings fails if an endpoint's requests cannot be built as its owner has set them up.
func requireSettings(ep *surehook.Endpoint) error {
	if profiles.Missing(ep) {
		return surehook.Errorf(surehook.Conflict, "the endpoint's profile %s does not exist; create it again", ep.Profile)
	}
	if len(ep.Damaged) > 0 {
		return surehook.Errorf(surehook.Conflict, "the endpoint's stored settings are damaged (%s); set them again", strings.Join(ep.Damaged, ", "))
	}
	return nil
}

// testInbox stores a test event in an inbox, and records that as a successful attempt.
func (ts *tester) testInbox(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event) (*surehook.Attempt, error) {
	if err := ts.appender.AppendToInbox(ctx, ep, ev); err != nil {
		return nil, err
	}
	a := ts.ids.pullAttempt(storage.Delivery{EventKey: ev.Key, EndpointKey: ep.Key})
	a.EventID, a.EventType, a.EndpointID, a.Test = ev.ID, ev.Type, ep.ID, true
	_, err := ts.store.Record(ctx, storage.RecordRequest{Outcomes: []storage.Outcome{{Decision: surehook.DecisionRecordOnly, Attempt: a, Version: ep.Version,
		Delivery: storage.Delivery{EventKey: ev.Key, EndpointKey: ep.Key}}}})
	return a, err
}

// restartFailurePeriod follows a passing test, if the profile says so: the period after which
// the endpoint is disabled begins again with its next failure. The count of failures stays.
func (ts *tester) restartFailurePeriod(ctx context.Context, tested *surehook.Endpoint, by Actor) error {
	if !request.Profile(tested).TestRestartsDisable {
		return nil
	}
	_, err := ts.writer.Update(ctx, tested.ID, func(ep *surehook.Endpoint) error {
		failing := ep.Enabled && !ep.Health.FirstFailureAt.IsZero()
		if !failing || !endpoint.SameReceiver(ep, tested) {
			return endpoint.ErrUnchanged
		}
		ep.Health.FirstFailureAt = time.Time{}
		return nil
	}, ts.audit(by, "webhook.restart_failure_period", tested.ID, tested.Tenant, `{"by":"test"}`))
	return err
}

// addExample gives a test the example data and headers of its type, unless it has its own.
func (ts *tester) addExample(ctx context.Context, test *TestEvent) error {
	if test.Type == "" {
		return nil
	}
	types, err := ts.types.EventTypes(ctx)
	if err != nil {
		return fmt.Errorf("loading the example of an event type: %w", err)
	}
	for _, t := range surehook.OperationalEventTypes() {
		types = append(types, &t)
	}
	for _, t := range types {
		if t.Name != test.Type {
			continue
		}
		if test.Data == nil {
			test.Data, _ = outline.Example(t)
		}
		if test.Headers == nil && t.Attributes != nil {
			test.Headers = t.Attributes.ExampleHeaders
		}
	}
	return nil
}

// checkTest fills in the defaults and applies the rules for published events.
func (ts *tester) checkTest(ep *surehook.Endpoint, test *TestEvent) error {
	test.Type = cmp.Or(test.Type, surehook.TypeTest)
	checked, bounds := surehook.Event{Type: test.Type, Data: test.Data, Headers: test.Headers}, accept.Bounds{Bytes: ts.rules.Bounds.Bytes}
	if !hasOwnData(test) {
		test.Data = []byte(accept.DefaultTestData)
		checked.Data, bounds = test.Data, accept.Usual
	}
	if ep.Pulled() && test.Type != surehook.TypeTest {
		return surehook.Invalid("type", "cannot be set for a pull endpoint, whose reader recognizes a test only by its type")
	}
	if intake.ReservedType(test.Type) {
		checked.Type = "test" // these types are valid here, but reserved in publishing
	}
	return accept.Event(&checked, bounds, ts.now(), ts.ids.newULID)
}

func (ts *tester) Preview(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event) (Preview, error) {
	if ev.Erased {
		return Preview{}, surehook.Invalid("event_id", "is event_unavailable: its data was erased")
	}
	if _, err := storage.RequireIntact(ev, requireSettings(ep)); err != nil {
		return Preview{}, err
	}
	if ev.Key == 0 {
		example := *ev
		if err := ts.rules.AcceptExample(ctx, &example); err != nil {
			return Preview{}, err
		}
		ev = &example
	}
	filter, filterErr := ts.expressions.Try(ctx, expr.Filter, ep, ev)
	transform, transformErr := ts.expressions.Try(ctx, expr.Transform, ep, ev)
	computed, computedErr := ts.expressions.Try(ctx, expr.RequestTransform, ep, ev)
	if ep.RequestTransform != "" {
		computedErr = cmp.Or(computedErr, endpoint.CheckCombination(ep))
	}
	if err := cmp.Or(filterErr, transformErr, computedErr, endpoint.CheckTransformable(ep)); err != nil {
		return Preview{}, err
	}
	if computed.Request != nil {
		if err := request.CheckComputed(ep, computed.Request); err != nil {
			computed = expr.Result{Failure: err}
		}
	}
	attempt := ts.ids.pullAttempt(storage.Delivery{})
	if ep.Transform == "" {
		transform.Body = request.Body(ep, ev, attempt)
	} else {
		transform.Body = wire.StampBody(new(profiles.Of(ep)), transform.Body, attempt.CreatedAt)
	}
	preview := Preview{Matched: filter.Matched, MissingField: filter.MissingField, FilterError: errorText(filter.Failure),
		Body: request.Alone(ep, ev, transform.Body), TransformError: errorText(transform.Failure), RequestTransformError: errorText(computed.Failure)}
	if !ep.Pulled() {
		preview.Request = ts.sender.Preview(ep, ev, *attempt, computed.Request)
	}
	return preview, nil
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func (ts *tester) SentRequest(ctx context.Context, a *surehook.Attempt, ev *surehook.Event) *surehook.SentRequest {
	format := ts.profiles.format(ctx, request.FormatID(a))
	sent := request.Rebuild(a, ev, expr.Plan{}, format)
	current := ts.index.Endpoint(a.EndpointKey)
	if sent == nil || current == nil || ev.Erased {
		return sent
	}
	ep := *current
	if !Transformed(a) {
		ep.Transform = ""
	}
	if !request.ComputedBy(a, &ep) {
		ep.RequestTransform = ""
	}
	asSent := *ev
	asSent.Type = sent.EventType
	plan, err := ts.expressions.Prepare(ctx, &ep, &asSent, false)
	if err != nil {
		return sent
	}
	return request.Rebuild(a, ev, plan, format)
}

// recipe returns what it takes to repeat the request that SentRequest returned.
func (ts *tester) recipe(ctx context.Context, a *surehook.Attempt, ev *surehook.Event, sent *surehook.SentRequest) *wire.Recipe {
	id := request.FormatID(a)
	format := ts.profiles.format(ctx, id)
	if id != "" && format == nil {
		return nil
	}
	return request.Recipe(a, ev, sent, format)
}

// The fixed values of an example request.
const (
	exampleSecret    = "whsec_ExampleOnlyNotARealSecret0000000" //nolint:gosec // published in documentation
	exampleRawSecret = "example-only-not-a-real-secret"         //nolint:gosec // published in documentation
	exampleDigits    = "00112233445566778899aabbccddeeff"       // both hex and base64
	exampleTenant    = "example"
	exampleURL       = "https://example.com/webhooks"
	exampleULID      = "01kf0fz8e0examp1e000000000"
)

var exampleTime = time.Date(2026, time.January, 15, 9, 30, 0, 0, time.UTC)

func (ts *tester) ExampleRequest(profileName, eventType string, data []byte) (sent *surehook.SentRequest, secret string, err error) {
	p, err := ts.profiles.resolveNow(cmp.Or(profileName, profile.Standard.Name))
	if err != nil {
		return nil, "", err
	}
	return ts.exampleLike(&surehook.Endpoint{Profile: p.Name, ProfileDefinition: p.Definition}, eventType, data)
}

// exampleLike is ExampleRequest with the profile, the envelope and the method of an endpoint.
func (ts *tester) exampleLike(like *surehook.Endpoint, eventType string, data []byte) (sent *surehook.SentRequest, secret string, err error) {
	p := profiles.Of(like)
	secret = exampleSecret
	if p.TextSecret() {
		secret = exampleRawSecret
	}
	if profiles.DecodesKey(p.Definition) {
		secret = p.Definition.SecretPrefix + exampleDigits
	}
	keys, err := wire.ParseKeys(&p, secret)
	if err != nil {
		return nil, "", err
	}
	ep := &surehook.Endpoint{ID: "whk_" + exampleULID, Tenant: exampleTenant, Profile: p.Name, ProfileDefinition: p.Definition,
		Envelope: cmp.Or(like.Envelope, surehook.EnvelopeStandard), Method: like.Method}
	if p.Uses(profiles.URL) || p.Uses(profiles.Path) {
		ep.URL = exampleURL
	}
	ev := &surehook.Event{ID: "evt_" + exampleULID, Tenant: exampleTenant, Type: eventType, Data: data, OccurredAt: exampleTime, APIVersion: ts.rules.APIVersion}
	attempt := &surehook.Attempt{ID: "dlv_" + exampleULID, Number: 1, CreatedAt: exampleTime}
	return ts.sender.Example(ep, ev, attempt, keys), secret, nil
}
