package eventjson

import (
	"encoding/json"

	"github.com/surehook/surehook"
)

// traceField collects an event's field traceparent. Like the header, it is ignored if it
// is invalid or repeated.
type traceField struct {
	count  int
	parent string // empty unless it is valid
}

func (t *traceField) add(d *decoder, v []byte) {
	t.count++
	if text, ok := unquote(v); ok {
		t.parent = Traceparent(text)
	} else if !json.Valid(v) { // the whole event is not JSON then
		d.Refuse("traceparent", "is not valid JSON")
	}
}

// apply replaces the trace context from the headers, whose tracestate belongs only to their own traceparent.
func (t *traceField) apply(ev *surehook.Event) {
	if t.count != 1 || t.parent == "" {
		return
	}
	if t.parent != ev.Trace {
		ev.TraceState = ""
	}
	ev.Trace = t.parent
}
