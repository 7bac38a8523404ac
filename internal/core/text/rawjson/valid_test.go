package rawjson

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/tidwall/gjson"
)

// maxDepth is the nesting limit of encoding/json.
const maxDepth = 10000

const everyToken = ` {"a" : [1, -0.5e+10, 20E3, true, false, null, {}, [ ]], "longer than a word é": {"":"\u00aF\n\\\"/"}} `

func compareValidators(t *testing.T, b []byte) {
	t.Helper()
	if got := Valid(b, maxDepth); got != json.Valid(b) || len(b) <= 8<<10 && got != gjson.ValidBytes(b) {
		t.Fatalf("Valid(%.200q) = %v", b, got)
	}
}

func TestValidJSONMatchesOtherValidatorsAfterEveryEdit(t *testing.T) {
	doc := []byte(everyToken)
	for i := range doc {
		for j := i; j <= len(doc); j++ {
			compareValidators(t, doc[i:j])
			compareValidators(t, slices.Concat(doc[:i], doc[j:]))
		}
		for c := range 256 {
			compareValidators(t, slices.Concat(doc[:i], []byte{byte(c)}, doc[i:]))
			compareValidators(t, slices.Concat(doc[:i], []byte{byte(c)}, doc[i+1:]))
		}
	}
	for _, depth := range []int{maxDepth, maxDepth + 1} {
		compareValidators(t, []byte(strings.Repeat("[", depth)+strings.Repeat("]", depth)))
	}
}

func TestSkipTextMatchesABytewiseSearch(t *testing.T) {
	for pair := range 1 << 16 {
		for at := range 10 {
			b := []byte("abcdefghij.\"")
			b[at], b[at+1] = byte(pair), byte(pair>>8)
			want := slices.IndexFunc(b, func(c byte) bool { return c < ' ' || c == '"' || c == '\\' })
			if got := skipText(b, 0); got != want {
				t.Fatalf("skipText(%q) = %d, want %d", b, got, want)
			}
		}
	}
}
