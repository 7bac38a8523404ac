package typecheck

import (
	"encoding/json"
	"testing"
)

// HugeNumber terminates, and accepts any JSON with fewer than four digits.
func FuzzHugeNumber(f *testing.F) {
	for _, seed := range []string{`1e400`, `[1e99999]`, `"1e99999"`, `{"a":-1E+0005}`, `1e`, `"`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		digits := 0
		for _, c := range data {
			if c >= '0' && c <= '9' {
				digits++
			}
		}
		if json.Valid(data) && digits < 4 && HugeNumber(data) {
			t.Fatalf("%q", data)
		}
	})
}
