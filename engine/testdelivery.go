package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/intake"
	"github.com/surehook/surehook/internal/core/accept"
	"github.com/surehook/surehook/internal/core/endpointstate"
)

// TestEvent chooses the content of a test delivery.
type TestEvent struct {
	Type string // default: webhook.test
	Data []byte // one JSON value; default: the type's example, or {"message":"hello"}
}

// TestWebhook makes one attempt with a webhook.test event and gives it. It works
// on a disabled endpoint, is never retried, and enables one whose URL changed
// when it passes.
func (e *Engine) TestWebhook(ctx context.Context, id string, by Actor) (*surehook.Attempt, error) {
	return e.SendTest(ctx, id, TestEvent{}, by)
}

// SendTest is TestWebhook with a type and data chosen by the caller. The event is
// stored as webhook.test whichever type is sent, so no fan-out or replay includes it.
func (e *Engine) SendTest(ctx context.Context, id string, test TestEvent, by Actor) (*surehook.Attempt, error) {
	ep, err := e.store.Endpoint(ctx, id)
	if err != nil {
		return nil, err
	}
	ownData := test.Data != nil
	if test.Data == nil {
		if test.Data, err = e.exampleOf(ctx, test.Type); err != nil {
			return nil, err
		}
	}
	if err := e.checkTest(ep, &test); err != nil {
		return nil, err
	}
	ctx, leave, err := e.gate.EnterCancelable(ctx)
	if err != nil {
		return nil, err
	}
	defer leave()
	ev := &surehook.Event{ID: e.ids.newID("evt"), Type: surehook.TypeTest, Tenant: ep.Tenant, Partner: e.index.PartnerOf(ep), OccurredAt: e.now(), About: ep.ID,
		Data: test.Data}
	if ownData {
		if err := e.appender.ChargeTestData(ctx, ev); err != nil {
			return nil, err
		}
	}
	if ep.Pulled() {
		return e.testInbox(ctx, ep, ev)
	}
	if _, err := e.appender.Append(ctx, []*surehook.Event{ev}); err != nil {
		return nil, err
	}
	sent := *ev
	sent.Type = test.Type
	a, err := e.disp.Test(ctx, ep, &sent)
	if err != nil || a.Status != surehook.AttemptSucceeded {
		return a, err
	}
	if !endpointstate.Of(ep).Has(endpointstate.Untested) {
		return a, e.restartFailurePeriod(ctx, ep, by)
	}
	_, err = e.change(ctx, id, func(now *surehook.Endpoint) error {
		if sameReceiver(now, ep) && endpointstate.Of(now).Has(endpointstate.Untested) {
			now.Enabled, now.DisabledReason, now.UpdatedAt = true, "", e.now()
			now.Health.ConsecutiveFailures, now.Health.FirstFailureAt = 0, time.Time{}
		}
		return nil
	}, e.audit(by, "webhook.enable", id, ep.Tenant, `{"by":"test"}`))
	return a, err
}

// restartFailurePeriod follows a passing test, if the profile says so: the period after which
// the endpoint is disabled begins again with its next failure. The count of failures stays.
func (e *Engine) restartFailurePeriod(ctx context.Context, tested *surehook.Endpoint, by Actor) error {
	if !request.Profile(tested).TestRestartsDisable {
		return nil
	}
	_, err := e.change(ctx, tested.ID, func(ep *surehook.Endpoint) error {
		failing := ep.Enabled && !ep.Health.FirstFailureAt.IsZero()
		if !failing || !sameReceiver(ep, tested) {
			return errNoFailurePeriod
		}
		ep.Health.FirstFailureAt = time.Time{}
		return nil
	}, e.audit(by, "webhook.restart_failure_period", tested.ID, tested.Tenant, `{"by":"test"}`))
	if errors.Is(err, errNoFailurePeriod) {
		return nil
	}
	return err
}

// errNoFailurePeriod ends a change that has nothing to write.
var errNoFailurePeriod = errors.New("the tested receiver is not failing")

// exampleOf returns the example data of an event type, or nil if it has none.
func (e *Engine) exampleOf(ctx context.Context, name string) ([]byte, error) {
	if name == "" {
		return nil, nil
	}
	types, err := e.caps.Types.All(ctx)
	if err != nil {
		return nil, fmt.Errorf("loading the example of an event type: %w", err)
	}
	for _, t := range surehook.OperationalEventTypes() {
		types = append(types, &t)
	}
	for _, t := range types {
		if t.Name == name && len(t.Example) > 0 {
			return t.Example, nil
		}
	}
	return nil, nil
}

// checkTest fills in the defaults and applies the rules for published events.
func (e *Engine) checkTest(ep *surehook.Endpoint, test *TestEvent) error {
	test.Type = cmp.Or(test.Type, surehook.TypeTest)
	checked, bounds := surehook.Event{Type: test.Type, Data: test.Data}, accept.Bounds{Bytes: e.opt.MaxEventBytes}
	if test.Data == nil {
		test.Data = []byte(`{"message":"hello"}`)
		checked.Data, bounds = test.Data, accept.Usual
	}
	if ep.Pulled() && test.Type != surehook.TypeTest {
		return surehook.Invalid("type", "cannot be set for a pull endpoint, whose reader recognizes a test only by its type")
	}
	if intake.ReservedType(test.Type) {
		checked.Type = "test" // these types are valid here, but reserved in publishing
	}
	return accept.Event(&checked, bounds, e.now(), e.ids.newULID)
}
