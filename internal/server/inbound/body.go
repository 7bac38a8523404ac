package inbound

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"
)

var (
	errFormat   = errors.New("the body is neither JSON nor a form")
	errForm     = errors.New("the form is malformed or has too many fields")
	errFormText = errors.New("the form is not UTF-8")
)

// jsonData returns a JSON body unchanged, and a form as a JSON object. The body decides
// before Content-Type does, because that header is not signed.
func jsonData(req *request) ([]byte, error) {
	if json.Valid(req.body) {
		return req.body, nil
	}
	mediaType, _, _ := mime.ParseMediaType(req.Header.Get("Content-Type")) // empty if it is malformed
	if mediaType != "application/x-www-form-urlencoded" {
		return nil, errFormat
	}
	form, err := parseForm(req.body)
	if err != nil {
		return nil, err
	}
	return formData(form)
}

// payloadData is jsonData for GitHub and Slack, which can send a JSON object as the only
// field of a form.
func payloadData(req *request) ([]byte, error) {
	if !bytes.HasPrefix(req.body, []byte("payload=")) {
		return jsonData(req)
	}
	form, err := parseForm(req.body)
	if err != nil {
		return nil, err
	}
	payload := []byte(form.Get("payload"))
	if len(form) == 1 && len(form["payload"]) == 1 && len(members(payload)) > 0 {
		return payload, nil
	}
	return formData(form)
}

// parseForm takes a semicolon as text, as browsers do.
func parseForm(body []byte) (url.Values, error) {
	form, err := url.ParseQuery(strings.ReplaceAll(string(body), ";", "%3B"))
	if err != nil {
		return nil, errForm // the parser's error quotes the body
	}
	return form, nil
}

// formData returns an object of strings, with an array for each repeated name.
func formData(form url.Values) ([]byte, error) {
	invalid := func(text string) bool { return !utf8.ValidString(text) }
	object := make(map[string]any, len(form))
	for name, values := range form {
		if invalid(name) || slices.ContainsFunc(values, invalid) {
			return nil, errFormText
		}
		object[name] = values
		if len(values) == 1 {
			object[name] = values[0]
		}
	}
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(object); err != nil {
		return nil, fmt.Errorf("encoding the form: %w", err)
	}
	return []byte(strings.TrimSuffix(text.String(), "\n")), nil
}
