package eventtypes_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit/apptest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/storetest"
	"github.com/surehook/surehook/store/sqlite"
)

// catalogServer is a whole server, and a CLI that talks to it.
type catalogServer struct {
	*testing.T
	app  *app.App
	url  string
	api  *client.Client
	file string
	stop func()
}

func newCatalogServer(t *testing.T, public bool, stored ...*surehook.EventType) *catalogServer {
	t.Helper()
	s := &catalogServer{T: t}
	s.file = enginetest.MigratedFile(t, t.TempDir())
	store := s.openStore()
	for _, eventType := range stored {
		s.check(storetest.PutEventType(t.Context(), store, eventType, nil))
	}
	s.check(store.Close())
	cfg := config.Default()
	cfg.Listen = "127.0.0.1:0"
	cfg.Data = filepath.Dir(s.file)
	cfg.AllowNetworks = enginetest.Loopback()
	cfg.PublicCatalog = public
	cfg.MasterKey = strings.Repeat("ab", 32)
	var err error
	s.app, err = app.Start(t.Context(), cfg, apptest.Seeded(t, app.Options{Version: "test"}))
	s.check(err)
	s.stop = sync.OnceFunc(func() { s.check(s.app.Stop(context.Background())) })
	t.Cleanup(s.stop)
	s.url = "http://" + s.app.Addr.String()
	s.api, err = client.New(s.url, s.app.AdminKey)
	s.check(err)
	return s
}

func (s *catalogServer) openStore() *sqlite.Store {
	s.Helper()
	store, err := sqlite.Open(s.Context(), s.file, sqlite.Options{FreeFloor: -1})
	s.check(err)
	return store
}

func (s *catalogServer) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// run runs a command, in which FILE stands for a file with the given content.
func (s *catalogServer) run(command, content string) (stdout, stderr string) {
	s.Helper()
	file := filepath.Join(s.TempDir(), "input")
	s.check(os.WriteFile(file, []byte(content), 0o600))
	args := strings.Fields(command)
	if i := slices.Index(args, "FILE"); i >= 0 {
		args[i] = file
	}
	var out, errs bytes.Buffer
	env := kit.Env{Args: args, Stdout: &out, Stderr: &errs, Environ: []string{"SUREHOOK_URL=" + s.url, "SUREHOOK_KEY=" + s.app.AdminKey}}
	if code := cli.Main(s.Context(), env); code != 0 {
		s.Fatalf("%s: exit code %d\n%s%s\nwith %s", command, code, &out, &errs, content)
	}
	return out.String(), errs.String()
}

func (s *catalogServer) get(path, key string) (status int, body string) {
	s.Helper()
	request, err := http.NewRequestWithContext(s.Context(), http.MethodGet, s.url+path, nil)
	s.check(err)
	if key != "" {
		request.Header.Set("Authorization", "Bearer "+key)
	}
	response, err := http.DefaultClient.Do(request)
	s.check(err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	s.check(err)
	return response.StatusCode, string(text)
}

func webhookDocument(name, schema, example string) string {
	return fmt.Sprintf(`{"openapi":"3.1.0","webhooks":{%q:{"post":{"requestBody":{"content":{"application/json":{"schema":%s,"example":%s}}}}}}}`, name, schema, example)
}

// bodyField is a way to document a top-level field. NAME stands for the type's name.
type bodyField struct{ name, schema, example string }

var bodyFields = [][]bodyField{
	{{"type", `{"const":"NAME"}`, `"NAME"`}, {"type", `{"type":"string"}`, `"NAME"`}, {"type", `{"enum":["NAME","other"]}`, `"NAME"`}, {"type", `{"const":"pdf"}`, `"pdf"`}},
	{{"data", `{"type":"object","required":["n"]}`, `{"n":1}`}, {"data", `{"type":"array"}`, `[1]`}},
	{{}, {"id", `{"type":"string"}`, `"a"`}, {"id", `{"type":["string","null"]}`, `null`}, {"id", `{"type":"integer"}`, `1`}, {"id", `{"maxLength":8}`, `"a"`}},
	{{}, {}, {"timestamp", `{"type":"string","format":"date-time"}`, `"2000-01-01T00:00:00Z"`}, {"timestamp", `{"type":"integer"}`, `1`}},
	{{}, {}, {}, {}, {"created_at", `{"type":"string"}`, `"then"`}, {"specversion", `{"const":"1.0"}`, `"1.0"`}},
}

func randomBody(r *rand.Rand, name string) (schema, example string) {
	var names, properties, members []string
	for _, choices := range bodyFields {
		if f := choices[r.IntN(len(choices))]; f.name != "" {
			names = append(names, `"`+f.name+`"`)
			properties = append(properties, `"`+f.name+`":`+f.schema)
			members = append(members, `"`+f.name+`":`+f.example)
		}
	}
	closed := []string{"", "", `,"additionalProperties":false`, `,"unevaluatedProperties":false`}[r.IntN(4)]
	schema = `{"type":"object","required":[` + strings.Join(names, ",") + `],"properties":{` + strings.Join(properties, ",") + "}" + closed + "}"
	if r.IntN(2) == 0 {
		schema = `{"allOf":[` + schema + `]}`
	}
	return strings.ReplaceAll(schema, "NAME", name), strings.ReplaceAll("{"+strings.Join(members, ",")+"}", "NAME", name)
}

var printedProfile = regexp.MustCompile(`(?m)(^      .*\n)+`)

// subscribe creates an endpoint for a type, and returns the bodies that it receives.
func (s *catalogServer) subscribe(api *client.Client, platform bool, name string) (client.Webhook, <-chan []byte) {
	s.Helper()
	bodies := make(chan []byte, 1)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a short body fails the validation
		bodies <- body
	}))
	s.Cleanup(receiver.Close)
	endpoint, err := api.CreateWebhook(s.Context(), client.WebhookInput{Platform: platform, URL: receiver.URL, EventTypes: []string{name}})
	s.check(err)
	return endpoint, bodies
}

