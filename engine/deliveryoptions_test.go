package engine_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func contentTypeHeader(value string) map[string]string {
	return map[string]string{"Content-Type": value}
}

func timestampedSignature() *surehook.SecondarySignature {
	return &surehook.SecondarySignature{Format: "hmac", Header: "X-Signature", Secret: "hunter2", TimestampHeader: "X-Time"}
}

func TestAFormIsSignedSentAndShownWithItsMethod(t *testing.T) {
	const formType, want = "application/x-www-form-urlencoded", "Body=a+b&To=15"
	w := engine.Webhook{Method: "PUT", Headers: contentTypeHeader(formType), Transform: `{"To": event.data.to, "Body": "a b"}`,
		Credentials: surehook.Credentials{SecondarySignature: timestampedSignature()}}
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, w)
		x.publish("a", `{"to":"15"}`)
		x.expect("a")
		got := x.receiver.Requests()[0]
		verify(x, x.secret, got)
		if !strings.HasPrefix(got.Line, "PUT /") || string(got.Body) != want || got.Get("Surehook-Event-Type") != "order.paid" {
			x.Errorf("%s, type %q: %s", got.Line, got.Get("Surehook-Event-Type"), got.Body)
		}
		mac := hmac.New(sha256.New, []byte("hunter2"))
		mac.Write([]byte(got.Get("webhook-timestamp") + ":" + want))
		if got.Get("X-Signature") != hex.EncodeToString(mac.Sum(nil)) || got.Get("X-Time") != got.Get("webhook-timestamp") {
			x.Errorf("signature %q at %q", got.Get("X-Signature"), got.Get("X-Time"))
		}

		attempts, err := x.store.EndpointAttempts(x.Context(), x.endpoint.Key, surehook.Page{Limit: 1})
		x.check(err)
		event, err := x.store.EventByKey(x.Context(), attempts[0].EventKey)
		x.check(err)
		preview, err := x.engine.Preview(x.Context(), x.endpoint, event)
		x.check(err)
		x.update(engine.Patch{Method: new("POST")})
		sent := x.engine.SentRequest(x.Context(), &attempts[0], event)
		if sent.Method != http.MethodPut || preview.Request.Method != http.MethodPut || string(sent.Body) != want || string(preview.Body) != want {
			x.Errorf("recorded %s %s, previewed %s %s", sent.Method, sent.Body, preview.Request.Method, preview.Body)
		}
		for i, h := range sent.Headers {
			hidden := strings.HasSuffix(strings.ToLower(h.Name), "signature")
			if hidden == (h.Value == got.Get(h.Name)) || preview.Request.Headers[i].Name != h.Name {
				x.Errorf("%s is shown as %q, and was %q", h.Name, h.Value, got.Get(h.Name))
			}
		}
	})
}

func TestOnlyTheStandardProfileNamesTheEventType(t *testing.T) {
	b := start(t)
	for name, want := range map[string]string{"standard": "a.b", "pylota": "", "sentinel": "", "purple-wolf": "", "svix": ""} {
		r := receivertest.New(t, nil)
		b.hook(r, func(w *engine.Webhook) { w.Profile = name })
		b.publish("a.b", `{}`)
		if got := r.Wait(t, 1)[0].Get("Surehook-Event-Type"); got != want {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestAnAttemptOfAnEarlierReleaseShowsNoTypeHeader(t *testing.T) {
	const record = "\x00\x00\x00\x00\x01https://example.com/\n\n\nSurehook/1\nContent-Type\n"
	sent := engine.SentRequest(&surehook.Attempt{RequestRecord: []byte(record)}, &surehook.Event{Type: "a", Data: []byte("1")})
	if shown := fmt.Sprint(sent.Headers); sent.Method != http.MethodPost || strings.Contains(shown, "Event-Type") || !strings.Contains(shown, "Content-Type [hidden]") {
		t.Errorf("%s %s", sent.Method, shown)
	}
}

// allowedOptions restates the manual's rules for the settings that the next test draws.
func allowedOptions(w engine.Webhook) bool {
	contentType := w.Headers["Content-Type"]
	isJSON := contentType == "" || strings.HasSuffix(contentType, "json")
	switch {
	case w.Batch.Enabled() && !isJSON:
		return false
	case w.Profile == "pylota" || w.Profile == "sentinel":
		return w.Method == http.MethodPost && !w.Batch.Enabled() && (isJSON || w.Transform == "")
	}
	return contentType != "text/xml" || w.Transform != "{}"
}

func TestEveryWayToSaveAnEndpointChecksItsDeliveryOptions(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, engine.Webhook{})
		random := rand.New(rand.NewPCG(5, 6))
		pick := func(values ...string) string { return values[random.IntN(len(values))] }
		saved := engine.Webhook{URL: x.receiver.URL, Profile: "standard", Method: "POST"}
		for range 150 {
			next := saved
			var p engine.Patch
			switch random.IntN(5) {
			case 0:
				next.Profile = pick("standard", "svix", "pylota", "sentinel")
				p.Profile = &next.Profile
			case 1:
				next.Method = pick("POST", "POST", "PUT", "PATCH")
				p.Method = &next.Method
			case 2:
				next.Batch = surehook.Batch{MaxEvents: random.IntN(2)}
				p.Batch = &next.Batch
			case 3:
				next.Transform = pick("", "{}", "event.type")
				p.Transform = &next.Transform
			default:
				value := pick("application/a+json", "text/xml", "text/plain")
				next.Headers = contentTypeHeader(value)
				p.MergeHeaders = &map[string]*string{"content-type": &value}
			}
			_, updateErr := x.engine.UpdateWebhook(x.Context(), x.endpoint.ID, p, engine.Actor{})
			_, declareErr := x.engine.Declare(x.Context(), "whk_declared", enginetest.Scoped(next), engine.Actor{})
			created, _, createErr := x.engine.CreateWebhook(x.Context(), enginetest.Scoped(next), engine.Actor{})
			allowed := allowedOptions(next)
			for _, err := range []error{updateErr, declareErr, createErr} {
				if allowed {
					x.check(err)
				} else if surehook.CodeOf(err) != surehook.InvalidRequest {
					x.Fatalf("%+v: %v", next, err)
				}
			}
			if allowed {
				saved = next
				x.check(x.engine.DeleteWebhook(x.Context(), created.ID, engine.Actor{}))
			}
		}
	})
}

func TestAStoredPylotaEndpointKeepsSendingJSON(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newExpressionTest(t, dsn, engine.Webhook{Profile: "pylota", Transform: `"a"`})
		_, err := x.store.UpdateEndpoint(x.Context(), storage.EndpointChange{ID: x.endpoint.ID, Change: func(ep *surehook.Endpoint) error {
			ep.Headers = contentTypeHeader("text/plain") // as an earlier release allowed
			return nil
		}})
		x.check(err)
		x.update(engine.Patch{Description: new("edited"), Transform: new(`"b"`)})
		x.publish("a", `1`)
		if got := x.receiver.Wait(x, 1)[0]; string(got.Body) != `"b"` || got.Get("Content-Type") != "text/plain" {
			x.Errorf("%s: %s", got.Get("Content-Type"), got.Body)
		}
	})
}
