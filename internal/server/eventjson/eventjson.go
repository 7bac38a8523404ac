// Package eventjson decodes published events, in Surehook's own format and as
// CloudEvents. The REST API and the broker intake share it.
package eventjson

import (
	"bytes"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/text/usertext"
)

// Overhead is the size allowed for an event's fields beside its data.
const Overhead = 64 << 10

// Decode reads the body of POST /v1/events. The event's data points into body. prefix
// goes before the paths of invalid fields.
func Decode(body []byte, prefix string, ev *surehook.Event) error {
	d := decoder{FieldErrors: accept.FieldErrors{Prefix: prefix}}
	return d.result(d.event(body, ev))
}

// DecodeStructured reads a CloudEvent in JSON. It works on a copy of the event, because
// its decoder moves the event to the heap, and callers of Decode should not pay for that.
func DecodeStructured(body []byte, prefix string, ev *surehook.Event) error {
	d := decoder{FieldErrors: accept.FieldErrors{Prefix: prefix}}
	decoded := *ev
	syntax := d.cloudEvent(body, &decoded)
	*ev = decoded
	return d.result(syntax)
}

// DecodeBinary reads a CloudEvent whose attributes are HTTP headers.
func DecodeBinary(h http.Header, body []byte, ev *surehook.Event) error {
	var d decoder
	decoded := *ev
	d.cloudHeaders(h, body, &decoded)
	*ev = decoded
	return d.Err()
}

// BodyData returns the data of an event that holds an HTTP body, in the form of a CloudEvent
// in binary mode. contentType is empty or valid.
func BodyData(source, contentType string, body []byte) ([]byte, error) {
	c := cloud{decoder: &decoder{}, out: surehook.CloudEvent{Source: source, DataContentType: contentType}}
	c.body(body)
	if err := c.Err(); err != nil {
		return nil, err
	}
	return c.out.Form(), nil
}

// DecodeMessage reads a broker's message in any of these forms, and reports whether it
// is a CloudEvent.
func DecodeMessage(headers map[string]string, body []byte, ev *surehook.Event) (cloudEvent bool, err error) {
	if h := binaryHeaders(headers); h != nil {
		return true, DecodeBinary(h, body, ev)
	}
	if body, err = Text(body); err != nil {
		return false, err
	}
	if isCloudEvent(body) {
		return true, DecodeStructured(body, "", ev)
	}
	return false, Decode(body, "", ev)
}

// isCloudEvent searches for the name first, which is faster than parsing. A search for
// text that starts with a rare byte is faster still.
func isCloudEvent(body []byte) bool {
	if !bytes.Contains(body, []byte(`version"`)) {
		return false
	}
	return bytes.Contains(body, []byte(`"specversion"`)) && gjson.GetBytes(body, "specversion").Exists()
}

// attributePrefixes are those of the CloudEvents bindings for Kafka, HTTP and AMQP.
var attributePrefixes = []string{"ce_", "ce-", "cloudevents_", "cloudevents:"}

// binaryHeaders returns the HTTP headers of a CloudEvent in binary mode, or nil for another message.
func binaryHeaders(headers map[string]string) http.Header {
	if len(headers) == 0 {
		return nil
	}
	h := http.Header{}
	for name, value := range headers {
		name = strings.ToLower(name)
		if name == "content-type" {
			h.Set(name, value)
		}
		for _, prefix := range attributePrefixes {
			if attribute, ok := strings.CutPrefix(name, prefix); ok {
				h.Add("Ce-"+attribute, url.PathEscape(value))
			}
		}
	}
	if h.Get("Ce-Specversion") == "" || strings.HasPrefix(h.Get("Content-Type"), "application/cloudevents") {
		return nil
	}
	// Only the HTTP binding forbids this attribute. The JavaScript SDK sends it on Kafka.
	if headerValue := h.Get("Ce-Datacontenttype"); headerValue != "" {
		contentType, _ := headerText(headerValue)
		h.Set("Content-Type", contentType)
	}
	h.Del("Ce-Datacontenttype")
	return h
}

// result returns the syntax error if there is one, and otherwise the field errors.
func (d *decoder) result(syntax error) error {
	switch {
	case syntax == nil:
		return d.Err()
	case d.Prefix != "":
		return surehook.Invalid(strings.TrimSuffix(d.Prefix, "."), syntax.Error())
	}
	return bodyError(syntax)
}

// Text skips a UTF-8 byte order mark and refuses UTF-16 and UTF-32 by name.
func Text(body []byte) ([]byte, error) {
	if len(body) > 1 && body[0] == '{' && body[1] != 0 {
		return body, nil
	}
	if encoding := usertext.EncodingOf(body); encoding.Wide() {
		return nil, surehook.Invalid("body", fmt.Sprintf("is encoded as %s; send UTF-8", encoding))
	}
	return bytes.TrimPrefix(body, []byte(usertext.BOM)), nil
}

// TraceContext returns a request's traceparent and tracestate, if it has one valid traceparent.
func TraceContext(h http.Header) (parent, state string) {
	if v := h["Traceparent"]; len(v) == 1 && Traceparent(v[0]) != "" {
		return v[0], strings.Join(h["Tracestate"], ",")
	}
	return "", ""
}

// Traceparent returns a trace context if it is a valid one of version 00, and otherwise
// nothing, as the standard requires.
func Traceparent(t string) string {
	if len(t) != 55 {
		return ""
	}
	if t[:3] != "00-" || t[35] != '-' || t[52] != '-' || !hexDigits(t[3:35]) || !hexDigits(t[36:52]) || !hexDigits(t[53:]) {
		return ""
	}
	if strings.Trim(t[3:35], "0") == "" || strings.Trim(t[36:52], "0") == "" {
		return ""
	}
	return t
}

func hexDigits(s string) bool {
	for i := range len(s) {
		if c := s[i]; (c < '0' || c > '9') && (c < 'a' || c > 'f') {
			return false
		}
	}
	return true
}

// CheckEmpty accepts only the body {}, and names the fields of any other object.
func CheckEmpty(body []byte) error {
	s := scanner{b: body}
	var d decoder
	if s.next() != '{' {
		return surehook.Invalid("body", "must be omitted or {} for this operation")
	}
	err := s.members(func(name string, _ []byte) error {
		d.Refuse(name, "is not a known field: this operation takes no body")
		return nil
	})
	if err == nil {
		err = s.end()
	}
	if err != nil {
		return bodyError(err)
	}
	return d.Err()
}
