package rawjson

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

func FuzzDeepValuesSurviveDecodingAndEncoding(f *testing.F) {
	for _, depth := range []uint16{1, foldDepth - 4, 9998, 10001} {
		f.Add("{\"]\\\"<\" :\n[1, {}]}", depth)
		f.Add("tru", depth)
	}
	f.Fuzz(func(t *testing.T, inner string, depth uint16) {
		n := 1 + int(depth)%11000
		nest := func(s string) string { return strings.Repeat("[", n) + s + strings.Repeat("]", n) }
		var page struct {
			Items []struct{ Body json.RawMessage }
		}
		err := Unmarshal([]byte(`{"Items":[{"Body":`+nest(inner)+`},{"Body":2}]}`), &page)
		var compact, line bytes.Buffer
		if json.Compact(&compact, []byte(inner)) != nil || ExceedsDepth([]byte(inner), 100) {
			if err == nil && inner == "tru" {
				t.Error("invalid JSON was accepted")
			}
			return
		}
		if err != nil || string(page.Items[0].Body) != nest(inner) || string(page.Items[1].Body) != "2" {
			t.Fatal("decoding changed the value:", err)
		}
		if err := Encode(&line, &page.Items[0], &page.Items[0].Body); err != nil || line.String() != `{"Body":`+nest(compact.String())+"}\n" {
			t.Error("encoding changed the value:", err)
		}
	})
}
