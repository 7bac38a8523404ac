package service

import (
	"crypto/sha256"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/operation"
)

func TestDirectCallsAreValidated(t *testing.T) {
	s := newService(t, RequestLimits{})
	c, long := newPrincipal(t, s, principals[0]), strings.Repeat("x", 256)
	for _, u := range []struct {
		method, path string
		in           any
	}{
		{"ListKeys", "limit", Listing{Limit: 1001}},
		{"ListEvents", "status", ListEventsRequest{Status: "lost"}},
		{"ListDeliveries", "webhook_id", ListDeliveriesRequest{}},
		{"GetWebhook", "id", ByWebhook{"a\x00"}},
		{"CreateKey", "permissions", CreateKeyRequest{}},
		{"CreateKey", "Idempotency-Key", CreateKeyRequest{Idempotency: Idempotency{long}}},
		{"CreateWebhook", "limits.attempts", CreateWebhookRequest{Body: WebhookInput{Limits: &Limits{Attempts: 101}}}},
		{"UpdateWebhook", "concurrency", UpdateWebhookRequest{Body: WebhookPatch{Concurrency: new(-1)}}},
		{"UpdateTenant", "name", UpdateTenantRequest{Body: TenantPatch{Name: Optional[string]{Set: true, Value: long}}}},
		{"UpdateTenant", "partner_id", UpdateTenantRequest{Body: TenantPatch{PartnerID: Optional[string]{Set: true}}}},
		{"Erase", "ids", EraseInput{TenantID: "acme", IDs: []string{}}},
		{"Erase", "ids[0]", EraseInput{IDs: []string{""}}},
		{"Publish", "Idempotency-Key", PublishRequest{IdempotencyKey: long}},
		{"PublishBatch", "events", PublishBatchRequest{Events: make([]surehook.Event, MaxBatch+1)}},
	} {
		_, err := invoke(t, s, c, u.method, u.in)
		if e, _ := errors.AsType[*surehook.Error](err); e == nil || len(e.Fields) != 1 || e.Fields[0].Path != u.path || strings.Contains(e.Message, long) {
			t.Errorf("%s: got %v, want an error about %s", u.method, err, u.path)
		}
	}
}

func TestDirectCallsAreRateLimited(t *testing.T) {
	s := newService(t, RequestLimits{TestRate: 1, KeyRate: 1})
	now := time.Now()
	s.now = func() time.Time { return now }
	ctx, c := t.Context(), newPrincipal(t, s, principals[2])
	limited := func(limit, method string, in any) {
		t.Helper()
		_, err := invoke(t, s, c, method, in)
		if e, _ := errors.AsType[*RateLimitError](err); e == nil || e.Limit != limit {
			t.Errorf("%s: got %v, want the limit %s", method, err, limit)
		}
	}
	create := CreateWebhookRequest{Body: WebhookInput{URL: failingReceiver(t)}}
	var test TestWebhookRequest
	for range LookupsPerTest {
		test.ID = must(s.CreateWebhook(ctx, c, create)).ID
	}
	limited("lookups", "CreateWebhook", create)
	must(s.CreateWebhook(ctx, c, CreateWebhookRequest{Body: WebhookInput{Target: "pull"}}))
	if err := s.ReserveOutbound(c, operation.TestWebhook, nil); err != nil {
		t.Fatal(err)
	}
	must(s.TestWebhook(ctx, c, test))
	limited("tests", "TestWebhook", test)
	c = must(s.Authenticate(ctx, c.token, "req_2"))
	limited("key_rate", "Publish", PublishRequest{Event: acmeEvent})
}

func TestResultsSavedByEarlierReleasesAreReplayed(t *testing.T) {
	s := newService(t, RequestLimits{})
	ctx, c := t.Context(), newPrincipal(t, s, principals[0])
	scope, hash := c.Key.ID+" createKey", sha256.Sum256([]byte(`{"permissions":["read"]}`))
	sealed := must(s.e.SealAnswer(rowName(scope, "k"), []byte(`{"Body":{"id":"key_1"}}`)))
	if err := s.store.Remember(ctx, scope, "k", hash[:], sealed); err != nil {
		t.Fatal(err)
	}
	got := must(s.CreateKey(ctx, c, CreateKeyRequest{Idempotency{"k"}, KeyInput{Permissions: []string{"read"}}}))
	if got.ID != "key_1" || !c.Replayed {
		t.Errorf("got %s, replayed: %v", got.ID, c.Replayed)
	}
}
