package inbound

import (
	"bytes"
	"io"
	"mime"
	"mime/multipart"
	"unicode/utf8"
)

const (
	multipartMediaType = "multipart/form-data"
	maxFormParts       = 1000
)

// formFile is a part of a form that is a file, or is not text.
type formFile struct {
	Filename    string `json:"filename"`
	ContentType string `json:"content_type"`
	Content     []byte `json:"base64"`
}

// multipartData returns a form as an object, with an array for each repeated name.
func multipartData(body []byte, boundary string) ([]byte, error) {
	fields := map[string][]any{}
	r := multipart.NewReader(bytes.NewReader(body), boundary)
	for range maxFormParts + 1 {
		part, err := r.NextPart()
		if err == io.EOF { //nolint:errorlint // a truncated form gives a wrapped EOF
			return encodeForm(fields)
		}
		if err != nil {
			return nil, errForm
		}
		name := part.FormName()
		if name == "" || !utf8.ValidString(name) {
			return nil, errForm
		}
		value, err := partValue(part)
		if err != nil {
			return nil, err
		}
		fields[name] = append(fields[name], value)
	}
	return nil, errForm
}

// partValue returns a string or a formFile.
func partValue(part *multipart.Part) (any, error) {
	content, err := io.ReadAll(part)
	if err != nil {
		return nil, errForm
	}
	file := formFile{Filename: part.FileName(), ContentType: part.Header.Get("Content-Type"), Content: content}
	if file.Filename != "" {
		return file, nil
	}
	if utf8.Valid(content) {
		return string(content), nil
	}
	_, parameters, _ := mime.ParseMediaType(file.ContentType) // a malformed header declares no charset
	if text, ok := declaredText(content, parameters["charset"]); ok {
		return string(text), nil
	}
	return file, nil
}
