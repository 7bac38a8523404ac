package access_test

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apikeys"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/service/publish"
	"github.com/surehook/surehook/internal/service/tenants"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

func TestDirectCallsAreValidated(t *testing.T) {
	s := servicetest.New(t)
	c, long := s.Caller(t, servicetest.Keys[0]), strings.Repeat("x", 256)
	for _, u := range []struct {
		method, path string
		in           any
	}{
		{"ListKeys", "limit", paging.Listing{Limit: 1001}},
		{"ListEvents", "status", history.ListEventsRequest{Status: "lost"}},
		{"ListDeliveries", "webhook_id", history.ListDeliveriesRequest{}},
		{"GetWebhook", "id", apitypes.ByWebhook{ID: "a\x00"}},
		{"CreateKey", "permissions", apikeys.CreateKeyRequest{}},
		{"CreateKey", "Idempotency-Key", apikeys.CreateKeyRequest{Idempotency: apitypes.Idempotency{IdempotencyKey: long}}},
		{"CreateWebhook", "limits.attempts", endpoints.CreateWebhookRequest{Body: endpoints.WebhookInput{Limits: &endpoints.Limits{Attempts: 101}}}},
		{"UpdateWebhook", "concurrency", endpoints.UpdateWebhookRequest{Body: endpoints.WebhookPatch{Concurrency: new(-1)}}},
		{"UpdateTenant", "name", tenants.UpdateTenantRequest{Body: tenants.TenantPatch{Name: apitypes.Optional[string]{Set: true, Value: long}}}},
		{"UpdateTenant", "partner_id", tenants.UpdateTenantRequest{Body: tenants.TenantPatch{PartnerID: apitypes.Optional[string]{Set: true}}}},
		{"Erase", "ids", tenants.EraseInput{TenantID: "acme", IDs: []string{}}},
		{"Erase", "ids[0]", tenants.EraseInput{IDs: []string{""}}},
		{"Publish", "Idempotency-Key", publish.Request{IdempotencyKey: long}},
		{"PublishBatch", "events", publish.BatchRequest{Events: make([]surehook.Event, publish.MaxBatch+1)}},
	} {
		_, err := invoke(t, s, c, u.method, u.in)
		if e, _ := errors.AsType[*surehook.Error](err); e == nil || len(e.Fields) != 1 || e.Fields[0].Path != u.path || strings.Contains(e.Message, long) {
			t.Errorf("%s: got %v, want an error about %s", u.method, err, u.path)
		}
	}
}

func TestDirectCallsAreRateLimited(t *testing.T) {
	now := time.Now()
	s := servicetest.Start(t, service.Options{Limits: access.RequestLimits{TestRate: 1, KeyRate: 1}, Now: func() time.Time { return now }})
	token := s.Token(t, servicetest.Keys[2])
	ctx := t.Context()
	c := must(s.Auth.Authenticate(ctx, token, "req_1"))
	limited := func(limit, method string, in any) {
		t.Helper()
		_, err := invoke(t, s, c, method, in)
		if e, _ := errors.AsType[*access.RateLimitError](err); e == nil || e.Limit != limit {
			t.Errorf("%s: got %v, want the limit %s", method, err, limit)
		}
	}
	create := endpoints.CreateWebhookRequest{Body: endpoints.WebhookInput{URL: servicetest.FailingReceiver(t)}}
	var test endpoints.TestWebhookRequest
	for range access.LookupsPerTest {
		test.ID = must(s.Endpoints.CreateWebhook(ctx, c, create)).ID
	}
	limited("lookups", "CreateWebhook", create)
	must(s.Endpoints.CreateWebhook(ctx, c, endpoints.CreateWebhookRequest{Body: endpoints.WebhookInput{Target: "pull"}}))
	if err := s.Admission.ReserveOutbound(c, operation.TestWebhook, nil); err != nil {
		t.Fatal(err)
	}
	must(s.Endpoints.TestWebhook(ctx, c, test))
	limited("tests", "TestWebhook", test)
	c = must(s.Auth.Authenticate(ctx, token, "req_2"))
	limited("key_rate", "Publish", publish.Request{Event: servicetest.AcmeEvent})
}

func TestResultsSavedByEarlierReleasesAreReplayed(t *testing.T) {
	s := servicetest.New(t)
	ctx, c := t.Context(), s.Caller(t, servicetest.Keys[0])
	scope, hash := c.Key.ID+" createKey", sha256.Sum256([]byte(`{"tenant_id":"acme","permissions":["read"]}`))
	name := sha256.Sum256([]byte(scope + "\x00k"))
	sealed := must(s.Engine.SealAnswer(hex.EncodeToString(name[:]), []byte(`{"Body":{"id":"key_1"}}`)))
	if err := s.Store.SaveResponse(ctx, scope, "k", hash[:], sealed); err != nil {
		t.Fatal(err)
	}
	got := must(s.Keys.CreateKey(ctx, c, apikeys.CreateKeyRequest{Idempotency: apitypes.Idempotency{IdempotencyKey: "k"}, Body: apikeys.KeyInput{TenantID: "acme", Permissions: []string{"read"}}}))
	if got.ID != "key_1" || !c.Replayed {
		t.Errorf("got %s, replayed: %v", got.ID, c.Replayed)
	}
}
