package engine_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// acmeSecret is also a valid Standard Webhooks secret, whose key is other bytes.
const acmeSecret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"

func acmeProfile() surehook.ProfileDefinition {
	return surehook.ProfileDefinition{
		Envelope: surehook.EnvelopePayload,
		Headers: map[string]string{"User-Agent": "Acme-Hooks/2", "X-Acme-Delivery": "{id}", "X-Acme-Hook": "{endpoint}", "X-Acme-Retry": "{retry}",
			"X-Acme-Attempt": "{attempt_id} at {timestamp_ms}"},
		Signatures:    []surehook.ProfileSignature{{Header: "X-Acme-Signature", Content: "{url}{body}", Value: "v1={signature}", Separator: ",v1="}},
		BodyTimestamp: &surehook.BodyTimestamp{Field: "sent_at", Value: "{timestamp_ms}"},
		SecretPrefix:  "acme_",
		Limits:        &surehook.ProfileLimits{WaitsMS: []int64{1}},
	}
}

// profileTest is an engine with the profile acme, and one endpoint that uses it.
type profileTest struct{ *expressionTest }

func newProfileTest(t *testing.T, dsn string, d surehook.ProfileDefinition) profileTest {
	t.Helper()
	x := profileTest{&expressionTest{T: t, store: enginetest.Open(t, dsn), receiver: receivertest.New(t, nil)}}
	x.engine = enginetest.Start(t, engine.Options{Store: x.store, AllowNetworks: enginetest.Loopback()})
	x.check(x.put("acme", d, nil))
	var err error
	x.endpoint, x.secret, err = x.engine.CreateWebhook(t.Context(), engine.Webhook{Platform: true, URL: x.receiver.URL, Profile: "acme", UID: "shop", Secret: acmeSecret}, engine.Actor{})
	x.check(err)
	return x
}

func (x profileTest) put(name string, d surehook.ProfileDefinition, makeDefault *bool) error {
	_, err := x.engine.PutProfile(x.Context(), name, d, makeDefault, engine.Actor{})
	return err
}

func (x profileTest) patch(p engine.Patch) error {
	_, err := x.engine.UpdateWebhook(x.Context(), x.endpoint.ID, p, engine.Actor{})
	return err
}

func (x profileTest) refused(err error, code surehook.ErrorCode, text string) {
	x.Helper()
	if surehook.CodeOf(err) != code || !strings.Contains(fmt.Sprint(err), text) {
		x.Errorf("got %v, want %s with %q", err, code, text)
	}
}

// drained waits for an empty queue, and returns all requests.
func (x profileTest) drained() []receivertest.Request {
	x.Helper()
	testkit.WaitFor(x, time.Minute, "an empty queue", func() bool {
		pending, err := x.store.ListDeliveries(x.Context(), surehook.DeliveryFilter{Endpoint: x.endpoint.Key, Status: surehook.Pending}, surehook.Page{Limit: 1})
		return err == nil && len(pending) == 0
	})
	return x.receiver.Requests()
}

// deliver publishes an event, and returns its last request.
func (x profileTest) deliver(id string) receivertest.Request {
	x.Helper()
	x.publish(id, `{"n": 1}`)
	requests := x.drained()
	return requests[len(requests)-1]
}

func (x profileTest) expectSignedBy(r receivertest.Request, secrets ...string) {
	x.Helper()
	var entries []string
	for _, secret := range secrets {
		mac := hmac.New(sha256.New, []byte(secret))
		mac.Write([]byte(x.endpoint.URL + string(r.Body)))
		entries = append(entries, "v1="+hex.EncodeToString(mac.Sum(nil)))
	}
	if got, want := r.Get("X-Acme-Signature"), strings.Join(entries, ","); got != want {
		x.Errorf("the signature is %q, want %q", got, want)
	}
}

