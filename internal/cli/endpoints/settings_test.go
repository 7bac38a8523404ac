package endpoints_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/cli"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/testkit/clitest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// settingSample is one value of a setting, in the form that each route takes.
type settingSample struct {
	json    string
	shown   string // the part of json that a read returns, if it is not all of it
	flags   string
	webhook engine.Webhook
	patch   *engine.Patch // for a setting that PatchTo leaves out
	except  string        // the words that name the routes without this setting
}

const sampleSecret = "whsec_MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIz"

// settingSamples has a sample for each row of the table of settings. secretFile holds sampleSecret.
func settingSamples(url, secretFile string) map[string]settingSample {
	type w = engine.Webhook
	type credentials = surehook.Credentials
	return map[string]settingSample{
		"url":          {json: `"` + url + `/new"`, flags: "--new-url " + url + "/new", webhook: w{URL: url + "/new"}},
		"description":  {json: `"Orders"`, flags: "--description Orders", webhook: w{Description: "Orders"}},
		"event_types":  {json: `["a.b"]`, flags: "--type a.b", webhook: w{EventTypes: []string{"a.b"}}},
		"subjects":     {json: `["s"]`, flags: "--subject s", webhook: w{Subjects: []string{"s"}}},
		"identity_ids": {json: `["i"]`, flags: "--identity i", webhook: w{Identities: []string{"i"}}},
		"profile":      {json: `"pylota"`, flags: "--profile pylota", webhook: w{Profile: "pylota"}},
		"envelope":     {json: `"thin"`, flags: "--envelope thin", webhook: w{Envelope: surehook.EnvelopeThin}},
		"signature":    {json: `"v1a"`, flags: "--signature v1a", webhook: w{Signature: "v1a"}, except: "update"},
		"headers":      {json: `{"X-A":"b"}`, flags: "--header X-A:b", webhook: w{Headers: map[string]string{"X-A": "b"}}},
		"limits": {
			json:    `{"waits_ms":[1000],"attempts":3,"timeout_ms":2000,"rate_per_second":4,"concurrency":5,"initial_concurrency":2}`,
			flags:   "--waits 1s --attempts 3 --timeout 2s --rate 4 --concurrency 5 --initial-concurrency 2",
			webhook: w{Limits: surehook.Limits{Waits: []time.Duration{time.Second}, Attempts: 3, Timeout: 2 * time.Second, Rate: 4, Concurrency: 5, InitialConcurrency: 2}},
		},
		"ordering": {json: `"sequence"`, flags: "--ordering sequence", webhook: w{Ordered: true}},
		"secret":   {json: `"` + sampleSecret + `"`, shown: "null", flags: "--secret-file " + secretFile, webhook: w{Secret: sampleSecret}, except: "patch"},
		"enabled":  {json: "false", flags: "--disable", webhook: w{Disabled: true}, patch: &engine.Patch{Enabled: new(false)}, except: "flags-create"},
		"paused": {
			json: "true", webhook: w{Limits: surehook.Limits{Paused: true}}, patch: &engine.Patch{Paused: new(true)},
			except: "rest-create client-create flags apply", // the CLI has a command for it
		},
		"uid":               {json: `"mine"`, flags: "--uid mine", webhook: w{UID: "mine"}, patch: &engine.Patch{UID: new("mine")}, except: "declare-update apply-update"},
		"filter":            {json: `"true"`, flags: "--filter true", webhook: w{Filter: "true"}},
		"transform":         {json: `"event"`, flags: "--transform event", webhook: w{Transform: "event"}},
		"request_transform": {json: `"{}"`, flags: "--request-transform {}", webhook: w{RequestTransform: "{}"}},
		"success_statuses":  {json: "[409]", flags: "--success-status 409", webhook: w{SuccessStatuses: []int{409}}},
		"method":            {json: `"PUT"`, flags: "--method PUT", webhook: w{Method: "PUT"}},
		"batch": {
			json: `{"max_events":2,"max_wait_ms":3}`, flags: "--batch-max-events 2 --batch-max-wait 3ms",
			webhook: w{Batch: surehook.Batch{MaxEvents: 2, MaxWait: 3 * time.Millisecond}},
		},
		"metadata": {json: `{"a":"b"}`, flags: "--metadata a=b", webhook: w{Metadata: map[string]string{"a": "b"}}},
		"oauth2": {
			json: `{"token_url":"` + url + `","client_id":"c","client_secret":"s"}`, shown: `{"token_url":"` + url + `","client_id":"c"}`,
			flags:   "--oauth2-token-url " + url + " --oauth2-client-id c --oauth2-secret-file " + secretFile,
			webhook: w{Credentials: credentials{OAuth2: &surehook.OAuth2{TokenURL: url, ClientID: "c", ClientSecret: "s"}}},
		},
		"basic_auth": {
			json: `{"username":"u","password":"p"}`, shown: `{"username":"u"}`, flags: "--basic-auth-user u --basic-auth-password-file " + secretFile,
			webhook: w{Credentials: credentials{BasicAuth: &surehook.BasicAuth{Username: "u", Password: "p"}}},
		},
		"tls": {
			json: `{"max_version":"1.2"}`, flags: "--tls-max-version 1.2",
			webhook: w{Credentials: credentials{TLS: &surehook.ClientTLS{MaxVersion: "1.2"}}},
		},
		"secondary_signature": {
			json: `{"format":"github","secret":"s"}`, shown: `{"format":"github"}`, flags: "--secondary-signature github --secondary-secret-file " + secretFile,
			webhook: w{Credentials: credentials{SecondarySignature: &surehook.SecondarySignature{Format: "github", Secret: "s"}}},
		},
		"destination": {
			json: `{"type":"sqs","region":"eu-west-1","access_key_id":"dummy","secret_access_key":"dummy"}`, shown: `{"type":"sqs","region":"eu-west-1"}`,
			flags:   "--destination sqs --aws-region eu-west-1 --aws-access-key-id dummy --aws-secret-file " + secretFile,
			webhook: w{Credentials: credentials{Destination: &surehook.Destination{Type: "sqs", Region: "eu-west-1", AccessKeyID: "dummy", SecretAccessKey: "dummy"}}},
		},
	}
}

