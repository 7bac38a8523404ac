package expr

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook"
)

const formType = "application/x-www-form-urlencoded"

// tryFormat returns the result of a transform, or why it cannot be saved.
func tryFormat(t *testing.T, contentType, source, data string) (Result, error) {
	ep := &surehook.Endpoint{Transform: source, Headers: map[string]string{"content-type": contentType}}
	return NewEvaluator().Try(t.Context(), Transform, ep, event(data))
}

func TestBodyFollowsTheContentType(t *testing.T) {
	for _, c := range []struct{ contentType, source, want string }{
		{formType, `{"To": event.data.total, "Body": "a b&c"}`, "Body=a+b%26c&To=150"},
		{formType, `{"a": [1, null, true], "b": {"c": 9.5}, "d": null, "e": [], "f": ""}`, "a=1&a=true&b%5Bc%5D=9.5&f="},
		{formType, `{"i": event.data.items.map(i, {"s": i.sku})}`, "i%5B0%5D%5Bs%5D=a&i%5B1%5D%5Bs%5D=b"},
		{formType, `{"n": event.data.huge, "b": b"\xff", ?"x": event.data.?absent}`, "b=%2Fw%3D%3D&n=123456789012345678901234567890"},
		{formType, `"a=" + form.escape(event.data.order)`, "a=A%3C1%3E"},
		{formType, `{}`, ""},
		{formType + "; charset=ISO-8859-1", `{"é": "ü"}`, "%E9=%FC"},
		{"text/plain", `"Paid\n" + event.data.order`, "Paid\nA<1>"},
		{"text/plain", `event.data.?order`, "A<1>"},
		{"text/plain", `""`, ""},
		{"text/plain", `{"a": [1]}`, `{"a":[1]}`},
		{`Text/Plain; charset="UTF-8"`, `"é"`, "é"},
		{"text/plain; broken", `"é"`, "é"},
		{"text/plain; charset=shift_jis", `b"\x82\xa0"`, "\x82\xa0"},
		{"application/soap+xml", `"<a>" + xml.escape(event.data.order) + xml.escape(event.data.note) + xml.escape(1) + "</a>"`, "<a>A&lt;1&gt;1</a>"},
		{"text/xml", `xml.escape("\u0000")`, "\uFFFD"},
		{"application/json; charset=utf-16", `"a"`, `"a"`},
		{"application/vnd.acme+JSON", `b"a"`, `"YQ=="`},
		{"json", `"a"`, `"a"`},
	} {
		result, err := tryFormat(t, c.contentType, c.source, order)
		if err != nil {
			t.Errorf("%s, %s: %v", c.contentType, c.source, err)
		} else if result.Body == nil || string(result.Body) != c.want {
			t.Errorf("%s, %s: got %q, %v, want %q", c.contentType, c.source, result.Body, result.Failure, c.want)
		}
	}
}

func TestResultsThatAFormatCannotRepresent(t *testing.T) {
	for _, c := range []struct {
		contentType, source, want string
		onSave                    bool
	}{
		{"application/xml", `{"a": 1}`, "must return a string or bytes", true},
		{"application/xml", `slack(event)`, "must return a string or bytes", true},
		{"application/xml", `event.data.tags`, "must return a string or bytes", false},
		{formType, `[1]`, "must return a map", true},
		{formType, `null`, "must return a map", true},
		{formType, `event.data.items`, "must return a map", false},
		{formType, `event.data.huge`, "must return a map", false},
		{formType, `event.data.?absent`, "must return a map", false},
		{formType, `{"a": {1: 2}}`, "must be strings", false},
		{formType, `{"a": lists.range(9000).map(i, "0123456789")}`, "larger than", false},
		{"text/plain", `lists.range(9000).map(i, "0123456789").join("")`, "larger than", false},
		{"text/plain; charset=utf-16", `"a"`, "charset", true},
		{"text/plain; charset=us-ascii", `"é"`, "cannot represent", false},
	} {
		result, err := tryFormat(t, c.contentType, c.source, order)
		got := result.Failure
		if c.onSave {
			got = err
		}
		if !strings.Contains(fmt.Sprint(got), c.want) {
			t.Errorf("%s, %s: on save %v, on evaluation %v", c.contentType, c.source, err, result.Failure)
		}
	}
}

func TestAnyTextSurvivesFormsAndXML(t *testing.T) {
	pieces := []string{"&", "=", "+", "%41", " ", ";", "<", ">", "]]>", `"`, "'", "\r", "\n", "\t", "&amp;", "é", "😀", "a", `\`}
	random := rand.New(rand.NewPCG(3, 4))
	for range 100 {
		var text string
		for range random.IntN(12) {
			text += pieces[random.IntN(len(pieces))]
		}
		body := func(contentType, source string) []byte {
			data, err := json.Marshal(text)
			if err != nil {
				t.Fatal(err)
			}
			result, err := tryFormat(t, contentType, source, string(data))
			if err != nil {
				t.Fatal(err)
			}
			return result.Body
		}
		for _, source := range []string{`{"k" + event.data: event.data}`, `"k" + form.escape(event.data) + "=" + form.escape(event.data)`} {
			form, err := url.ParseQuery(string(body(formType, source)))
			if err != nil {
				t.Fatal(err)
			}
			if len(form) != 1 || !slices.Equal(form["k"+text], []string{text}) {
				t.Errorf("%q became %q", text, form)
			}
		}
		var element struct {
			Attribute string `xml:"v,attr"`
			Text      string `xml:",chardata"`
		}
		if err := xml.Unmarshal(body("text/xml", `"<a v='%s'>%s</a>".format([xml.escape(event.data), xml.escape(event.data)])`), &element); err != nil {
			t.Fatal(err)
		}
		if element.Attribute != text || element.Text != text {
			t.Errorf("%q became %q", text, element)
		}
	}
}
