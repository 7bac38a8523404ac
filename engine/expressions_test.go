package engine_test

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// expressionTest is an engine with one endpoint.
type expressionTest struct {
	*testing.T
	engine   *engine.Engine
	store    storage.Store
	receiver *receivertest.Receiver
	endpoint *surehook.Endpoint
	secret   string
}

func newExpressionTest(t *testing.T, dsn string, w engine.Webhook) *expressionTest {
	x := &expressionTest{T: t, store: enginetest.Open(t, dsn), receiver: receivertest.New(t, nil)}
	x.engine = enginetest.Start(t, engine.Options{Store: x.store, AllowNetworks: enginetest.Loopback()})
	if !w.Pull {
		w.URL = x.receiver.URL
	}
	var err error
	x.endpoint, x.secret, err = x.engine.CreateWebhook(t.Context(), enginetest.Scoped(w), engine.Actor{})
	x.check(err)
	return x
}

func (x *expressionTest) check(err error) {
	x.Helper()
	if err != nil {
		x.Fatal(err)
	}
}

func (x *expressionTest) publish(id, data string) (deliveries int) {
	receipt, err := x.engine.Publish(x.Context(), surehook.Event{ID: id, Type: "order.paid", Owner: "o", Data: []byte(data)})
	x.check(err)
	return receipt.Deliveries
}

func (x *expressionTest) update(p engine.Patch) {
	_, err := x.engine.UpdateWebhook(x.Context(), x.endpoint.ID, p, engine.Actor{})
	x.check(err)
}

// expect waits for an empty queue, and compares the delivered IDs and the dead letters.
func (x *expressionTest) expect(want ...string) {
	x.Helper()
	testkit.WaitFor(x, time.Minute, "an empty queue", func() bool {
		pending, err := x.store.ListDeliveries(x.Context(), surehook.DeliveryFilter{Endpoint: x.endpoint.Key, Status: surehook.Pending}, surehook.Page{Limit: 1})
		return err == nil && len(pending) == 0
	})
	var got []string
	for _, r := range x.receiver.Requests() {
		got = append(got, r.ID())
	}
	letters, err := x.store.ListDeadLetters(x.Context(), surehook.DeadLetterFilter{}, surehook.Page{Limit: 10})
	x.check(err)
	for _, l := range letters {
		got = append(got, l.EventID+":"+string(l.Code))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		x.Fatalf("got %v, want %v", got, want)
	}
}

func TestFilterAppliesToNewEventsAndReplays(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, engine.Webhook{Filter: `event.data.total > 100`})
		x.publish("large", `{"total":101}`)
		x.publish("text", `{"total":"500"}`)
		if n := x.publish("small", `{"total":5}`) + x.publish("none", `{}`); n != 0 {
			x.Errorf("%d rejected events were queued", n)
		}
		x.expect("large", "text:filter_failed")
		all := engine.ReplayRequest{Since: time.Now().Add(-time.Hour)}
		_, err := x.engine.Replay(x.Context(), x.endpoint.ID, all, engine.Actor{})
		x.check(err)
		x.expect("large", "large", "text:filter_failed")
		if _, err := x.engine.Replay(x.Context(), x.endpoint.ID, engine.ReplayRequest{IDs: []string{"small"}}, engine.Actor{}); surehook.CodeOf(err) != surehook.InvalidRequest {
			x.Errorf("replaying a rejected event: %v", err)
		}
		x.update(engine.Patch{Filter: new(`int(event.data.total) > 200`)})
		_, err = x.engine.StartReplay(x.Context(), x.endpoint.ID, all, engine.Actor{})
		x.check(err)
		x.receiver.Wait(x, 3)
		x.expect("large", "large", "text")
	})
}

func TestReplayingDeadLettersLeavesThoseThatTheFilterRejects(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, engine.Webhook{Filter: `event.data > 100`})
		x.publish("large", `"150"`)
		x.publish("small", `"5"`)
		x.expect("large:filter_failed", "small:filter_failed")
		x.update(engine.Patch{Filter: new(`int(event.data) > 100`)})
		letters, err := x.store.ListDeadLetters(x.Context(), surehook.DeadLetterFilter{}, surehook.Page{Limit: 2})
		x.check(err)
		got, err := x.engine.ReplayEvents(x.Context(), engine.EventReplay{Endpoint: x.endpoint.ID, Keys: []int64{letters[0].EventKey, letters[1].EventKey}, Path: strconv.Itoa}, engine.Actor{})
		if x.check(err); got != (engine.ReplayReceipt{Queued: 1, Filtered: 1}) {
			x.Errorf("got %+v", got)
		}
		x.expect("large", "small:filter_failed")
	})
}

func longList(last int) string { return fmt.Sprintf(`[%s%d]`, strings.Repeat("0,", 2000), last) }

