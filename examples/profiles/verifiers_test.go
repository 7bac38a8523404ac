package profiles_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/apptest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

// importedSecret would be another key if it were decoded or trimmed.
const importedSecret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"

// body would change if it were decoded and encoded.
const body = `{"type": "b",  "n":1.50e30,"text":"é \u00e9 <😀> {secret}", "webhookTimestamp": 1, "a":[]}`

// signsTime lists the profiles whose verifiers refuse an old request.
var signsTime = []string{"stripe", "slack", "paddle", "hubspot", "linear"}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type server struct {
	url string
	api *client.Client
}

func startServer(t *testing.T, dsn string) server {
	t.Helper()
	cfg := config.Default()
	cfg.AllowNetworks = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	cfg.Database = dsn
	cfg.MasterKey = "c3VyZWhvb2sgZXhhbXBsZSBwcm9maWxlcycga2V5Li4="
	a := apptest.Start(t, cfg, app.Options{Version: "test"})
	s := server{url: "http://" + a.Addr.String()}
	var err error
	s.api, err = client.New(s.url, a.AdminKey)
	check(t, err)
	return s
}

// customer is an endpoint whose receiver fails the first attempt.
type customer struct {
	profile  string
	tenant   string
	url      string // a bare host, to which no slash may be added before signing
	receiver *receivertest.Receiver
	accepts  []string // secrets
	refuses  []string
}

func newCustomer(t *testing.T, profile, kind string) *customer {
	t.Helper()
	receiver := receivertest.New(t, func(n int, _ receivertest.Request) receivertest.Answer {
		if n == 1 {
			return receivertest.Answer{Status: http.StatusInternalServerError}
		}
		return receivertest.Answer{}
	})
	origin := strings.Join(strings.SplitN(receiver.URL, "/", 4)[:3], "/")
	return &customer{profile: profile, tenant: profile + "-" + kind, url: origin, receiver: receiver, refuses: []string{"a wrong secret"}}
}

// addCustomers makes an example the default profile, and returns two customers who get it.
func addCustomers(t *testing.T, s server, file string, retryDelay time.Duration) []*customer {
	t.Helper()
	name := strings.TrimSuffix(file, ".json")
	text, err := os.ReadFile(file)
	check(t, err)
	in := client.ProfileInput{Default: new(true)}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	check(t, decoder.Decode(&in))
	in.Limits = &surehook.ProfileLimits{WaitsMS: []int64{retryDelay.Milliseconds()}}
	_, err = s.api.Profiles().Put(t.Context(), name, in)
	check(t, err)

	imported := newCustomer(t, name, "imported")
	imported.accepts = []string{importedSecret}
	_, err = s.api.CreateWebhook(t.Context(), client.WebhookInput{TenantID: imported.tenant, URL: imported.url, Secret: importedSecret})
	check(t, err)

	rotated := newCustomer(t, name, "portal")
	oldSecret, newSecret, overlaps := openPortal(t, s, rotated.tenant).createAndRotate(rotated.url)
	rotated.accepts = []string{newSecret}
	if overlaps {
		rotated.accepts = append(rotated.accepts, oldSecret)
	} else {
		rotated.refuses = append(rotated.refuses, oldSecret)
	}
	if overlaps != (name == "stripe") || !strings.HasPrefix(newSecret, in.SecretPrefix) {
		t.Errorf("%s: the overlap is %t, or the secret lacks the prefix %q", name, overlaps, in.SecretPrefix)
	}
	return []*customer{imported, rotated}
}

// question is a request for one of the scripts in testdata.
type question struct {
	Profile    string            `json:"profile"`
	Secret     string            `json:"secret"`
	URL        string            `json:"url"`
	Headers    map[string]string `json:"headers"`
	Body       string            `json:"body"`
	ReceivedMS int64             `json:"received_ms"`

	tenant string
	accept bool
}

func (c *customer) questions(r receivertest.Request) (all []question) {
	q := question{Profile: c.profile, URL: c.url, Headers: map[string]string{}, Body: string(r.Body), ReceivedMS: r.At.UnixMilli(), tenant: c.tenant}
	for _, line := range r.Header {
		name, value, _ := strings.Cut(line, ": ")
		q.Headers[strings.ToLower(name)] = value
	}
	for _, secret := range slices.Concat(c.accepts, c.refuses) {
		q.Secret = secret
		q.accept = slices.Contains(c.accepts, secret)
		all = append(all, q)
	}
	q.Secret = c.accepts[0]
	q.ReceivedMS += time.Hour.Milliseconds()
	q.accept = !slices.Contains(signsTime, c.profile)
	return append(all, q)
}

func ask(t *testing.T, questions []question, command ...string) {
	t.Helper()
	input, err := json.Marshal(questions)
	check(t, err)
	var verdicts []string
	check(t, json.Unmarshal(run(t, input, command...), &verdicts))
	for i, q := range questions {
		if (verdicts[i] == "accepted") != q.accept {
			t.Errorf("%s: %s with the secret %q at %d:\n%v\n%s", q.tenant, verdicts[i], q.Secret, q.ReceivedMS, q.Headers, q.Body)
		}
	}
}

func run(t *testing.T, input []byte, command ...string) []byte {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Stdin = bytes.NewReader(input)
	cmd.Stderr = &stderr
	output, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, &stderr)
	}
	return output
}

func TestTheSendersVerifiersAcceptTheExamples(t *testing.T) {
	node := testkit.Program(t, "node")
	npm := testkit.Program(t, "npm")
	python := testkit.Venv(t, "profiles-python", "testdata/requirements.txt")
	sources := []string{"testdata/package.json", "testdata/package-lock.json", "testdata/verify.mjs"}
	dir := testkit.Cached(t, "profiles-node", sources, func(dir string) {
		check(t, os.CopyFS(dir, os.DirFS("testdata")))
		run(t, nil, npm, "ci", "--prefix", dir, "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error")
	})
	files, err := filepath.Glob("*.json")
	check(t, err)
	if len(files) != 12 {
		t.Fatalf("the examples are %v", files)
	}
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := startServer(t, dsn)
		retryDelay := testkit.Size(6*time.Second, 310*time.Second)
		var customers []*customer
		for _, file := range files {
			customers = append(customers, addCustomers(t, s, file, retryDelay)...)
		}
		for _, c := range customers {
			_, err := s.api.Publish(t.Context(), client.Event{Type: "orders/create", TenantID: c.tenant, Data: []byte(body),
				OccurredAt: time.Now().Add(-time.Hour).Format(time.RFC3339), Headers: map[string]string{"X-Shopify-Shop-Domain": "acme.myshopify.com"}})
			check(t, err)
		}
		var forNode, forPython []question
		for _, c := range customers {
			testkit.WaitFor(t, 2*retryDelay+time.Minute, "the retry of "+c.tenant, func() bool { return len(c.receiver.Requests()) == 2 })
			for _, r := range c.receiver.Requests() {
				if c.profile == "slack" {
					forPython = append(forPython, c.questions(r)...)
				} else {
					forNode = append(forNode, c.questions(r)...)
				}
			}
		}
		ask(t, forNode, node, filepath.Join(dir, "verify.mjs"))
		ask(t, forPython, python, "testdata/verify.py")
	})
}
