package yamlfile

import (
	"encoding/json"
	"strconv"

	"go.yaml.in/yaml/v3"

	"github.com/surehook/surehook/internal/core/text/rawjson"
)

// JSON returns the value as JSON text, with its keys in order and its numbers as written.
func (v Value) JSON() json.RawMessage { return v.appendJSON(nil) }

func (v Value) appendJSON(b []byte) []byte {
	if !v.Given() {
		return append(b, "null"...)
	}
	switch v.Node.Kind {
	case yaml.MappingNode:
		b = append(b, '{')
		start := len(b)
		for key, val := range v.Pairs() {
			if len(b) > start {
				b = append(b, ',')
			}
			b = append(rawjson.AppendReadableString(b, key.Value), ':')
			b = v.Field(key.Value, val).appendJSON(b)
		}
		return append(b, '}')
	case yaml.SequenceNode:
		b = append(b, '[')
		for i, item := range v.Node.Content {
			if i > 0 {
				b = append(b, ',')
			}
			b = place(v.d, item, v.Path+"["+strconv.Itoa(i)+"]").appendJSON(b)
		}
		return append(b, ']')
	}
	return v.appendScalar(b)
}

func (v Value) appendScalar(b []byte) []byte {
	switch v.Node.Tag {
	case "!!bool":
		return strconv.AppendBool(b, v.Flag(false))
	case "!!int", "!!float":
		if json.Unmarshal([]byte(v.Node.Value), new(json.Number)) != nil {
			v.Fault("is not a JSON number; write it in decimal form, or put it in quotes")
		}
		return append(b, v.Node.Value...)
	}
	return rawjson.AppendReadableString(b, v.Node.Value)
}
