package forms

import (
	"encoding/json"
	"strings"

	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// ParseChange parses the text of an optional input, if it has one.
func ParseChange[T any](text apitypes.Optional[string], parse func(string) (apitypes.Optional[T], error)) (apitypes.Optional[T], error) {
	if text.Value == "" {
		return apitypes.Optional[T]{Set: text.Set, Null: text.Null}, nil
	}
	return parse(text.Value)
}

// MetadataText returns metadata as editable JSON, or "" if there is none.
func MetadataText(metadata map[string]string) string {
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if len(metadata) == 0 || encoder.Encode(metadata) != nil {
		return ""
	}
	return format.EditableJSON([]byte(strings.TrimSpace(b.String())))
}

// ParseMetadata reads a JSON object of strings, or null.
func ParseMetadata(text string) (apitypes.Optional[map[string]string], error) {
	var none apitypes.Optional[map[string]string]
	invalid := Refused(map[string]string{"metadata": `must be a JSON object of strings, such as {"team": "billing"}`})
	var values map[string]*string
	if err := json.Unmarshal([]byte(text), &values); err != nil {
		return none, invalid
	}
	if values == nil {
		return Null[map[string]string](), nil
	}
	metadata := map[string]string{}
	for key, value := range values {
		if value == nil {
			return none, invalid
		}
		metadata[key] = *value
	}
	return Set(metadata), nil
}
