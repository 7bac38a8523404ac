package console

import (
	"encoding/json"
	"net/url"
	"strconv"
	"strings"

	"github.com/surehook/surehook/internal/service"
)

// editedField is a form field with the value that it had when the form was opened.
// Only changed fields are saved, so a stale form does not undo somebody else's change.
type editedField struct{ Value, Old string }

// unixNewlines undoes the CRLF line endings that browsers submit.
var unixNewlines = strings.NewReplacer("\r\n", "\n", "\r", "\n")

func savedField(text string) editedField { return editedField{text, text} }

func readField(form url.Values, name string) editedField {
	return editedField{unixNewlines.Replace(form.Get(name)), unixNewlines.Replace(form.Get("old_" + name))}
}

// change returns the field as an input, which is unset if the field is unchanged.
// A blank field removes the setting.
func (f editedField) change() service.Optional[string] {
	switch strings.TrimSpace(f.Value) {
	case strings.TrimSpace(f.Old):
		return service.Optional[string]{}
	case "":
		return null[string]()
	}
	return set(f.Value)
}

// parseChange parses the text of an optional input, if it has one.
func parseChange[T any](text service.Optional[string], parse func(string) (service.Optional[T], error)) (service.Optional[T], error) {
	if text.Value == "" {
		return service.Optional[T]{Set: text.Set, Null: text.Null}, nil
	}
	return parse(text.Value)
}

func metadataText(metadata map[string]string) string {
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if len(metadata) == 0 || encoder.Encode(metadata) != nil {
		return ""
	}
	return editableJSON([]byte(strings.TrimSpace(b.String())))
}

// parseMetadata reads a JSON object of strings, or null.
func parseMetadata(text string) (service.Optional[map[string]string], error) {
	var none service.Optional[map[string]string]
	invalid := refusedForm(map[string]string{"metadata": `must be a JSON object of strings, such as {"team": "billing"}`})
	var values map[string]*string
	if err := json.Unmarshal([]byte(text), &values); err != nil {
		return none, invalid
	}
	if values == nil {
		return null[map[string]string](), nil
	}
	metadata := map[string]string{}
	for key, value := range values {
		if value == nil {
			return none, invalid
		}
		metadata[key] = *value
	}
	return set(metadata), nil
}

// ExtraStatuses lists the statuses that count as success in addition to 2xx.
func (e endpoint) ExtraStatuses() string {
	texts := make([]string, len(e.SuccessStatuses))
	for i, status := range e.SuccessStatuses {
		texts[i] = strconv.Itoa(status)
	}
	return strings.Join(texts, ", ")
}

func parseStatuses(text string) (service.Optional[[]int], error) {
	statuses := []int{}
	for _, item := range split(text) {
		status, err := strconv.Atoi(item)
		if err != nil {
			return service.Optional[[]int]{}, refusedForm(map[string]string{"success_statuses": "must be status codes such as 302, 409"})
		}
		statuses = append(statuses, status)
	}
	return set(statuses), nil
}