// settingRoutes store a trial's setting in an endpoint, and return the endpoint's ID.
var settingRoutes = map[string]func(*settingTrial) string{
	"engine-create": func(x *settingTrial) string { return x.create(x.webhook) },
	"engine-patch-update": func(x *settingTrial) string {
		id := x.plain()
		patch, err := x.engine.PatchTo(x.stored(id), x.webhook)
		x.check(err)
		_, err = x.engine.UpdateWebhook(x.Context(), id, *cmp.Or(x.patch, &patch), engine.Actor{})
		x.check(err)
		return id
	},
	"declare-create": func(x *settingTrial) string { return x.declare(x.engine.NewID("whk")) },
	"declare-update": func(x *settingTrial) string { return x.declare(x.plain()) },
	"rest-create": func(x *settingTrial) string {
		return x.request(http.MethodPost, "", x.input(`"platform":true`, `"url":"`+x.url+`"`))["id"].(string)
	},
	"rest-patch-update": func(x *settingTrial) string {
		return x.request(http.MethodPatch, "/"+x.plain(), x.input())["id"].(string)
	},
	"client-create": func(x *settingTrial) string {
		in := client.WebhookInput{Platform: true, URL: x.url}
		x.check(json.Unmarshal(x.input(), &in))
		created, err := x.client.CreateWebhook(x.Context(), in)
		x.check(err)
		return created.ID
	},
	"client-patch-update": func(x *settingTrial) string {
		var patch client.WebhookPatch
		x.check(json.Unmarshal(x.input(), &patch))
		updated, err := x.client.UpdateWebhook(x.Context(), x.plain(), patch)
		x.check(err)
		return updated.ID
	},
	"flags-create": func(x *settingTrial) string {
		args, isURL := strings.CutPrefix(x.flags, "--new-url ")
		if !isURL {
			args += " " + x.url
		}
		x.run("endpoints create --platform " + args)
		return x.only()
	},
	"flags-patch-update": func(x *settingTrial) string {
		x.run("endpoints update " + x.plain() + " " + x.flags)
		return x.only()
	},
	"apply-create": func(x *settingTrial) string { return x.applySetting() },
	"apply-update": func(x *settingTrial) string {
		x.create(engine.Webhook{URL: x.url, UID: "listed"})
		return x.applySetting()
	},
	"export": func(x *settingTrial) string { // applying a file without the setting would remove it
		x.create(x.webhook)
		return x.apply(x.run("export --only endpoints"))
	},
}

