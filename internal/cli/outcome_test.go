package cli_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// cannedServer answers each path with its JSON, and refuses all others.
func cannedServer(t *testing.T, answers map[string]string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer, ok := answers[r.URL.Path]
		if !ok {
			w.WriteHeader(http.StatusForbidden)
		}
		fmt.Fprint(w, answer)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// eventServer has the event A-17, with these results at its endpoints.
func eventServer(t *testing.T, results ...string) string {
	return cannedServer(t, map[string]string{
		"/v1/events/A-17":           `{"id":"A-17","type":"order.paid","tenant_id":"acme","data":1}`,
		"/v1/events/A-17/endpoints": `{"items":[` + strings.Join(results, ",") + `]}`,
	})
}

// afterHTTP500 returns the result at an endpoint whose last attempt failed.
func afterHTTP500(status, waiting string, untilNext time.Duration) string {
	return fmt.Sprintf(`{"webhook_id":"whk_a","url":"https://a.test/in","status":%[1]q,"delivery":{"status":%[1]q,"attempts":3,
		"last_error":"status_5xx","last_http_status":500,"waiting_reason":%q,"next_attempt_at":%q}}`,
		status, waiting, time.Now().Add(untilNext).Format(time.RFC3339))
}

const (
	deliveredResult    = `{"webhook_id":"whk_b","url":"https://b.test/in","status":"succeeded","delivery":{"status":"succeeded","attempts":1,"last_http_status":200}}`
	unsubscribedResult = `{"webhook_id":"whk_c","tenant_id":"acme","status":"not_sent","reason":"not_subscribed","message":"The endpoint is not subscribed to order.paid."}`
	disabledResult     = `{"webhook_id":"whk_d","tenant_id":"acme","url":"https://d.test/in","status":"not_sent","reason":"disabled"}`
)

func TestAnEventStartsWithItsOutcomeOnlyOnATerminal(t *testing.T) {
	const failure = "Not delivered to https://a.test/in: HTTP 500, "
	for _, tc := range []struct {
		want    string
		results []string
	}{
		{failure + "next attempt in 5 hours.\n\n", []string{unsubscribedResult, afterHTTP500("pending", "scheduled", 5*time.Hour)}},
		{failure + "the endpoint is paused.", []string{afterHTTP500("pending", "paused", time.Hour)}},
		{failure + "waiting because requests are slowed after the endpoint's repeated failures.", []string{afterHTTP500("pending", "breaker", -time.Hour)}},
		{failure + "a_new_reason.", []string{afterHTTP500("pending", "a_new_reason", -time.Hour)}},
		{failure + "failed with no retries left.", []string{afterHTTP500("dead", "", 0)}},
		{"Delivered to https://b.test/in\n\n", []string{unsubscribedResult, deliveredResult}},
		{"Delivered to 1 of 2 endpoints.\n" + failure, []string{deliveredResult, afterHTTP500("dead", "", 0)}},
		{"Not delivered to https://d.test/in: the endpoint was disabled.", []string{disabledResult}},
		{"Not delivered: no endpoint is subscribed", []string{unsubscribedResult}},
		{"Not delivered: there is no endpoint", nil},
	} {
		url := eventServer(t, tc.results...)
		for _, args := range []string{"events get A-17", "events get A-17 --endpoints"} {
			if shown, _ := runAt(t, url, 140, args); !strings.HasPrefix(shown, tc.want) {
				t.Errorf("%s on a terminal: want %q at the start of\n%s", args, tc.want, shown)
			}
			if piped, _ := runAt(t, url, 0, args); strings.Contains(piped, "elivered") {
				t.Errorf("%s in a pipe: want no outcome in\n%s", args, piped)
			}
		}
	}
}

func TestAWaitingDeliveryIsInPlainWordsOnlyOnATerminal(t *testing.T) {
	for waiting, want := range map[string]string{
		"breaker": "retrying 3 500 due repeated failures",
		"paused":  "pending 3 500 due endpoint paused",
	} {
		url := eventServer(t, afterHTTP500("pending", waiting, -time.Hour))
		for _, width := range []int{80, 140} {
			shown, _ := runAt(t, url, width, "events get A-17")
			if !strings.Contains(strings.Join(strings.Fields(shown), " "), want) {
				t.Errorf("at %d columns: want the row %q in\n%s", width, want, shown)
			}
		}
		if piped, _ := runAt(t, url, 0, "events get A-17"); !strings.Contains(piped, "Z  "+waiting) {
			t.Errorf("in a pipe: want a time and %q in\n%s", waiting, piped)
		}
	}
}
