package receiver_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/receiver"
)

// signedBatch returns the headers and body of a batch of the elements.
func signedBatch(elements ...string) (http.Header, string) {
	body := "[" + strings.Join(elements, ",") + "]"
	digest := sha256.Sum256([]byte(body))
	header := standard(secret, fmt.Sprintf("batch_%x", digest[:16]), at, body)
	return with(header, "Surehook-Batch-Size", strconv.Itoa(len(elements))), body
}

func TestBatchElementsBecomeSingleEvents(t *testing.T) {
	const (
		stamp = "2023-01-19T00:13:51.250Z"
		head  = `{"id":"e1","type":"a.b","timestamp":"` + stamp + `"`
		data  = `{ "n" : 1.0, "s":"\u00e9<" }`
		cloud = `{"specversion":"1.0","id":"e1","type":"a.b","time":"` + stamp + `","sequence":"other","surehooktenant":"acme","surehooksequence":"7"}`
		alias = `{"specversion":"1.0","id":"own","type":"own","time":"` + stamp + `","surehookid":"e1","surehooktype":"a.b","surehooktenant":"acme","surehooksequence":"7"}`
	)
	full := head + `,"tenant":"acme","sequence":7,"data":` + data + `,"added":1}`
	for name, c := range map[string]struct {
		element, body string
	}{
		"standard":    {full, head + `,"data":` + data + `}`},
		"thin":        {head + `,"tenant":"acme","sequence":7}`, head + `}`},
		"custom":      {strings.Replace(full, `"data"`, `"wrapped":true,"data"`, 1), data},
		"cloudevents": {cloud, cloud},
		"surehookid":  {alias, alias},
	} {
		t.Run(name, func(t *testing.T) {
			var got receiver.Message
			var gotHeader http.Header
			h := create(t, receiver.Standard(secret), memory()).Middleware(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				got, _ = receiver.FromContext(r.Context())
				gotHeader = r.Header
				if body, _ := io.ReadAll(r.Body); string(body) != c.body {
					t.Errorf("request body %s, want %s", body, c.body)
				}
			}))
			header, body := signedBatch(c.element)
			ask(h, with(header, "Surehook-Tenant", "unsigned", "Surehook-Attempt", "9", "Content-Type", "application/cloudevents-batch+json"), body)
			want := receiver.Message{ID: "e1", Time: at.UTC(), Body: []byte(c.body), Type: "a.b", Tenant: "acme", Sequence: 7, OccurredAt: at.UTC().Add(250 * time.Millisecond)}
			if !reflect.DeepEqual(got, want) {
				t.Errorf("got %+v, want %+v", got, want)
			}
			wantHeader := with(http.Header{}, "Webhook-Id", "e1", "Webhook-Timestamp", header.Get("Webhook-Timestamp"), "Surehook-Event-Type", "a.b", "Surehook-Tenant", "acme",
				"Surehook-Sequence", "7", "Surehook-Event-Time", stamp, "Content-Type", "application/cloudevents+json", "Content-Length", strconv.Itoa(len(c.body)))
			if !reflect.DeepEqual(gotHeader, wantHeader) {
				t.Errorf("headers %v, want %v", gotHeader, wantHeader)
			}
		})
	}
}

func TestTheEventOfATestBatchIsATest(t *testing.T) {
	header, body := signedBatch(`{"id":"e1"}`)
	events, err := receiver.ParseBatch(with(header, "webhook-test", "true"), []byte(body))
	if err != nil || !events[0].Test {
		t.Errorf("got %+v, %v", events, err)
	}
}

