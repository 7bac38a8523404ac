package engine_test

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestThrottlingIsRetriedAsA429(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		service := newScriptedService(t, func(n int, call awsCall) (int, string) {
			if n == 1 {
				return http.StatusBadRequest, `{"__type":"RequestThrottled","message":"` + call.header.Get("Authorization") + `"}`
			}
			return http.StatusOK, sqsSuccess
		})
		ep := b.createDestination(service.webhook(withKeys(surehook.DestinationSQS)))
		b.restart()
		b.deliverForAcme(`1`)
		attempts := b.attempts(ep)
		if len(attempts) != 2 || attempts[0].Status != surehook.AttemptSucceeded {
			t.Fatalf("%+v", attempts)
		}
		if first := attempts[1]; first.Code != surehook.Status429 || first.HTTPStatus != http.StatusTooManyRequests {
			t.Errorf("%+v", first)
		}
		visible := fmt.Sprint(*b.endpoint(ep.ID).Credentials.Destination, string(attempts[1].Response), b.logs.String())
		if strings.Contains(visible, testKeyID) || strings.Contains(visible, testSecret) {
			t.Errorf("a key is visible in %s", visible)
		}
	})
}

func TestAnUnacceptableMessageIsADeadLetterAtOnce(t *testing.T) {
	b := start(t)
	service := newScriptedService(t, func(int, awsCall) (int, string) {
		return http.StatusBadRequest, `{"__type":"InvalidParameterValue","message":"Message must be shorter than 1024 bytes."}`
	})
	ep := b.createDestination(service.webhook(withKeys(surehook.DestinationSQS)))
	b.deliverForAcme("\"\uffff\"")
	b.deliverForAcme(`1`)
	attempts := b.attempts(ep)
	if len(attempts) != 2 || len(service.received()) != 1 {
		t.Fatalf("%+v", attempts)
	}
	for i, want := range []surehook.Code{surehook.PayloadTooLarge, surehook.MessageRejected} {
		if a := attempts[i]; a.Code != want || a.Status != surehook.AttemptDead {
			t.Errorf("%+v", a)
		}
	}
	if health := b.endpoint(ep.ID).Health; health.ConsecutiveFailures != 0 {
		t.Errorf("the endpoint was blamed: %+v", health)
	}
}

func TestAFailedEntryIsRetried(t *testing.T) {
	b := start(t)
	service := newScriptedService(t, func(int, awsCall) (int, string) {
		return http.StatusOK, `{"Name":"orders","FailedEntryCount":1,"Entries":[{"ErrorCode":"InternalFailure"}]}`
	})
	ep := b.createDestination(service.webhook(withKeys(surehook.DestinationEventBridge)))
	b.deliverForAcme(`1`)
	attempts := b.attempts(ep)
	if len(attempts) != 3 || attempts[0].Code != surehook.DestinationFailed || attempts[0].Status != surehook.AttemptDead {
		t.Errorf("%+v", attempts)
	}
}

func TestATestChecksTheEventBus(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		for code, want := range map[string]struct {
			status  surehook.AttemptStatus
			message string
		}{
			"ResourceNotFoundException": {surehook.AttemptDead, "the event bus does not exist"},
			"AccessDeniedException":     {surehook.AttemptSucceeded, "allow events:DescribeEventBus"},
			"InternalException":         {surehook.AttemptSucceeded, "could not check"},
		} {
			service := newScriptedService(t, func(_ int, call awsCall) (int, string) {
				if call.header.Get("X-Amz-Target") == "AWSEvents.PutEvents" { // as AWS does for a missing bus
					return http.StatusOK, `{"FailedEntryCount":0,"Entries":[{"EventId":"1"}]}`
				}
				return http.StatusBadRequest, `{"__type":"` + code + `"}`
			})
			ep := b.createDestination(service.webhook(withKeys(surehook.DestinationEventBridge)))
			b.testDestination(ep)
			if a := b.attempts(ep)[0]; a.Status != want.status || !strings.Contains(a.Error, want.message) {
				t.Errorf("%s: %+v", code, a)
			}
		}
	})
}

