package expr

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"

	"github.com/surehook/surehook/internal/core/event/accept"
)

// encode appends v as JSON. Objects and arrays from the event keep their original bytes.
func (e *evaluation) encode(b []byte, v ref.Val) []byte {
	raw := rawJSON(v)
	e.charge(2 + len(raw)/copiedPerStep + byteLength(v)/decodedPerStep)
	if raw != "" {
		b = append(b, raw...)
	} else {
		b = e.encodeComputed(b, v)
	}
	e.checkSize(b)
	return b
}

func (e *evaluation) checkSize(output []byte) {
	if limit := accept.BaseTransformBytes + 2*len(e.data.raw); len(output) > limit {
		e.abort(fmt.Errorf("the output is larger than %d bytes", limit))
	}
}

func (e *evaluation) encodeComputed(b []byte, v ref.Val) []byte {
	switch v := v.(type) {
	case types.Null:
		return append(b, "null"...)
	case types.Bool, types.Int, types.Uint, bigInt:
		return fmt.Append(b, v.Value())
	case types.Double:
		if math.IsInf(float64(v), 0) || math.IsNaN(float64(v)) {
			e.abort(errors.New("JSON cannot represent infinity or NaN"))
		}
		return append(b, formatDouble(float64(v))...)
	case types.String, types.Timestamp, types.Duration:
		return appendString(b, keyText(v))
	case types.Bytes:
		return appendString(b, base64.StdEncoding.EncodeToString(v))
	case *types.Optional:
		if v.HasValue() {
			return e.encode(b, v.GetValue())
		}
		return append(b, "null"...)
	case traits.Mapper:
		b = append(b, '{')
		for key := range elements(v) {
			if key.Type() != types.StringType {
				e.abort(errors.New("the keys of a JSON object must be strings"))
			}
			b = append(e.encode(b, key), ':')
			b = append(e.encode(b, v.Get(key)), ',')
		}
		return append(bytes.TrimSuffix(b, []byte(",")), '}')
	case traits.Lister:
		b = append(b, '[')
		for element := range elements(v) {
			b = append(e.encode(b, element), ',')
		}
		return append(bytes.TrimSuffix(b, []byte(",")), ']')
	}
	e.abort(fmt.Errorf("JSON cannot represent a %s", typeName(v)))
	return nil
}

// appendString does not escape HTML, which could make text six times as long.
func appendString(b []byte, s string) []byte {
	if !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' || r == '"' || r == '\\' }) {
		return append(append(append(b, '"'), s...), '"')
	}
	out := bytes.NewBuffer(b)
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(s) // a string always encodes
	return bytes.TrimSuffix(out.Bytes(), []byte("\n"))
}