// testEvent returns the body of a test event that a key sends without data.
func (s *catalogServer) testEvent(key, name string) string {
	s.Helper()
	api, err := client.New(s.url, key)
	s.check(err)
	endpoint, bodies := s.subscribe(api, key == s.app.AdminKey, name)
	_, err = api.SendTest(s.Context(), endpoint.ID, client.TestEvent{Type: name})
	s.check(err)
	return string(<-bodies)
}

// deliver publishes a type's example to a new endpoint, and returns the request's body.
func (s *catalogServer) deliver(name string) []byte {
	s.Helper()
	endpoint, bodies := s.subscribe(s.api, true, name)
	stored, err := s.api.EventType(s.Context(), name)
	s.check(err)
	_, err = s.api.Publish(s.Context(), client.Event{Type: name, Data: stored.Example})
	s.check(err)
	body := <-bodies
	s.check(s.api.DeleteWebhook(s.Context(), endpoint.ID))
	return body
}

func (s *catalogServer) wantValid(schema string, body []byte) {
	s.Helper()
	compiler := jsonschema.NewCompiler()
	document, err := jsonschema.UnmarshalJSON(strings.NewReader(schema))
	s.check(err)
	s.check(compiler.AddResource("urn:body", document))
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(body))
	s.check(err)
	if err := compiler.MustCompile("urn:body").Validate(value); err != nil {
		s.Errorf("the receiver got %s, which does not match %s: %v", body, schema, err)
	}
}

func TestAnImportedExampleArrivesAsTheDocumentedBody(t *testing.T) {
	s := newCatalogServer(t, false)
	r := rand.New(rand.NewPCG(1, 2))
	unadvised := map[string]int{}
	for i := range 90 {
		name := fmt.Sprintf("order.n%d", i)
		envelope := []string{"standard", "standard", "standard", "payload", "cloudevents", "thin"}[i%6]
		s.run("profiles put "+envelope+"-body --default -f FILE", "envelope: "+envelope)
		schema, example := randomBody(r, name)
		_, warnings := s.run("event-types import FILE --validate", webhookDocument(name, schema, example))
		if profile := printedProfile.FindString(warnings); profile != "" {
			s.run("profiles put documented -f FILE", profile)
		} else {
			unadvised[envelope]++
		}
		s.wantValid(schema, s.deliver(name))
	}
	if unadvised["standard"] == 0 || unadvised["payload"] != 15 || unadvised["thin"] != 0 {
		t.Errorf("imports without advice, by the default envelope: %v", unadvised)
	}
}

const (
	envelopeSchema  = `{"required":["type","data"],"properties":{"type":{"const":"a.b"},"data":{"type":"object"}}}`
	envelopeExample = `{"type":"a.b","data":{"n":1}}`
)

