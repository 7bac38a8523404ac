package console_test

import (
	"context"
	"crypto/x509"
	"fmt"
	"html"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// The test server's certificate is valid for *.example.com.
const (
	queueURL  = "https://sqs.example.com/123456789012/orders"
	bucketURL = "https://s3.example.com/archive/events"
	busURL    = "https://events.example.com"

	keyID     = "AKIADUMMYKEYID"
	keySecret = "dummy-secret-key"
	roleARN   = "arn:aws:iam::123456789012:role/webhooks"
	serverARN = "arn:aws:iam::999999999999:root"
)

// fakeAWS is the server's identity, and the three services.
type fakeAWS struct {
	lookups  atomic.Int64 // of the principal
	trusted  sync.Map     // the external IDs that roles accept
	signedBy atomic.Value // the Authorization header of the latest request
}

func (*fakeAWS) Credentials(context.Context) (surehook.AWSCredentials, error) {
	return surehook.AWSCredentials{AccessKeyID: "AKIASERVER", SecretAccessKey: "server-secret"}, nil
}

func (a *fakeAWS) Principal(context.Context) (string, error) {
	a.lookups.Add(1)
	return serverARN, nil
}

func (a *fakeAWS) AssumeRole(_ context.Context, role surehook.AWSRole) (surehook.AWSCredentials, error) {
	if _, found := a.trusted.Load(role.ExternalID); !found {
		return surehook.AWSCredentials{}, surehook.ErrRoleDenied
	}
	return surehook.AWSCredentials{AccessKeyID: "ASIAROLE", SecretAccessKey: "role-secret", SessionToken: "role-token"}, nil
}

// ServeHTTP denies DescribeEventBus and the bucket named denied, and accepts everything else.
func (a *fakeAWS) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.signedBy.Store(r.Header.Get("Authorization"))
	if strings.HasPrefix(r.URL.Path, "/denied/") || r.Header.Get("X-Amz-Target") == "AWSEvents.DescribeEventBus" {
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, "<Error><Code>AccessDenied</Code></Error>")
		return
	}
	if r.Method == http.MethodPut {
		w.Header().Set("ETag", `"1"`)
		return
	}
	fmt.Fprint(w, `{"MessageId":"1","Entries":[{"EventId":"1"}]}`)
}

func (a *fakeAWS) wantKey(t *testing.T, id string) {
	t.Helper()
	if got := fmt.Sprint(a.signedBy.Load()); !strings.Contains(got, "Credential="+id+"/") {
		t.Errorf("the request was not signed by %s: %s", id, got)
	}
}

// awsSite connects every host name to a fakeAWS on loopback.
func awsSite(t *testing.T, change ...func(*engine.Options)) (*site, *fakeAWS) {
	t.Helper()
	aws := &fakeAWS{}
	services := httptest.NewTLSServer(aws)
	t.Cleanup(services.Close)
	opt := engine.Options{Store: enginetest.SQLite(t), AWS: aws, AllowNetworks: enginetest.Loopback(), RootCAs: x509.NewCertPool(), Resolver: loopbackResolver{},
		Dial: func(ctx context.Context, _ netip.AddrPort) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", services.Listener.Addr().String())
		}}
	opt.RootCAs.AddCert(services.Certificate())
	for _, f := range change {
		f(&opt)
	}
	s := &site{t: t, e: enginetest.Start(t, opt), store: opt.Store.(storage.Store)}
	if _, _, err := api.EnsureAdminKey(t.Context(), s.e, adminKey); err != nil {
		t.Fatal(err)
	}
	s.serve()
	return s, aws
}

func (s *site) externalID(query string) string {
	s.t.Helper()
	return s.rest("GET", "/v1/destination-setup?"+query, "")["external_id"].(string)
}

