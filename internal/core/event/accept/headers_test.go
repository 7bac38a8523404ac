package accept

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/profile"
)

func TestForwardableHeader(t *testing.T) {
	for name := range strings.FieldsSeq(`X-GitHub-Event X-GitHub-Delivery X-GitHub-Hook-ID X-Shopify-Topic X-Event-Key
		X-Gitlab-Event I-Twilio-Idempotency-Token X-Slack-Retry-Num X-Author x_region X-Design
		X-Shopify-Shop-Domain X-Shopify-API-Version X-Shopify-Webhook-Id X-Shopify-Triggered-At X-Gitlab-Instance X-Gitlab-Event-UUID
		X-Gitea-Event-Type X-Discourse-Event-Type X-Discourse-Instance Sentry-Hook-Resource Request-ID Linear-Event square-environment`) {
		if !ForwardableHeader(name) {
			t.Errorf("%s is refused", name)
		}
	}
	refused := strings.Fields(`Host Connection Transfer_Encoding Content-Type Content-Encoding User-Agent Accept-Encoding
		webhook-id Webhook_Id svix-id Surehook-Attempt X-Surehook-Test traceparent ce-type Idempotency-Key
		Authorization Proxy-Authorization Cookie X-Api-Key X_API_KEY X-Hook-Secret X-Password X-Gitlab-Token X-Auth-User
		X-Secret-Idempotency-Token X-Hub-Signature-256 Stripe-Signature X-Shopify-Hmac-Sha256 Paypal-Transmission-Sig
		X-Functions-Key Ocp-Apim-Subscription-Key X-Amzn-Oidc-Data X-Client-Cert X-MS-Client-Principal X-Goog-Authenticated-User-Email
		X-Forwarded-For Forwarded X-Real-IP X-HTTP-Method-Override X-Original-URL X-Rewrite-URL Proxy a:b é`)
	refused = append(refused, "", "a b", strings.Repeat("a", MaxHeaderName+1))
	for _, name := range profile.Names() {
		p, _ := profile.ByName(name)
		refused = append(refused, p.IDHeader, p.TimestampHeader, p.SignatureHeader, p.AttemptHeader, p.TimeHeader,
			p.SequenceHeader, p.TenantHeader, p.TypeHeader, p.SubscriptionHeader, p.DeliveryHeader, p.SchemaHeader)
	}
	for _, name := range refused {
		if ForwardableHeader(name) {
			t.Errorf("%q is forwardable", name)
		}
	}
}

func TestEventHeadersAreChecked(t *testing.T) {
	numbered := func(n int) map[string]string {
		headers := map[string]string{}
		for i := range n {
			headers[fmt.Sprint("X-", i)] = ""
		}
		return headers
	}
	for i, c := range []struct {
		headers map[string]string
		want    string // part of the error; empty if the event is accepted
	}{
		{numbered(MaxHeaders), ""},
		{map[string]string{"A": strings.Repeat("v", MaxHeaderBytes-1)}, ""},
		{map[string]string{"A": "café\tau lait"}, ""},
		{numbered(MaxHeaders + 1), "at most 32 entries"},
		{map[string]string{"A": strings.Repeat("v", MaxHeaderBytes)}, "at most 8192 bytes"},
		{map[string]string{"private name": "v"}, "invalid name"},
		{map[string]string{"Cookie": "private"}, "cannot be forwarded"},
		{map[string]string{"A": "private\r\nB: c"}, "control characters"},
		{map[string]string{"A": "private\xff"}, "UTF-8"},
		{map[string]string{"A": " private"}, "whitespace"},
		{map[string]string{"X-A": "private", "x_a": "private"}, "duplicates X-A"},
	} {
		ev := surehook.Event{Type: "a.b", Data: []byte("1"), Headers: c.headers}
		err := Event(&ev, Usual, time.Now(), newULID)
		if (err == nil) != (c.want == "") {
			t.Errorf("case %d: error %v, want %q", i, err, c.want)
		}
		if text := fmt.Sprint(err); !strings.Contains(text, c.want) || strings.Contains(text, "private") {
			t.Errorf("case %d: error %q, want %q and no value", i, text, c.want)
		}
	}
}
