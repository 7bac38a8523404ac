package forms

import (
	"encoding/json"
	"net/url"
	"strings"

	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// EditedField is a form field with the value that it had when the form was opened.
// Only changed fields are saved, so a stale form does not undo somebody else's change.
type EditedField struct{ Value, Old string }

// SavedField returns an unchanged field.
func SavedField(text string) EditedField { return EditedField{text, text} }

// ReadField reads the form values NAME and old_NAME.
func ReadField(form url.Values, name string) EditedField {
	return EditedField{UnixNewlines.Replace(form.Get(name)), UnixNewlines.Replace(form.Get("old_" + name))}
}

// Change returns the field as an input, which is unset if the field is unchanged.
// A blank field removes the setting.
func (f EditedField) Change() apitypes.Optional[string] {
	switch strings.TrimSpace(f.Value) {
	case strings.TrimSpace(f.Old):
		return apitypes.Optional[string]{}
	case "":
		return Null[string]()
	}
	return Set(f.Value)
}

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
