package console

import (
	"encoding/json"
	"net/url"
	"strconv"
	"strings"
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

// apply adds a changed field to an API request. A blank field removes the setting.
func (f editedField) apply(in map[string]any, name string, parse func(string) (any, error)) (err error) {
	switch strings.TrimSpace(f.Value) {
	case strings.TrimSpace(f.Old):
	case "":
		in[name] = nil
	default:
		in[name], err = parse(f.Value)
	}
	return err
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

// parseMetadata returns the text as it is, so that the API can reject duplicate keys.
func parseMetadata(text string) (any, error) {
	if json.Unmarshal([]byte(text), new(map[string]string)) != nil {
		return nil, refusedForm(map[string]string{"metadata": `must be a JSON object of strings, such as {"team": "billing"}`})
	}
	return json.RawMessage(text), nil
}

// ExtraStatuses lists the statuses that count as success in addition to 2xx.
func (e endpoint) ExtraStatuses() string {
	texts := make([]string, len(e.SuccessStatuses))
	for i, status := range e.SuccessStatuses {
		texts[i] = strconv.Itoa(status)
	}
	return strings.Join(texts, ", ")
}

func parseStatuses(text string) (any, error) {
	statuses := []int{}
	for _, item := range split(text) {
		status, err := strconv.Atoi(item)
		if err != nil {
			return nil, refusedForm(map[string]string{"success_statuses": "must be status codes such as 302, 409"})
		}
		statuses = append(statuses, status)
	}
	return statuses, nil
}
