package engine_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestFullBatchesDoNotWait(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		t.Run(fmt.Sprint("ordered=", ordered), func(t *testing.T) {
			t.Parallel()
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				x := newExpressionTest(t, dsn, engine.Webhook{Batch: batchOf(10, surehook.MaxBatchWait), Ordered: ordered})
				x.forbidBatchWait()
				for i := range 30 {
					x.publish("e"+strconv.Itoa(i), `{}`)
				}
				x.receiver.Wait(x, 3)
				x.expectSizes(10, 10, 10)
			})
		})
	}
}

func TestPartialBatchIsSentAfterMaxWait(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, engine.Webhook{Batch: batchOf(10, 200*time.Millisecond)})
		x.publish("only", `{}`)
		x.expectSizes(1)
		ev, _ := x.attemptsOf("only")
		if waited := x.receiver.Requests()[0].At.Sub(ev.CreatedAt); waited < 190*time.Millisecond {
			x.Errorf("the event waited only %v", waited)
		}
	})
}

func TestBatchElementsReplaceHeaders(t *testing.T) {
	const head = `[{"id":"e1","type":"order.paid","timestamp":"TIME","tenant":"acme","sequence":1`
	for name, c := range map[string]struct {
		settings engine.Webhook
		want     string
	}{
		"standard":  {engine.Webhook{}, head + `,"data":{"n": 1}}]`},
		"payload":   {engine.Webhook{Envelope: surehook.EnvelopePayload}, head + `,"wrapped":true,"data":{"n": 1}}]`},
		"thin":      {engine.Webhook{Envelope: surehook.EnvelopeThin}, head + `}]`},
		"transform": {engine.Webhook{Transform: `{"id": event.data.n}`}, head + `,"wrapped":true,"data":{"id":1}}]`},
		"tenant":    {engine.Webhook{Tenant: "acme"}, strings.Replace(head, `,"tenant":"acme"`, "", 1) + `,"data":{"n": 1}}]`},
		"cloudevents": {engine.Webhook{Envelope: surehook.EnvelopeCloudEvents}, `[{"specversion":"1.0","id":"e1","source":"surehook/acme","type":"order.paid",` +
			`"time":"TIME","datacontenttype":"application/json","data":{"n": 1},"surehooktenant":"acme","surehooksequence":"1"}]`},
	} {
		t.Run(name, func(t *testing.T) {
			c.settings.Batch = batchOf(5, 0)
			t.Parallel()
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				x := newExpressionTest(t, dsn, c.settings)
				x.enqueue(surehook.Event{ID: "e1", Type: "order.paid", Tenant: "acme", Owner: "o", Data: []byte(`{"n": 1}`)})
				r := x.drained()[0]
				ev, attempts := x.attemptsOf("e1")
				want := strings.Replace(c.want, "TIME", ev.OccurredAt.UTC().Format("2006-01-02T15:04:05.000Z"), 1)
				if string(r.Body) != want {
					x.Errorf("body\n%s\nwant\n%s", r.Body, want)
				}
				if got := r.Get("Content-Type"); (got == "application/cloudevents-batch+json") != (name == "cloudevents") {
					x.Errorf("the content type is %s", got)
				}
				if got := r.Get("Surehook-Tenant") + r.Get("Surehook-Sequence") + r.Get("Surehook-Attempt") + r.Get("Surehook-Event-Type"); got != "" {
					x.Errorf("a batch has an event's headers: %v", r.Header)
				}
				x.expectShown(x.engine.SentRequest(x.Context(), &attempts[0], ev), r)
				preview, err := x.engine.Preview(x.Context(), x.endpoint, ev)
				x.check(err)
				if !bytes.Equal(preview.Body, r.Body) {
					x.Errorf("the preview is %s", preview.Body)
				}
			})
		})
	}
}

func (x *expressionTest) expectShown(shown *surehook.SentRequest, r receivertest.Request) {
	x.Helper()
	if !bytes.Equal(shown.Body, r.Body) {
		x.Errorf("the attempt shows the body %s", shown.Body)
	}
	for _, h := range shown.Headers {
		if h.Name != "webhook-signature" && r.Get(h.Name) != h.Value {
			x.Errorf("the attempt shows %s: %s, but %q was sent", h.Name, h.Value, r.Get(h.Name))
		}
	}
}

