package inbound

import (
	"compress/gzip"
	"compress/zlib"
	"encoding/json"
	"strconv"
	"strings"
	"testing"

	"github.com/surehook/surehook"
)

func gzipped(t *testing.T, text string) string {
	t.Helper()
	var out strings.Builder
	w := gzip.NewWriter(&out)
	_, err := w.Write([]byte(text))
	check(t, err)
	check(t, w.Close())
	return out.String()
}

func deflated(t *testing.T, text string) string {
	t.Helper()
	var out strings.Builder
	w := zlib.NewWriter(&out)
	_, err := w.Write([]byte(text))
	check(t, err)
	check(t, w.Close())
	return out.String()
}

func TestABodyIsDecodedAsItIsDeclared(t *testing.T) {
	s := open(t)
	for i, c := range []struct {
		contentType, encoding, body string
		want                        string // the data that endpoints get
		storedType                  string // of a body that is neither JSON nor a form
		base64                      bool
	}{
		{contentType: formType + "; charset=iso-8859-1", body: "name=M%FCller&%E4=1", want: `{"name":"Müller","ä":"1"}`},
		{contentType: formType + "; charset=iso-8859-1", body: "name=M%C3%BCller", want: `{"name":"Müller"}`},
		{contentType: formType, body: "charset=windows-1252&price=5%80", want: `{"charset":"windows-1252","price":"5€"}`},
		{contentType: formType, body: "_charset_=Shift_JIS&a=%93%FA", want: `{"_charset_":"Shift_JIS","a":"日"}`},
		{contentType: "application/json; charset=ISO-8859-1", body: "{\"a\":\"\xfc\"}", want: `{"a":"ü"}`},
		{contentType: "application/json; charset=ISO-8859-1", body: `{"a":"ü"}`, want: `{"a":"ü"}`},
		{contentType: "application/json; charset=utf-16", body: "\xfe\xff\x00[\x001\x00]", want: `[1]`},
		{contentType: "application/json", body: "\ufeff[2]", want: `[2]`},
		{contentType: "application/json", encoding: "gzip", body: gzipped(t, `[3]`), want: `[3]`},
		{contentType: "application/json", encoding: "gzip", body: `[4]`, want: `[4]`},
		{contentType: "application/json", encoding: "X-Gzip", body: gzipped(t, `[5]`), want: `[5]`},
		{contentType: "application/json", encoding: "deflate", body: deflated(t, `[6]`), want: `[6]`},
		{contentType: "application/json", encoding: "deflate", body: `80`, want: `80`},
		{contentType: "text/xml", body: "<?xml version='1.0' encoding='ISO-8859-1'?><a>\xfc</a>",
			want: "<?xml version='1.0' encoding='ISO-8859-1'?><a>ü</a>", storedType: "text/xml; charset=utf-8"},
		{contentType: "application/soap+xml", body: "\xff\xfe<\x00a\x00/\x00>\x00", want: "<a/>", storedType: "application/soap+xml; charset=utf-8"},
		{contentType: "text/xml; broken", body: "\xfe\xff\x00<\x00a\x00/\x00>", want: "<a/>", storedType: "text/xml; charset=utf-8"},
		{contentType: "audio/mpeg", body: "\xff\xfea\x00", want: "//5hAA==", storedType: "audio/mpeg", base64: true},
		{contentType: "application/xml", body: "<a>ü</a>\n", want: "<a>ü</a>\n", storedType: "application/xml"},
		{contentType: "text/xml; charset=latin1", body: "<a>\xfc</a>", want: "<a>ü</a>", storedType: "text/xml; charset=utf-8"},
		{contentType: "text/plain; charset=nonsense", body: "\xfc", want: "/A==", storedType: "text/plain; charset=nonsense", base64: true},
		{contentType: "application/pdf", body: "\x00\xff", want: "AP8=", storedType: "application/pdf", base64: true},
		{contentType: formType, body: "a=%zz", want: "YT0leno=", storedType: formType, base64: true},
		{contentType: formType, body: "a=%ff", want: "YT0lZmY=", storedType: formType, base64: true},
	} {
		d := now("shopify", "1", c.body).with("Content-Type", c.contentType, "Content-Encoding", c.encoding, "X-Shopify-Webhook-Id", strconv.Itoa(i))
		s.post(d, 200)
		s.post(d, 200)
		ev := s.newEvents(1)[0]
		got := string(ev.Content())
		stored, opaque := ev.CloudEvent()
		if opaque {
			check(t, json.Unmarshal(ev.Content(), &got))
		}
		if got != c.want || stored.DataContentType != c.storedType || stored.Base64 != c.base64 {
			t.Errorf("%s %q became %s", c.contentType, c.body, ev.Data)
		}
	}
}

func TestAMultipartFormBecomesAnObject(t *testing.T) {
	s := open(t)
	part := func(header, content string) string {
		return "--b\r\nContent-Disposition: form-data; " + header + "\r\n\r\n" + content + "\r\n"
	}
	post := func(body string) *surehook.Event {
		t.Helper()
		s.post(now("shopify", "1", body).with("Content-Type", "multipart/form-data; boundary=b"), 200)
		return s.newEvents(1)[0]
	}
	const end = "--b--\r\n"
	form := part(`name="to"`, "<a>") + part(`name="to"`, "ü\r\n") + part(`name="raw"`, "\xff") +
		part("name=\"latin\"\r\nContent-Type: text/plain; charset=latin1", "\xfc") +
		part("name=\"file\"; filename=\"a.txt\"\r\nContent-Type: text/plain", "hi")
	const want = `{"file":{"filename":"a.txt","content_type":"text/plain","base64":"aGk="},"latin":"ü",` +
		`"raw":{"filename":"","content_type":"","base64":"/w=="},"to":["<a>","ü\r\n"]}`
	if got := post(form + end).Data; string(got) != want {
		t.Errorf("got %s", got)
	}
	for name, body := range map[string]string{"truncated": form, "no boundary": "text", "no name": part("a=b", "c") + end} {
		if _, opaque := post(body).CloudEvent(); !opaque {
			t.Errorf("%s: the body was not kept as it is", name)
		}
	}
	for parts, fails := range map[int]bool{maxFormParts: false, maxFormParts + 1: true} {
		if _, err := multipartData([]byte(strings.Repeat(part("name=a", "1"), parts)+end), "b"); (err != nil) != fails {
			t.Errorf("%d parts: %v", parts, err)
		}
	}
}