func TestHistoryShowsACustomRequestAfterItsProfileIsGone(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newProfileTest(t, dsn, acmeProfile())
		x.receiver.Use(func(n int, r receivertest.Request) receivertest.Answer {
			return receivertest.Answer{Status: []int{500, 200}[n-1], Body: "got " + r.Get("X-Acme-Signature")}
		})
		x.deliver("e")
		ev, attempts := x.attemptsOf("e")
		slices.SortFunc(attempts, func(a, b surehook.Attempt) int { return a.Number - b.Number })
		x.check(x.engine.DeleteWebhook(x.Context(), x.endpoint.ID, engine.Actor{}))
		x.check(x.put("acme", surehook.ProfileDefinition{Headers: map[string]string{"X-Other": "{id}"}}, nil))
		x.check(x.engine.DeleteProfile(x.Context(), "acme", engine.Actor{}))

		for i, r := range x.receiver.Requests() {
			x.expectSignedBy(r, acmeSecret)
			a := &attempts[i]
			if want := fmt.Sprintf(`{"n": 1,"sent_at":%d}`, a.CreatedAt.UnixMilli()); string(r.Body) != want || r.Get("X-Acme-Retry") != []string{"", "1"}[i] {
				x.Errorf("attempt %d sent %q and %s", a.Number, r.Header, r.Body)
			}
			sent := x.engine.SentRequest(x.Context(), a, ev)
			var shown []string
			for _, h := range sent.Headers {
				shown = append(shown, h.Name+": "+strings.Replace(h.Value, credential.Hidden, r.Get("X-Acme-Signature"), 1))
			}
			onWire := slices.DeleteFunc(r.Header, func(line string) bool {
				return strings.HasPrefix(line, "Host") || strings.HasPrefix(line, "Content-Length")
			})
			x.sameLines("history", shown, onWire...)
			if text := strings.ToLower(fmt.Sprint(onWire)); strings.Contains(text, "webhook-") || strings.Contains(text, "surehook") {
				x.Errorf("the request has Surehook's headers: %s", text)
			}
			if string(sent.Body) != string(r.Body) || string(a.Response) != "got v1="+credential.Hidden {
				x.Errorf("history has the body %s and the response %s", sent.Body, a.Response)
			}
			if !engine.SentRequest(a, ev).Incomplete {
				x.Error("a request without its wire format is not marked as incomplete")
			}
		}
	})
}

func TestAProfileInUseKeepsItsFormatButNotItsPolicy(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newProfileTest(t, dsn, acmeProfile())
		changed := acmeProfile()
		changed.Signatures[0].Encoding = "base64"
		x.refused(x.put("acme", changed, nil), surehook.Conflict, "cannot change")
		x.refused(x.engine.DeleteProfile(x.Context(), "acme", engine.Actor{}), surehook.Conflict, "cannot be deleted")
		x.refused(x.put("svix", changed, nil), surehook.InvalidRequest, "reserved")

		x.receiver.Use(func(int, receivertest.Request) receivertest.Answer {
			return receivertest.Answer{Status: http.StatusGone}
		})
		policy := acmeProfile()
		policy.SuccessStatuses = []int{http.StatusGone}
		x.check(x.put("acme", policy, nil))
		x.deliver("accepted")
		if _, attempts := x.attemptsOf("accepted"); len(attempts) != 1 || attempts[0].Status != surehook.AttemptSucceeded {
			x.Errorf("with a success status: %+v", attempts)
		}

		policy = acmeProfile()
		policy.Limits.WaitsMS = []int64{1, 1}
		policy.Disable = &surehook.ProfileDisable{Failures: 3}
		x.check(x.put("acme", policy, nil))
		x.deliver("failed")
		_, attempts := x.attemptsOf("failed")
		ep, err := x.store.Endpoint(x.Context(), x.endpoint.ID)
		x.check(err)
		if len(attempts) != 3 || ep.DisabledReason != surehook.ReasonFailing {
			x.Errorf("%d attempts, and the endpoint is disabled as %q", len(attempts), ep.DisabledReason)
		}
	})
}

func TestRotationWithASeparator(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newProfileTest(t, dsn, acmeProfile())
		_, second, err := x.engine.RotateSecret(x.Context(), x.endpoint.ID, time.Hour, engine.Actor{})
		x.check(err)
		if !strings.HasPrefix(second, "acme_") {
			x.Error("the generated secret lacks the prefix")
		}
		x.expectSignedBy(x.deliver("both"), second, acmeSecret)

		single := acmeProfile()
		single.Signatures[0].Separator = ""
		x.check(x.put("single", single, nil))
		x.refused(x.patch(engine.Patch{Profile: new("single")}), surehook.Conflict, "an old secret still signs")
		_, err = x.engine.RevokePrevious(x.Context(), x.endpoint.ID, engine.Actor{})
		x.check(err)
		x.check(x.patch(engine.Patch{Profile: new("single")}))
		x.expectSignedBy(x.deliver("one"), second)
		_, _, err = x.engine.RotateSecret(x.Context(), x.endpoint.ID, time.Hour, engine.Actor{})
		x.refused(err, surehook.InvalidRequest, "signs with one secret")
	})
}