func TestTestDeliveryIsABatchOfOne(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, engine.Webhook{Batch: batchOf(10, time.Minute)})
		_, err := x.engine.TestWebhook(x.Context(), x.endpoint.ID, engine.Actor{})
		x.check(err)
		x.expectSizes(1)
	})
}

func TestBatchesStayWithinTheSizeLimit(t *testing.T) {
	// The transform triples each body, so the size of the stored data is no guide.
	settings := engine.Webhook{Batch: batchOf(100, 0), Transform: `[event.data, event.data, event.data]`}
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, settings)
		events := numberedEvents(20)
		for i := range events {
			events[i].Data = []byte(`"` + strings.Repeat("x", 40_000) + `"`)
		}
		x.enqueue(events...)
		var ids []string
		for _, r := range x.drained() {
			ids = append(ids, elementIDs(r)...)
		}
		if len(ids) != len(events) {
			x.Errorf("delivered %v", ids)
		}
	})
}

func TestOneBadEventDoesNotFailItsBatch(t *testing.T) {
	for _, c := range []struct{ status, attempts int }{{400, 2}, {413, 2}, {422, 1}, {500, 3}, {500, 1}, {404, 2}} {
		t.Run(fmt.Sprintf("%d with %d attempts", c.status, c.attempts), func(t *testing.T) {
			t.Parallel()
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				x := newExpressionTest(t, dsn, engine.Webhook{Batch: batchOf(8, time.Second), Limits: quickRetries(c.attempts)})
				x.receiver.Use(rejecting(c.status, "e5"))
				x.enqueue(numberedEvents(8)...)
				x.drained()
				if dead := x.deadEvents(); !slices.Equal(dead, []string{"e5"}) {
					x.Fatalf("dead letters: %v", dead)
				}
				if _, attempts := x.attemptsOf("e5"); len(attempts) != c.attempts {
					x.Errorf("the bad event has %d attempts", len(attempts))
				}
				want := 1 // a rejected request that is split is not an attempt
				if c.status == 500 || c.status == 404 {
					want = min(c.attempts, 2) // its batch is halved when it fails again
				}
				if _, attempts := x.attemptsOf("e4"); len(attempts) != want {
					x.Errorf("a good event has %d attempts, want %d", len(attempts), want)
				}
			})
		})
	}
}

func TestAttemptKeepsNothingOfItsSiblings(t *testing.T) {
	for _, status := range []int{200, 302, 500} {
		t.Run(strconv.Itoa(status), func(t *testing.T) {
			t.Parallel()
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				x := newExpressionTest(t, dsn, engine.Webhook{Batch: batchOf(2, time.Minute), Limits: quickRetries(2)})
				x.receiver.Use(func(_ int, r receivertest.Request) receivertest.Answer {
					ids := strings.Join(elementIDs(r), "/")
					return receivertest.Answer{Status: status, Body: string(r.Body), Header: []string{"Location: /" + ids, "X-Seen: " + ids}}
				})
				x.publish("first", `"first"`)
				x.publish("second", `"second"`)
				sent := x.drained()[0]
				for id, sibling := range map[string]string{"first": "second", "second": "first"} {
					ev, attempts := x.attemptsOf(id)
					a := &attempts[slices.IndexFunc(attempts, func(a surehook.Attempt) bool { return a.Number == 1 })]
					shown := x.engine.SentRequest(x.Context(), a, ev)
					text := fmt.Sprintf("%s %s %s %s %v %s", a.Error, a.Response, a.ResponseRecord, a.RequestRecord, shown.Headers, shown.Body)
					if strings.Contains(text, sibling) {
						x.Errorf("the attempt of %s shows its sibling: %q", id, text)
					}
					if !json.Valid(shown.Body) || !strings.Contains(text, sent.ID()) || shown.BatchSize != 2 {
						x.Errorf("the attempt of %s does not describe its batch: %q", id, text)
					}
				}
			})
		})
	}
}