func TestNoRouteLosesASetting(t *testing.T) {
	e := enginetest.Start(t, engine.Options{AllowNetworks: enginetest.Loopback()})
	server := httptest.NewServer(api.New(api.Options{Engine: e, Version: "test"}))
	defer server.Close()
	base := settingTrial{T: t, engine: e, server: server.URL, url: server.URL + "/123456789012/queue"} // no event is published
	_, _, err := api.EnsureAdminKey(t.Context(), e, clitest.AdminKey)
	base.check(err)
	base.client, err = client.New(server.URL, clitest.AdminKey)
	base.check(err)
	samples := settingSamples(base.url, base.file([]byte(sampleSecret)))
	for _, name := range endpointsettings.Names() {
		sample, ok := samples[name]
		if !ok {
			t.Errorf("add a sample of %s", name)
			continue
		}
		sample.webhook.URL = cmp.Or(sample.webhook.URL, base.url)
		for _, route := range slices.Sorted(maps.Keys(settingRoutes)) {
			if slices.ContainsFunc(strings.Fields(sample.except), func(word string) bool { return strings.Contains(route, word) }) {
				continue
			}
			t.Run(name+"/"+route, func(t *testing.T) {
				x := base
				x.T = t
				x.name = name
				x.settingSample = sample
				defer x.deleteAll()
				x.expectSetting(settingRoutes[route](&x))
			})
		}
	}
}

// settingTrial sends one setting along one route, to a server without endpoints.
type settingTrial struct {
	*testing.T
	settingSample
	name   string
	engine *engine.Engine
	client *client.Client
	server string
	url    string // of an endpoint without settings
}

func (x *settingTrial) expectSetting(id string) {
	stored := x.stored(id)
	if !slices.Contains(endpointsettings.Changed(x.stored(x.plain()), stored), x.name) {
		x.Error("the stored endpoint has the default")
	}
	if x.webhook.Secret != "" {
		if current, err := x.engine.IsCurrentSecret(stored, x.webhook.Secret); !current {
			x.Errorf("the endpoint has another secret: %v", err)
		}
	}
	typed, err := x.client.Webhook(x.Context(), id)
	x.check(err)
	encoded, err := json.Marshal(typed)
	x.check(err)
	var want any
	var read map[string]any
	x.check(json.Unmarshal([]byte(cmp.Or(x.shown, x.json)), &want))
	x.check(json.Unmarshal(encoded, &read))
	for reader, got := range map[string]any{"the API": x.request(http.MethodGet, "/"+id, nil)[x.name], "the client": read[x.name]} {
		if !includesJSON(got, want) {
			x.Errorf("%s returns %v, want %v", reader, got, want)
		}
	}
}

// includesJSON is equality, except that an object may have further members.
func includesJSON(got, want any) bool {
	members, isObject := want.(map[string]any)
	if !isObject {
		return reflect.DeepEqual(got, want)
	}
	object, _ := got.(map[string]any)
	for name, value := range members {
		if !reflect.DeepEqual(object[name], value) {
			return false
		}
	}
	return true
}