// onlyEndpoint returns the ID of the site's single endpoint.
func (s *site) onlyEndpoint() string {
	s.t.Helper()
	items := s.rest("GET", "/v1/webhooks", "")["items"].([]any)
	if len(items) != 1 {
		s.t.Fatalf("the site has %d endpoints", len(items))
	}
	return items[0].(map[string]any)["id"].(string)
}

// destinationHook creates an endpoint of the tenant acme, with keys and without retries.
func (s *site) destinationHook(kind, address, more string) string {
	s.t.Helper()
	const body = `{"tenant_id":"acme","url":%q,"limits":{"attempts":1},"destination":{"type":%q,"region":"eu-west-1","access_key_id":%q,"secret_access_key":%q%s}}`
	return s.hook(fmt.Sprintf(body, address, kind, keyID, keySecret, more))
}

// destinationForm returns a form's fields. The first value of a field counts, so more overrides.
func destinationForm(kind, address string, more ...string) []string {
	return slices.Concat(more, []string{"target", kind, "url", address, "region", "eu-west-1"})
}

func withKeys(fields []string) []string {
	return slices.Concat(fields, []string{"access_key_id", keyID, "secret_access_key", keySecret})
}

// seesFieldError checks that an error directly follows the input with an ID.
func (b *browser) seesFieldError(p answer, id, text string) {
	b.s.t.Helper()
	_, rest, _ := strings.Cut(p.Body, `<input id="`+id+`"`)
	field, _, _ := strings.Cut(rest, "</div>")
	if p.Status != http.StatusBadRequest || !strings.Contains(field, `role="alert">`+text) {
		b.s.t.Errorf("status %d, and %s lacks the error %q: %s", p.Status, id, text, field)
	}
	b.lacks(p, keyID, keySecret)
}

func TestPortalCreatesAndTestsDestinations(t *testing.T) {
	for kind, c := range map[string]struct{ url, label, policy, result, carried, signing string }{
		"sqs":         {queueURL, "Queue URL", "arn:aws:sqs:eu-west-1:123456789012:orders", "Amazon SQS responded with 200", "Attributes", "message attributes"},
		"s3":          {bucketURL, "Bucket URL", "arn:aws:s3:::archive/events/*", "Amazon S3 responded with 200", "Object headers", "x-amz-meta-webhook-signature"},
		"eventbridge": {busURL, "Service endpoint URL", "event-bus/orders", "allow events:DescribeEventBus on the bus", "Resources", "no signature"},
	} {
		t.Run(kind, func(t *testing.T) {
			s, aws := awsSite(t)
			b := s.portal("acme", "read", "webhooks:manage")
			b.sees(b.get("/portal/endpoints/new"), 200, `id="to-`+kind+`"`)
			b.sees(b.post("/portal/endpoints/new", withKeys([]string{"target", kind, "description", "typed before"})...), 200, c.label, "typed before", "Permission policy")
			b.omits(keyID, keySecret, "auth-server")

			hiddenFields := []string{"event_bus", "orders", "role_arn", roleARN, "http_method", "PUT", "batch_max_events", "5", "success_statuses", "409", "preset", "slack"}
			p := b.post("/portal/endpoints", withKeys(destinationForm(kind, c.url, append(hiddenFields, "test", "yes")...))...)
			b.sees(p, 200, "Test succeeded", c.result, c.policy, "<dd>eu-west-1</dd>", "<dd>Access key</dd>")
			b.omits(keyID, keySecret, "<dt>Method")
			aws.wantKey(t, keyID)
			if shown := strings.Contains(p.Body, "whsec_"); shown != (kind != "eventbridge") {
				t.Errorf("the signing secret is shown: %t", shown)
			}

			id := s.onlyEndpoint()
			page := "/portal/endpoints/" + id
			attempt := "/portal" + s.latestAttempt(id)
			for path, want := range map[string]string{
				"/portal/endpoints": `<span class="badge">Amazon `, page: "Succeeded", page + "?tab=signing": c.signing, page + "/edit": "Leave empty to keep",
				page + "/authentication": "Client certificate", attempt: "<h3>" + c.carried + "</h3>",
			} {
				b.sees(b.get(path), 200, want)
				b.omits(keyID, keySecret, "OAuth 2.0", "Secondary signature", "Reproduce this request")
			}
			b.sees(b.get(attempt+"/curl"), 404)
		})
	}
}

