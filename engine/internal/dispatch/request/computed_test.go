package request

import (
	"fmt"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/expr"
)

// computedRoute returns the route of an attempt at an event whose texts all contain "private".
func computedRoute(t *testing.T, url, source string) *Route {
	t.Helper()
	e := &surehook.Endpoint{URL: url, RequestTransform: source, Headers: map[string]string{"X-Key": "k"},
		Credentials: surehook.Credentials{SecondarySignature: &surehook.SecondarySignature{Header: "X-Mac", TimestampHeader: "X-Time"}}}
	ev := &surehook.Event{Type: "a.b", Data: []byte(`{"big":12345678901234567890123,"none":null,"empty":"","line":"private\r\nX: 1","name":"webhook-private"}`)}
	plan, err := expr.NewEvaluator().Prepare(t.Context(), e, ev, false)
	if err != nil {
		t.Fatal(err)
	}
	return describe(e).With(plan)
}

func TestComputedValuesAreEncodedAndAppended(t *testing.T) {
	for _, c := range [][3]string{
		{"/", `{}`, "/"},
		{"/", `{"path": null, "query": null, "headers": null}`, "/"},
		{"/api/", `{"path": ["orders", event.data.big, true, 1.5]}`, "/api/orders/12345678901234567890123/true/1.5"},
		{"/api?k=1", `{"path": ["a/b?c#d", "é %2e", "@host", "..."]}`, "/api/a%2Fb%3Fc%23d/%C3%A9%20%252e/%40host/...?k=1"},
		{"/?k=1", `{"query": {"type": event.type, "a&k": "=2+", "n": event.data.none, "l": [1, null, ""]}}`, "/?k=1&a%26k=%3D2%2B&l=1&l=&type=a.b"},
		{"/?", `{"query": {"a": 1}}`, "/?a=1"},
		{"/", `{"query": {"text": event.data.line}}`, "/?text=private%0D%0AX%3A%201"},
		{"/?k=1", `{"path": ["orders", 7, ""]}`, "/orders/7/?k=1"},
		{"/api", `{"path": [""]}`, "/api/"},
		{"/api/", `event.type == "a.b" ? {"path": event.type.split(".") + [""]} : {}`, "/api/a/b/"},
	} {
		const origin = "https://example.com:8443"
		r := computedRoute(t, origin+c[0], c[1])
		if r.broken != surehook.OK {
			t.Errorf("%s: %s", c[1], r.reason)
		} else if got := extendURL(r.URL, r.computed); got != origin+c[2] {
			t.Errorf("%s: %s", c[1], got)
		}
	}
}

func TestARefusedRequestNamesTheCauseButNoEventData(t *testing.T) {
	causes := map[string]string{
		`{"path": [event.data.empty, ""]}`:    "path[0] is empty",
		`{"path": ["a", event.data.empty]}`:   "path[1] is empty",
		`{"path": [event.data.none]}`:         "path[0] is empty or null",
		`{"path": ["."]}`:                     "dot segment",
		`{"path": [".."]}`:                    "dot segment",
		`{"path": ["a/../b"]}`:                "dot segment",
		`{"path": ["..;x"]}`:                  "dot segment",
		`{"path": "a"}`:                       "must be a list",
		`{"path": [event.data]}`:              "must be a string",
		`{"path": [event.data.absent]}`:       `"absent" is missing`,
		`{"path": [event.data.line]}`:         "control character",
		`{"query": {event.data.line: 1}}`:     "control character",
		`{"headers": {"A": event.data.line}}`: "control character",
		`{"query": {"": 1}}`:                  "not empty",
		`{"query": {"Token": 1}}`:             `"Token" is already in the endpoint's URL`,
		`{"query": {"token[]": 1}}`:           "already in the endpoint's URL",
		`{"headers": {event.data.name: 1}}`:   "with a computed name is reserved",
		`{"headers": {"a b": 1}}`:             "not a valid header name",
		`{"headers": {"A": 1, "a": 2}}`:       "appears twice",
		`{"headers": {"A": [1]}}`:             "must be a string",
		`event.data`:                          "must be a map with",
		`{"header": {}}`:                      "column 2: the value must be a map with",
		`{"path": lists.range(17)}`:           "more than 16 segments",
		`{"query": {"a": lists.range(33)}}`:   "more than 32 values",
		`{"headers": lists.range(21).transformMapEntry(i, v, {string(v): v})}`: "more than 20 values",
		`{"path": [lists.range(300).map(i, "private").join()]}`:                "longer than 2048 bytes",
		`{"headers": {"A": lists.range(600).map(i, "private").join()}}`:        "larger than 4096 bytes",
	}
	for _, name := range []string{"Host", "Authorization", "Content-Type", "Content-Length", "Webhook-Signature", "webhook_id", "Svix-Id", "Surehook-Attempt"} {
		causes[fmt.Sprintf(`{"headers": {%q: 1}}`, name)] = fmt.Sprintf("%q is reserved", name)
	}
	for _, name := range []string{"x-key", "X_Key", "X-Mac", "X-Time"} {
		causes[fmt.Sprintf(`{"headers": {%q: 1}}`, name)] = "already set by the endpoint"
	}
	for source, cause := range causes {
		code, reason := computedRoute(t, "https://example.com/?t%6Fken=1", source).Failure()
		if code != surehook.TransformFailed || !strings.Contains(reason, cause) || strings.Contains(reason, "private") {
			t.Errorf("%s: %s: %s", source, code, reason)
		}
	}
}
