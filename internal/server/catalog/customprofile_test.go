package catalog_test

import (
	"crypto/hmac"
	"crypto/sha512"
	"encoding/base64"
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/gjson"
	"github.com/yuin/goldmark"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/server/catalog"
	"github.com/surehook/surehook/internal/service/customprofiles"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func (s *site) putDefault(definition string) {
	s.Helper()
	in := customprofiles.PutProfileRequest{ByProfile: customprofiles.ByProfile{Name: "acme"}}
	s.check(json.Unmarshal([]byte(definition), &in.Body))
	in.Body.Default = new(true)
	_, err := s.svc.Profiles.PutProfile(s.Context(), s.admin, in)
	s.check(err)
}

func TestTheCatalogDescribesACustomProfile(t *testing.T) {
	const headers = `"headers":{"User-Agent":"Acme/2","X-Event":"{type}","X-Retry":"{retry}","X-None":""},"signatures":[{"header":"X-Signature"}]`
	for name, c := range map[string]struct {
		format string
		texts  []string
	}{
		"payload":     {`"envelope":"payload"`, []string{"without an envelope", "Use an ID in the event's data"}},
		"timed":       {`"envelope":"payload","body_timestamp":{"field":"sent \"at\"","value":"{timestamp_ms}"}`, []string{`integer field sent "at"`, `if sent "at" in the body is more than`}},
		"standard":    {`"body_timestamp":{"field":"sent \"at\""}`, []string{"field id is the same", "Unix seconds"}},
		"replaced":    {`"envelope":"pylota","body_timestamp":{"field":"occurred_at","value":"{timestamp_rfc3339}"}`, []string{"!When the event occurred"}},
		"thin":        {`"envelope":"thin"`, []string{"does not have the event's data"}},
		"cloudevents": {`"envelope":"cloudevents"`, []string{"specversion"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := publicSite(t)
			s.putDefault(`{` + headers + `,` + c.format + `}`)
			s.check(s.engine.Start(t.Context()))
			receiver := receivertest.New(t, nil)
			_, _, err := s.engine.CreateWebhook(t.Context(), engine.Webhook{Tenant: "acme", URL: receiver.URL}, s.admin.Actor())
			s.check(err)
			for eventType, p := range payloads {
				s.put(eventType, `{"schema":`+p.schema+`,"example":`+p.valid+`}`)
				sent := len(receiver.Requests())
				_, err := s.engine.Publish(t.Context(), surehook.Event{Tenant: "acme", Type: eventType, Data: []byte(p.valid)})
				s.check(err)
				delivered := receiver.Wait(t, sent+1)[sent]
				s.comparePage(eventType, delivered)
				s.compareHeaders(eventType, delivered)
				documented := gjson.Get(s.get("/catalog/openapi.json").Body.String(), "webhooks").Map()[eventType].Get("post.requestBody.content.@values.0.examples.default.value")
				for _, body := range []string{string(delivered.Body), documented.Raw} {
					if err := s.validateBody(eventType, []byte(body)); err != nil {
						t.Errorf("%s: %v", body, err)
					}
				}
				if got, want := documented.Get("@keys").Raw, gjson.GetBytes(delivered.Body, "@keys").Raw; got != want {
					t.Errorf("the document's example has the fields %s, a delivery %s", got, want)
				}
			}
			s.compareImport()
			s.sees("/catalog/order.paid", append(c.texts, "!Standard Webhooks", "!webhook-id", "!X-None", "no overlap")...)
		})
	}
}

func TestTheExampleOfACustomProfileVerifies(t *testing.T) {
	s := publicSite(t)
	s.put("a.b", `{"example":{"n":1}}`)
	s.putDefault(`{"headers":{"X-Time":"{timestamp_ms}"},"success_statuses":[410],
		"signatures":[{"header":"X-Signature","content":"{url}\n{body}{timestamp_ms}","algorithm":"sha512","encoding":"base64","separator":" "}]}`)
	s.sees("/catalog/a.b", `"{url}\n{body}{timestamp_ms}" (a quoted string)`, "HMAC-SHA512", "standard base64", `joined by " "`, "2xx status or 410", "!410 disables")
	text := textOf(s.get("/catalog/a.b").Body.String())
	example := receivertest.Request{Header: strings.Split(exampleHeaders.FindStringSubmatch(text)[1], "\n")}
	url := regexp.MustCompile(`POST (\S+) HTTP`).FindStringSubmatch(text)[1]
	mac := hmac.New(sha512.New, []byte(exampleSecret.FindStringSubmatch(text)[1]))
	mac.Write([]byte(url + "\n" + s.get("/catalog/a.b?download=body").Body.String() + example.Get("X-Time")))
	if want := base64.StdEncoding.EncodeToString(mac.Sum(nil)); example.Get("X-Signature") != want {
		t.Errorf("the example has %q, want %s", example.Header, want)
	}
	if !gjson.Get(s.get("/catalog/openapi.json").Body.String(), `webhooks.a\.b.post.responses.410`).Exists() {
		t.Error("the document lacks the success status")
	}
}

func TestTheCatalogFollowsTheDefaultProfile(t *testing.T) {
	for _, public := range []bool{true, false} {
		s := newSite(t, engine.Options{}, catalog.Options{Public: public})
		s.put("a.b", `{}`)
		paths := []string{"/catalog/openapi.json"}
		if public {
			paths = append(paths, "/catalog/", "/catalog/a.b")
		}
		etags := map[string]string{}
		shows := func(header string) {
			t.Helper()
			for _, path := range paths {
				w := s.get(path, "Authorization", "Bearer "+adminKey, "If-None-Match", etags[path])
				if !strings.Contains(w.Body.String(), header) {
					t.Errorf("%s does not have %s: status %d", path, header, w.Code)
				}
				etags[path] = w.Header().Get("ETag")
			}
		}
		shows("webhook-signature")
		s.putDefault(`{"signatures":[{"header":"X-First"}]}`)
		shows("X-First")

		// The service does not see these changes, like those of another node.
		_, err := s.engine.PutProfile(t.Context(), "acme", surehook.ProfileDefinition{Signatures: []surehook.ProfileSignature{{Header: "X-Second"}}}, nil, s.admin.Actor())
		s.check(err)
		s.elapsed.Add(int64(5 * time.Second))
		shows("X-Second")
		s.check(s.engine.DeleteProfile(t.Context(), "acme", s.admin.Actor()))
		if public {
			s.sees("/catalog/a.b?from=0&example=", "X-Second")
			s.sees("/catalog/a.b?download=body", `"type":"a.b"`) // rendered without reading the profile
		}
		s.elapsed.Add(int64(5 * time.Second))
		shows("webhook-signature")
	}
}

func TestAProfilesTextStaysText(t *testing.T) {
	const text = "`` <script>x</script> [a](https://a.test) **b** `"
	s := publicSite(t)
	s.put("a.b", `{}`)
	s.putDefault(`{"envelope":"payload","headers":{"X-A":"` + text + `"},"body_timestamp":{"field":"` + text + `"},
		"signatures":[{"header":"X-B","content":"\n\n# ` + text + `{body}","value":"{signature}` + text + `","separator":"<script>"}]}`)
	s.sees("/catalog/a.b", "The value is "+text+".")
	rendered := []string{s.get("/catalog/a.b").Body.String()}
	document := gjson.Parse(s.get("/catalog/openapi.json").Body.String())
	for _, path := range []string{"info.description", "components.parameters.X-A.description", "components.parameters.X-B.description"} {
		var markup strings.Builder
		s.check(goldmark.Convert([]byte(document.Get(path).Str), &markup))
		if !strings.Contains(textOf(markup.String()), text) {
			t.Errorf("%s: %s", path, &markup)
		}
		rendered = append(rendered, markup.String())
	}
	for _, markup := range rendered {
		for _, active := range []string{"<script", `href="https://a.test`, "<strong>", "raw HTML omitted"} {
			if strings.Contains(markup, active) {
				t.Errorf("%s in %s", active, markup)
			}
		}
	}
}
