package accept

import (
	"bytes"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/core/text/rawjson"
)

// AuditData builds the data of an audit event: the purple-wolf envelope from its labels onward. labels
// is JSON, or nil for none. event is copied unchanged.
func AuditData(labels []byte, middleware, router, entryPoint, instance string, event []byte) []byte {
	b := make([]byte, 0, len(labels)+len(event)+len(middleware)+len(router)+len(entryPoint)+len(instance)+128)
	b = append(b, '{')
	if len(labels) > 0 {
		b = append(append(append(b, `"labels":`...), labels...), ',')
	}
	b = rawjson.AppendMemberOrNull(append(b, `"source":{`...), "middleware", middleware)
	b = rawjson.AppendMemberOrNull(append(b, ','), "router", router)
	b = rawjson.AppendMemberOrNull(append(b, ','), "entry_point", entryPoint)
	b = rawjson.AppendMember(append(b, ','), "relay_instance", instance)
	b = append(b, `},"event":`...)
	return append(append(b, event...), '}')
}

// IsAuditData reports whether data has the form that AuditData returns. Any other data, whatever the
// event's type, becomes the envelope's member event.
func IsAuditData(data []byte) bool {
	if !bytes.HasPrefix(data, []byte(`{"source":{`)) && !bytes.HasPrefix(data, []byte(`{"labels":{`)) || data[len(data)-1] != '}' {
		return false
	}
	want := []string{"labels", "source", "event"}
	if data[2] == 's' {
		want = want[1:]
	}
	ok := true
	gjson.ParseBytes(data).ForEach(func(key, value gjson.Result) bool {
		if ok = len(want) > 0 && key.Str == want[0] && value.IsObject(); ok && key.Str != "event" {
			ok = auditStrings(value, want[0])
		}
		if ok {
			want = want[1:]
		}
		return ok
	})
	return ok && len(want) == 0
}

// auditStrings tells whether labels are texts, and the source has its four fields.
func auditStrings(object gjson.Result, name string) bool {
	want, n, ok := []string{"middleware", "router", "entry_point", "relay_instance"}, 0, true
	object.ForEach(func(key, value gjson.Result) bool {
		n++
		switch {
		case name == "labels":
			ok = value.Type == gjson.String
		case n > len(want) || key.Str != want[n-1]:
			ok = false
		default:
			ok = value.Type == gjson.String || value.Type == gjson.Null && n < len(want)
		}
		return ok
	})
	return ok && n > 0 && (name == "labels" || n == len(want))
}

// ForgeableSubject marks an audit event from a log to which a client can add lines. Its
// deliveries fail without a request, and only a replay sends it.
const ForgeableSubject = "surehook:forgeable-log"
