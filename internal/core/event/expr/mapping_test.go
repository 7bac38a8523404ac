package expr

import (
	"strings"
	"testing"
)

func TestMapping(t *testing.T) {
	headers := map[string]string{"b": "2", "a": "\xff"}
	for _, c := range []struct{ source, body, want string }{
		{`{"data": body}`, "\ufeff" + `{"n": 1.50} `, `{"data":{"n": 1.50}}`},
		{`body.split(",")`, `a,b`, `["a","b"]`},
		{`body`, "\xff\x00", `"/wA="`},
		{`body.skip ? null : {"a": 1}`, `{"skip": true}`, `null`},
		{`body.events.map(event, event.name)`, `{"events": [{"name": "a"}]}`, `["a"]`},
		{`body == null`, ``, `true`},
		{`[key, headers]`, `1`, `["k",{"a":"` + "\uFFFD" + `","b":"2"}]`},
		{`headers.?missing.orValue("none")`, `1`, `"none"`},
		{`body.order.id`, `{"private": 1}`, `error: line 1, column 11: the field "order" is missing`},
		{`headers.topic`, `1`, `error: line 1, column 8: the field "topic" is missing`},
	} {
		m, err := CompileMapping(c.source)
		if err != nil {
			t.Fatalf("%s: %v", c.source, err)
		}
		out, err := m.Apply(Message{Body: []byte(c.body), Key: []byte("k"), Headers: headers})
		got := string(out)
		if err != nil {
			got = "error: " + err.Error()
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%s = %s, want %s", c.source, got, c.want)
		}
	}
}

func TestMappingNamesItsVariables(t *testing.T) {
	_, err := CompileMapping(`event.data`)
	if err == nil || !strings.Contains(err.Error(), "body, key, headers and query") {
		t.Errorf("got %v", err)
	}
}
