package svix

import (
	"fmt"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/text/rawjson"
)

// maxValues limits the JSON values that one body is decoded into. A decoded value takes
// many times the memory of its text, so the size limit alone is not enough.
const maxValues = 10_000

// checkValueCount refuses a body with too many values, without decoding them.
func checkValueCount(body []byte) error {
	if len(body) < 2*maxValues { // a value and its comma take two bytes
		return nil
	}
	object := gjson.ParseBytes(body)
	if !object.IsObject() {
		return nil // the decoder refuses it without building anything
	}
	total := 0
	for name, value := range object.ForEach {
		total += decodedValues(name.Str, value)
		if total > maxValues {
			return surehook.Invalid(accept.ClipPath(name.Str), fmt.Sprintf("is too large: a request may have %d JSON values besides its payload", maxValues))
		}
	}
	return nil
}

// decodedValues counts the values that decoding a top-level field creates.
func decodedValues(name string, value gjson.Result) int {
	count := 1
	switch strings.ToLower(name) {
	case "payload", "data": // kept as text
	case "schemas": // each version is kept as text
		for range value.ForEach {
			count++
		}
	default:
		count += rawjson.CountCommas([]byte(value.Raw))
	}
	return count
}
