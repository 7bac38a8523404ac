package forms

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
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

// ReadField reads the form values NAME and old_NAME. An omitted field is unchanged.
func ReadField(form url.Values, name string) EditedField {
	old := UnixNewlines.Replace(form.Get("old_" + name))
	if !form.Has(name) {
		return SavedField(old)
	}
	return EditedField{UnixNewlines.Replace(form.Get(name)), old}
}

// Changed reports whether the user changed more than the white space around the value.
func (f EditedField) Changed() bool { return abbreviate(f.Value) != abbreviate(f.Old) }

// Change returns the field as an input, which is unset if the field is unchanged.
// A blank field removes the setting.
func (f EditedField) Change() apitypes.Optional[string] {
	if !f.Changed() {
		return apitypes.Optional[string]{}
	}
	return SetOrRemove(strings.TrimSpace(f.Value) == "", f.Value)
}

// abbreviate trims a value and replaces a long one with its hash, so that old values
// do not double the size of a form.
func abbreviate(text string) string {
	if text = strings.TrimSpace(text); len(text) > 256 {
		return fmt.Sprintf("%x", sha256.Sum256([]byte(text)))
	}
	return text
}

// OldValues are the values that a form's fields were opened with, by name. The template
// "old-values" writes them as old_NAME.
type OldValues map[string]string

// Refresh returns a copy of a submitted form in which the fields that the user did not change
// have their stored values, and still count as unchanged. A nil form gives a newly opened one.
func Refresh(submitted url.Values, stored map[string]string) (url.Values, OldValues) {
	form, old := url.Values{}, OldValues{}
	maps.Copy(form, submitted)
	for name, value := range stored {
		if !ReadField(submitted, name).Changed() {
			form.Set(name, value)
			form.Set("old_"+name, abbreviate(value))
		}
		old[name] = form.Get("old_" + name)
	}
	return form, old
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
