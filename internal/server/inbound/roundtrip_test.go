package inbound

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit"
)

// digits is a secret for every key encoding.
const digits = "whsec_00112233445566778899aabbccddeeff"

// randomProfile returns a profile whose headers state only signed values, each in a header of
// its own, in the signature's header, or in both.
func randomProfile(random *rand.Rand) *surehook.ProfileDefinition {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	s := surehook.ProfileSignature{Header: "X-Mac", Content: "{body}", Value: pick("", "v1=", "(v1) ") + "{signature}", Separator: pick("", " ", ",v1=", "/"),
		Algorithm: pick("sha1", "sha256", "sha512"), Encoding: pick("hex", "base64"), Key: pick("text", "base64", "hex")}
	headers := map[string]string{}
	for i := range random.IntN(6) {
		p := pick("{id}", "{delivery_id}", "{type}", "{tenant}", "{endpoint}", "{attempt_id}", "{retry}", "{url}", "{path}", "{method}",
			"{timestamp}", "{timestamp_ms}", "{timestamp_rfc3339}")
		joint := pick("", ".", ":", "\n", " é ")
		s.Content = pick(p+joint+s.Content, s.Content+joint+p)
		place := pick("header", "value", "both")
		if slices.Contains([]string{"{url}", "{path}", "{method}"}, p) {
			place = pick(place, "nowhere")
		}
		if place == "header" || place == "both" {
			headers[fmt.Sprint("X-Value-", i)] = pick("", "v=") + p
		}
		if place == "value" || place == "both" {
			s.Value = pick(fmt.Sprintf("k%d=%s;%s", i, p, s.Value), fmt.Sprintf("%s, k%d=%s", s.Value, i, p))
		}
	}
	return &surehook.ProfileDefinition{Headers: headers, Signatures: []surehook.ProfileSignature{s}}
}

// sourceOf returns an entry of the sources file with a profile's own fields.
func sourceOf(t *testing.T, name string, d *surehook.ProfileDefinition) string {
	t.Helper()
	fields, err := json.Marshal(struct {
		surehook.ProfileSignature
		Headers map[string]string `json:"headers"`
	}{d.Signatures[0], d.Headers})
	check(t, err)
	return "  - {name: " + name + ", type: webhook, provider: hmac, secret_env: DIGITS, " + string(fields[1:]) + "\n"
}

// sentBy returns the request that an endpoint with a profile would get.
func sentBy(t *testing.T, given *surehook.ProfileDefinition, target, secret string, attempt int, at time.Time) delivery {
	t.Helper()
	definition, err := profiles.Normalize(given)
	check(t, err)
	p := profiles.New("custom", definition)
	keys, err := wire.ParseKeys(&p, secret)
	check(t, err)
	d := delivery{target: target, body: `{"n":"é{id}"}`}
	builder := wire.NewBuilder(&surehook.Endpoint{ID: "whk_1", UID: "shop.eu", URL: publicURL + pathPrefix + target}, &p, "")
	fields, _ := builder.Build(&wire.Request{ID: "a-b:1", Type: "order.paid", Tenant: "big-co", AttemptID: wire.AttemptUUID(""), Number: attempt, Time: at, Body: []byte(d.body)}, keys)
	for _, f := range fields {
		if !profiles.IsDefaultHeader(f.Name) {
			d = d.with(f.Name, f.Value)
		}
	}
	return d
}

// changes returns a copy of text for each of its bytes, with one of that byte's low bits flipped.
func changes(random *rand.Rand, text string) (changed []string) {
	for i := range len(text) {
		b := []byte(text)
		b[i] ^= 1 << random.IntN(5) // the next bit is a letter's case, which hex ignores
		changed = append(changed, string(b))
	}
	return changed
}

func (s *site) wantUnverified(d delivery) {
	s.t.Helper()
	name, query, _ := strings.Cut(d.target, "?")
	r := &http.Request{Method: http.MethodPost, URL: &url.URL{RawQuery: query}, Header: http.Header{}}
	for header, value := range d.header {
		r.Header.Set(header, value)
	}
	if rt := s.handler.routes[name]; rt.provider.verify(&request{Request: r, body: []byte(d.body)}) == nil {
		s.t.Fatalf("%+v accepted %q, want a refusal", rt.source.Webhook.HMAC, d)
	}
}

func TestASourceAcceptsExactlyWhatItsProfileSigns(t *testing.T) {
	testkit.SkipUnderRace(t, "its requests are sequential")
	random := rand.New(rand.NewPCG(8, 3))
	definitions := make([]*surehook.ProfileDefinition, testkit.Size(80, source.MaxSources))
	file := []string{"sources:\n"}
	for i := range definitions {
		definitions[i] = randomProfile(random)
		file = append(file, sourceOf(t, fmt.Sprint(i, "s"), definitions[i]))
	}
	s := openSources(t, strings.Join(file, ""))
	for i, definition := range definitions {
		const query = "a=%2F1&b"
		path := fmt.Sprint(i, "s?")
		d := sentBy(t, definition, path+query, digits, 1+i%3, time.Now())
		s.post(d, http.StatusOK)
		s.wantUnverified(sentBy(t, definition, d.target, digits+"1111", 1, time.Now()))
		for _, body := range changes(random, d.body) {
			s.wantUnverified(delivery{d.target, d.header, body})
		}
		for name, value := range d.header {
			for _, changed := range append(changes(random, value), "") {
				s.wantUnverified(d.with(name, changed))
			}
		}
		content := definition.Signatures[0].Content
		if strings.Contains(content, "{url}") || strings.Contains(content, "{path}") {
			for _, changed := range changes(random, query) {
				s.wantUnverified(delivery{path + changed, d.header, d.body})
			}
		}
		if strings.Contains(content, "{timestamp") {
			s.wantUnverified(sentBy(t, definition, d.target, digits, 1, time.Now().Add(-time.Hour)))
			s.wantUnverified(sentBy(t, definition, d.target, digits, 1, time.Now().Add(time.Hour)))
		}
	}
}

func TestAStatedValueIsNotTakenForASignature(t *testing.T) {
	s := openSources(t, `sources: [{name: a, provider: hmac, header: S, value: "{signature},{type}", separator: ",", headers: {T: "{type}"}, COMMON}]`)
	value := strings.Repeat("0", 64) + ",x"
	s.post(delivery{target: "a", body: "{}"}.with("S", value, "T", value), http.StatusUnauthorized)
}

func TestAPrefixIsNotATemplate(t *testing.T) {
	s := openSources(t, `sources: [{name: a, provider: hmac, header: Authorization, prefix: "{SHA256}", COMMON}]`)
	s.post(delivery{target: "a", body: "{}"}.with("Authorization", fmt.Sprintf("{SHA256}%X", mac(previous, "{}"))), http.StatusOK)
}
