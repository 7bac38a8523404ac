package row

import (
	"encoding/json"
	"reflect"
	"strings"

	"github.com/surehook/surehook"
)

// TagPrefix marks stored tags, so that a text search cannot mistake another field for one.
const TagPrefix = "#"

// Message returns the columns message and request_key of an event.
func Message(m *surehook.Message) (message, requestKey string) {
	if m == nil {
		return "", ""
	}
	stored := *m
	stored.Tags, stored.RequestKey = nil, ""
	for _, tag := range m.Tags {
		stored.Tags = append(stored.Tags, TagPrefix+tag)
	}
	if !reflect.ValueOf(&stored).Elem().IsZero() {
		b, _ := json.Marshal(&stored) // its fields always marshal
		message = string(b)
	}
	return message, m.RequestKey
}

// ParseMessage reads the column message.
func ParseMessage(text string) (*surehook.Message, error) {
	if text == "" {
		return nil, nil
	}
	m := new(surehook.Message)
	err := json.Unmarshal([]byte(text), m)
	for i, tag := range m.Tags {
		m.Tags[i] = strings.TrimPrefix(tag, TagPrefix)
	}
	return m, err
}
