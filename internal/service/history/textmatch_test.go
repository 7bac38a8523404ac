package history

import (
	"encoding/json"
	"testing"
	"unicode/utf8"
)

func TestTextMatcher(t *testing.T) {
	for _, c := range []struct {
		data, text string
		want       bool
	}{
		{`{"order":"A-17"}`, `a-17`, true},
		{`{"order":"A-17"}`, `"order":"A`, true},
		{`{"order":"A-17"}`, `A_17`, false},
		{`{"order":"A-17"}`, `A%`, false},
		{`"caf\u00E9"`, `CAFÉ`, true},
		{`"caf\u00E9"`, `caf\u00e9`, true},
		{`"caf\\u00e9"`, `café`, false},
		{`"ΟΔΟΣ"`, `οδος`, true},
		{`"a\/b \"c\""`, `a/b "c"`, true},
		{`"\ud83d\ude00"`, `😀`, true},
		{`"\ud83d\u0041"`, `a`, true},
		{`\u00`, `é`, false},
		{`a\`, `b`, false},
	} {
		if got := newTextMatcher(c.text).inJSON([]byte(c.data)); got != c.want {
			t.Errorf("%s in %s: got %t", c.text, c.data, got)
		}
	}
}

func FuzzUnescapeJSON(f *testing.F) {
	for _, seed := range []string{`a\n\\n\"\/`, `\u00e9\ud83d\ude00`, `\ud83d\ud83d\ude00`, `\ude00`, `\u12`, `\`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, escaped string) {
		got := string(unescapeJSON([]byte(escaped)))
		var want string
		if utf8.ValidString(escaped) && json.Unmarshal([]byte(`"`+escaped+`"`), &want) == nil && got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
