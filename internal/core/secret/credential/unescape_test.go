package credential

import (
	"encoding/json"
	"fmt"
	"html"
	"math/rand/v2"
	"net/url"
	"strings"
	"testing"
)

func TestASecretIsHiddenInAnyEscaping(t *testing.T) {
	asJSON := func(s string) string {
		b, _ := json.Marshal(s)
		return string(b[1 : len(b)-1])
	}
	random := rand.New(rand.NewPCG(1, 2))
	somePunctuation := func(format string) func(string) string {
		return func(s string) string {
			var b strings.Builder
			for _, c := range s {
				if strings.ContainsRune(`&'+ <"/=`, c) && random.IntN(3) > 0 {
					fmt.Fprintf(&b, format, c)
				} else {
					b.WriteRune(c)
				}
			}
			return b.String()
		}
	}
	escapings := []func(string) string{asJSON, html.EscapeString, url.PathEscape, url.QueryEscape,
		somePunctuation("&#x%x;"), somePunctuation("&#%d;"), somePunctuation("%%%02x"), somePunctuation(`\u%04X`), somePunctuation(`\x%02x`)}
	for _, secret := range []string{"Tom&Jerry-2024", "it's a+b <secret>", `pa"ss/w=rd&😀é`, "100%41 & more"} {
		r := NewRedactor("", nil, secret)
		for _, inner := range escapings {
			for _, outer := range []func(string) string{strings.Clone, asJSON, url.QueryEscape} {
				form := outer(inner(secret))
				if got, want := r.Redact(`a\u0026b: `+form+", "+form+"."), `a\u0026b: `+Hidden+", "+Hidden+"."; got != want {
					t.Errorf("%s gave %s, want %s", form, got, want)
				}
			}
		}
	}
}

func TestAnExcerptThatEndsInAnEscapedSecretIsHidden(t *testing.T) {
	r := NewRedactor("", nil, "Tom&Jerry<2024")
	for _, text := range []string{`got Tom\u0026Jerr`, `got Tom\u0026Jerry\u00`, `got Tom&#38;Jerry&l`} {
		if got, want := r.Redact(text), "got "+Hidden; got != want {
			t.Errorf("%s gave %s, want %s", text, got, want)
		}
	}
}
