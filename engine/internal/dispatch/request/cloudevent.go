package request

import (
	"fmt"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/rawjson"
)

// originalCloudEvent renders the CloudEvent that e was published as. attributes
// contains id and type only if e has aliases for them. If another tenant used the id
// first, the webhook-id replaces it, so that tenants cannot mask each other's events.
func originalCloudEvent(b []byte, e *surehook.Event, id string, attributes, content []byte, base64 bool) []byte {
	typ, others := e.Type, make([]byte, 0, len(attributes))
	gjson.ParseBytes(attributes).ForEach(func(name, value gjson.Result) bool {
		switch {
		case name.Str == "type":
			typ = value.String()
		case name.Str != "id":
			others = append(append(append(append(others, ','), name.Raw...), ':'), value.Raw...)
		case id == e.ID:
			id = value.String()
		}
		return true
	})
	b = rawjson.AppendMember(append(b, `{"specversion":"1.0",`...), "id", id)
	b = append(rawjson.AppendMember(append(b, ','), "type", typ), others...)
	switch {
	case content == nil:
		return append(b, '}')
	case base64:
		b = append(b, `,"data_base64":`...)
	default:
		b = append(b, `,"data":`...)
	}
	return append(append(b, content...), '}')
}

// source returns the source attribute of an event that was not published as a
// CloudEvent. It encodes only the characters that make a URI reference invalid.
func source(e *surehook.Event) string {
	if e.Tenant == "" {
		return "surehook"
	}
	b := append(make([]byte, 0, 64), "surehook/"...)
	for i, c := range []byte(e.Tenant) {
		valid := c > ' ' && c <= '~' && strings.IndexByte("\"<>[\\]^`{|}", c) < 0
		switch c {
		case '#':
			valid = i == strings.IndexByte(e.Tenant, '#')
		case '%':
			valid = i+2 < len(e.Tenant) && strings.Trim(e.Tenant[i+1:i+3], "0123456789abcdefABCDEF") == ""
		}
		if valid {
			b = append(b, c)
		} else {
			b = fmt.Appendf(b, "%%%02X", c)
		}
	}
	return string(b)
}