func TestExpensiveFilterIsDecidedBeforeSending(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, engine.Webhook{Filter: `1 in event.data`, Ordered: true})
		x.publish("no", longList(0))
		x.publish("yes", longList(1))
		x.expect("yes")
	})
}

func TestChangingAFilterKeepsQueuedDeliveries(t *testing.T) {
	for _, filter := range []string{`false`, `1 in event.data`} {
		enginetest.EachStore(t, func(t *testing.T, dsn string) {
			x := newExpressionTest(t, dsn, engine.Webhook{Limits: surehook.Limits{Paused: true}})
			x.publish("queued", longList(0))
			x.update(engine.Patch{Filter: &filter, Paused: new(false)})
			x.expect("queued")
		})
	}
}

func TestTransformedBodyIsSignedAndRepeated(t *testing.T) {
	const want = `{"n":9007199254740993,"text":"Paid: A1"}`
	w := engine.Webhook{Transform: `{"text": "Paid: " + event.data.order, "n": event.data.n}`, Limits: surehook.Limits{Waits: []time.Duration{time.Millisecond}}}
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, w)
		x.receiver.Use(func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 500} })
		x.publish("bad", `{}`)
		x.expect("bad:transform_failed")
		x.publish("good", `{"order":"A1","n":9007199254740993}`)
		x.expect("bad:transform_failed", "good", "good", "good:status_5xx")
		verifier, err := standardwebhooks.NewWebhook(x.secret)
		x.check(err)
		for _, r := range x.receiver.Requests() {
			header := http.Header{"Webhook-Id": {r.ID()}, "Webhook-Timestamp": {r.Get("webhook-timestamp")}, "Webhook-Signature": {r.Get("webhook-signature")}}
			if err := verifier.Verify(r.Body, header); err != nil || string(r.Body) != want {
				x.Errorf("%s: %v", r.Body, err)
			}
		}
		attempts, err := x.store.EndpointAttempts(x.Context(), x.endpoint.Key, surehook.Page{Limit: 3})
		x.check(err)
		if reason := attempts[2].Error; !strings.Contains(reason, `"order" is missing`) {
			x.Errorf("reason: %q", reason)
		}
		event, err := x.store.EventByKey(x.Context(), attempts[0].EventKey)
		x.check(err)
		preview, err := x.engine.Preview(x.Context(), x.endpoint, event)
		x.check(err)
		if sent := x.engine.SentRequest(x.Context(), &attempts[0], event); string(sent.Body) != want || string(preview.Body) != want {
			x.Errorf("recorded %s, previewed %s", sent.Body, preview.Body)
		}
		x.update(engine.Patch{Transform: new(`{}`)})
		if sent := x.engine.SentRequest(x.Context(), &attempts[0], event); sent.Body != nil {
			x.Errorf("shows a body that was not sent: %s", sent.Body)
		}
	})
}

func TestExpressionsApplyToPulledEvents(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, engine.Webhook{Pull: true, Filter: `1 in event.data`, Transform: `event.data[1]`})
		for id, data := range map[string]string{"rejected": longList(0), "scalar": `1`, "short": `[1]`, "good": `[1,"body"]`} {
			x.publish(id, data)
		}
		var items []engine.PulledEvent
		page := engine.PullPage{More: true}
		for page.More { // a page ends early if its expressions are slow
			var err error
			page, err = x.engine.Pull(x.Context(), x.endpoint.ID, engine.PullRequest{From: page.Next})
			x.check(err)
			items = append(items, page.Items...)
		}
		if len(items) != 1 || string(items[0].Body) != `"body"` {
			x.Fatalf("got %+v", items)
		}
		_, err := x.engine.Pull(x.Context(), x.endpoint.ID, engine.PullRequest{Cursor: page.Next})
		x.check(err)
		x.expect("scalar:filter_failed", "short:transform_failed")
	})
}

func TestInvalidExpressionsAreNotSaved(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, engine.Webhook{Transform: `{}`})
		ctx, by, invalid := x.Context(), engine.Actor{}, engine.Webhook{URL: x.receiver.URL, Filter: `1 +`}
		_, _, create := x.engine.CreateWebhook(ctx, enginetest.Scoped(invalid), by)
		_, declare := x.engine.Declare(ctx, x.endpoint.ID, enginetest.Scoped(invalid), by)
		_, update := x.engine.UpdateWebhook(ctx, x.endpoint.ID, engine.Patch{Transform: &invalid.Filter}, by)
		_, envelope := x.engine.UpdateWebhook(ctx, x.endpoint.ID, engine.Patch{Envelope: new(surehook.EnvelopeCloudEvents)}, by)
		for i, err := range []error{create, declare, update, envelope} {
			if surehook.CodeOf(err) != surehook.InvalidRequest {
				x.Errorf("case %d: %v", i, err)
			}
		}
	})
}
