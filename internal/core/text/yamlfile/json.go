package yamlfile

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"strconv"

	"go.yaml.in/yaml/v4"

	"github.com/surehook/surehook/internal/core/text/rawjson"
)

// parseJSON makes the nodes of a JSON document.
func parseJSON(text []byte, limits Limits) (*yaml.Node, *Problem) {
	r := jsonReader{text: text, limits: limits, line: 1}
	if !json.Valid(text) {
		err := json.Unmarshal(text, new(json.RawMessage))
		at := int64(len(text))
		if e, ok := errors.AsType[*json.SyntaxError](err); ok {
			at = e.Offset
		}
		return nil, r.invalid(at, err)
	}
	r.tokens = jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	return r.node()
}

type jsonReader struct {
	text   []byte
	tokens *jsontext.Decoder
	limits Limits
	nodes  int

	line   int // at offset
	offset int64
}

// lineAt requires that offsets only grow.
func (r *jsonReader) lineAt(offset int64) int {
	r.line += bytes.Count(r.text[r.offset:offset], []byte("\n"))
	r.offset = offset
	return r.line
}

func (r *jsonReader) invalid(offset int64, err error) *Problem {
	return &Problem{Line: r.lineAt(offset), Message: "is not valid JSON: " + err.Error()}
}

// node reads a key or a value. It returns nil at the end of an object or an array.
func (r *jsonReader) node() (*yaml.Node, *Problem) {
	token, err := r.tokens.ReadToken()
	if err != nil {
		return nil, r.invalid(r.tokens.InputOffset(), err)
	}
	n := &yaml.Node{Kind: yaml.ScalarNode, Line: r.lineAt(r.tokens.InputOffset())}
	switch token.Kind() {
	case '}', ']':
		return nil, nil
	case '{':
		n.Kind, n.Tag = yaml.MappingNode, "!!map"
	case '[':
		n.Kind, n.Tag = yaml.SequenceNode, "!!seq"
	case '"':
		n.Tag, n.Value = "!!str", token.String()
	case '0':
		n.Tag, n.Value = "!!float", token.String()
		if _, err := strconv.ParseInt(n.Value, 10, 64); err == nil {
			n.Tag = "!!int"
		}
	case 't', 'f':
		n.Tag, n.Value = "!!bool", token.String()
	default:
		n.Tag = "!!null"
	}
	r.nodes++
	switch {
	case r.nodes > r.limits.Nodes:
		return nil, r.limits.tooMany(n.Line, "up to this line")
	case r.tokens.StackDepth() > r.limits.Depth:
		return nil, r.limits.tooDeep(n.Line)
	case n.Kind == yaml.ScalarNode:
		return n, nil
	}
	for {
		child, bad := r.node()
		if bad != nil {
			return nil, bad
		}
		if child == nil {
			return n, nil
		}
		n.Content = append(n.Content, child)
	}
}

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
