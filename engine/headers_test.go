package engine_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/profile"
	"github.com/surehook/surehook/receiver"
)

// forwardedPrefix starts the name of every header that these tests forward.
const forwardedPrefix = "x-from"

// forwardedLines returns a request's header lines with that prefix, sorted.
func forwardedLines(lines []string) []string {
	return slices.Sorted(slices.Values(slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
		return !strings.HasPrefix(strings.ToLower(line), forwardedPrefix)
	})))
}

func headerLines(headers map[string]string) []string {
	var lines []string
	for name, value := range headers {
		lines = append(lines, name+": "+value)
	}
	return forwardedLines(lines)
}

func recordedLines(sent *surehook.SentRequest) []string {
	var lines []string
	for _, h := range sent.Headers {
		lines = append(lines, h.Name+": "+h.Value)
	}
	return forwardedLines(lines)
}

func eventWithHeaders(id string, names ...string) surehook.Event {
	ev := surehook.Event{ID: id, Type: "order.paid", Tenant: "acme", Data: []byte(`{}`), Headers: map[string]string{}}
	for _, name := range names {
		ev.Headers[name] = "forwarded"
	}
	return ev
}

func (x *expressionTest) sameLines(what string, got []string, want ...string) {
	x.Helper()
	if !slices.Equal(got, want) {
		x.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func TestAnEndpointsHeadersWinOverForwardedHeaders(t *testing.T) {
	settings := engine.Webhook{Headers: map[string]string{"x-from-own": "own"}, RequestTransform: `{"headers": {"X-From-Computed": "computed"}}`}
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, settings)
		_, err := x.engine.Publish(x.Context(), eventWithHeaders("e", "X-From-GitHub", "X-From-Own", "x-from_computed"))
		x.check(err)
		x.expect("e")
		x.sameLines("request", forwardedLines(x.receiver.Requests()[0].Header), "X-From-Computed: computed", "X-From-GitHub: forwarded", "x-from-own: own")

		ev, attempts := x.attemptsOf("e")
		shown := []string{"X-From-Computed: computed", "X-From-GitHub: forwarded", "x-from-own: [hidden]"}
		x.sameLines("attempt", recordedLines(x.engine.SentRequest(x.Context(), &attempts[0], ev)), shown...)
		x.sameLines("attempt without computed values", recordedLines(engine.SentRequest(&attempts[0], ev)), "x-from-own: [hidden]")
		preview, err := x.engine.Preview(x.Context(), x.endpoint, ev)
		x.check(err)
		x.sameLines("preview", recordedLines(preview.Request), shown...)
	})
}

func TestASecondarySignatureWinsOverForwardedHeaders(t *testing.T) {
	b := start(t)
	r := receivertest.New(t, nil)
	b.hook(r, func(w *engine.Webhook) {
		w.Credentials.SecondarySignature = &surehook.SecondarySignature{Format: "hmac", Header: "X-From-Mac", Secret: "a shared secret", Algorithm: "sha256", Encoding: "hex"}
	})
	b.publishWithHeaders("x-from-mac")
	if got := forwardedLines(r.Requests()[0].Header); len(got) != 1 || strings.Contains(got[0], "forwarded") {
		t.Errorf("got %q, want only the signature", got)
	}
}

func (b *bed) publishWithHeaders(names ...string) {
	b.t.Helper()
	if _, err := b.Publish(b.t.Context(), eventWithHeaders("", names...)); err != nil {
		b.t.Fatal(err)
	}
	b.idle()
}

func TestFixedProfilesGetNoForwardedHeaders(t *testing.T) {
	b := start(t)
	ev := eventWithHeaders("e", "X-From-GitHub")
	for _, name := range profile.Names() {
		preview, err := b.Preview(t.Context(), &surehook.Endpoint{URL: "https://example.com/", Profile: name}, &ev)
		if err != nil {
			t.Fatal(err)
		}
		want := name == profile.Standard.Name || name == profile.Svix.Name
		if got := recordedLines(preview.Request); (len(got) == 1) != want {
			t.Errorf("%s gets %q", name, got)
		}
	}
}

func TestABatchElementHasItsEventsForwardedHeaders(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, engine.Webhook{Batch: batchOf(2, time.Minute), Headers: map[string]string{"X-From-Own": "own"}})
		x.enqueue(eventWithHeaders("with", "X-From-A", "X-From-B", "x-from-own"), eventWithHeaders("without"))
		request := x.drained()[0]
		x.sameLines("request", forwardedLines(request.Header), "X-From-Own: own")
		if n := strings.Count(string(request.Body), `"headers"`); n != 1 {
			x.Errorf("%d elements have headers: %s", n, request.Body)
		}
		events, err := receiver.ParseBatch(http.Header{"Webhook-Id": {request.ID()}, surehook.BatchSizeHeader: {"2"}}, request.Body)
		x.check(err)
		want := map[string][]string{"with": {"X-From-A: forwarded", "X-From-B: forwarded"}}
		for _, m := range events {
			x.sameLines(m.ID, headerLines(m.Headers), want[m.ID]...)
		}
		ev, attempts := x.attemptsOf("with")
		if body := engine.SentRequest(&attempts[0], ev).Body; !strings.Contains(string(request.Body), strings.Trim(string(body), "[]")) || body == nil {
			x.Errorf("the attempt shows %s, which is not part of %s", body, request.Body)
		}
	})
}

func TestPulledEventsHaveForwardedHeaders(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, engine.Webhook{Pull: true})
		ev := eventWithHeaders("e", "X-From-GitHub")
		_, err := x.engine.Publish(x.Context(), ev)
		x.check(err)
		page, err := x.engine.Pull(x.Context(), x.endpoint.ID, engine.PullRequest{Wait: engine.MaxPullWait})
		x.check(err)
		if len(page.Items) != 1 || !maps.Equal(page.Items[0].Headers, ev.Headers) {
			x.Errorf("pulled %+v", page.Items)
		}
	})
}

func TestDestinationsGetNoForwardedHeaders(t *testing.T) {
	for _, to := range []surehook.DestinationType{surehook.DestinationSQS, surehook.DestinationS3, surehook.DestinationEventBridge} {
		b := start(t)
		service := newScriptedService(t, acceptMessages)
		b.createDestination(service.webhook(withKeys(to)))
		b.publishWithHeaders("X-From-GitHub")
		calls := service.received()
		call := calls[len(calls)-1]
		if text := strings.ToLower(fmt.Sprintf("%s %s", call.header, call.body)); strings.Contains(text, forwardedPrefix) {
			t.Errorf("%s got %s", to, text)
		}
	}
}
