package request

import (
	"bytes"
	"encoding/json"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/rawjson"
	"github.com/surehook/surehook/profile"
)

// sentinelBody is {eventId, name, timestamp, data, cursor}. data is the event's own,
// with its subject and summary in it; what isn't an object is its value. A body over
// the profile's bound has those two alone, and says so.
func sentinelBody(e *surehook.Event, id string, data []byte) []byte {
	subject, summary := "", ""
	if len(e.Subjects) > 0 {
		subject = e.Subjects[0]
	}
	if c, ok := e.CloudEvent(); ok {
		summary, _ = c.Extensions["summary"].(string)
	}
	tail := sentinelTail(subject, summary)
	if summary == "" { // keep the data's own
		tail = sentinelTail(subject, gjson.GetBytes(data, "summary").Str)
	}
	b := make([]byte, 0, len(data)+len(tail)+len(id)+len(e.Type)+128)
	b = append(sentinelHead(b, e, id), '{')
	head := len(b)
	b = append(append(spread(b, data), tail...), '}')
	if most := profile.Sentinel.MaxBody; len(b) > most {
		b = append(append(b[:head], sentinelTail(subject, summary)...), `,"truncated":true}`...)
	}
	return b
}

// subscriptionBody is sentinelBody with the event's data unchanged, and never shortened. MCP
// clients refuse data that is not an object, so any other value becomes one member.
func subscriptionBody(b []byte, e *surehook.Event, id string, data []byte) []byte {
	b = sentinelHead(b, e, id)
	if bytes.HasPrefix(bytes.TrimSpace(data), []byte("{")) {
		b = append(b, data...)
	} else {
		b = append(append(append(b, `{"value":`...), data...), '}')
	}
	return append(b, `,"cursor":null}`...)
}

// sentinelHead appends the part of the body before the data.
func sentinelHead(b []byte, e *surehook.Event, id string) []byte {
	b = rawjson.AppendMember(append(b, '{'), "eventId", id)
	b = rawjson.AppendMember(append(b, ','), "name", e.Type)
	b = rawjson.AppendMember(append(b, ','), "timestamp", Timestamp(e.OccurredAt))
	return append(b, `,"data":`...)
}

// sentinelTail returns the last members of data, and the rest of the body up to its closing brace.
func sentinelTail(subject, summary string) []byte {
	tail := rawjson.AppendMember(nil, "subject", subject)
	tail = rawjson.AppendMember(append(tail, ','), "summary", summary)
	return append(tail, `},"cursor":null`...)
}

// spread writes the members of an object as they stand, but for those that are
// written behind them, each followed by a comma. Another value becomes one member.
func spread(b, data []byte) []byte {
	d := json.NewDecoder(bytes.NewReader(data))
	if open, err := d.Token(); err != nil || open != json.Delim('{') {
		return append(append(append(b, `"value":`...), data...), ',')
	}
	for d.More() {
		name, err := d.Token()
		if err != nil {
			break // it was valid JSON when it was accepted
		}
		var value json.RawMessage
		if err := d.Decode(&value); err != nil {
			break
		}
		if key, _ := name.(string); key != "subject" && key != "summary" {
			b = append(append(append(rawjson.AppendString(b, key), ':'), value...), ',')
		}
	}
	return b
}
