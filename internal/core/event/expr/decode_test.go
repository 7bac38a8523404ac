package expr

import (
	"strconv"
	"strings"
	"testing"
)

func TestDecoding(t *testing.T) {
	const numbers = `{"id":9007199254740993,"huge":123456789012345678901234567890,"price":1.10}`
	deep := strings.Repeat("[", 100) + strings.Repeat("]", 100)
	for _, c := range []struct{ source, text, want string }{
		{`json.decode(event.data)`, " " + numbers + "\n", numbers},
		{`[json.decode(event.data).id + 2, json.decode(event.data).huge]`, numbers, `[9007199254740995,123456789012345678901234567890]`},
		{`json.decode(json.decode(event.data)).a`, `"{\"a\":null}"`, `null`},
		{`json.decode(base64.decode(event.data)).a`, "eyJhIjoiPz8+In0=\n", `"??>"`},
		{`json.decode(base64.decode(event.data)).a`, "eyJhIjoiPz8-In0", `"??>"`},
		{`json.decode(event.data)`, deep, deep},
	} {
		if got := try(t, Transform, c.source, strconv.Quote(c.text)); string(got.Body) != c.want {
			t.Errorf("%s of %s = %s, %v", c.source, c.text, got.Body, got.Failure)
		}
	}
	for _, c := range []struct{ source, text, want string }{
		{`json.decode(event.data)`, `{"hunter2":`, "one JSON value"},
		{`json.decode(event.data)`, `1 2`, "one JSON value"},
		{`json.decode(event.data)`, ``, "one JSON value"},
		{`json.decode(base64.decode(event.data))`, `Iv8i`, "in UTF-8"},
		{`json.decode(size(event.data))`, ``, "cannot apply json.decode to int"},
		{`base64.decode(event.data)`, `hunter2!`, "a string in base64"},
		{`json.decode(event.data) == json.decode(event.data)`, deep, "levels deep"},
	} {
		got := try(t, Transform, c.source, strconv.Quote(c.text))
		if got.Failure == nil {
			t.Fatalf("%s of %s = %s", c.source, c.text, got.Body)
		}
		if message := got.Failure.Error(); !strings.Contains(message, c.want) || strings.Contains(message, "hunter2") {
			t.Errorf("%s of %s: %s", c.source, c.text, message)
		}
	}
}
