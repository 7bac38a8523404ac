package shell

import "testing"

func TestArgQuotesOnlyWhatAShellInterprets(t *testing.T) {
	for text, want := range map[string]string{
		"acme-eu_1": "acme-eu_1",
		"müller":    "müller",
		"":          "''",
		"a;b$x":     "'a;b$x'",
		"a b":       "'a b'",
		"~*":        "'~*'",
		"it's":      `'it'\''s'`,
		"a\nb":      `"$(printf %b 'a\nb')"`,
	} {
		if got := Arg(text); got != want {
			t.Errorf("Arg(%q) = %s, want %s", text, got, want)
		}
	}
}