func (x *settingTrial) check(err error) {
	x.Helper()
	if err != nil {
		x.Fatal(err)
	}
}

// input returns a JSON object with the setting, which replaces a member of the same name.
func (x *settingTrial) input(members ...string) []byte {
	var object map[string]any
	members = append(members, fmt.Sprintf("%q:%s", x.name, x.json))
	x.check(json.Unmarshal([]byte("{"+strings.Join(members, ",")+"}"), &object))
	encoded, err := json.Marshal(object)
	x.check(err)
	return encoded
}

func (x *settingTrial) create(w engine.Webhook) string {
	ep, _, err := x.engine.CreateWebhook(x.Context(), enginetest.Scoped(w), engine.Actor{})
	x.check(err)
	return ep.ID
}

func (x *settingTrial) plain() string { return x.create(engine.Webhook{URL: x.url}) }

func (x *settingTrial) declare(id string) string {
	_, err := x.engine.Declare(x.Context(), id, enginetest.Scoped(x.webhook), engine.Actor{})
	x.check(err)
	return id
}

func (x *settingTrial) stored(id string) *surehook.Endpoint {
	ep, err := x.engine.Store().Endpoint(x.Context(), id)
	x.check(err)
	return ep
}

func (x *settingTrial) ids() (ids []string) {
	for w, err := range x.client.Webhooks(x.Context(), client.WebhookFilter{}) {
		x.check(err)
		ids = append(ids, w.ID)
	}
	return ids
}

func (x *settingTrial) only() string {
	ids := x.ids()
	if len(ids) != 1 {
		x.Fatalf("the server has %d endpoints", len(ids))
	}
	return ids[0]
}

func (x *settingTrial) deleteAll() {
	for _, id := range x.ids() {
		x.check(x.engine.DeleteWebhook(x.Context(), id, engine.Actor{}))
	}
}

func (x *settingTrial) request(method, path string, body []byte) (response map[string]any) {
	req, err := http.NewRequestWithContext(x.Context(), method, x.server+"/v1/webhooks"+path, bytes.NewReader(body))
	x.check(err)
	req.Header.Set("Authorization", "Bearer "+clitest.AdminKey)
	req.Header.Set("Content-Type", "application/json")
	res, err := http.DefaultClient.Do(req)
	x.check(err)
	defer res.Body.Close()
	x.check(json.NewDecoder(res.Body).Decode(&response))
	if res.StatusCode >= 300 {
		x.Fatalf("%s: %v", res.Status, response)
	}
	return response
}

func (x *settingTrial) run(command string) []byte {
	var stdout, stderr bytes.Buffer
	env := kit.Env{Args: strings.Fields(command), Environ: []string{"SUREHOOK_URL=" + x.server, "SUREHOOK_KEY=" + clitest.AdminKey, "SECRET=" + sampleSecret},
		Stdin: strings.NewReader(""), Stdout: &stdout, Stderr: &stderr}
	if code := cli.Main(x.Context(), env); code != 0 {
		x.Fatalf("%s: exit code %d: %s", command, code, &stderr)
	}
	return stdout.Bytes()
}

func (x *settingTrial) file(content []byte) string {
	path := filepath.Join(x.TempDir(), "file")
	x.check(os.WriteFile(path, content, 0o600))
	return path
}

func (x *settingTrial) apply(file []byte) string {
	x.run("apply -f " + x.file(file))
	return x.only()
}

// secretMember matches the values that a file must take from the environment.
var secretMember = regexp.MustCompile(`"(secret|client_secret|password|access_key_id|secret_access_key)":"[^"]*"`)

func (x *settingTrial) applySetting() string {
	endpoint := secretMember.ReplaceAll(x.input(`"uid":"listed"`, `"platform":true`, `"url":"`+x.url+`"`), []byte(`"${1}_env":"SECRET"`))
	return x.apply(fmt.Appendf(nil, `{"endpoints":[%s]}`, endpoint))
}
