package wire

import (
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash"
	"maps"
	"math/rand/v2"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/signing"
)

func custom(t *testing.T, d surehook.ProfileDefinition) *profiles.Profile {
	t.Helper()
	normalized, err := profiles.Normalize(&d)
	if err != nil {
		t.Fatal(err)
	}
	return new(profiles.New("acme", normalized))
}

func textKeys(t *testing.T, p *profiles.Profile, secrets ...string) *Keys {
	t.Helper()
	var live []signing.Key
	for _, secret := range secrets {
		key, err := signing.RawSecret([]byte(secret))
		if err != nil {
			t.Fatal(err)
		}
		live = append(live, key)
	}
	keys, err := NewKeys(p, live...)
	if err != nil {
		t.Fatal(err)
	}
	return keys
}

func byName(t *testing.T, fields []egress.Field) map[string]string {
	t.Helper()
	headers := map[string]string{}
	for _, f := range fields {
		if _, repeated := headers[strings.ToLower(f.Name)]; repeated {
			t.Errorf("%s appears twice in %v", f.Name, fields)
		}
		headers[strings.ToLower(f.Name)] = f.Value
	}
	return headers
}

// The expected values come from strings.Replacer, which also never expands a value again.
func TestGeneratedProfilesMatchASimpleImplementation(t *testing.T) {
	random := rand.New(rand.NewPCG(61, 1))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	hashes := map[string]func() hash.Hash{"sha1": sha1.New, "sha256": sha256.New, "sha512": sha512.New}
	encoders := map[string]func([]byte) string{"hex": hex.EncodeToString, "base64": base64.StdEncoding.EncodeToString}
	for range 500 {
		e := &surehook.Endpoint{ID: "whk_1", UID: pick("", "shop"), URL: "https://a.example?{id}", Method: pick("", "PUT")}
		r := Request{ID: "{type}", Type: "a.b", Tenant: pick("", "{secret}"), AttemptID: "u", Number: 1 + random.IntN(3),
			Time: time.UnixMilli(random.Int64N(1 << 42)), Body: []byte(pick("{id}", "{}", "\xff\x00"))}
		secrets := []string{" new {url}", "old"}[:1+random.IntN(2)]
		values := []string{"{id}", r.ID, "{type}", r.Type, "{tenant}", r.Tenant, "{endpoint}", map[string]string{"": "whk_1", "shop": "shop"}[e.UID],
			"{attempt_id}", "u", "{retry}", []string{"", "1", "2"}[r.Number-1], "{url}", e.URL, "{method}", map[string]string{"": "POST", "PUT": "PUT"}[e.Method],
			"{timestamp}", fmt.Sprint(r.Time.Unix()), "{timestamp_ms}", fmt.Sprint(r.Time.UnixMilli()), "{timestamp_rfc3339}", r.Time.UTC().Format("2006-01-02T15:04:05Z")}
		template := func() (text string) {
			for range random.IntN(4) {
				text += pick("", ":", "v1=") + values[2*random.IntN(len(values)/2)]
			}
			return text
		}
		s := surehook.ProfileSignature{Header: "Sig", Content: template() + pick("", "\n") + "{body}" + template(), Value: template() + "{signature}" + template(),
			Separator: pick("", " ", ",v1="), Algorithm: pick("sha1", "sha256", "sha512"), Encoding: pick("hex", "base64")}
		d := surehook.ProfileDefinition{Headers: map[string]string{"Plain": template()}, Signatures: []surehook.ProfileSignature{s}}
		p := custom(t, d)

		var digests []string
		for _, secret := range secrets {
			mac := hmac.New(hashes[s.Algorithm], []byte(secret))
			mac.Write([]byte(strings.NewReplacer(append(values, "{body}", string(r.Body))...).Replace(s.Content)))
			digests = append(digests, encoders[s.Encoding](mac.Sum(nil)))
		}
		if s.Separator == "" {
			digests = digests[:1]
		}
		expand := strings.NewReplacer(append(values, "{signature}", strings.Join(digests, s.Separator))...).Replace
		want := map[string]string{"content-type": "application/json", "user-agent": "agent", "accept": "*/*", "sig": expand(s.Value), "plain": expand(d.Headers["Plain"])}
		maps.DeleteFunc(want, func(_, value string) bool { return value == "" })

		fields, signatures := NewBuilder(e, p, "agent").Build(&r, textKeys(t, p, secrets...))
		if got := byName(t, fields); !maps.Equal(got, want) {
			t.Fatalf("%+v:\ngot  %q\nwant %q", d, got, want)
		}
		for _, digest := range digests {
			for _, echo := range []string{digest, url.QueryEscape(digest), digest[:20]} {
				if got := signatures.Redact("got " + echo); got != "got "+credential.Hidden {
					t.Fatalf("%s is redacted as %q", echo, got)
				}
			}
		}
	}
}

