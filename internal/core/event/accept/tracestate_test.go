package accept

import (
	"fmt"
	"strings"
	"testing"
)

func TestTracestateIsValidatedAndBounded(t *testing.T) {
	entries := func(count, size int) string {
		list := make([]string, count)
		for i := range list {
			list[i] = fmt.Sprintf("k%02d=%s", i, strings.Repeat("v", size-4))
		}
		return strings.Join(list, ",")
	}
	long := "long=" + strings.Repeat("v", 256)
	for header, want := range map[string]string{
		"a=1, \t,1t@vendor=b c:d ":      "a=1,1t@vendor=b c:d",
		"a=1,Upper=2":                   "",
		"a=1,b":                         "",
		"a=":                            "",
		"a=b=c":                         "",
		"a=1\r\nX-Evil: 1":              "",
		"a=1\n":                         "",
		"a=é":                           "",
		long:                            long,
		long + "v":                      "",
		strings.Repeat("k", 257) + "=v": "",
		entries(32, 5):                  entries(32, 5),
		entries(33, 5):                  "",
		entries(9, 56):                  entries(9, 56), // 512 bytes
		entries(10, 56):                 entries(9, 56),
		long + "," + entries(3, 128):    entries(3, 128),
	} {
		if got := tracestate(header); got != want {
			t.Errorf("%q: got %q, want %q", header, got, want)
		}
	}
}
