package receiving

import (
	"bytes"
	"fmt"
	"testing"
)

func FuzzParseCaptured(f *testing.F) {
	f.Add([]byte("POST / HTTP/1.1\r\nContent-Length: 1\r\n\r\nx\n"))
	f.Add([]byte("a: b\n\n"))
	f.Add([]byte("Content-Length: -5\n\nxx"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		r, err := parseCaptured(raw)
		if err == nil && !bytes.Contains(raw, r.body) {
			t.Error("the body isn't in the file")
		}
	})
}

// Each message in verdicts equals the signing package's message without its prefix.
func TestVerdictsAreTheLibrarys(t *testing.T) {
	for _, v := range verdicts {
		if got := "signing: " + whyNot(fmt.Errorf("x: %w", v.err)); got != v.err.Error() {
			t.Errorf("%q, and the library says %q", got, v.err)
		}
	}
}