func TestDestinationErrorsAreShownAtTheirFields(t *testing.T) {
	s, _ := awsSite(t)
	b := s.portal("acme", "read", "webhooks:manage")
	for _, c := range []struct{ kind, field, value, want string }{
		{"sqs", "url", busURL, "must be the queue"},
		{"sqs", "region", "", "is required"},
		{"sqs", "access_key_id", "", "is required"},
		{"sqs", "secret_access_key", "two words", "must be up to 256"},
		{"sqs", "role_arn", "webhooks", "must be the ARN"},
		{"eventbridge", "event_bus", "", "is required"},
		{"eventbridge", "source", "aws.s3", "must not start"},
	} {
		address := map[string]string{"sqs": queueURL, "eventbridge": busURL}[c.kind]
		fields := []string{c.field, c.value, "event_bus", "orders"}
		if c.field == "role_arn" {
			fields = append(fields, "auth", "role")
		}
		b.seesFieldError(b.post("/portal/endpoints", withKeys(destinationForm(c.kind, address, fields...))...), c.field, c.want)
	}
	b.sees(b.post("/portal/endpoints", destinationForm("sqs", queueURL, "auth", "server")...), 400, "only platform endpoints")
	b.sees(b.post("/portal/endpoints", withKeys(destinationForm("sqs", queueURL, "header_name", "X-Team", "header_value", "a"))...), 400, "X-Team cannot be sent to SQS", "Enter it again")

	console := s.signIn(adminKey)
	console.sees(console.post("/console/endpoints", withKeys(destinationForm("sqs", queueURL, "scope", "platform", "profile", "pylota"))...), 400, "the pylota profile")
	if items := s.rest("GET", "/v1/webhooks", "")["items"].([]any); len(items) > 0 {
		t.Errorf("a refused form created %v", items)
	}
}

func TestDestinationFormsKeepTextAsText(t *testing.T) {
	s, _ := awsSite(t)
	b := s.signIn(adminKey)
	const markup = `"><b>bold</b>`
	for _, kind := range []string{"sqs", "s3", "eventbridge"} {
		fields := destinationForm(kind, queueURL+markup, "auth", "role", "region", markup, "role_arn", markup, "event_bus", markup, "source", markup, "tenant_id", markup)
		for _, path := range []string{"/endpoints", "/endpoints/new", "/destination-policies"} {
			b.get("/console/endpoints/new")
			p := b.post("/console"+path, fields...)
			b.lacks(p, "<b>bold")
			if !strings.Contains(html.UnescapeString(p.Body), markup) {
				t.Errorf("%s lost the text for %s", path, kind)
			}
		}
	}
}

