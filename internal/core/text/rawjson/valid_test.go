package rawjson

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

func inArrays(value string, depth int) []byte {
	return []byte(strings.Repeat("[", depth) + value + strings.Repeat("]", depth))
}

func TestValidLimitsTheDepth(t *testing.T) {
	for text, want := range map[string]bool{
		`[{"a":1}]`: true, `[[],[],[]]`: true, `["[[[{{{"]`: true,
		`[[[]]]`: false, `{"a":[{}]}`: false, `[1,]`: false, ``: false,
	} {
		if got := Valid([]byte(text), 2); got != want {
			t.Errorf("Valid(%q, 2) = %t", text, got)
		}
	}
}

// The edited value lies where ValidAtAnyDepth divides the text, and beyond the depth limit of encoding/json.
func TestValidAtAnyDepthAgreesWithJSONValid(t *testing.T) {
	const value = `{"a\"]":[1,{}],"b":[[]]}`
	for i := range len(value) {
		for _, insert := range []string{"", "[", "}", `"`, ",", "1"} {
			edited := slices.Concat([]byte(value[:i]), []byte(insert), []byte(value[i+1:]))
			want := json.Valid(inArrays(string(edited), 3))
			for _, depth := range []int{3, 2*foldDepth - 2, 2*foldDepth - 1} {
				if got := ValidAtAnyDepth(inArrays(string(edited), depth)); got != want {
					t.Errorf("%s in %d arrays: got %t, want %t", edited, depth, got, want)
				}
			}
		}
	}
	deep := inArrays(value, 100_000)
	if !ValidAtAnyDepth(deep) || ValidAtAnyDepth(deep[1:]) || ValidAtAnyDepth(deep[:len(deep)/2]) || ValidAtAnyDepth(slices.Concat(deep, deep)) {
		t.Error("wrong result at 100,000 levels")
	}
}