func TestDeliveriesGoOnlyToABusThatIsKnownOrTested(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		var description atomic.Value
		var puts atomic.Int32
		service := newScriptedService(t, func(_ int, call awsCall) (int, string) {
			if call.header.Get("X-Amz-Target") == "AWSEvents.PutEvents" { // as AWS does for a missing bus
				puts.Add(1)
				return http.StatusOK, `{"FailedEntryCount":0,"Entries":[{"EventId":"1"}]}`
			}
			if code := description.Load().(string); code != "" {
				return http.StatusBadRequest, `{"__type":"` + code + `"}`
			}
			return http.StatusOK, `{"Name":"orders"}`
		})
		w := service.webhook(withKeys(surehook.DestinationEventBridge))
		ep := b.createDestination(w)
		deliver := func(code string, status surehook.AttemptStatus, message string) {
			t.Helper()
			description.Store(code)
			before := puts.Load()
			b.deliverForAcme(`1`)
			a := b.attempts(ep)[0]
			if sent := puts.Load() > before; a.Status != status || !strings.Contains(a.Error, message) || sent != (status == surehook.AttemptSucceeded) {
				t.Fatalf("with %q the attempt is %s (%s, sent: %t), want %s with %q", code, a.Status, a.Error, sent, status, message)
			}
		}
		deliver("ResourceNotFoundException", surehook.AttemptDead, "the event bus does not exist")
		b.restart() // which closes the circuit breaker
		deliver("AccessDeniedException", surehook.AttemptDead, "allow events:DescribeEventBus")
		b.testDestination(ep)
		b.restart()
		deliver("AccessDeniedException", surehook.AttemptSucceeded, "")
		b.restart()
		deliver("ResourceNotFoundException", surehook.AttemptDead, "the event bus does not exist")

		if err := b.DeleteWebhook(t.Context(), ep.ID, engine.Actor{}); err != nil {
			t.Fatal(err)
		}
		ep = b.createDestination(w)
		calls := len(service.received())
		deliver("", surehook.AttemptSucceeded, "")
		if got := len(service.received()) - calls; got != 2 {
			t.Errorf("the first delivery made %d requests, want the check and the event", got)
		}
	})
}

func TestAnObjectIsSignedWithItsHashAndShownAsSent(t *testing.T) {
	b := start(t)
	service := newScriptedService(t, acceptMessages)
	w := service.webhook(withKeys(surehook.DestinationS3))
	w.URL = service.URL + "/bucket"
	ep := b.createDestination(w)
	b.deliverForAcme(`{"a":1}`)
	call := service.received()[0]
	sum := sha256.Sum256([]byte(call.body))
	if got := call.header.Get("X-Amz-Content-Sha256"); got != hex.EncodeToString(sum[:]) {
		t.Errorf("hash %s", got)
	}
	for name := range call.header {
		if name = strings.ToLower(name); strings.HasPrefix(name, "x-amz-") && !strings.Contains(call.header.Get("Authorization"), name) {
			t.Errorf("%s is not signed, which S3 refuses", name)
		}
	}
	a := b.attempts(ep)[0]
	event, err := b.store.EventByKey(t.Context(), a.EventKey)
	if err != nil {
		t.Fatal(err)
	}
	sent := engine.SentRequest(&a, event)
	wantURL := w.URL + "/acme/" + event.OccurredAt.UTC().Format(time.DateOnly) + "/" + event.ID + ".json"
	if sent.Destination != surehook.DestinationS3 || sent.URL != wantURL || string(sent.Body) != call.body {
		t.Errorf("%+v", sent)
	}
	for _, h := range sent.Headers {
		if hidden := strings.HasSuffix(h.Name, "signature"); hidden == (h.Value == call.header.Get(h.Name)) {
			t.Errorf("%s is shown as %q", h.Name, h.Value)
		}
	}
}