func TestWhoSetsAHeader(t *testing.T) {
	p := custom(t, surehook.ProfileDefinition{
		Headers:    map[string]string{"user-agent": "Acme/2", "Accept": "", "Content-Type": "text/plain", "X-Retry": "{retry}", "X-Token": "Key {secret}"},
		Signatures: []surehook.ProfileSignature{{Header: "X-Mac"}},
	})
	e := &surehook.Endpoint{Headers: map[string]string{"content-type": "application/x-own", "X-Own": "own", "x-mac": "stored before the profile"}}
	r := Request{Number: 1, Test: true, EventHeaders: map[string]string{"x_retry": "event", "X-MAC": "event", "x-own": "event", "X-Shop": "event"}}
	fields, _ := NewBuilder(e, p, "Surehook").Build(&r, nil)
	want := map[string]string{"user-agent": "Acme/2", "content-type": "application/x-own", "x-own": "own", "x-shop": "event",
		"x-token": credential.Hidden, "x-mac": credential.Hidden}
	if got := byName(t, fields); !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnAttemptsUUIDIsValidAndUnique(t *testing.T) {
	version4 := regexp.MustCompile(`^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`)
	var seen []string
	for range 200 {
		id := AttemptUUID("dlv_" + ulid.Make().String())
		if !version4.MatchString(id) || slices.Contains(seen, id) {
			t.Fatalf("got %s", id)
		}
		seen = append(seen, id)
	}
}

func TestTheBodysTimeChangesNoOtherByte(t *testing.T) {
	now := time.Now()
	for value, text := range map[string]string{
		"{timestamp}":         strconv.FormatInt(now.Unix(), 10),
		"{timestamp_ms}":      strconv.FormatInt(now.UnixMilli(), 10),
		"{timestamp_rfc3339}": strconv.Quote(now.UTC().Format(time.RFC3339)),
	} {
		p := custom(t, surehook.ProfileDefinition{BodyTimestamp: &surehook.BodyTimestamp{Field: "a.t", Value: value}})
		for body, want := range map[string]string{
			`{}`:                                     `{"a.t":NOW}`,
			" \n{ }\n":                               " \n{\"a.t\":NOW }\n",
			`{"a":{"t":1,"a.t":2} , "n":1.50e3 }`:    `{"a":{"t":1,"a.t":2} , "n":1.50e3,"a.t":NOW }`,
			"\n { \"a.t\" : null , \"b\":\"}\\\"\"}": "\n { \"a.t\" : NOW , \"b\":\"}\\\"\"}",
			`{"a.t":[1,{}],"b":true,"a\u002et":"x"}`: `{"a.t":NOW,"b":true,"a\u002et":NOW}`,
			`{"":false}`:                             `{"":false,"a.t":NOW}`,
			`[{"a.t":1}]`:                            `[{"a.t":1}]`,
			`"{}"`:                                   `"{}"`,
			`{{name}} is not JSON`:                   `{{name}} is not JSON`,
			``:                                       ``,
		} {
			given := []byte(body)
			if got := string(StampBody(p, given, now)); got != strings.ReplaceAll(want, "NOW", text) || string(given) != body {
				t.Errorf("%q became %q", body, got)
			}
		}
	}
}
