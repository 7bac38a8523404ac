package recorded_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/core/wire/recorded"
)

const (
	secret      = "the old, shared secret"
	endpointURL = "https://hooks.example.com/in?token=url-credential"
	attemptID   = "0b9f1a52-7c3e-4d1b-8a6f-2e5d9c4b7a10"
)

func mac(key, content string) string {
	h := hmac.New(sha256.New, []byte(key))
	h.Write([]byte(content))
	return hex.EncodeToString(h.Sum(nil))
}

func acme() *surehook.ProfileDefinition {
	return &surehook.ProfileDefinition{
		Envelope: surehook.EnvelopePayload,
		Headers: map[string]string{"User-Agent": "Acme/2", "Accept": "", "X-Event": "{type}", "X-Id": "{id}", "X-Ref": "{tenant}-{id}", "X-Attempt": "{attempt_id}",
			"X-Retry": "{retry}", "X-Time": "{timestamp}", "X-Token": "Token {secret}"},
		Signatures:    []surehook.ProfileSignature{{Header: "X-Signature", Content: "{timestamp}.{url}.{body}", Value: "t={timestamp},v1={signature}", Separator: ",v1="}},
		BodyTimestamp: &surehook.BodyTimestamp{Field: "sent", Value: "{timestamp_ms}"},
	}
}

// oldRequest is what a sender of the acme format makes, without package wire.
type oldRequest struct {
	*recorded.Request
	seconds string
}

func newOldRequest(at time.Time) oldRequest {
	r := oldRequest{seconds: strconv.FormatInt(at.Unix(), 10), Request: &recorded.Request{Time: at, Method: http.MethodPost, Host: "127.0.0.1:9000", Target: "/in?token=url-credential",
		Body: fmt.Appendf(nil, `{"sent": %d, "n": 1}`, at.UnixMilli()), Header: http.Header{}}}
	for name, value := range map[string]string{"User-Agent": "Acme/2", "Content-Type": "application/json", "X-Event": "order.paid", "X-Id": "a-1", "X-Ref": "big-co-a-1",
		"X-Attempt": attemptID, "X-Time": r.seconds, "X-Token": "Token " + secret, "X-Own": "stored-value", "Content-Length": "9", "X-Forwarded-For": "192.0.2.1", "Accept-Encoding": "gzip"} {
		r.Header.Set(name, value)
	}
	r.sign(endpointURL, secret)
	return r
}

func (r oldRequest) sign(url string, keys ...string) {
	value := "t=" + r.seconds
	for _, key := range keys {
		value += ",v1=" + mac(key, r.seconds+"."+url+"."+string(r.Body))
	}
	r.Header.Set("X-Signature", value)
}

func signerOf(t *testing.T, given *surehook.ProfileDefinition) (*recorded.Format, *wire.Signer) {
	t.Helper()
	d, err := profiles.Normalize(given)
	if err != nil {
		t.Fatal(err)
	}
	f := recorded.NewFormat(d)
	keys, err := wire.ParseKeys(f.Profile(), secret)
	if err != nil {
		t.Fatal(err)
	}
	e := &surehook.Endpoint{ID: "whk_1", UID: "orders.eu", Tenant: "big-co", URL: endpointURL, Headers: map[string]string{"X-Own": "stored-value"}}
	return f, &wire.Signer{Endpoint: e, Keys: keys, Builder: wire.NewBuilder(e, f.Profile(), "Surehook/1")}
}

