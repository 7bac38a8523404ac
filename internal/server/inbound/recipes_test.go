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

func fromHubSpot(secret, body string, at time.Time) delivery {
	signature := mac(secret, fmt.Sprint("POST", publicURL, "/inbound/hubspot", body, at.UnixMilli()))
	return delivery{target: "hubspot", body: body}.with("X-HubSpot-Request-Timestamp", fmt.Sprint(at.UnixMilli()),
		"X-HubSpot-Signature-v3", base64.StdEncoding.EncodeToString(signature))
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
		"hubspot.deal.creation": fromHubSpot(secret, hubspot, at),
		"pipedrive.deal.create": delivery{target: "pipedrive", body: pipedrive}.with("Authorization", basic("pipedrive", secret)),
		"adyen.CAPTURE":         delivery{target: "adyen", body: adyen}.with("Authorization", basic("adyen", secret)),
		"woocommerce.order.created": delivery{target: "woocommerce", body: "{}"}.with("X-WC-Webhook-Signature", b64(mac(secret, "{}")),
			"X-WC-Webhook-Topic", "order.created", "X-WC-Webhook-Delivery-ID", "1"),
	}
}

func openRecipes(t *testing.T) *site {
	t.Helper()
	manual, err := os.ReadFile("../../../docs/inbound.md")
	check(t, err)
	file := regexp.MustCompile("sources:\n  - name: gitlab\n[^`]*").FindString(string(manual))
	return openSources(t, regexp.MustCompile(`[A-Z]+_SECRET`).ReplaceAllString(file, "CURRENT"))
}

func TestTheManualsRecipesAcceptEachEventOnce(t *testing.T) {
	s := openRecipes(t)
	for _, contentType := range []string{formType, formType + "; charset=UTF-8"} {
		s.post(delivery{target: "woocommerce", body: "webhook_id=9"}.with("Content-Type", contentType), http.StatusOK)
	}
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

// HubSpot's eventId is not unique, and it may send a notification twice.
func TestTheHubSpotRecipeAcceptsBatchesWithSharedIDs(t *testing.T) {
	s := openRecipes(t)
	batch := func(objects ...string) delivery {
		var items []string
		for attempt, object := range objects {
			items = append(items, fmt.Sprintf(`{"eventId":1,"subscriptionId":2,"portalId":3,"occurredAt":4,"subscriptionType":"a.b","attemptNumber":%d,%s}`, attempt, object))
		}
		return fromHubSpot(current, "["+strings.Join(items, ",")+"]", time.Now())
	}
	s.post(batch(`"objectId":1`, `"objectId":2`, `"objectId":1`), http.StatusOK)
	s.newEvents(2)
	s.post(batch(`"objectId":2`, `"fromObjectId":1,"toObjectId":2`, `"fromObjectId":1,"toObjectId":3`), http.StatusOK)
	s.newEvents(2)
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
