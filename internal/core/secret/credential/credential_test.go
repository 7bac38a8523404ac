package credential_test

import (
	"bytes"
	cryptorand "crypto/rand"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/secret/seal"
)

const origin = "https://hooks-0123456789abcdef.example.com:8443"

func TestMaskURLHidesTokensAndKeepsNames(t *testing.T) {
	for path, want := range map[string]string{
		"/services/T024BE7LD/B024BE7LH/XXXXXXXXXXXXXXXXXXXXXXXX": "/services/T024BE7LD/B024BE7LH/[hidden]",
		"/api/webhooks/123456789012345678/a-B_c1d2e3f4g5/github": "/api/webhooks/[hidden]/[hidden]/github",
		"/bot123456:ABC-DEF1234/sendMessage":                     "/[hidden]/sendMessage",
		"/hooks/qwkzjxhvbnmdlrtpyfgcsaeiou":                      "/hooks/[hidden]",
		"/0b9f1c1e-5a7d-4c1b-9a55-0c2f6a3d7e11/":                 "/[hidden]/",
		"/in;key=abc123":                                         "/[hidden]",
		"/in?a=1&next=/b?c":                                      "/in?[hidden]",
	} {
		if got := credential.MaskURL(origin + path); got != origin+want {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
	for _, path := range []string{"", "/", "/in?", "/api/v2/notifications", "/subscription-lifecycle-events-v2", "/handleStripeWebhook.php", "/customer_104233"} {
		if got := credential.MaskURL(origin + path); got != origin+path {
			t.Errorf("%s was masked: %s", path, got)
		}
	}
}

func TestRandomTokensAreMasked(t *testing.T) {
	const lower, digits = "abcdefghijklmnopqrstuvwxyz", "0123456789"
	random := rand.New(rand.NewPCG(1, 2))
	mixed := lower + strings.ToUpper(lower) + digits
	for _, alphabet := range []string{digits, digits + "abcdef", lower, lower + digits, mixed, mixed + "-_"} {
		for range 2000 {
			token := make([]byte, 20+random.IntN(40))
			for i := range token {
				token[i] = alphabet[random.IntN(len(alphabet))]
			}
			if got := credential.MaskURL(origin + "/" + string(token)); got != origin+"/[hidden]" {
				t.Errorf("not masked: %s", got)
			}
		}
	}
}

func TestRedactRemovesEchoedCredentials(t *testing.T) {
	headers := map[string]string{"Authorization": "Bearer header-token", "Content-Type": "text/plain", "X-Version": "2", "Cookie": "a=b; sid=c00kie/value"}
	for text, want := range map[string]string{
		`{"sid":"c00kie\/value"} c00kie%2Fvalue`:  `{"sid":"[hidden]"} [hidden]`,
		"Cannot POST /hooks/P4thT0k3nP4thT0k3n":   "Cannot POST /hooks/[hidden]",
		"bad sig query%2Btoken (query+token)":     "bad sig [hidden] ([hidden])",
		"header-token expired 2 hours ago":        "[hidden] expired 2 hours ago",
		"text/plain refused for Bearer header-to": "text/plain refused for [hidden]",
	} {
		if got := credential.Redact(text, origin+"/hooks/P4thT0k3nP4thT0k3n?v=2&sig=query%2Btoken", headers); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRedactFindsACredentialThatIsNotASCII(t *testing.T) {
	redactor := credential.NewRedactor("", nil, `"clé"-😀-123`)
	for _, echo := range []string{`\"cl\u00e9\"-\ud83d\ude00-123`, `\"cl\u00E9\"-\uD83D\uDE00-123`,
		`\"cl\u00c3\u00a9\"-\u00f0\u009f\u0098\u0080-123`, "\"clÃ©\"-ð\u009f\u0098\u0080-123"} {
		if got := redactor.Redact("<" + echo + ">"); got != "<[hidden]>" {
			t.Errorf("got %q", got)
		}
	}
}

func keyring(t testing.TB) *seal.Keyring {
	keys, err := seal.NewKeyring(cryptorand.Reader, bytes.Repeat([]byte{1}, 32))
	if err != nil {
		t.Fatal(err)
	}
	return keys
}

func TestSealedValuesOpenOnlyInTheirOwnPlace(t *testing.T) {
	keys := keyring(t)
	e := surehook.Endpoint{ID: "whk_1", URL: origin + "/?t=1", Headers: map[string]string{"A": "a"}}
	if err := credential.Seal(keys, &e); err != nil {
		t.Fatal(err)
	}
	for _, moved := range []surehook.Endpoint{
		{ID: "whk_2", URL: e.URL}, {ID: "whk_2", Headers: e.Headers}, {ID: e.ID, Headers: map[string]string{"B": e.Headers["A"]}},
	} {
		if err := credential.Open(keys, &moved); err == nil || len(credential.Ciphertexts(&moved)) != 1 {
			t.Errorf("opened %+v", moved)
		}
	}
}

func FuzzSealedValuesRoundTripAndCannotBeSent(f *testing.F) {
	f.Add("in/P4thT0k3nP4thT0k3n?t=1", "Authorization", "Bearer x")
	f.Add("[hidden]?[hidden]", "A|b", "")
	f.Add("in?", "A", "sealed:pm1.a.b.c")
	keys := keyring(f)
	client, err := egress.New(egress.Config{})
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(client.Close)
	f.Fuzz(func(t *testing.T, path, name, value string) {
		target, err := client.ParseURL(origin + "/" + path)
		if err != nil || !egress.ValidHeader(name, value) || len(value) > 8<<10 {
			return
		}
		want := surehook.Endpoint{ID: "whk_1", URL: target.URL(), Headers: map[string]string{name: value}}
		e := want
		if err := credential.Seal(keys, &e); err != nil {
			t.Fatal(err)
		}
		if _, err := client.ParseURL(e.URL); err == nil && e.URL != want.URL || egress.ValidHeader(name, e.Headers[name]) {
			t.Fatalf("could be sent: %q %q", e.URL, e.Headers)
		}
		if err := credential.Open(keys, &e); err != nil || e.URL != want.URL || !maps.Equal(e.Headers, want.Headers) {
			t.Fatalf("got %q %q, %v", e.URL, e.Headers, err)
		}
	})
}
