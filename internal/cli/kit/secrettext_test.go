package kit

import (
	"slices"
	"testing"
)

func TestSplitSecrets(t *testing.T) {
	for _, c := range []struct {
		text   string
		commas bool
		want   []string
	}{
		{" a \n", true, []string{" a "}},
		{"a, b", true, []string{"a", "b"}},
		{"a, b \r\n \r\nc", false, []string{"a, b ", "c"}},
		{" whsec_A, whsec_B \n whsk_C\n", false, []string{"whsec_A", "whsec_B", "whsk_C"}},
	} {
		if got := SplitSecrets(c.text, c.commas); !slices.Equal(got, c.want) {
			t.Errorf("%q: got %q, want %q", c.text, got, c.want)
		}
	}
}