func TestConflictingSettingsAreRefusedWithADestination(t *testing.T) {
	b := start(t)
	service := newScriptedService(t, acceptMessages)
	ep := b.createDestination(service.webhook(withKeys(surehook.DestinationSQS)))
	for _, c := range []struct {
		path  string
		patch engine.Patch
	}{
		{"destination", engine.Patch{Profile: new("pylota")}},
		{"destination", engine.Patch{Profile: new("sentinel")}},
		{"batch", engine.Patch{Batch: &surehook.Batch{MaxEvents: 2}}},
		{"method", engine.Patch{Method: new("PUT")}},
		{"success_statuses", engine.Patch{SuccessStatuses: &[]int{400}}},
		{"basic_auth", engine.Patch{BasicAuth: &surehook.BasicAuth{Username: "a", Password: "b"}}},
		{"headers.X-A", engine.Patch{Headers: &map[string]string{"X-A": "b"}}},
		{"url", engine.Patch{URL: &service.URL}},
		{"destination", engine.Patch{Destination: &surehook.Destination{Type: "sqs", Region: "us-east-1", Auth: surehook.AuthServer}}},
		{"destination", engine.Patch{Destination: withRole()}}, // this engine has no AWS identity
		{"destination.secret_access_key", engine.Patch{Destination: &surehook.Destination{Type: "sqs", Region: "us-east-1", AccessKeyID: "OTHER"}}},
		{"destination.secret_access_key", engine.Patch{URL: new(service.URL + "/123456789012/other"), RequireSecrets: true}},
		{"destination.secret_access_key", engine.Patch{Destination: &surehook.Destination{Type: "s3", Region: "us-east-1"}, RequireSecrets: true}},
	} {
		if _, err := b.UpdateWebhook(t.Context(), ep.ID, c.patch, engine.Actor{}); invalidPath(err) != c.path {
			t.Errorf("want an error at %s, got %v", c.path, err)
		}
	}
	if got := b.endpoint(ep.ID); got.Version != ep.Version {
		t.Errorf("the endpoint was changed: %+v", got)
	}
	w := service.webhook(withKeys(surehook.DestinationSQS))
	w.Profile = "purple-wolf"
	if _, _, err := b.CreateWebhook(t.Context(), enginetest.Scoped(w), engine.Actor{}); invalidPath(err) != "destination" {
		t.Error(err)
	}
}

func TestUpdatesKeepKeysAndHoldEventsForANewBus(t *testing.T) {
	b := start(t)
	service := newScriptedService(t, func(int, awsCall) (int, string) { return http.StatusOK, `{"Entries":[{"EventId":"1"}]}` })
	w := service.webhook(withKeys(surehook.DestinationEventBridge))
	w.Profile = "svix" // which applies a webhook's new URL at once
	ep := b.createDestination(w)
	for _, c := range []struct {
		bus     string
		enabled bool
	}{{"orders", true}, {"other", false}} {
		next := &surehook.Destination{Type: surehook.DestinationEventBridge, Region: "us-east-1", EventBus: c.bus, Source: "shop"}
		updated, err := b.UpdateWebhook(t.Context(), ep.ID, engine.Patch{Destination: next}, engine.Actor{})
		if err != nil {
			t.Fatal(err)
		}
		if updated.Enabled != c.enabled {
			t.Errorf("bus %s: enabled is %t", c.bus, updated.Enabled)
		}
	}
	b.testDestination(ep)
	call := service.received()[1]
	if !strings.Contains(call.header.Get("Authorization"), testKeyID) || !strings.Contains(call.body, `"EventBusName":"other"`) {
		t.Errorf("%+v", call)
	}
	if !b.endpoint(ep.ID).Enabled {
		t.Error("the test did not enable the endpoint")
	}
}