func TestFailedBatchIsRetriedWholeAndCountsOnce(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, engine.Webhook{Batch: batchOf(20, time.Minute), Limits: quickRetries(3)})
		retried := make(chan struct{})
		x.receiver.Use(func(n int, _ receivertest.Request) receivertest.Answer {
			if len(x.receiver.Requests()) == 1 {
				return receivertest.Answer{Status: http.StatusInternalServerError}
			}
			return receivertest.Answer{Status: http.StatusOK, Gate: retried}
		})
		x.enqueue(numberedEvents(20)...)
		x.receiver.Wait(x, 2)
		ep, err := x.store.Endpoint(x.Context(), x.endpoint.ID)
		close(retried)
		x.check(err)
		if ep.Health.ConsecutiveFailures != 1 {
			x.Errorf("one failed request counts as %d failures", ep.Health.ConsecutiveFailures)
		}
		x.expectSizes(20, 20)
	})
}

func TestOrderedRetryDoesNotWaitForItsBatch(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, engine.Webhook{Batch: batchOf(4, surehook.MaxBatchWait), Limits: quickRetries(3), Ordered: true})
		x.forbidBatchWait()
		x.receiver.Use(func(int, receivertest.Request) receivertest.Answer {
			// The batch is halved, and its second half fails once.
			statuses := map[int]int{1: http.StatusRequestEntityTooLarge, 3: http.StatusInternalServerError}
			return receivertest.Answer{Status: statuses[len(x.receiver.Requests())]}
		})
		x.enqueue(numberedEvents(4)...)
		x.expectSizes(4, 2, 2, 2)
	})
}

func TestErasedEventLeavesAWaitingBatch(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, engine.Webhook{Batch: batchOf(2, time.Minute)})
		_, err := x.engine.Publish(x.Context(), surehook.Event{ID: "erased", Type: "order.paid", Identity: "ada", Data: []byte(`"private"`)})
		x.check(err)
		_, err = x.engine.Erase(x.Context(), engine.EraseRequest{Identity: "ada"}, engine.Actor{})
		x.check(err)
		x.update(engine.Patch{Batch: new(batchOf(2, 0))})
		x.publish("kept", `{}`)
		if requests := x.drained(); len(requests) != 1 || !slices.Equal(elementIDs(requests[0]), []string{"kept"}) {
			x.Errorf("sent %d requests, the first with %s", len(requests), requests[0].Body)
		}
	})
}

func TestTurningBatchesOffSendsWaitingEvents(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, engine.Webhook{Batch: batchOf(10, surehook.MaxBatchWait), Ordered: true})
		x.forbidBatchWait()
		x.publish("a", `{}`)
		x.publish("b", `{}`)
		x.update(engine.Patch{Batch: &surehook.Batch{}})
		x.expect("a", "b")
	})
}

func TestScheduledEventDoesNotWaitForItsBatch(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, nil)
		b.hook(r, func(w *engine.Webhook) { w.Batch = batchOf(10, surehook.MaxBatchWait) })
		at := b.now().Add(time.Hour)
		b.publishEvent(surehook.Event{Type: "trial.ending", DeliverAt: at})
		b.leap(time.Hour)
		r.Wait(t, 1)
		if b.now().Sub(at) >= surehook.MaxBatchWait {
			t.Error("the event waited for MaxWait")
		}
	})
}

func TestDeliveryWaitingForItsBatchSaysSo(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, engine.Webhook{Batch: batchOf(10, time.Minute)})
		x.publish("first", `{}`)
		testkit.WaitFor(x, time.Minute, "the reason batch", func() bool { return x.engine.EndpointWaitingReason(x.endpoint) == "batch" })
	})
}

func TestSuccessStatusCountsOnlyForASingleEvent(t *testing.T) {
	for _, status := range []int{http.StatusConflict, http.StatusGone} {
		t.Run(strconv.Itoa(status), func(t *testing.T) {
			settings := engine.Webhook{Batch: batchOf(5, time.Minute), SuccessStatuses: []int{status}, Ordered: status == http.StatusGone}
			t.Parallel()
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				x := newExpressionTest(t, dsn, settings)
				x.receiver.Use(rejecting(status, "e3"))
				x.enqueue(numberedEvents(5)...)
				x.drained()
				for _, ev := range numberedEvents(5) {
					_, attempts := x.attemptsOf(ev.ID)
					if len(attempts) != 1 || attempts[0].Status != surehook.AttemptSucceeded {
						x.Fatalf("the attempts of %s: %+v", ev.ID, attempts)
					}
					if (attempts[0].HTTPStatus == status) != (ev.ID == "e3") {
						x.Errorf("%s succeeded with the status %d", ev.ID, attempts[0].HTTPStatus)
					}
				}
			})
		})
	}
}

