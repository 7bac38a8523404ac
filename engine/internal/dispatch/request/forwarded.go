package request

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/rawjson"
	"github.com/surehook/surehook/internal/core/wire"
)

// ForwardedHeaders returns the headers of an event that an endpoint gets, or nil.
func ForwardedHeaders(e *surehook.Endpoint, ev *surehook.Event) map[string]string {
	if len(ev.Headers) == 0 {
		return nil
	}
	var headers map[string]string
	for _, f := range wire.Forwarded(e, &describe(e).profile, ev.Headers, nil) {
		if headers == nil {
			headers = map[string]string{}
		}
		headers[f.Name] = f.Value
	}
	return headers
}

// appendHeadersMember adds an event's headers to its element of a batch, if it has any.
func (r *Route) appendHeadersMember(b []byte, ev *surehook.Event) []byte {
	fields := wire.Forwarded(r.Endpoint, &r.profile, ev.Headers, nil)
	if len(fields) == 0 {
		return b
	}
	b = append(b, `,"headers":{`...)
	for i, f := range fields {
		if i > 0 {
			b = append(b, ',')
		}
		b = rawjson.AppendMember(b, f.Name, f.Value) // a header name needs no escapes
	}
	return append(b, '}')
}