func TestAReceiverKeepsItsSecretWhenItsProfileChanges(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newProfileTest(t, dsn, acmeProfile())
		const second = "whsec_c2Vjb25kIHNlY3JldCBvZiAyNCBieXRl"
		_, _, err := x.engine.RotateSecretTo(x.Context(), x.endpoint.ID, second, time.Hour, engine.Actor{})
		x.check(err)
		x.check(x.patch(engine.Patch{Profile: new("standard")}))
		r := x.deliver("standard")
		if got, want := r.Get("webhook-signature"), signature(x, second, r)+" "+signature(x, acmeSecret, r); got != want {
			x.Errorf("the signature is %q, want %q", got, want)
		}
		x.check(x.patch(engine.Patch{Profile: new("acme")}))
		x.expectSignedBy(x.deliver("back"), second, acmeSecret)

		x.check(x.engine.SetSecret(x.Context(), x.endpoint.ID, " any text ", engine.Actor{}))
		x.refused(x.patch(engine.Patch{Profile: new("standard")}), surehook.InvalidRequest, "cannot use this endpoint's secret")
		x.expectSignedBy(x.deliver("text"), " any text ")
	})
}

func TestASecretInAHeaderIsAPassword(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newProfileTest(t, dsn, surehook.ProfileDefinition{Headers: map[string]string{"Authorization": "Token {secret}"}})
		x.receiver.Use(func(_ int, r receivertest.Request) receivertest.Answer {
			return receivertest.Answer{Body: r.Get("Authorization"), Header: []string{"X-Echo: " + r.Get("Authorization")}}
		})
		if got := x.deliver("e").Get("Authorization"); got != "Token "+acmeSecret {
			x.Errorf("the header is %q", got)
		}
		ev, attempts := x.attemptsOf("e")
		preview, err := x.engine.Preview(x.Context(), x.endpoint, ev)
		x.check(err)
		a := &attempts[0]
		shown := fmt.Sprintf("%s %s %s %v %v", a.Response, a.ResponseRecord, a.RequestRecord, x.engine.SentRequest(x.Context(), a, ev).Headers, preview.Request.Headers)
		if strings.Contains(shown, acmeSecret[6:]) {
			x.Errorf("the secret appears in %s", shown)
		}
		x.refused(x.patch(engine.Patch{URL: new("http://127.0.0.2:9000/"), RequireSecrets: true}), surehook.InvalidRequest, "carry the endpoint's secret")
		x.refused(x.patch(engine.Patch{BasicAuth: &surehook.BasicAuth{Username: "a", Password: "b"}}), surehook.InvalidRequest, "a header of the profile")
		x.refused(x.engine.SetSecret(x.Context(), x.endpoint.ID, "a\r\nX-Injected: 1", engine.Actor{}), surehook.InvalidRequest, "control characters")
	})
}

func TestATransformedBodyGetsTheProfilesTimeField(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newProfileTest(t, dsn, acmeProfile())
		x.check(x.patch(engine.Patch{Transform: new(`{"id": event.id}`)}))
		sent := x.deliver("e").Body
		ev, _ := x.attemptsOf("e")
		preview, err := x.engine.Preview(x.Context(), x.engine.Endpoint(x.endpoint.Key), ev)
		x.check(err)
		want := regexp.MustCompile(`^\{"id":"e","sent_at":\d{13}\}$`)
		if !want.Match(sent) || !want.Match(preview.Body) {
			x.Errorf("sent %s, and previewed %s", sent, preview.Body)
		}
	})
}

func TestSettingsOfAnEndpointWithACustomProfile(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newProfileTest(t, dsn, acmeProfile())
		x.refused(x.patch(engine.Patch{Batch: &surehook.Batch{MaxEvents: 2}}), surehook.InvalidRequest, "custom profile")
		x.refused(x.patch(engine.Patch{Headers: &map[string]string{"x-acme-signature": "1"}}), surehook.InvalidRequest, "a header of the profile")
		x.refused(x.patch(engine.Patch{Profile: new("typo")}), surehook.InvalidRequest, "name of a custom profile")

		moved := receivertest.New(x, nil)
		bareHost := strings.Join(strings.SplitN(moved.URL, "/", 4)[:3], "/")
		x.check(x.patch(engine.Patch{URL: new(" " + bareHost + "\n")}))
		x.endpoint.URL = bareHost
		x.publish("e", `{}`)
		x.expectSignedBy(moved.Wait(x, 1)[0], acmeSecret)
	})
}

