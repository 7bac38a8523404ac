// Package bodyformat derives the format of a transform's output from an endpoint's
// Content-Type header.
package bodyformat

import (
	"fmt"
	"mime"
	"strings"
	"unicode"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/profile"
)

// Kind is a family of media types.
type Kind int

// The kinds of bodies.
const (
	JSON Kind = iota
	Form      // application/x-www-form-urlencoded
	XML
	Text // every other media type
)

// Format is how a transform's value becomes a body. The zero value is JSON.
type Format struct {
	Kind    Kind
	Charset string // in lower case; empty for UTF-8
}

// highestRune lists the charsets besides UTF-8. Each writes a code point as one byte.
var highestRune = map[string]rune{"us-ascii": unicode.MaxASCII, "iso-8859-1": unicode.MaxLatin1}

// KnownCharset reports whether EncodeText supports the format's charset.
func (f Format) KnownCharset() bool { return f.Charset == "" || highestRune[f.Charset] > 0 }

// EncodeText converts UTF-8 text to the format's charset. Its error contains none of the text.
func (f Format) EncodeText(text string) (string, error) {
	if f.Charset == "" {
		return text, nil
	}
	highest := highestRune[f.Charset]
	out := make([]byte, 0, len(text))
	for _, r := range text {
		if r > highest {
			return "", fmt.Errorf("the output has a character that %s cannot represent; use charset=utf-8", f.Charset)
		}
		out = append(out, byte(r&0xff))
	}
	return string(out), nil
}

// ContentType returns an endpoint's custom Content-Type header, or "".
func ContentType(e *surehook.Endpoint) string {
	for name, value := range e.Headers {
		if strings.EqualFold(name, "Content-Type") {
			return value
		}
	}
	return ""
}

// Parse returns the format that a Content-Type header names. A value that is not a
// media type has no effect on the body, which stays JSON.
func Parse(contentType string) Format {
	if contentType == "" {
		return Format{}
	}
	// Invalid parameters leave the media type intact, and other errors leave it empty.
	base, _, _ := strings.Cut(contentType, ";")
	mediaType, _, _ := mime.ParseMediaType(base)
	_, parameters, _ := mime.ParseMediaType(contentType)
	_, subtype, _ := strings.Cut(mediaType, "/")

	format := Format{Kind: Text, Charset: strings.ToLower(parameters["charset"])}
	if format.Charset == "utf-8" || format.Charset == "utf8" {
		format.Charset = ""
	}
	switch {
	case subtype == "", subtype == "json", strings.HasSuffix(subtype, "+json"):
		return Format{}
	case mediaType == "application/x-www-form-urlencoded":
		format.Kind = Form
	case subtype == "xml", strings.HasSuffix(subtype, "+xml"):
		format.Kind = XML
	}
	return format
}

// Requested returns the format that an endpoint's settings ask for, whether or not its
// profile allows it. Without a transform, the body is a JSON envelope.
func Requested(e *surehook.Endpoint) Format {
	if e.Transform == "" {
		return Format{}
	}
	return Parse(ContentType(e))
}

// Of returns the format of an endpoint's bodies. It differs from Requested only for an
// endpoint that an earlier release stored with a profile that requires JSON.
func Of(e *surehook.Endpoint) Format {
	format := Requested(e)
	if format.Kind == JSON {
		return format
	}
	if p, _ := profile.ByName(e.Profile); p.SingleJSONPost {
		return Format{}
	}
	return format
}