func TestAListedRedirectAcceptsTheWholeBatch(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, engine.Webhook{Batch: batchOf(5, time.Minute), SuccessStatuses: []int{http.StatusFound}})
		x.receiver.Use(rejecting(http.StatusFound, "e3"))
		x.enqueue(numberedEvents(5)...)
		if requests := x.drained(); len(requests) != 1 {
			x.Errorf("the receiver got %d requests, want 1", len(requests))
		}
	})
}

func TestExpensiveTransformKeepsBatchesFull(t *testing.T) {
	settings := engine.Webhook{Batch: batchOf(4, time.Minute), Transform: `event.data.transformMap(k, v, k != "secret", v)`}
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, settings)
		fields := map[string]int{}
		for i := range 100 {
			fields["field"+strconv.Itoa(i)] = i
		}
		data, err := json.Marshal(fields)
		x.check(err)
		events := numberedEvents(4)
		for i := range events {
			events[i].Data = data
		}
		x.enqueue(events...)
		x.expectSizes(4)
	})
}

func TestBatchThatFailsAgainIsHalved(t *testing.T) {
	const events = 10
	for _, c := range []struct {
		status   int
		bad      string
		attempts int // of a good event, at most
	}{{500, "e0", 2}, {404, "e9", 2}, {500, "e6", 3}, {503, "e4", 5}} {
		t.Run(fmt.Sprint(c.status, " for ", c.bad), func(t *testing.T) {
			t.Parallel()
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				x := newExpressionTest(t, dsn, engine.Webhook{Batch: batchOf(events, 100*time.Millisecond), Limits: quickRetries(7)})
				x.receiver.Use(rejecting(c.status, c.bad))
				x.enqueue(numberedEvents(events)...)
				x.drained()
				if dead := x.deadEvents(); !slices.Equal(dead, []string{c.bad}) {
					x.Fatalf("dead letters: %v", dead)
				}
				for _, ev := range numberedEvents(events) {
					if _, attempts := x.attemptsOf(ev.ID); ev.ID != c.bad && len(attempts) > c.attempts {
						x.Errorf("%s has %d attempts", ev.ID, len(attempts))
					}
				}
			})
		})
	}
}

func TestBadEventLeavesItsFollowersTheirRetries(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, engine.Webhook{Batch: batchOf(5, 100*time.Millisecond), Limits: quickRetries(4), Ordered: true})
		var failuresAfter atomic.Int32
		x.receiver.Use(func(_ int, r receivertest.Request) receivertest.Answer {
			if slices.Contains(elementIDs(r), "e0") || failuresAfter.Add(1) == 1 {
				return receivertest.Answer{Status: http.StatusInternalServerError}
			}
			return receivertest.Answer{}
		})
		x.enqueue(numberedEvents(5)...)
		x.drained()
		if dead := x.deadEvents(); !slices.Equal(dead, []string{"e0"}) {
			x.Errorf("dead letters: %v", dead)
		}
	})
}

func TestBatchIsNotHalvedWhileItsReceiverIsDown(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		t.Run(fmt.Sprint("ordered=", ordered), func(t *testing.T) {
			t.Parallel()
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				x := newExpressionTest(t, dsn, engine.Webhook{Batch: batchOf(8, time.Minute), Limits: quickRetries(8), Ordered: ordered})
				x.receiver.Use(func(int, receivertest.Request) receivertest.Answer {
					if len(x.receiver.Requests()) <= 8 {
						return receivertest.Answer{Status: http.StatusBadGateway}
					}
					return receivertest.Answer{Status: http.StatusOK}
				})
				x.enqueue(numberedEvents(8)...)
				x.expectSizes(8, 8, 8, 8, 8, 8, 1, 1, 1)
				for _, ev := range numberedEvents(8) {
					if _, attempts := x.attemptsOf(ev.ID); len(attempts) != 6 {
						x.Errorf("%s has %d attempts", ev.ID, len(attempts))
					}
				}
			})
		})
	}
}