func TestEnablingWithAnEditHoldsADisabledBus(t *testing.T) {
	b := start(t)
	ep := b.createDestination(newScriptedService(t, acceptMessages).webhook(withKeys(surehook.DestinationEventBridge)))
	missing := &surehook.Destination{Type: surehook.DestinationEventBridge, Region: "us-east-1", EventBus: "missing", Source: "shop"}
	for _, patch := range []engine.Patch{{Destination: missing, Enabled: new(false)}, {Enabled: new(true), KeepHold: true}} {
		if _, err := b.UpdateWebhook(t.Context(), ep.ID, patch, engine.Actor{}); err != nil {
			t.Fatal(err)
		}
	}
	if !b.endpoint(ep.ID).Untested() {
		t.Error("events go to a bus that was never tested")
	}
}

func TestDeclaringADestinationAgainChangesNothing(t *testing.T) {
	b := start(t)
	w := newScriptedService(t, acceptMessages).webhook(withKeys(surehook.DestinationSQS))
	for range 2 {
		ep, err := b.Declare(t.Context(), "queue", enginetest.Scoped(w), engine.Actor{})
		if err != nil {
			t.Fatal(err)
		}
		if ep.Version != 1 {
			t.Errorf("version %d", ep.Version)
		}
	}
}

func TestTheOperatorChoosesTenantsTypes(t *testing.T) {
	b := start(t)
	service := newScriptedService(t, acceptMessages)
	queue := service.webhook(withKeys(surehook.DestinationSQS))
	existing := b.createDestination(queue)
	b.opt.TenantDestinations = []surehook.DestinationType{surehook.DestinationS3}
	b.restart()
	if _, _, err := b.CreateWebhook(t.Context(), enginetest.Scoped(queue), engine.Actor{}); invalidPath(err) != "destination.type" {
		t.Error(err)
	}
	if _, err := b.UpdateWebhook(t.Context(), existing.ID, engine.Patch{Destination: withKeys(surehook.DestinationSQS)}, engine.Actor{}); err != nil {
		t.Errorf("an existing endpoint cannot renew its keys: %v", err)
	}
	if _, err := b.UpdateWebhook(t.Context(), existing.ID, engine.Patch{URL: new(queue.URL + "2")}, engine.Actor{}); invalidPath(err) != "destination.type" {
		t.Errorf("an existing endpoint can be moved: %v", err)
	}
	b.createDestination(service.webhook(withKeys(surehook.DestinationS3)))
	queue.Tenant = ""
	b.createDestination(queue)
}

func TestEachOwnerHasItsOwnLastingExternalID(t *testing.T) {
	b := start(t)
	owners := map[string][2]string{}
	for range 2 {
		for _, owner := range [][2]string{{"", ""}, {"a", ""}, {"", "a"}, {"b", ""}} {
			id, err := b.ExternalID(t.Context(), owner[0], owner[1])
			if err != nil {
				t.Fatal(err)
			}
			owners[id] = owner
		}
		b.opt.MasterKeys = [][]byte{[]byte(strings.Repeat("n", 32)), masterKey}
		b.restart()
	}
	if len(owners) != 4 {
		t.Errorf("%v", owners)
	}
}

func TestARoleIsCheckedWheneverItsCredentialsAreRenewed(t *testing.T) {
	roles := &scriptedRoles{trust: requireExternalID("not set up yet")}
	b := start(t, func(o *engine.Options) { o.AWS = roles })
	service := newScriptedService(t, acceptMessages)
	w := service.webhook(withRole())
	w.Limits = surehook.Limits{Attempts: 1}
	ep := b.createDestination(w)
	externalID := ep.Credentials.Destination.ExternalID
	if a := b.testDestination(ep); a.Code != surehook.CredentialsFailed || !strings.Contains(a.Error, externalID) {
		t.Errorf("%+v", a)
	}

	roles.setTrust(requireExternalID(externalID))
	b.deliverForAcme(`1`)
	b.deliverForAcme(`2`)
	if got := service.received()[1].header.Get("X-Amz-Security-Token"); got != "session-token-1" {
		t.Errorf("the credentials were not cached: %s", got)
	}

	for name, trust := range map[string]func(string) error{
		"no condition": func(string) error { return nil },
		"any ID": func(id string) error {
			if id == "" {
				return surehook.ErrRoleDenied
			}
			return nil
		},
		"a check that fails": func(id string) error {
			if id == externalID {
				return nil
			}
			return errors.New("STS responded with Throttling")
		},
	} {
		roles.setTrust(trust)
		b.leap(time.Hour)
		b.deliverForAcme(`3`)
		if a := b.attempts(ep)[0]; a.Code != surehook.CredentialsFailed || len(service.received()) != 2 {
			t.Errorf("%s: %+v", name, a)
		}
	}
}

