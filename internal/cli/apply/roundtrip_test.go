package apply_test

import (
	"crypto/ed25519"
	cryptorand "crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/testkit/clitest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// endpointSettings has JSON values for every field of client.WebhookInput.
var endpointSettings = map[string][]string{
	"uid":               nil, // set by the test
	"session_id":        nil, // such endpoints are not exported
	"target":            {`"pull"`, `"webhook"`},
	"url":               {`"http://127.0.0.1:9/in?token=abc&empty=&flag"`, `"http://127.0.0.1:9/T0123ABCD/xK3mQ9vL2pR7wN5tY8uZ4aB6/é"`, `"HTTP://127.0.0.1:9"`},
	"urgency":           {`"high"`},
	"description":       {`"no"`, `" two\nlines: #\n"`, `"[hidden]"`},
	"event_types":       {`["order.*","a.b"]`, `["*"]`},
	"subjects":          {`["a*","007"]`},
	"identity_ids":      {`["1e3"]`},
	"tenant_id":         {`"acme"`},
	"partner_id":        {`"reseller"`},
	"profile":           {`"standard"`, `"svix"`, `"pylota"`, `"purple-wolf"`, `"old"`},
	"envelope":          {`"standard"`, `"payload"`, `"cloudevents"`},
	"signature":         {`"v1"`, `"v1a"`},
	"headers":           {`{"Authorization":"Bearer abc"}`, `{"x-empty":"","Content-Type":"application/json","X-Number":"010"}`},
	"limits":            {`{"waits_ms":[1000,3600000],"timeout_ms":1500}`, `{"rate_per_second":0.125,"attempts":2}`, `{"concurrency":4,"initial_concurrency":2}`, `{}`},
	"ordering":          {`"sequence"`, `"none"`},
	"secret":            {`"` + numberedSecret(1) + `"`},
	"enabled":           {`false`, `true`},
	"filter":            {`"event.type != 'a'\n"`, `"true"`},
	"transform":         {`"{'a': event.data}"`},
	"request_transform": {`"{'query': {'a': event.type}}"`},
	"success_statuses":  {`[409,404]`},
	"method":            {`"PUT"`, `"POST"`},
	"batch":             {`{}`, `{"max_events":5,"max_wait_ms":0}`},
	"metadata":          {`{"empty":"","null":"null","<<":"~"}`},
	"oauth2": {`{"token_url":"http://127.0.0.1:9/token?key=abc","client_id":"1","client_secret":"s"}`,
		`{"token_url":"http://127.0.0.1:9/token","client_id":"id","client_secret":"s","scopes":["b","a"],"audience":"x","resource":"https://api.example.com"}`},
	"basic_auth": {`{"username":"KEY"}`, `{"username":"shop","password":"p"}`, `{"username":"","password":"p"}`},
	"tls":        {`{"max_version":"1.2"}`, `{"max_version":"1.3"}`, `{"ca":CERTIFICATE}`, `{"certificate":CERTIFICATE,"private_key":PRIVATE_KEY}`},
	"secondary_signature": {`{"format":"github","secret":"s"}`, `{"format":"stripe","secret":"s","header":"X-Stripe"}`, `{"format":"shopify","secret":"s"}`,
		`{"format":"hmac","secret":"s","header":"X-Mac","algorithm":"sha1","encoding":"base64","prefix":"v0=","timestamp_header":"X-Time","content":"{timestamp}:{body}"}`},
	"destination": {`{"type":"s3","region":"us-east-1","access_key_id":"AKIAIOSFODNN7EXAMPLE","secret_access_key":"dummy"}`,
		`{"type":"sqs","region":"us-east-1","access_key_id":"AKIAIOSFODNN7EXAMPLE","secret_access_key":"dummy"}`,
		`{"type":"eventbridge","region":"us-east-1","event_bus":"bus","access_key_id":"AKIAIOSFODNN7EXAMPLE","secret_access_key":"dummy"}`},
}

// certificateValues replaces the words CERTIFICATE and PRIVATE_KEY with JSON strings.
func certificateValues(f *clitest.ApplyFixture) *strings.Replacer {
	public, private, err := ed25519.GenerateKey(nil)
	f.Check(err)
	template := &x509.Certificate{NotAfter: time.Now().AddDate(1, 0, 0)}
	certificate, err := x509.CreateCertificate(cryptorand.Reader, template, template, public, private)
	f.Check(err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	f.Check(err)
	quoted := func(kind string, der []byte) string {
		return fmt.Sprintf("%q", pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	return strings.NewReplacer("CERTIFICATE", quoted("CERTIFICATE", certificate), "PRIVATE_KEY", quoted("PRIVATE KEY", key))
}

// createRandomEndpoint returns the ID, or "" if the server refuses the combination of settings.
func createRandomEndpoint(f *clitest.ApplyFixture, r *rand.Rand, members []string) string {
	var in client.WebhookInput
	f.Check(json.Unmarshal([]byte("{"+strings.Join(members, ",")+"}"), &in))
	if in.URL == "" && in.Target != "pull" {
		in.URL = []string{"http://127.0.0.1:9/", "http://127.0.0.1:9/123456789012/name"}[r.IntN(2)]
	}
	var id string
	var err error
	in.Platform = in.TenantID+in.PartnerID == ""
	if in.Platform && r.IntN(2) == 0 {
		var created client.Webhook
		created, err = f.API.CreateWebhook(f.T.Context(), in)
		id = created.ID
	} else {
		in.UID = fmt.Sprint(r.Uint32())
		var planned []client.PlannedWebhook
		if planned, err = f.API.ApplyWebhooks(f.T.Context(), client.WebhookList{Endpoints: []client.AppliedWebhook{{WebhookInput: in}}}); err == nil {
			id = planned[0].ID
		}
	}
	if problem, ok := errors.AsType[*client.Problem](err); ok && problem.Status == http.StatusBadRequest {
		return ""
	}
	f.Check(err)
	return id
}

// changeState pauses, holds or disables some endpoints.
func changeState(f *clitest.ApplyFixture, r *rand.Rand, id string) {
	switch r.IntN(8) { // some endpoints refuse a patch, and are then tested as they are
	case 0:
		_, _ = f.API.UpdateWebhook(f.T.Context(), id, client.WebhookPatch{Paused: new(true)})
	case 1:
		_, _ = f.API.UpdateWebhook(f.T.Context(), id, client.WebhookPatch{URL: new("http://127.0.0.1:9/123456789012/moved")})
	case 2:
		f.Disable(id, surehook.ReasonGone)
	}
}

func TestApplyingAnExportChangesNothing(t *testing.T) {
	for field := range reflect.TypeFor[client.WebhookInput]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if _, ok := endpointSettings[name]; !ok && name != "platform" { // it follows from the owner
			t.Errorf("add %s to endpointSettings", name)
		}
	}
	var all []string
	for _, name := range slices.Sorted(maps.Keys(endpointSettings)) {
		for _, value := range endpointSettings[name] {
			all = append(all, fmt.Sprintf("%q:%s", name, value))
		}
	}
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		f := clitest.NewApplyFixture(t, dsn)
		_, err := f.API.PutPartner(t.Context(), "reseller", "Reseller", "active")
		f.Check(err)
		certificates := certificateValues(f)
		r := rand.New(rand.NewPCG(3, 4))
		for _, setting := range all {
			var ids []string
			for try := 0; try < 300 && len(ids) < 3; try++ {
				var members []string
				for range r.IntN(6) {
					members = append(members, certificates.Replace(all[r.IntN(len(all))]))
				}
				if id := createRandomEndpoint(f, r, append(members, certificates.Replace(setting))); id != "" {
					changeState(f, r, id)
					ids = append(ids, id)
				}
			}
			if len(ids) == 0 {
				t.Errorf("no endpoint accepted %s", setting)
			}
			for _, format := range []string{"", "--json"} {
				file, _ := f.Command("export "+format, 0)
				unchanged := fmt.Sprintf("no changes; %d unchanged", len(ids)+2) // with the profiles
				if stderr := f.Apply(file, "--prune --dry-run", 0, unchanged); strings.Contains(stderr, "lacks") {
					t.Error(stderr)
				}
			}
			for _, id := range ids {
				f.Check(f.API.DeleteWebhook(t.Context(), id))
			}
		}
	})
}
