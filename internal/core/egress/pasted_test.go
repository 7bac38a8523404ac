package egress

import (
	"strings"
	"testing"
)

func TestPastedURLsLoseSurroundingBlanks(t *testing.T) {
	const url = "https://hooks.example.com/a"
	guard := NewGuard(nil, nil)
	for _, blank := range []string{" ", "\t", "\u00a0", "\u200b", "\u200e", "\ufeff", "\u3000"} {
		if target, err := guard.ParseURL(blank + url + blank + "\r\n"); err != nil || target.URL() != url {
			t.Errorf("%+q around the URL: %v", blank, err)
		}
		if _, err := guard.ParseURL(url + blank + "b"); err == nil || !strings.Contains(err.Error(), "character") {
			t.Errorf("%+q within the URL: %v", blank, err)
		}
	}
}
