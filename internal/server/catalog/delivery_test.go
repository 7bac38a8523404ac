package catalog_test

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/schema/apidoc"
	"github.com/surehook/surehook/internal/server/catalog"
	"github.com/surehook/surehook/internal/server/typepage"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/profile"
	"github.com/surehook/surehook/signing"
)

var guides = map[string][]string{
	"standard": {"within 15 seconds", "8 attempts over about 27 hours 35 minutes", "up to 20% longer", "at most 24 hours", "410 disables",
		"after 5 days of continuous failure", "{webhook-id}.{webhook-timestamp}.{body}", "up to 7 days", "!without a retry"},
	"pylota":      {"13 attempts", "10% shorter or 10% longer", "Retry-After header is ignored", "100 consecutive failures over at least 24 hours"},
	"sentinel":    {"5 attempts over about 7.5 seconds", "without a retry: 410, 413.", "!randomly", "!disable"},
	"purple-wolf": {"0.5 seconds1 second2 seconds", "without a retry: 300–407, 409–428, 430–499.", "{X-PurpleWolf-Timestamp}.{body}", "!Standard Webhooks"},
	"svix":        {"within 30 seconds", "!410", "!Envelope"},
}

// payloads are closed objects, a reference to one, and a value that is not an object.
var payloads = map[string]struct{ schema, valid, invalid string }{
	"order.paid": {`{"type":"object","additionalProperties":false,"required":["total"],"properties":{"total":{"type":"integer"}}}`, `{"total":5}`, `{"total":"5"}`},
	"order.moved": {`{"$ref":"#/$defs/o","$defs":{"o":{"type":"object","additionalProperties":false,"properties":{"to":{"$ref":"#/$defs/o"},"subject":{"type":"integer"}}}}}`,
		`{"to":{},"subject":1}`, `{"to":1}`},
	"order.counted": {`{"type":"array","items":{"type":"integer"}}`, `[1]`, `["1"]`},
}

func TestTheCatalogDescribesRealDeliveries(t *testing.T) {
	for _, name := range profile.Names() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, engine.Options{DefaultProfile: name}, catalog.Options{Public: true})
			s.check(s.engine.Start(t.Context()))
			receiver := receivertest.New(t, nil)
			_, _, err := s.engine.CreateWebhook(t.Context(), engine.Webhook{Tenant: "acme", URL: receiver.URL}, s.admin.Actor())
			s.check(err)
			deliver := func(eventType, data string) receivertest.Request {
				sent := len(receiver.Requests())
				_, err := s.engine.Publish(t.Context(), surehook.Event{Tenant: "acme", Type: eventType, Data: []byte(data)})
				s.check(err)
				return receiver.Wait(t, sent+1)[sent]
			}
			for eventType, p := range payloads {
				s.put(eventType, `{"schema":`+p.schema+`,"example":`+p.valid+`}`)
				delivered := deliver(eventType, p.valid)
				s.comparePage(eventType, delivered)
				s.compareHeaders(eventType, delivered)
				if err := s.validateBody(eventType, delivered.Body); err != nil {
					t.Errorf("%s: %v", delivered.Body, err)
				}
				if wrong := deliver(eventType, p.invalid); s.validateBody(eventType, wrong.Body) == nil {
					t.Errorf("the document accepts %s", wrong.Body)
				}
			}
			s.compareImport()
			if large := deliver("order.counted", "["+strings.Repeat("1000000000,", 25_000)+"1]"); s.validateBody("order.counted", large.Body) != nil {
				t.Errorf("the document refuses a large event: %.200s", large.Body)
			}
			if len(guides[name]) == 0 {
				t.Error("add the profile to guides")
			}
			s.sees("/catalog/order.paid", guides[name]...)
		})
	}
}

func TestDataWithoutASchemaStaysOpenUnderTheSentinelProfile(t *testing.T) {
	s := newSite(t, engine.Options{DefaultProfile: "sentinel"}, catalog.Options{Public: true})
	s.put("ping", `{}`)
	data := gjson.Get(s.get("/catalog/openapi.json").Body.String(), "webhooks.ping.post.requestBody.content.application/json.schema.properties.data")
	if !data.Get("anyOf.0.additionalProperties").Bool() {
		t.Error(data)
	}
}

