package inbound

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/source"
)

func basic(username, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(username+":"+password))
}

// recipeRequests returns an attempt of each provider, by the type of its event.
func recipeRequests(secret string, first time.Time, attempt int) map[string]delivery {
	b64 := base64.StdEncoding.EncodeToString
	at := first.Add(time.Duration(attempt) * time.Second)
	const paddle = `{"event_id":"evt_1","event_type":"transaction.paid"}`
	const adyen = `{"live":"false","notificationItems":[{"NotificationRequestItem":{"eventCode":"CAPTURE","pspReference":"1"}}]}`
	hubspot := fmt.Sprintf(`[{"eventId":3816279340,"subscriptionId":2,"portalId":3,"occurredAt":%d,"subscriptionType":"deal.creation","attemptNumber":%d}]`, first.UnixMilli(), attempt)
	pipedrive := fmt.Sprintf(`{"meta":{"id":"a-1","webhook_id":"2","entity":"deal","action":"create","attempt":%d},"data":{},"previous":null}`, attempt)
	return map[string]delivery{
		"gitlab.Push_Hook": delivery{target: "gitlab", body: "{}"}.with("X-Gitlab-Token", secret, "X-Gitlab-Event", "Push Hook", "Idempotency-Key", "1"),
		"ghost.post.added": delivery{target: "ghost?event=post.added", body: "{}"}.with("X-Ghost-Signature",
			fmt.Sprintf("sha256=%x, t=%d", mac(secret, fmt.Sprint("{}", first.UnixMilli())), first.UnixMilli())),
		"paddle.transaction.paid": delivery{target: "paddle", body: paddle}.with("Paddle-Signature",
			fmt.Sprintf("ts=%d;h1=%x;h1=%x", at.Unix(), mac("another", ""), mac(secret, fmt.Sprint(at.Unix(), ":", paddle)))),
		"hubspot.deal.creation": delivery{target: "hubspot", body: hubspot}.with("X-HubSpot-Request-Timestamp", fmt.Sprint(at.UnixMilli()),
			"X-HubSpot-Signature-v3", b64(mac(secret, fmt.Sprint("POST", publicURL, "/inbound/hubspot", hubspot, at.UnixMilli())))),
		"pipedrive.deal.create": delivery{target: "pipedrive", body: pipedrive}.with("Authorization", basic("pipedrive", secret)),
		"adyen.CAPTURE":         delivery{target: "adyen", body: adyen}.with("Authorization", basic("adyen", secret)),
		"woocommerce.order.created": delivery{target: "woocommerce", body: "{}"}.with("X-WC-Webhook-Signature", b64(mac(secret, "{}")),
			"X-WC-Webhook-Topic", "order.created", "X-WC-Webhook-Delivery-ID", "1"),
	}
}

func TestTheManualsRecipesAcceptEachEventOnce(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/inbound.md")
	check(t, err)
	file := regexp.MustCompile("sources:\n  - name: gitlab\n[^`]*").FindString(string(manual))
	s := openSources(t, regexp.MustCompile(`[A-Z]+_SECRET`).ReplaceAllString(file, "CURRENT"))
	s.post(delivery{target: "woocommerce", body: "webhook_id=9"}.with("Content-Type", formType), http.StatusOK)
	first := time.Now()
	for kind, d := range recipeRequests(current, first, 1) {
		s.post(recipeRequests(unknown, first, 1)[kind], http.StatusUnauthorized)
		s.post(d, http.StatusOK)
		s.post(recipeRequests(current, first, 2)[kind], http.StatusOK)
		if got := s.newEvents(1)[0].Type; got != kind {
			t.Errorf("got the type %s, want %s", got, kind)
		}
	}
	s.post(recipeRequests(current, first, 1)["ghost.post.added"].to("ghost"), http.StatusOK) // its query is optional
}

func TestACredentialIsCheckedAndNotKept(t *testing.T) {
	s := openSources(t, `sources:
  - {name: token, provider: token, header: X-Who, prefix: "Key ", forward_headers: [X-*], transform: "{'data': headers}", COMMON}
  - {name: basic, provider: basic, username: ann, transform: "{'data': headers}", COMMON}`)
	for name, c := range map[string]struct {
		header string
		right  string
		wrong  []string
	}{
		"token": {"X-Who", "Key " + previous, []string{"", current, "Key", "Key " + current + "x"}},
		"basic": {"Authorization", basic("ann", previous), []string{"", basic("bob", current), basic("ann", ""), "Bearer " + current}},
	} {
		d := delivery{target: name, body: "{}"}
		for _, value := range c.wrong {
			challenge := s.post(d.with(c.header, value), http.StatusUnauthorized).header.Get("WWW-Authenticate")
			if (challenge != "") != (name == "basic") {
				t.Errorf("%s: got the challenge %q, want one only for basic", name, challenge)
			}
		}
		s.wantStatus(name, status{state: source.Blocked, counts: source.Counts{Refused: 4}, lastError: "credentials do not match"})
		s.post(d.with(c.header, c.right), http.StatusOK)
		s.post(d.with(c.header, c.right), http.StatusOK)
		ev := s.newEvents(2)[0] // nothing identifies a retry
		if kept := fmt.Sprint(string(ev.Data), ev.Headers, s.log.String()); strings.Contains(kept, c.right) {
			t.Errorf("%s: want no credential in %s", name, kept)
		}
	}
}
