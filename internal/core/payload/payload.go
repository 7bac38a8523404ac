// Package payload writes the JSON that the dispatcher and the relay share.
package payload

import (
	"bytes"
	"encoding/json"

	"github.com/tidwall/gjson"
)

// OrNull appends a member whose value is null if it is empty.
func OrNull(b []byte, name, value string) []byte {
	if value != "" {
		return Member(b, name, value)
	}
	return append(append(append(b, '"'), name...), `":null`...)
}

// Member appends a name and a string value.
func Member(b []byte, name, value string) []byte {
	b = append(b, '"')
	b = append(b, name...)
	return Quoted(append(b, `":`...), value)
}

// Quoted writes a JSON string.
func Quoted(b []byte, s string) []byte {
	if plain(s) {
		return append(append(append(b, '"'), s...), '"')
	}
	quoted, err := json.Marshal(s)
	if err != nil {
		quoted = []byte(`""`) // a string always marshals
	}
	return append(b, quoted...)
}

// plain tells strings that need no escaping in JSON.
func plain(s string) bool {
	for i := range len(s) {
		if c := s[i]; c < 0x20 || c >= 0x7f || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' {
			return false
		}
	}
	return true
}

// Audit makes the data of an audit event: the purple-wolf envelope from its labels
// on. labels are JSON, nil for none; the event's bytes are taken as they are.
func Audit(labels []byte, middleware, router, entryPoint, instance string, event []byte) []byte {
	b := make([]byte, 0, len(labels)+len(event)+len(middleware)+len(router)+len(entryPoint)+len(instance)+128)
	b = append(b, '{')
	if len(labels) > 0 {
		b = append(append(append(b, `"labels":`...), labels...), ',')
	}
	b = OrNull(append(b, `"source":{`...), "middleware", middleware)
	b = OrNull(append(b, ','), "router", router)
	b = OrNull(append(b, ','), "entry_point", entryPoint)
	b = Member(append(b, ','), "relay_instance", instance)
	b = append(b, `},"event":`...)
	return append(append(b, event...), '}')
}

// IsAudit tells data that Audit made, or that could be: anything else, of whatever
// type, becomes the envelope's event as a whole.
func IsAudit(data []byte) bool {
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
			ok = texts(value, want[0])
		}
		if ok {
			want = want[1:]
		}
		return ok
	})
	return ok && len(want) == 0
}

// texts tells whether labels are texts, and the source has its four fields.
func texts(object gjson.Result, name string) bool {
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
