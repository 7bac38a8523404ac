package endpoints_test

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/signin"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

// allFeatures returns the features that a link can turn off, as the OpenAPI document lists them.
func allFeatures() (all []access.Feature) {
	for _, name := range access.Feature("").Schema(nil).Enum {
		all = append(all, access.Feature(name.(string)))
	}
	return all
}

// managingLink asks for a link with which acme's customer may change endpoints.
func managingLink(disabled ...access.Feature) signin.PortalLinkInput {
	return signin.PortalLinkInput{TenantID: "acme", Permissions: []string{"read", "webhooks:manage"}, DisabledFeatures: disabled}
}

func decoded[T any](text string) (v T) {
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		panic(err)
	}
	return v
}

func TestDisabledFeaturesCannotBeSet(t *testing.T) {
	url := servicetest.FailingReceiver(t)
	uses := map[string]access.Feature{
		`{"filter":"true"}`:                             access.FeatureTransforms,
		`{"transform":"event"}`:                         access.FeatureTransforms,
		`{"request_transform":"{}"}`:                    access.FeatureTransforms,
		`{"basic_auth":{"username":"a"}}`:               access.FeatureAuthentication,
		`{"oauth2":{"token_url":"` + url + `"}}`:        access.FeatureAuthentication,
		`{"tls":{"max_version":"1.2"}}`:                 access.FeatureAuthentication,
		`{"secondary_signature":{"format":"github"}}`:   access.FeatureAuthentication,
		`{"destination":{"type":"sqs"}}`:                access.FeatureDestinations,
		`{"envelope":"thin"}`:                           access.FeatureFormats,
		`{"method":"PUT"}`:                              access.FeatureFormats,
		`{"batch":{}}`:                                  access.FeatureFormats,
		`{"limits":{"timeout_ms":500}}`:                 access.FeatureLimits,
		`{"limits":{"waits_ms":[500]}}`:                 access.FeatureLimits,
		`{"event_types":["surehook:endpoint.created"]}`: access.FeatureOperationalEvents,
	}
	for _, off := range allFeatures() {
		s := servicetest.New(t) // one tenant's limit would not hold the endpoints of every round
		c := s.PortalUser(t, managingLink(off))
		check := func(request string, used access.Feature, err error) {
			t.Helper()
			refused := surehook.CodeOf(err) == surehook.Forbidden && strings.Contains(err.Error(), "turned off")
			if refused != (used == off) {
				t.Errorf("without %s, %s: %v", off, request, err)
			}
		}
		for body, used := range uses {
			plain := must(s.Endpoints.CreateWebhook(t.Context(), c, endpoints.CreateWebhookRequest{Body: endpoints.WebhookInput{URL: url}}))
			_, err := s.Endpoints.UpdateWebhook(t.Context(), c, endpoints.UpdateWebhookRequest{apitypes.ByWebhook{ID: plain.ID}, decoded[endpoints.WebhookPatch](body)})
			check("update "+body, used, err)
			in := decoded[endpoints.WebhookInput](body)
			in.URL = url
			_, err = s.Endpoints.CreateWebhook(t.Context(), c, endpoints.CreateWebhookRequest{Body: in})
			check("create "+body, used, err)
			if used == access.FeatureTransforms {
				preview := decoded[endpoints.PreviewInput](body)
				preview.Event = &endpoints.ExampleEvent{Type: "order.paid", Data: []byte("{}")}
				_, err = s.Endpoints.Preview(t.Context(), c, preview)
				check("preview "+body, used, err)
			}
			if used == access.FeatureOperationalEvents {
				_, err = s.Endpoints.TestWebhook(t.Context(), c, endpoints.TestWebhookRequest{ByWebhook: apitypes.ByWebhook{ID: plain.ID}, Body: &endpoints.TestInput{Type: surehook.TypeEndpointCreated}})
				check("test", used, err)
			}
			if err := s.Endpoints.DeleteWebhook(t.Context(), c, apitypes.ByWebhook{ID: plain.ID}); err != nil {
				t.Fatal(err)
			}
		}
		_, err := s.Endpoints.DestinationSetup(t.Context(), c, endpoints.DestinationSetupRequest{})
		check("policies", access.FeatureDestinations, err)
	}
}

