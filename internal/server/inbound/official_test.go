package inbound

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

const requestsPerProvider = 40

// job is a request for one of the scripts in testdata to sign.
type job struct {
	Provider  string `json:"provider"`
	Secret    string `json:"secret"`
	Body      string `json:"body"`
	ID        string `json:"id"`
	Endpoint  string `json:"endpoint"`  // for v2a
	URL       string `json:"url"`       // for Twilio
	Algorithm string `json:"algorithm"` // for Twilio

	data string     // the event's data, if it is JSON from the provider
	form url.Values // otherwise
}

type generator struct{ *rand.Rand }

func (g generator) pick(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g generator) text() string {
	var text string
	for range g.IntN(6) {
		text += g.pick("a", "B", "0", " ", "+", "&", "=", "%", ";", `"`, `\`, "<", "\r\n", "\x00", "é", "注", "\uff5e", "\u2028", "😀")
	}
	return text
}

// object is JSON that decoding and encoding would change.
func (g generator) object(id string) string {
	text, _ := json.Marshal(g.text())
	space := g.pick("", " ", "\n\t")
	return fmt.Sprintf(`{"type":"a.b",%s"id":%q,"event_id":%q,"text":%s,"n":1.50e30,"é":"\u00e9😀"}%s`, space, id, id, text, space)
}

func (g generator) form(id string) url.Values {
	form := url.Values{"trigger_id": {id}}
	for range g.IntN(8) {
		name := g.pick("To", "to", "ToCity", "Body", "é", "\uff5e", "😀", "a b")
		for range 1 + g.IntN(3) {
			form.Add(name, g.pick("same", g.text()))
		}
	}
	return form
}

func (g generator) job(provider, id string) job {
	j := job{Provider: provider, Secret: g.pick(current, previous), ID: id, data: g.object(id)}
	j.Body = j.data
	switch format := provider + " " + g.pick("json", "form", "other"); format {
	case "github form", "slack other":
		j.Body = url.Values{"payload": {j.data}}.Encode()
	case "slack form", "twilio form", "twilio other":
		j.form = g.form(id)
		j.Body = j.form.Encode()
	}
	switch provider {
	case "v2a":
		j.Endpoint = "ep_1"
		j.Secret = "whsk_" + base64.StdEncoding.EncodeToString(v2aSeed)
	case "twilio":
		j.Algorithm = g.pick("", "HMAC_SHA1", "HMAC_SHA256")
		j.URL = "https://example.com" + g.pick("", ":443") + "/hooks/inbound/twilio"
		if j.form == nil || g.IntN(2) == 0 {
			j.URL += "?z=1&a=" + url.QueryEscape(g.text())
		}
	}
	return j
}

func TestRequestsSignedByThePythonLibraries(t *testing.T) {
	t.Parallel()
	python := testkit.Venv(t, "inbound-python", "testdata/python/requirements.txt")
	receiveSigned(t, []string{python, "testdata/python/sign.py"}, "standard", "v2a", "stripe", "slack", "twilio")
}

func TestRequestsSignedByTheNodeLibraries(t *testing.T) {
	t.Parallel()
	npm := testkit.Program(t, "npm")
	files, err := filepath.Glob("testdata/node/*.*")
	check(t, err)
	dir := testkit.Cached(t, "inbound-node", files, func(dir string) {
		check(t, os.CopyFS(dir, os.DirFS("testdata/node")))
		run(t, nil, npm, "ci", "--prefix", dir, "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error")
	})
	receiveSigned(t, []string{testkit.Program(t, "node"), filepath.Join(dir, "sign.mjs")}, "github", "shopify")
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

// receiveSigned requires that each request becomes one event with its data, and that a changed one is rejected.
func receiveSigned(t *testing.T, signer []string, names ...string) {
	g := generator{rand.New(rand.NewPCG(34, 2))}
	var jobs []job
	for i := range requestsPerProvider * len(names) {
		jobs = append(jobs, g.job(names[i%len(names)], fmt.Sprint("msg_", i)))
	}
	input, err := json.Marshal(jobs)
	check(t, err)
	var headers []map[string]string
	check(t, json.Unmarshal(run(t, input, signer...), &headers))
	s := open(t)
	for i, j := range jobs {
		d := j.delivery(headers[i])
		changed := d
		changed.body = strings.Replace(d.body, "msg_", "msg-", 1)
		s.post(changed, 401)
		s.post(d, 200)
		s.post(d, 200)
		j.checkData(t, s.newEvents(1)[0].Data)
		if want := headers[i]["Expected-Challenge-Response"]; want != "" && j.Secret != previous {
			res := s.post(delivery{target: j.Provider}.with("Webhook-Challenge", j.ID), 200)
			if got := res.header.Get("Webhook-Challenge-Response"); got != want {
				t.Errorf("%s: the challenge's response is %q, want %q", j.Provider, got, want)
			}
		}
	}
}

// delivery adds the headers that the libraries do not write.
func (j job) delivery(header map[string]string) delivery {
	d := delivery{target: j.Provider, header: header, body: j.Body}.with("Content-Type", "application/json")
	if !strings.HasPrefix(j.Body, "{") {
		d = d.with("Content-Type", formType+"; charset=utf-8")
	}
	if query := header["Query"]; query != "" {
		d.target += "?" + query
	}
	return d.with(map[string][]string{
		"github":  {"X-GitHub-Delivery", j.ID, "X-GitHub-Event", "push"},
		"shopify": {"X-Shopify-Webhook-Id", j.ID, "X-Shopify-Topic", "orders/create"},
		"twilio":  {"I-Twilio-Idempotency-Token", j.ID},
	}[j.Provider]...)
}

func (j job) checkData(t *testing.T, data []byte) {
	t.Helper()
	if j.form == nil {
		if string(data) != j.data {
			t.Errorf("%s: got %q, want %q", j.Provider, data, j.data)
		}
		return
	}
	var object map[string]any
	check(t, json.Unmarshal(data, &object))
	got := url.Values{}
	for name, value := range object {
		values, repeated := value.([]any)
		if !repeated {
			values = []any{value}
		}
		for _, v := range values {
			got.Add(name, fmt.Sprint(v))
		}
	}
	if !reflect.DeepEqual(got, j.form) {
		t.Errorf("%s: got %q, want %q", j.Provider, got, j.form)
	}
}