func TestAnElementsHeadersBecomeRequestHeaders(t *testing.T) {
	var got []string
	h := create(t, receiver.Standard(secret), memory()).Middleware(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got = append(got, r.Header.Get("X-GitHub-Event")+string(body))
	}))
	header, body := signedBatch(`{"id":"e1","headers":{"X-GitHub-Event":"push"},"data":1}`, `{"id":"e2","data":2}`)
	ask(h, header, body)
	if want := []string{`push{"id":"e1","data":1}`, `{"id":"e2","data":2}`}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestMalformedBatchesReachNoHandler(t *testing.T) {
	const good = `{"id":"e1","data":1}`
	h := create(t, receiver.Standard(secret), memory()).Handle(func(_ context.Context, m receiver.Message) error {
		t.Errorf("handled %s", m.ID)
		return nil
	})
	for _, c := range []struct{ sizes, body, want string }{
		{"1", good, "not a JSON array"},
		{"1", `[` + good, "not a JSON array"},
		{"0", `[]`, "must be from 1 to 1000"},
		{"1001", `[]`, "must be from 1 to 1000"},
		{"one", `[` + good + `]`, "must be from 1 to 1000"},
		{"1 1", `[` + good + `]`, "is repeated"},
		{"2", `[` + good + `]`, "is 2, but the array's length is 1"},
		{"2", `[` + good + `,"text"]`, "element 2: not a JSON object"},
		{"2", `[` + good + `,null]`, "element 2: id is missing"},
		{"1", `[{"ID":"e1","data":1}]`, "id is missing"},
		{"1", `[{"id":1,"data":1}]`, "id must be a string"},
		{"1", `[{"id":"e1","sequence":1.5,"data":1}]`, "sequence must be a positive integer"},
		{"1", `[{"specversion":"1.0","id":"e1","surehooksequence":"-1"}]`, "surehooksequence must be a positive integer"},
		{"1", `[{"id":"e1","wrapped":true}]`, "data is missing"},
	} {
		header := standard(secret, "batch_1", at, c.body)
		header["Surehook-Batch-Size"] = strings.Fields(c.sizes)
		if w := ask(h, header, c.body); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s: %d %s, want %q", c.body, w.Code, w.Body, c.want)
		}
	}
	header, body := signedBatch(good)
	if w := ask(h, header, body+" "); w.Code != http.StatusUnauthorized {
		t.Errorf("a modified batch got %d", w.Code)
	}
}

func TestABatchNeedsBothTheHeaderAndTheIDPrefix(t *testing.T) {
	const body = `[{"id":"inner"}]`
	var ids []string
	h := create(t, receiver.Standard(secret), memory()).Handle(func(_ context.Context, m receiver.Message) error {
		ids = append(ids, m.ID)
		return nil
	})
	ask(h, standard(secret, "batch_1", at, body), body)
	ask(h, with(standard(secret, "e1", at, body), "Surehook-Batch-Size", "1"), body)
	if !slices.Equal(ids, []string{"batch_1", "e1"}) {
		t.Errorf("handled %v", ids)
	}
}

func TestStatusOfAFailedBatch(t *testing.T) {
	for status, want := range map[int]int{400: 422, 409: 422, 500: 422, 410: 410, 429: 429, 503: 503} {
		var log strings.Builder
		rc := create(t, receiver.Standard(secret), memory(), receiver.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
		failure := receiver.Answer(status, errors.New("failed"))
		for name, h := range map[string]http.Handler{
			"Handle":      rc.Handle(func(context.Context, receiver.Message) error { return failure }),
			"HandleBatch": rc.HandleBatch(func(context.Context, []receiver.Message) error { return failure }),
			"Middleware":  rc.Middleware(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })),
		} {
			header, body := signedBatch(`{"id":"e1"}`, `{"id":"e2"}`)
			if got := ask(h, header, body).Code; got != want {
				t.Errorf("%s, two events: %d became %d, want %d", name, status, got, want)
			}
			header, body = signedBatch(`{"id":"e3"}`)
			if got := ask(h, header, body).Code; got != status {
				t.Errorf("%s, one event: %d became %d", name, status, got)
			}
		}
		if !strings.Contains(log.String(), "id=e1") {
			t.Errorf("the log does not name the event that failed:\n%s", &log)
		}
	}
}

func TestOnlyStandardWebhooksAcceptPutAndPatch(t *testing.T) {
	accept := func(context.Context, receiver.Message) error { return nil }
	for _, c := range []struct {
		scheme receiver.Scheme
		method string
		status int
		allow  string
	}{
		{receiver.Standard(secret), http.MethodPut, 200, ""},
		{receiver.Standard(secret), http.MethodPatch, 200, ""},
		{receiver.Standard(secret), http.MethodDelete, 405, "POST, PUT, PATCH"},
		{receiver.GitHub(rawKey), http.MethodPut, 405, "POST"},
	} {
		r := httptest.NewRequest(c.method, "/", strings.NewReader("<a/>"))
		r.Header = standard(secret, "e1", at, "<a/>")
		w := httptest.NewRecorder()
		create(t, c.scheme, memory()).Handle(accept).ServeHTTP(w, r)
		if w.Code != c.status || w.Header().Get("Allow") != c.allow {
			t.Errorf("%s: %d, Allow %q", c.method, w.Code, w.Header().Get("Allow"))
		}
	}
}