func TestAnImportKeepsTheDataPathOfStoredTypes(t *testing.T) {
	document := webhookDocument("a.b", envelopeSchema, envelopeExample)
	whole := newCatalogServer(t, false)
	whole.run("event-types import FILE --data-path /", document)
	out, warnings := whole.run("event-types import FILE", document)
	if !strings.Contains(out, "1 unchanged") || !strings.Contains(warnings, "import with --data-path /data") {
		t.Errorf("a type with the whole body: %s%s", out, warnings)
	}

	inner := newCatalogServer(t, false)
	inner.run("event-types import FILE", document)
	inner.run("profiles put bare --default -f FILE", "envelope: payload")
	out, warnings = inner.run("event-types import FILE", document)
	if !strings.Contains(out, "1 unchanged") || !strings.Contains(warnings, "--default-profile standard") {
		t.Errorf("a type with only the data: %s%s", out, warnings)
	}
}

func TestAnotherEnvelopeKeepsTheDataPathOfStoredTypes(t *testing.T) {
	grown := webhookDocument("a.b", strings.Replace(envelopeSchema, `"properties":{`, `"properties":{"account":{},`, 1), envelopeExample)
	for _, first := range [][2]string{{"", webhookDocument("a.b", envelopeSchema, envelopeExample)}, {"--data-path /data", grown}} {
		s := newCatalogServer(t, false)
		s.run("event-types import FILE "+first[0], first[1])
		out, warnings := s.run("event-types import FILE", grown)
		if !strings.Contains(out, "1 unchanged") || !strings.Contains(warnings, "rules: account.") {
			t.Errorf("after an import with %q: %s%s", first[0], out, warnings)
		}
	}
}

func TestABodyThatGainsADataFieldStaysWhole(t *testing.T) {
	s := newCatalogServer(t, false)
	s.run("event-types import FILE", webhookDocument("a.b", `{"properties":{"name":{}}}`, "{}"))
	out, _ := s.run("event-types import FILE", webhookDocument("a.b", `{"properties":{"name":{},"data":{"type":"object"}}}`, "{}"))
	if !strings.Contains(out, "added: data.data") {
		t.Errorf("the plan is %s", out)
	}
}

func TestADataPathThatDropsFieldsGivesAWarning(t *testing.T) {
	document := webhookDocument("a.b", strings.Replace(envelopeSchema, `"required":[`, `"required":["created_at",`, 1), envelopeExample)
	_, warnings := newCatalogServer(t, false).run("event-types import FILE --data-path /data", document)
	if !strings.Contains(warnings, "differ in these fields or their rules: created_at.") {
		t.Errorf("warnings: %s", warnings)
	}
}

func TestApplyComparesADocumentWithTheProfileInItsFile(t *testing.T) {
	document := filepath.Join(t.TempDir(), "api.json")
	s := newCatalogServer(t, false)
	s.check(os.WriteFile(document, []byte(webhookDocument("a.b", envelopeSchema, envelopeExample)), 0o600))
	_, warnings := s.run("apply -f FILE", fmt.Sprintf("event_types: [{import: %q}]\nprofiles: [{name: bare, default: true, envelope: payload}]", document))
	if body := s.deliver("a.b"); warnings != "" || string(body) != envelopeExample {
		t.Errorf("the receiver got %s after the warnings %q", body, warnings)
	}
}

// fill sets every field of a struct to a valid value that is not the default.
func fill(t *testing.T, v reflect.Value) {
	t.Helper()
	for field, value := range v.Fields() {
		switch value.Interface().(type) {
		case string:
			value.SetString(strings.ToLower(field.Name) + ":x")
		case bool:
			value.SetBool(true)
		case []string:
			value.Set(reflect.ValueOf([]string{field.Name}))
		case []byte:
			value.SetBytes([]byte(`{"title":"` + field.Name + `"}`))
		case map[string]string:
			value.Set(reflect.ValueOf(map[string]string{"X-Number": "007"}))
		case map[string]json.RawMessage:
			value.Set(reflect.ValueOf(map[string]json.RawMessage{"2": []byte(`{"title":"` + field.Name + `"}`)}))
		case *surehook.EventTypeAttributes:
			value.Set(reflect.New(field.Type.Elem()))
			fill(t, value.Elem())
		default:
			if field.Name != "CreatedAt" && field.Name != "UpdatedAt" {
				t.Fatalf("teach this test to fill %s", field.Name)
			}
		}
	}
}