func kinds(differences []recorded.Difference) string {
	var all []string
	for _, d := range differences {
		all = append(all, strings.TrimSpace(string(d.Kind)+" "+d.Header))
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

type change func(r oldRequest)

func set(name, value string) change { return func(r oldRequest) { r.Header.Set(name, value) } }

func body(text string) change {
	return func(r oldRequest) {
		r.Body = []byte(strings.NewReplacer("MS", r.seconds+"000", "SECONDS", r.seconds).Replace(text))
		r.sign(endpointURL, secret)
	}
}

var changes = map[string]struct {
	change change
	want   string
}{
	"none":                    {func(oldRequest) {}, ""},
	"a retry":                 {set("X-Retry", "3"), ""},
	"an acknowledged header":  {set("X-Shop", "a.example"), ""},
	"an ignored header":       {set("Traceparent", "00-1"), ""},
	"signed second of two":    {func(r oldRequest) { r.sign(endpointURL, "newer", secret) }, ""},
	"signed for the listener": {func(r oldRequest) { r.sign("http://"+r.Host+r.Target, secret) }, ""},
	"another secret":          {func(r oldRequest) { r.sign(endpointURL, "newer", "older") }, "signature X-Signature"},
	"another token":           {set("X-Token", "Token recorded-credential"), "signature X-Token"},
	"a changed body":          {func(r oldRequest) { r.Body[len(r.Body)-2] = '2' }, "signature X-Signature"},
	"another layout":          {set("X-Signature", "sha1=recorded-credential"), "wrong_form X-Signature"},
	"an empty signature":      {func(r oldRequest) { r.Header.Set("X-Signature", "t="+r.seconds+",v1=") }, "wrong_form X-Signature"},
	"no signature":            {func(r oldRequest) { r.Header.Del("X-Signature") }, "missing_header X-Signature"},
	"no type":                 {func(r oldRequest) { r.Header.Del("X-Event") }, "missing_header X-Event"},
	"a repeated header":       {func(r oldRequest) { r.Header.Add("X-Event", "order.paid") }, "different_header X-Event"},
	"an extra credential":     {set("Authorization", "recorded-credential"), "extra_header Authorization"},
	"a removed default":       {set("Accept", "*/*"), "extra_header Accept"},
	"another own header":      {set("X-Own", "recorded-credential"), "different_header X-Own"},
	"the secret as agent":     {set("User-Agent", "Acme "+secret), "different_header User-Agent"},
	"a key as agent":          {set("User-Agent", "0123456789abcdef0123-credential"), "different_header User-Agent"},
	"a charset":               {set("Content-Type", "application/json; charset=utf-8"), "different_header Content-Type"},
	"another method":          {func(r oldRequest) { r.Method = http.MethodPut }, "method"},
	"another query":           {func(r oldRequest) { r.Target = "/in?token=recorded-credential" }, "path"},
	"no UUID":                 {set("X-Attempt", "17"), "wrong_form X-Attempt"},
	"a retry of 0":            {set("X-Retry", "0"), "wrong_form X-Retry"},
	"no event type":           {set("X-Event", "Push Hook"), "wrong_form X-Event"},
	"two IDs":                 {set("X-Ref", "big-co-b"), "contradiction X-Ref"},
	"two times":               {set("X-Time", "1234567890"), "contradiction, contradiction X-Signature"},
	"seconds in the body":     {body(`{"sent":SECONDS}`), "wrong_form"},
	"a quoted time":           {body(`{"sent":"MS"}`), "body"},
	"no time in the body":     {body(`{}`), "body"},
	"a form":                  {body(`a=1`), "body, body"},
	"a large body":            {body(`{"sent":MS,"text":"` + strings.Repeat("a", 1000) + `"}`), "body"},
}

func TestCompareNamesEachDifferenceAndNoCredential(t *testing.T) {
	f, signer := signerOf(t, acme())
	options := recorded.Options{MaxEventBytes: 1000, EventHeaders: []string{"x-shop"}, IgnoreHeaders: []string{"traceparent", "X-Signature", "X-Token"}}
	for name, c := range changes {
		r := newOldRequest(time.Now())
		c.change(r)
		result := f.Compare(r.Request, signer, options)
		if got := kinds(result.Differences); got != c.want {
			t.Errorf("%s: got %q, want %q: %+v", name, got, c.want, result)
		}
		for _, hidden := range []string{secret, "-credential", "stored-value", mac(secret, r.seconds+"."+endpointURL+"."+string(r.Body))} {
			if text := fmt.Sprint(result); strings.Contains(text, hidden) {
				t.Errorf("%s: the result has %q: %s", name, hidden, text)
			}
		}
	}
}

func TestATimeInAnotherFormDoesNotBlameTheSecret(t *testing.T) {
	f, signer := signerOf(t, acme())
	r := newOldRequest(time.Now())
	r.seconds += ".25"
	r.sign(endpointURL, secret)
	if text := fmt.Sprint(f.Compare(r.Request, signer, recorded.Options{MaxEventBytes: 1000})); !strings.Contains(text, "cannot be checked") || strings.Contains(text, "check the secret") {
		t.Errorf("got %s", text)
	}
}

func TestABodyMustHaveTheProfilesEnvelope(t *testing.T) {
	f, signer := signerOf(t, &surehook.ProfileDefinition{Headers: map[string]string{"X-Id": "{id}", "Accept": "", "User-Agent": "", "Content-Type": ""}})
	start := `{"type":"a.b","timestamp":"` + time.Now().Format(time.RFC3339) + `",`
	for text, want := range map[string]string{
		start + `"id":"e1","data":1}`:          "",
		start + `"id":"e2","data":1}`:          "contradiction X-Id",
		start + `"id":1,"data":1}`:             "body",
		start + `"id":"e1"}`:                   "body",
		start + `"id":"e1","data":1,"more":2}`: "body",
		`[]`:                                   "body",
	} {
		r := &recorded.Request{Method: http.MethodPost, Target: "/in?token=url-credential", Header: http.Header{"X-Id": {"e1"}, "X-Own": {"stored-value"}}, Body: []byte(text)}
		if got := kinds(f.Compare(r, signer, recorded.Options{MaxEventBytes: 1000}).Differences); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

// randomDefinition has templates in which several placeholders share a header.
func randomDefinition(random *rand.Rand) *surehook.ProfileDefinition {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	template := func() (text string) {
		for range random.IntN(4) {
			text += pick("{id}", "{type}", "{tenant}", "{endpoint}", "{attempt_id}", "{retry}", "{url}", "{path}", "{delivery_id}", "{method}", "{timestamp}", "{timestamp_ms}", "{timestamp_rfc3339}")
			text += pick(".", "-", " ", ";x=", " (+) ")
		}
		return text
	}
	return &surehook.ProfileDefinition{
		Envelope: surehook.EnvelopePayload,
		Headers: map[string]string{"X-Id": "{id}", "X-Type": "{type}", "X-Attempt": "{attempt_id}", "X-Retry": "{retry}", "X-Time": "{timestamp_ms}",
			"X-Delivery": "{delivery_id}", "X-A": strings.TrimSpace(template()), "X-B": template() + pick("{secret}", "{retry}")},
		Signatures: []surehook.ProfileSignature{{Header: "X-Signature", Content: template() + "{body}" + template(), Value: template() + "{signature}",
			Separator: pick("", " ", ",v1=", "/"), Algorithm: pick("sha1", "sha256", "sha512"), Encoding: pick("hex", "base64")}},
	}
}

func TestEveryBuiltRequestMatchesAndVerifies(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		d := randomDefinition(random)
		f, signer := signerOf(t, d)
		sent := &wire.Request{ID: "a-b:1", Type: "order.paid-in.full", Tenant: "big-co", AttemptID: attemptID, Number: 1 + random.IntN(2), Time: time.Now(), Body: []byte(`{}`)}
		fields, _ := signer.Builder.Build(sent, signer.Keys)
		r := &recorded.Request{Time: sent.Time, Method: http.MethodPost, Target: "/in?token=url-credential", Header: http.Header{}, Body: sent.Body}
		for _, field := range fields {
			r.Header.Add(field.Name, strings.TrimSpace(field.Value)) // as HTTP does
		}
		if result := f.Compare(r, signer, recorded.Options{MaxEventBytes: 1000}); len(result.Differences) > 0 {
			t.Fatalf("%+v\n%v\n%+v", d, r.Header, result)
		}
		receiver := recorded.Receiver{URL: endpointURL, Tenant: "big-co", Endpoint: "orders.eu"}
		if v := f.Verify(r, receiver, signer.Keys); len(v.Failures) > 0 {
			t.Fatalf("%+v\n%v\n%+v", d, r.Header, v)
		}
		r.Body = []byte(`[]`)
		if v := f.Verify(r, receiver, signer.Keys); kinds(v.Failures) != "signature X-Signature" {
			t.Fatalf("a changed body: %+v\n%+v", d, v)
		}
	}
}