// Only a new endpoint has a signature scheme, and only an update has a concurrency outside its limits.
func TestDisabledFeaturesCoverTheSignatureAndTheConcurrency(t *testing.T) {
	s := servicetest.New(t)
	c := s.PortalUser(t, managingLink(access.FeatureFormats, access.FeatureLimits))
	in := endpoints.WebhookInput{URL: servicetest.FailingReceiver(t)}
	id := apitypes.ByWebhook{ID: must(s.Endpoints.CreateWebhook(t.Context(), c, endpoints.CreateWebhookRequest{Body: in})).ID}
	_, err := s.Endpoints.UpdateWebhook(t.Context(), c, endpoints.UpdateWebhookRequest{id, endpoints.WebhookPatch{Concurrency: new(2)}})
	if surehook.CodeOf(err) != surehook.Forbidden {
		t.Errorf("setting the concurrency returned %v, want it forbidden", err)
	}
	in.Signature = "v1a"
	_, err = s.Endpoints.CreateWebhook(t.Context(), c, endpoints.CreateWebhookRequest{Body: in})
	if surehook.CodeOf(err) != surehook.Forbidden {
		t.Errorf("choosing a signature scheme returned %v, want it forbidden", err)
	}
}

func TestAnEndpointKeepsDisabledFeatures(t *testing.T) {
	s := servicetest.New(t)
	operator := s.Caller(t, servicetest.Keys[0])
	in := decoded[endpoints.WebhookInput](`{"tenant_id":"acme","filter":"true","transform":"event","basic_auth":{"username":"a","password":"b"},
		"envelope":"thin","method":"PUT","limits":{"attempts":3,"concurrency":2},
		"event_types":["order.paid","surehook:endpoint.disabled"]}`)
	in.URL = servicetest.FailingReceiver(t)
	id := apitypes.ByWebhook{ID: must(s.Endpoints.CreateWebhook(t.Context(), operator, endpoints.CreateWebhookRequest{Body: in})).ID}
	before := must(s.Store.Endpoint(t.Context(), id.ID))
	c := s.PortalUser(t, managingLink(allFeatures()...))

	patch := decoded[endpoints.WebhookPatch](`{"paused":true,"clear":["filter","transform"],"basic_auth":null,"destination":null,
		"envelope":"thin","method":null,"limits":{},"concurrency":0,"event_types":["order.sent"]}`)
	patch.URL = new(in.URL + "/new")
	must(s.Endpoints.UpdateWebhook(t.Context(), c, endpoints.UpdateWebhookRequest{id, patch}))
	after := must(s.Store.Endpoint(t.Context(), id.ID))
	if after.Filter != before.Filter || after.Transform != before.Transform || !reflect.DeepEqual(after.Credentials, before.Credentials) {
		t.Errorf("the update changed the operator's settings: %+v", after)
	}
	if after.Envelope != before.Envelope || after.Method != before.Method {
		t.Errorf("the format is %s with %s, want thin with PUT as before", after.Envelope, after.Method)
	}
	if after.Limits.Attempts != 3 || after.Limits.Concurrency != 2 {
		t.Errorf("the limits are %+v, want 3 attempts and a concurrency of 2 as before", after.Limits)
	}
	if !after.Limits.Paused || !slices.Equal(after.EventTypes, []string{"order.sent", surehook.TypeEndpointDisabled}) {
		t.Errorf("paused = %v, types = %v", after.Limits.Paused, after.EventTypes)
	}

	_, err := s.Endpoints.UpdateWebhook(t.Context(), c, endpoints.UpdateWebhookRequest{id, endpoints.WebhookPatch{URL: new(servicetest.FailingReceiver(t))}})
	if err == nil || !strings.Contains(err.Error(), "must keep its scheme, host and port") {
		t.Errorf("moving the password to another server: %v", err)
	}
	queue := &surehook.Endpoint{URL: in.URL, Credentials: surehook.Credentials{Destination: &surehook.Destination{Auth: surehook.AuthRole}}}
	if err := endpoints.RestrictPatch(c, queue, &endpoints.WebhookPatch{URL: patch.URL}); surehook.CodeOf(err) != surehook.Forbidden {
		t.Errorf("pointing a destination at another queue: %v", err)
	}
}