func TestEveryFieldOfATypeSurvivesExportAndImport(t *testing.T) {
	var want surehook.EventType
	fill(t, reflect.ValueOf(&want).Elem())
	want.Name = "a.b"
	source := newCatalogServer(t, false, new(want))
	stdout := func(command string) string {
		out, _ := source.run(command, "")
		return out
	}
	_, document := source.get("/catalog/openapi.json", source.app.AdminKey)
	_, list := source.get("/v1/event-types", source.app.AdminKey)
	for name, route := range map[string][2]string{
		"list":         {stdout("event-types list --json"), "event-types import FILE"},
		"get":          {stdout("event-types get a.b --json"), "event-types import FILE"},
		"API":          {list, "event-types import FILE"},
		"openapi.json": {document, "event-types import FILE"},
		"export":       {stdout("export"), "apply -f FILE"},
		"JSON export":  {stdout("export --json"), "apply -f FILE"},
	} {
		target := newCatalogServer(t, false)
		target.run(route[1], route[0])
		target.stop()
		store := target.openStore()
		types, err := store.EventTypes(t.Context())
		target.check(errors.Join(err, store.Close()))
		got := *types[0]
		// These say when and how the type came to this server.
		got.CreatedAt = want.CreatedAt
		got.UpdatedAt = want.UpdatedAt
		got.Attributes.Managed = want.Attributes.Managed
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\ngot  %+v %+v\nwant %+v %+v", name, got, *got.Attributes, want, *want.Attributes)
		}
	}
}

func TestPrivateFieldsReachOnlyThePlatform(t *testing.T) {
	const schema = `{"properties":{"shown":{},"secretScore":{"x-internal":true},"secretCVV":{"writeOnly":true}}}`
	const example = `{"shown":1,"secretScore":"secretValue","secretCVV":"secretValue"}`
	s := newCatalogServer(t, true)
	for _, eventType := range []client.EventType{
		{Name: "a.b", Schema: []byte(schema), Example: []byte(example), EventTypeLabels: client.EventTypeLabels{
			Examples: map[string]json.RawMessage{"more": []byte(example)}, SchemaVersions: map[string]json.RawMessage{"2": []byte(schema)}}},
		{Name: "secretType", Schema: []byte(`{"x-internal":true}`)},
	} {
		_, err := s.api.PutEventType(t.Context(), eventType)
		s.check(err)
	}
	tenant := s.tenantKey()
	private := regexp.MustCompile(`secret(Score|CVV|Value|Type)`)
	for path, key := range map[string]string{
		"/catalog/a.b": "", "/catalog/a.b?download=schema": "", "/catalog/a.b?download=body": "", "/catalog/a.b?example=more": "", "/catalog/openapi.json": "",
		"/v1/event-types": tenant.Key, "/v1/event-types/a.b": tenant.Key, "/api/v1/event-type/a.b": tenant.Key, "/api/v1/event-type?with_content=true": tenant.Key,
	} {
		if status, body := s.get(path, key); status != http.StatusOK || private.MatchString(body) || !strings.Contains(body, "shown") {
			t.Errorf("%s: status %d with %q in %.500s", path, status, private.FindString(body), body)
		}
	}
	if body := s.testEvent(tenant.Key, "a.b"); private.MatchString(body) || !strings.Contains(body, "shown") {
		t.Errorf("a tenant's test event is %s", body)
	}
	if status, _ := s.get("/catalog/secretType", ""); status != http.StatusNotFound {
		t.Errorf("the page of an internal type has the status %d", status)
	}
	if _, body := s.get("/v1/event-types/a.b", s.app.AdminKey); !strings.Contains(body, schema) {
		t.Errorf("the platform reads %s", body)
	}
}

func TestATenantDoesNotGetThePlatformsCachedDocument(t *testing.T) {
	s := newCatalogServer(t, false, &surehook.EventType{Name: "a.b", Schema: []byte(`{"properties":{"score":{"x-internal":true}}}`)})
	tenant := s.tenantKey()
	for _, key := range []string{s.app.AdminKey, tenant.Key} {
		if _, body := s.get("/catalog/openapi.json", key); strings.Contains(body, "score") != (key == s.app.AdminKey) {
			t.Errorf("the document is %s", body)
		}
	}
}

func (s *catalogServer) tenantKey() client.Key {
	s.Helper()
	_, err := s.api.PutTenant(s.Context(), "acme", client.TenantInput{})
	s.check(err)
	key, err := s.api.CreateKey(s.Context(), client.KeyInput{Name: "acme", TenantID: "acme", Permissions: []string{surehook.PermRead, surehook.PermWebhooksManage}})
	s.check(err)
	return key
}