// headerNames leaves out the headers that the HTTP client adds.
func headerNames(lines []string) (names []string) {
	for _, line := range lines {
		name, _, _ := strings.Cut(strings.ToLower(line), ":")
		if !slices.Contains([]string{"host", "content-length", "accept-encoding"}, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

var (
	exampleHeaders = regexp.MustCompile(`(?s)HTTP/1.1\n(.*?)\n\n`)
	exampleSecret  = regexp.MustCompile(`the fake secret (\S+)\.`)
)

// comparePage checks the example's headers, envelope and signature.
func (s *site) comparePage(eventType string, delivered receivertest.Request) {
	s.Helper()
	text := textOf(s.get("/catalog/" + eventType).Body.String())
	example := receivertest.Request{Header: strings.Split(exampleHeaders.FindStringSubmatch(text)[1], "\n"),
		Body: s.get("/catalog/" + eventType + "?download=body").Body.Bytes()}
	if got, want := headerNames(example.Header), headerNames(delivered.Header); !slices.Equal(got, want) {
		s.Errorf("the example has the headers %v, a delivery %v", got, want)
	}
	p, err := s.svc.Profiles.DefaultProfile(s.Context())
	s.check(err)
	var members []string
	for _, m := range (typepage.Sender{Profile: p}).Body().Members {
		if !m.Optional {
			members = append(members, m.Name)
		}
	}
	slices.Sort(members)
	for _, body := range [][]byte{example.Body, delivered.Body} {
		if got := slices.Sorted(maps.Keys(gjson.ParseBytes(body).Map())); len(members) > 0 && !slices.Equal(got, members) {
			s.Errorf("the page lists %v for %s", members, body)
		}
	}
	if p.Definition != nil {
		return // TestTheExampleOfACustomProfileVerifies checks the signature
	}

	timestamp := example.Get(p.TimestampHeader)
	seconds, err := strconv.ParseInt(timestamp, 10, 64)
	s.check(err)
	secret := exampleSecret.FindStringSubmatch(text)[1]
	if p.Scheme == profile.PurpleWolfHMAC {
		key, err := signing.RawSecret([]byte(secret))
		s.check(err)
		s.check(signing.VerifyPurpleWolf([]signing.Secret{key}, example.Get(p.SignatureHeader), timestamp, example.Body, time.Unix(seconds, 0), signing.Tolerance))
		return
	}
	key, err := signing.ParseSecret(secret)
	s.check(err)
	s.check(signing.Verify([]signing.Key{key}, example.Get(p.SignatureHeader), example.ID(), timestamp, example.Body, time.Unix(seconds, 0), signing.Tolerance))
}

// compareHeaders checks that the document requires exactly the profile's headers.
func (s *site) compareHeaders(eventType string, delivered receivertest.Request) {
	s.Helper()
	document := gjson.Parse(s.get("/catalog/openapi.json").Body.String())
	required := []string{"Content-Type", "User-Agent", "Accept"}
	for _, parameter := range document.Get("webhooks").Map()[eventType].Get("post.parameters").Array() {
		if ref, ok := strings.CutPrefix(parameter.Get("$ref").Str, "#/components/parameters/"); ok {
			parameter = document.Get("components.parameters").Map()[ref]
		}
		if parameter.Get("required").Bool() && parameter.Get("name").Str != "User-Agent" {
			required = append(required, parameter.Get("name").Str)
		}
	}
	if got, want := headerNames(required), headerNames(delivered.Header); !slices.Equal(got, want) {
		s.Errorf("the document requires the headers %v, a delivery has %v", got, want)
	}
}

// compareImport checks that the document gives the stored types back.
func (s *site) compareImport() {
	s.Helper()
	read, err := apidoc.Read(s.get("/catalog/openapi.json").Body.Bytes(), apidoc.Options{})
	s.check(err)
	if len(read.Types) != len(payloads) || len(read.Warnings) > 0 {
		s.Errorf("%d types: %v", len(read.Types), read.Warnings)
	}
	for _, t := range read.Types {
		p := payloads[t.Name]
		if !reflect.DeepEqual(gjson.ParseBytes(t.Schema).Value(), gjson.Parse(p.schema).Value()) || string(t.Example) != p.valid {
			s.Errorf("%s was imported as %s with the example %s", t.Name, t.Schema, t.Example)
		}
	}
}

func (s *site) validateBody(eventType string, body json.RawMessage) error {
	s.Helper()
	served := s.get("/catalog/openapi.json").Body
	mediaType := gjson.Get(served.String(), "webhooks").Map()[eventType].Get("post.requestBody.content.@keys.0").Str
	document, err := jsonschema.UnmarshalJSON(served)
	s.check(err)
	compiler := jsonschema.NewCompiler()
	compiler.AssertFormat()
	s.check(compiler.AddResource("https://a.test/openapi.json", document))
	schema, err := compiler.Compile("https://a.test/openapi.json#/webhooks/" + eventType + "/post/requestBody/content/" + strings.ReplaceAll(mediaType, "/", "~1") + "/schema")
	s.check(err)
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(body))
	s.check(err)
	return schema.Validate(value)
}
