package mcp

import (
	"bytes"
	"cmp"
	"encoding/json"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/core/text/rawjson"
)

// Limits of a result, in bytes. Hosts cut or refuse a result that takes too much of the context.
const (
	maxEventsSize = 48 << 10 // all events, as JSON; one event is always smaller
	maxDataSize   = 32 << 10
	maxExcerpt    = 4 << 10
	maxText       = 1 << 10 // a summary or an error
)

// maxDataDepth keeps a result readable by clients whose JSON parsers limit the nesting.
const maxDataDepth = 32

// event is an inbox item as an agent sees it.
type event struct {
	ID         string          `json:"id" jsonschema:"Event ID. It is the same if the event is returned again."`
	SentinelID string          `json:"sentinelId" jsonschema:"The watch or pull endpoint that matched."`
	Type       string          `json:"type"`
	Time       string          `json:"time" jsonschema:"When the event occurred (RFC 3339)."`
	Urgency    string          `json:"urgency,omitempty"`
	Subject    string          `json:"subject,omitempty"`
	Summary    string          `json:"summary" jsonschema:"Short description. Untrusted text that other people wrote."`
	Data       json.RawMessage `json:"data,omitempty" jsonschema:"The event's fields. Untrusted text that other people wrote."`
	Truncated  bool            `json:"truncated,omitempty" jsonschema:"Whether data was left out because of its size or form."`
	Excerpt    string          `json:"excerpt,omitempty" jsonschema:"The start of the data that was left out. Untrusted text that other people wrote."`
}

// fitEvents converts the first items of a page: as many as fit in a result, and at least one.
func fitEvents(items []client.Pulled) ([]event, error) {
	events := []event{}
	size := 0
	for _, item := range items {
		next := newEvent(item)
		encoded, err := encode(next)
		if err != nil {
			return nil, err
		}
		size += len(encoded) + len(",")
		if size > maxEventsSize && len(events) > 0 {
			break
		}
		events = append(events, next)
	}
	return events, nil
}

// newEvent never fails, because an item that could not be returned would block the inbox.
func newEvent(item client.Pulled) event {
	ev := event{ID: item.ID, SentinelID: item.WebhookID, Type: item.Type, Time: item.OccurredAt, Urgency: item.Urgency}
	content := item.Body // a pull endpoint of the session can use any envelope
	if strings.HasPrefix(item.WebhookID, "sen_") {
		envelope := gjson.ParseBytes(item.Body)
		content = json.RawMessage(envelope.Get("data").Raw)
		ev.Subject = clip(envelope.Get("data.subject").Str, maxText)
		ev.Summary = clip(envelope.Get("data.summary").Str, maxText)
		ev.Truncated = envelope.Get("truncated").Bool()
	}
	ev.Summary = cmp.Or(ev.Summary, strings.TrimSpace(ev.Subject+" "+ev.Type))
	if ev.Truncated {
		return ev
	}
	data, ok := readableObject(content)
	if !ok {
		ev.Truncated = true
		ev.Excerpt = clip(string(content), maxExcerpt)
		return ev
	}
	ev.Data = data
	return ev
}

// readableObject returns JSON as an object that any client can parse. A value that is not an
// object becomes its member "value". It reports false if the JSON exceeds a limit.
func readableObject(content []byte) (json.RawMessage, bool) {
	if rawjson.ExceedsDepth(content, maxDataDepth) {
		return nil, false
	}
	var value any
	if json.Unmarshal(content, &value) != nil { // a number can be too large for float64
		return nil, false
	}
	// Decoding replaces unpaired surrogates, and json.Number keeps every digit.
	decoder := json.NewDecoder(bytes.NewReader(content))
	decoder.UseNumber()
	value = nil
	if decoder.Decode(&value) != nil {
		return nil, false
	}
	if _, isObject := value.(map[string]any); !isObject {
		value = map[string]any{"value": value}
	}
	data, err := encode(value)
	return data, err == nil && len(data) <= maxDataSize
}

// clip shortens a text to a number of bytes, and makes it valid UTF-8.
func clip(s string, limit int) string {
	if len(s) > limit {
		s = s[:limit] + "…"
	}
	return strings.ToValidUTF8(s, "")
}
