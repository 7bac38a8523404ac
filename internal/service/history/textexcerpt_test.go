package history

import (
	"strings"
	"testing"
)

func TestExcerpt(t *testing.T) {
	long := strings.Repeat("é", excerptContext)
	for _, c := range []struct {
		text, owner, data string
		want              TextMatch
	}{
		{"a-17", "", `{"n":"A-170"}`, TextMatch{"data", `{"n":"`, "A-17", `0"}`, false}},
		{"a-17", "", `["A-170", "A-17"]`, TextMatch{"data", `["A-170", "`, "A-17", `"]`, true}},
		{"17", "", `{"n": 17}`, TextMatch{"data", `{"n": `, "17", `}`, true}},
		{"n", "", `{"n":1}`, TextMatch{"data", `{"`, "n", `":1}`, false}},
		{"a-17", "A-17", `"A-170"`, TextMatch{"owner", "", "A-17", "", true}},
		{"é", "", `"caf\u00c9"`, TextMatch{"data", `"caf`, "É", `"`, false}},
		{`\u00`, "", `"\u00c9"`, TextMatch{"data", `"`, `\u00`, `c9"`, false}},
		{"x", "", "\"Ⱥ\xffK x\"", TextMatch{"data", "\"Ⱥ\uFFFDK ", "x", `"`, false}}, // folding changes their lengths
		{"x", "", `"` + long + "x" + long + `"`, TextMatch{"data", "…" + long, "x", long + "…", false}},
	} {
		if got := newTextMatcher(c.text).excerpt(c.owner, "", []byte(c.data)); got == nil || *got != c.want {
			t.Errorf("%q in %s: got %+v, want %+v", c.text, c.data, got, c.want)
		}
	}
}
