package inbound

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"compress/zlib"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/server/eventjson"
)

const formMediaType = "application/x-www-form-urlencoded"

var (
	errForm     = errors.New("the form is malformed or has too many fields")
	errFormText = errors.New("the form is not UTF-8")
)

// decompress replaces an authentic body in gzip or deflate with its content. It keeps a body
// that does not start like its declared encoding, because a proxy may have left only the header.
func (req *request) decompress(maxBytes int) error {
	var r io.Reader
	var err error
	coding := strings.ToLower(strings.TrimSpace(req.Header.Get("Content-Encoding")))
	switch coding {
	case "gzip", "x-gzip":
		if !bytes.HasPrefix(req.body, []byte("\x1f\x8b")) {
			return nil
		}
		r, err = gzip.NewReader(bytes.NewReader(req.body))
	case "deflate":
		if utf8.Valid(req.body) { // text such as 80 is a valid zlib header
			return nil
		}
		r, err = zlib.NewReader(bytes.NewReader(req.body))
		if errors.Is(err, zlib.ErrHeader) {
			return nil
		}
	default:
		return nil
	}
	var plain []byte
	if err == nil {
		plain, err = io.ReadAll(io.LimitReader(r, int64(maxBytes)+1))
	}
	if err != nil {
		return fmt.Errorf("the body is not valid %s", coding)
	}
	if len(plain) > maxBytes {
		return surehook.Errorf(surehook.TooLarge, "the body exceeds max-event-bytes (%d bytes) when it is decompressed", maxBytes)
	}
	req.body = plain
	return nil
}

// jsonData returns an event's data: a JSON body unchanged, a form as a JSON object, and
// any other body as a CloudEvent's content. The body decides before Content-Type does,
// because that header is not signed.
func jsonData(req *request) ([]byte, error) {
	if isJSON(req.body) {
		return req.body, nil
	}
	contentType := req.Header.Get("Content-Type")
	mediaType, parameters, err := mime.ParseMediaType(contentType)
	if err != nil {
		contentType = ""
		parameters = map[string]string{}
	}
	if mediaType == formMediaType {
		if data, err := declaredForm(req.body, parameters["charset"]); err == nil {
			return data, nil
		}
		return eventjson.BodyData(req.URL.Path, contentType, req.body)
	}
	if mediaType == multipartMediaType {
		if data, err := multipartData(req.body, parameters["boundary"]); err == nil {
			return data, nil
		}
	}
	body := req.body
	if text, ok := declaredText(body, cmp.Or(parameters["charset"], xmlCharset(mediaType, body))); ok {
		body = text
		parameters["charset"] = "utf-8"
		contentType = mime.FormatMediaType(mediaType, parameters)
	}
	if text := bytes.TrimPrefix(body, []byte(usertext.BOM)); isJSON(text) {
		return text, nil
	}
	return eventjson.BodyData(req.URL.Path, contentType, body)
}

func isJSON(body []byte) bool { return json.Valid(body) && utf8.Valid(body) }

var xmlDeclaration = regexp.MustCompile(`^<\?xml\s[^>]*\sencoding\s*=\s*["']([\w.-]+)["']`)

// xmlCharset returns the charset that an XML document declares by its first bytes or its
// declaration. It returns "" for UTF-8 text and for other media types.
func xmlCharset(mediaType string, body []byte) string {
	if !strings.HasSuffix(mediaType, "/xml") && !strings.HasSuffix(mediaType, "+xml") {
		return ""
	}
	if encoding := usertext.EncodingOf(body); encoding == usertext.UTF16 || encoding == usertext.UTF16Unmarked {
		if body[0] == 0 || body[0] == 0xfe {
			return "utf-16be"
		}
		return "utf-16le"
	}
	match := xmlDeclaration.FindSubmatch(body)
	if match == nil || utf8.Valid(body) {
		return ""
	}
	return string(match[1])
}

// otherCharset returns nil for UTF-8, and for a missing or unknown name.
func otherCharset(name string) encoding.Encoding {
	charset, err := htmlindex.Get(name)
	if err != nil || charset == unicode.UTF8 {
		return nil
	}
	return charset
}

// declaredText converts text to UTF-8. It fails rather than replace a byte that the charset does not have.
func declaredText(text []byte, charsetName string) ([]byte, bool) {
	charset := otherCharset(charsetName)
	if charset == nil {
		return nil, false
	}
	converted, _, err := transform.Bytes(unicode.BOMOverride(charset.NewDecoder()), text)
	if err != nil || bytes.ContainsRune(converted, utf8.RuneError) {
		return nil, false
	}
	return converted, true
}

// declaredForm reads a form in the charset of its Content-Type, or else of the field that
// browsers (_charset_) or PayPal (charset) add. A form that reads as UTF-8 is UTF-8,
// because senders often declare a default that they do not use.
func declaredForm(body []byte, charsetName string) ([]byte, error) {
	form, err := parseForm(body)
	if err != nil {
		return nil, err
	}
	data, err := formData(form)
	if !errors.Is(err, errFormText) {
		return data, err
	}
	charsetName = cmp.Or(charsetName, form.Get("_charset_"), form.Get("charset"))
	converted := url.Values{}
	for name, values := range form {
		for _, value := range values {
			convertedName, nameOK := declaredText([]byte(name), charsetName)
			convertedValue, valueOK := declaredText([]byte(value), charsetName)
			if !nameOK || !valueOK {
				return nil, errFormText
			}
			converted.Add(string(convertedName), string(convertedValue))
		}
	}
	return formData(converted)
}

// payloadData is jsonData for GitHub and Slack, which can send a JSON object as the only
// field of a form.
func payloadData(req *request) ([]byte, error) {
	if !bytes.HasPrefix(req.body, []byte("payload=")) {
		return jsonData(req)
	}
	form, err := parseForm(req.body)
	if err != nil {
		return jsonData(req)
	}
	payload := []byte(form.Get("payload"))
	alone := len(form) == 1 && len(form["payload"]) == 1
	if alone && utf8.Valid(payload) && len(members(payload)) > 0 {
		return payload, nil
	}
	if data, err := formData(form); err == nil {
		return data, nil
	}
	return jsonData(req)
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
	for name, values := range form {
		if invalid(name) || slices.ContainsFunc(values, invalid) {
			return nil, errFormText
		}
	}
	return encodeForm(form)
}

func encodeForm[T any](form map[string][]T) ([]byte, error) {
	object := make(map[string]any, len(form))
	for name, values := range form {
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