func TestTheDefaultProfileMovesNoEndpoint(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newProfileTest(t, dsn, acmeProfile())
		expect := func(e *engine.Engine, want string) {
			x.Helper()
			ep, _, err := e.CreateWebhook(x.Context(), engine.Webhook{Platform: true, URL: x.receiver.URL}, engine.Actor{})
			x.check(err)
			if ep.Profile != want || e.DefaultProfile() != want {
				x.Errorf("a new endpoint has %s and the default is %s, want %s", ep.Profile, e.DefaultProfile(), want)
			}
		}
		declared := engine.Webhook{URL: x.receiver.URL}
		_, err := x.engine.Declare(x.Context(), "whk_declared", enginetest.Scoped(declared), engine.Actor{})
		x.check(err)
		expect(x.engine, "standard")
		x.check(x.put("acme", acmeProfile(), new(true)))
		x.check(x.put("acme", acmeProfile(), nil))
		expect(x.engine, "acme")
		ep, err := x.engine.Declare(x.Context(), "whk_declared", enginetest.Scoped(declared), engine.Actor{})
		x.check(err)
		patch, err := x.engine.PatchTo(ep, declared)
		x.check(err)
		if ep.Profile != "standard" || *patch.Profile != "standard" {
			x.Errorf("the existing endpoint moves to %s or %s", ep.Profile, *patch.Profile)
		}

		x.check(x.put("next", acmeProfile(), new(true)))
		expect(x.engine, "next")
		for _, configured := range []string{"standard", "acme"} {
			expect(enginetest.New(x, engine.Options{Store: x.store, AllowNetworks: enginetest.Loopback(), DefaultProfile: configured, APIOnly: true}), configured)
		}
		x.check(x.put("next", acmeProfile(), new(false)))
		expect(x.engine, "standard")
	})
}

func TestAMissingProfileHoldsDeliveries(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newProfileTest(t, dsn, acmeProfile())
		_, err := x.store.UpdateEndpoint(x.Context(), storage.EndpointChange{ID: x.endpoint.ID, Change: func(ep *surehook.Endpoint) error {
			ep.Profile = "lost"
			ep.ProfileDefinition = nil
			return nil
		}})
		x.check(err)
		x.check(x.patch(engine.Patch{Description: new("it can still be edited")}))
		x.publish("e", `{}`)
		_, err = x.engine.TestWebhook(x.Context(), x.endpoint.ID, engine.Actor{})
		x.refused(err, surehook.Conflict, "does not exist")
		_, err = x.engine.Preview(x.Context(), x.engine.Endpoint(x.endpoint.Key), &surehook.Event{Type: "a", Data: []byte(`{}`)})
		x.refused(err, surehook.Conflict, "does not exist")
		if reason := x.engine.EndpointWaitingReason(x.engine.Endpoint(x.endpoint.Key)); reason != "held" {
			x.Errorf("the deliveries wait as %q", reason)
		}

		x.check(x.put("lost", acmeProfile(), nil))
		x.expectSignedBy(x.drained()[0], acmeSecret)
		if _, attempts := x.attemptsOf("e"); len(attempts) != 1 {
			x.Errorf("the delivery used %d attempts", len(attempts))
		}
	})
}

func TestNoEndpointIsLeftWithoutItsProfileByARace(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newProfileTest(t, dsn, acmeProfile())
		for round := range testkit.Size(20, 200) {
			name := fmt.Sprint("raced-", round%2)
			x.check(x.put(name, acmeProfile(), nil))
			var created *surehook.Endpoint
			var deleteErr error
			var wg sync.WaitGroup
			wg.Go(func() {
				created, _, _ = x.engine.CreateWebhook(x.Context(), engine.Webhook{Platform: true, URL: x.receiver.URL, Profile: name}, engine.Actor{})
			})
			wg.Go(func() { deleteErr = x.engine.DeleteProfile(x.Context(), name, engine.Actor{}) })
			wg.Wait()
			if (created == nil) == (deleteErr != nil) {
				x.Fatalf("created %v, and deleting returned %v", created, deleteErr)
			}
			if created != nil {
				x.check(x.engine.DeleteWebhook(x.Context(), created.ID, engine.Actor{}))
			}
		}
	})
}

func TestAnotherNodeFollowsAProfilesPolicy(t *testing.T) {
	dsn := enginetest.Database(t)
	first := enginetest.Start(t, engine.Options{Store: enginetest.Open(t, dsn)})
	second := enginetest.Start(t, engine.Options{Store: enginetest.Open(t, dsn)})
	x := profileTest{&expressionTest{T: t, engine: first}}
	d := acmeProfile()
	x.check(x.put("acme", d, nil))
	ep, err := first.Declare(t.Context(), "whk_shared", engine.Webhook{Platform: true, URL: "https://hooks.example.com/", Profile: "acme"}, engine.Actor{})
	x.check(err)
	for _, attempts := range []int{5, 7} {
		d.Limits.Attempts = attempts
		x.check(x.put("acme", d, nil))
		testkit.WaitFor(t, time.Minute, "the new limits", func() bool {
			cached := second.Endpoint(ep.Key)
			return cached != nil && engine.Effective(cached).Attempts == attempts
		})
	}
}