func TestEditingADestination(t *testing.T) {
	s, aws := awsSite(t)
	id := s.destinationHook("eventbridge", busURL, `,"event_bus":"orders","source":"shop"`)
	page := "/portal/endpoints/" + id
	stored := func() string { return fmt.Sprint(s.rest("GET", "/v1/webhooks/"+id, "")["destination"]) }
	form := func(more ...string) []string {
		return destinationForm("eventbridge", busURL, append(more, "event_bus", "orders", "source", "shop")...)
	}
	before := stored()
	b := s.portal("acme", "read", "webhooks:manage")
	b.sees(b.get(page+"/edit"), 200, `value="orders"`, `value="shop"`, `value="eu-west-1"`, "Save and send a test")
	b.sees(b.post(page, form("description", "renamed")...), 200, "Changes saved", "renamed")
	b.sees(b.post(page, "url", busURL), 200, "Changes saved")
	b.sees(b.post(page+"/authentication", "setting", "tls", "max_version", "1.2"), 200, "Limited to TLS 1.2")
	b.sees(b.post(page+"/expressions", "filter", "true", "save", "yes"), 200, "Changes saved")
	if after := stored(); after != before {
		t.Errorf("other settings changed the destination from %s to %s", before, after)
	}

	b.sees(b.post(page, form("source", "store", "test", "yes")...), 200, "Changes saved", "Test succeeded with a warning", "store")
	aws.wantKey(t, keyID)
	b.sees(b.get(page+"?tab=history"), 200, "Changed: destination.")

	b.seesFieldError(b.post(page, form("event_bus", "other")...), "secret_access_key", "must be given again")
	b.seesFieldError(b.post(page, form("url", "https://other.example.com")...), "secret_access_key", "must be given again")
	b.sees(b.post(page, form("event_bus", "other", "access_key_id", "AKIASECOND", "secret_access_key", "second")...), 200, "destination was changed", "event-bus/other")
	b.sees(b.get(page+"?tab=history"), 200, "Destination changed. Deliveries were put on hold")
	b.sees(b.post(page, form("event_bus", "other", "test", "yes")...), 200, "Test succeeded")
	b.omits("<h2>Disabled")
	aws.wantKey(t, "AKIASECOND")
}

func TestTheRegionFollowsANewURL(t *testing.T) {
	s, _ := awsSite(t)
	page := "/console/endpoints/" + s.destinationHook("sqs", "https://sqs.eu-west-1.amazonaws.com/123456789012/orders", "")
	b := s.signIn(adminKey)
	b.sees(b.get(page+"/edit"), 200, `placeholder="From the URL" value=""`)
	b.sees(b.post(page, "target", "sqs", "url", "https://sqs.us-east-2.amazonaws.com/123456789012/orders", "access_key_id", "AKIASECOND", "secret_access_key", "second"), 200, "<dd>us-east-2</dd>")
}

func TestDestinationRoles(t *testing.T) {
	s, aws := awsSite(t)
	b := s.portal("acme", "read", "webhooks:manage")
	for _, path := range []string{"/", "/endpoints", "/endpoints/new", "/endpoints/" + s.hook(`{"tenant_id":"acme","url":"`+unusedURL+`"}`) + "/edit"} {
		b.sees(b.get("/portal"+path), 200)
	}
	if n := aws.lookups.Load(); n > 0 {
		t.Errorf("pages without a destination asked AWS %d times", n)
	}
	acme := s.externalID("tenant_id=acme")
	b.sees(b.get("/portal/endpoints/new?target=sqs"), 200, "auth-role", acme, serverARN, "Replace the words in capital letters")
	create := destinationForm("sqs", queueURL, "auth", "role", "role_arn", roleARN, "test", "yes")
	b.sees(b.post("/portal/endpoints", create...), 200, "Test failed", "must allow sts:AssumeRole", "whsec_", roleARN, acme, serverARN)
	aws.trusted.Store(acme, true)
	b.sees(b.post("/portal/endpoints", create...), 200, "Test succeeded")
	aws.wantKey(t, "ASIAROLE")
	aws.trusted.Store("", true)
	b.seesFieldError(b.post("/portal/endpoints", create...), "role_arn", "the role can be assumed without")
	b.lacks(b.post("/portal/destination-policies", "target", "sqs", "tenant_id", "globex"), s.externalID("tenant_id=globex"))

	b = s.signIn(adminKey)
	b.sees(b.post("/console/endpoints", destinationForm("s3", bucketURL, "auth", "server", "scope", "platform", "test", "yes")...), 200, "Test succeeded", "The server’s identity")
	aws.wantKey(t, "AKIASERVER")
}

