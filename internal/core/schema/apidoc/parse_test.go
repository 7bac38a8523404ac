package apidoc

import (
	"fmt"
	"strings"
	"testing"
)

func TestToJSON(t *testing.T) {
	for name, c := range map[string]struct{ in, want string }{
		"order and digits":  {`{"b": 1.50, "a": [12345678901234567890123, 1e400]}`, `{"b":1.50,"a":[12345678901234567890123,1e400]}`},
		"escapes":           {"{\t\"a\\/\": \"\\u00e9\\n\\ud83d\\ude00\", \"\": \"<b>\"}", `{"a/":"é\n😀","":"<b>"}`},
		"byte order mark":   {"\ufeff{\"a\":null}\r\n", `{"a":null}`},
		"UTF-16":            {"\xff\xfea\x00:\x00 \x001\x00", `{"a":1}`},
		"JSON lines":        {"{\"a\":1}\n{\"a\":2}\n", `[{"a":1},{"a":2}]`},
		"YAML numbers":      {"[1.50, +1, .5, 5., -2e3, 0x1f, 0o17, 12345678901234567890123]", `[1.50,1,0.5,5,-2e3,31,15,12345678901234567890123]`},
		"YAML strings":      {"[no, 2024-01-02, 01234, 1_000, 1.2.3, .inf, '1', !!str 2, +, .]", `["no","2024-01-02","01234","1_000","1.2.3",".inf","1","2","+","."]`},
		"YAML keys":         {"200: True\nnull: ~\nempty:\n", `{"200":true,"null":null,"empty":null}`},
		"merge keys":        {"a: &a {x: 1, y: [1]}\nb: {<<: [*a, {x: 2, z: 2}], y: 3}\nc: *a\n", `{"a":{"x":1,"y":[1]},"b":{"y":3,"x":1,"z":2},"c":{"x":1,"y":[1]}}`},
		"document markers":  {"---\na: 1\n---\n", `{"a":1}`},
		"anchors in anchor": {"a: &a [&b [1]]\nb: *b\nc: *a\n", `{"a":[[1]],"b":[1],"c":[[1]]}`},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := ToJSON([]byte(c.in))
			if err != nil {
				t.Fatal(err)
			}
			wantText(t, got, c.want)
		})
	}
}

func TestToJSONRefuses(t *testing.T) {
	aliases := "a0: &a0 [x, x, x, x, x, x, x, x, x]\n"
	for i := 1; i < 12; i++ {
		aliases += fmt.Sprintf("a%d: &a%d [%s]\n", i, i, strings.Repeat(fmt.Sprintf("*a%d,", i-1), 9))
	}
	for name, c := range map[string]struct{ in, want string }{
		"nothing":           {" \n# comment\n", "is empty"},
		"missing value":     {"{\n \"é\": }", "line 2, column 7: invalid JSON"},
		"later line":        {"{\"a\":1}\n{\"a\":1,}\n", "line 2, column 8: invalid JSON"},
		"stray value":       {`{"a":1} 2`, "only an object can follow"},
		"cut off":           {`{"a": [1`, "invalid JSON: unexpected end"},
		"YAML syntax":       {"a: 1\n\tb: 2", "line 2: is not valid YAML"},
		"Latin-1":           {"a: 1\nb: M\xfcller", "line 2, column 5: the text is not UTF-8"},
		"duplicate key":     {"a: 1\nb: 2\na: 3", `line 3: the key "a" appears twice`},
		"two documents":     {"a: 1\n---\nb: 2", "line 2: a second YAML document"},
		"template":          {"a: {{name}}", "line 1, column 5: a key must be a string"},
		"merged scalar":     {"a: {<<: 1}", "<< must merge a mapping"},
		"deep JSON":         {strings.Repeat("[", 300) + strings.Repeat("]", 300), "256 levels"},
		"deep YAML":         {strings.Repeat("- ", 20_000) + "a", "256 levels"},
		"recursive alias":   {"a: &a [*a]", "contains itself"},
		"exploding aliases": {aliases, "more than 2000000 keys"},
		"long aliased text": {"a: &a " + strings.Repeat("x", 1<<16) + "\nb: [" + strings.Repeat("*a,", 1<<10) + "]", "32 MiB of text through aliases"},
		"many YAML nodes":   {"[" + strings.Repeat("a,", maxValues) + "]", "more than 2000000 keys"},
		"many JSON values":  {"[" + strings.Repeat("{},", maxValues) + "1]", "limit of 2000000 values"},
		"too large":         {string(make([]byte, MaxBytes+1)), "limit of 32 MiB"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := ToJSON([]byte(c.in))
			wantError(t, err, c.want)
		})
	}
}