func TestExpiredRoleCredentialsAreReplaced(t *testing.T) {
	roles := &scriptedRoles{trust: requireExternalID("not set up yet")}
	b := start(t, func(o *engine.Options) { o.AWS = roles })
	service := newScriptedService(t, func(_ int, call awsCall) (int, string) {
		if token := call.header.Get("X-Amz-Security-Token"); token == "session-token-1" {
			return http.StatusBadRequest, `<Error><Code>ExpiredToken</Code><Token-0>` + token + `</Token-0></Error>`
		}
		return http.StatusOK, sqsSuccess
	})
	ep := b.createDestination(service.webhook(withRole()))
	roles.setTrust(requireExternalID(ep.Credentials.Destination.ExternalID))
	b.deliverForAcme(`1`)
	attempts := b.attempts(ep)
	if len(attempts) != 2 || attempts[0].Status != surehook.AttemptSucceeded || strings.Contains(string(attempts[1].Response), "session-token") {
		t.Errorf("%+v", attempts)
	}
}

// lateIdentity has no identity until a test gives it one.
type lateIdentity struct {
	scriptedRoles
	available atomic.Bool
}

func (l *lateIdentity) Principal(ctx context.Context) (string, error) {
	if !l.available.Load() {
		return "", surehook.ErrNoAWSIdentity
	}
	return l.scriptedRoles.Principal(ctx)
}

func TestAFailedPrincipalLookupIsRepeatedLater(t *testing.T) {
	provider := &lateIdentity{}
	b := start(t, func(o *engine.Options) { o.AWS = provider })
	if got := b.AWSPrincipal(t.Context()); got != "" {
		t.Fatal(got)
	}
	provider.available.Store(true)
	b.leap(2 * time.Minute)
	b.until("the principal", func() bool { return b.AWSPrincipal(t.Context()) != "" })
}

func TestDeclareChecksAndHoldsADestination(t *testing.T) {
	roles := &scriptedRoles{trust: func(string) error { return nil }}
	b := start(t, func(o *engine.Options) { o.AWS = roles })
	service := newScriptedService(t, acceptMessages)
	declare := func(w engine.Webhook) (*surehook.Endpoint, error) {
		return b.Declare(t.Context(), "declared", enginetest.Scoped(w), engine.Actor{})
	}
	if _, err := declare(service.webhook(withRole())); invalidPath(err) != "destination.role_arn" {
		t.Errorf("an unprotected role: %v", err)
	}
	w := service.webhook(withKeys(surehook.DestinationSQS))
	for i, step := range []struct {
		suffix string
		held   bool
	}{{"", false}, {"", false}, {"2", true}, {"", true}} {
		w.URL += step.suffix
		if ep, err := declare(w); err != nil || ep.Untested() != step.held {
			t.Fatalf("declaration %d: %+v, %v", i, ep, err)
		}
	}
	b.testDestination(b.endpoint("declared"))
	b.opt.TenantDestinations = []surehook.DestinationType{surehook.DestinationS3}
	b.restart()
	if ep, err := declare(w); err != nil || !ep.Enabled {
		t.Errorf("after a test: %+v, %v", ep, err)
	}
	w.URL += "3"
	if _, err := declare(w); invalidPath(err) != "destination.type" {
		t.Errorf("a new queue of a type that is not allowed: %v", err)
	}
}