func TestTheExternalIDBelongsToTheChosenScope(t *testing.T) {
	s, _ := awsSite(t)
	b := s.signIn(adminKey)
	b.lacks(b.get("/console/endpoints/new?target=sqs&tenant_id=acme"), `id="external-id"`, "sts:ExternalId")
	for query, fields := range map[string][]string{"tenant_id=acme": {"tenant_id", "acme"}, "partner_id=north": {"partner_id", "north"}, "": {"scope", "platform"}} {
		b.sees(b.post("/console/destination-policies", destinationForm("sqs", queueURL, fields...)...), 200, s.externalID(query), "123456789012:orders")
	}
	for _, fields := range [][]string{nil, {"tenant_id", "acme", "scope", "platform"}, {"tenant_id", "acme", "partner_id", "north"}} {
		b.sees(b.post("/console/destination-policies", destinationForm("sqs", queueURL, fields...)...), 200, "Permission policy", "note warn")
		b.omits(`id="external-id"`)
	}
	id := s.destinationHook("sqs", queueURL, "")
	b.sees(b.get("/console/endpoints/"+id+"/edit"), 200, "External ID for tenant acme", s.externalID("tenant_id=acme"))
	b.omits("auth-server")
	b.sees(b.post("/console/destination-policies?endpoint="+id, "target", "sqs"), 200, s.externalID("tenant_id=acme"))
}

func TestFormsOfferOnlyAllowedDestinations(t *testing.T) {
	s, _ := awsSite(t, func(o *engine.Options) {
		o.TenantDestinations = []surehook.DestinationType{surehook.DestinationS3}
		o.AWS = nil
	})
	b := s.portal("acme", "read", "webhooks:manage")
	b.sees(b.get("/portal/endpoints/new?target=s3"), 200, "to-s3", "Access key ID")
	b.omits("to-sqs", "to-eventbridge", "IAM role", "Trust policy")
	b.sees(b.post("/portal/endpoints", withKeys(destinationForm("sqs", queueURL))...), 400, "is not enabled")
	b = s.signIn(adminKey)
	b.sees(b.get("/console/endpoints/new"), 200, "to-sqs", "to-s3", "to-eventbridge")
	b.sees(b.post("/console/endpoints", withKeys(destinationForm("sqs", queueURL, "tenant_id", "acme"))...), 400, "is not enabled", `value="sqs" checked`)

	s, _ = awsSite(t, func(o *engine.Options) { o.TenantDestinations = []surehook.DestinationType{} })
	b = s.portal("acme", "read", "webhooks:manage")
	b.sees(b.get("/portal/endpoints/new?target=s3"), 200, "Endpoint URL")
	b.omits("Destination", "Amazon", "AWS", "send a test")
}

func TestAttemptsShowTheDestinationsMessage(t *testing.T) {
	for _, c := range []struct{ kind, url, more, data, want string }{
		{"s3", "https://s3.example.com/denied", "", `1`, "S3 responded with 403 AccessDenied: allow s3:PutObject"},
		{"eventbridge", busURL, `,"event_bus":"orders"`, `[1]`, "The body is not a JSON object"},
		{"sqs", queueURL, "", `"` + strings.Repeat("x", 1<<20) + `"`, "and SQS accepts at most"},
	} {
		s, _ := awsSite(t, func(o *engine.Options) { o.MaxEventBytes = 2 << 20 })
		id := s.destinationHook(c.kind, c.url, c.more)
		s.rest("PATCH", "/v1/webhooks/"+id, `{"envelope":"payload"}`)
		event := s.publish(`{"type":"order.paid","tenant_id":"acme","data":` + c.data + `}`)
		b := s.portal("acme", "read")
		for _, path := range []string{s.latestAttempt(id), "/endpoints/" + id, "/events/" + event} {
			b.sees(b.get("/portal"+path), 200, c.want)
			b.omits("signing secret", "receiver’s logs")
		}
	}
}

func TestKeysAreNotKeptForResubmission(t *testing.T) {
	s, _ := awsSite(t)
	for _, field := range []string{"access_key_id", "secret_access_key"} {
		b := s.browser()
		b.lacks(b.do("POST", "/console/endpoints", url.Values{"url": {queueURL}, field: {keySecret}}), keySecret)
	}
}
