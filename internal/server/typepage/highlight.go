package typepage

import (
	"bytes"
	"encoding/json"
	"html/template"
	"strings"

	"github.com/surehook/surehook/internal/core/text/rawjson"
)

// maxShownString keeps one long value, such as a file in base64, from filling an example.
const maxShownString = 1000 // characters

// escapeText escapes an element's text. Quotes need no escaping there, and JSON is full of them.
var escapeText = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

// highlight indents and colors JSON, up to about limit bytes of HTML. It reports whether
// the result is complete. Keys are in b, strings in i and other values in em, because
// classes would double the size of a large example.
func highlight(data []byte, limit int) (markup template.HTML, complete bool) {
	var compact bytes.Buffer
	if json.Compact(&compact, data) != nil {
		return "", false
	}
	data = compact.Bytes()
	var out strings.Builder
	depth := 0
	newline := func() { out.WriteString("\n" + strings.Repeat("  ", depth)) }
	complete = true
	for i := 0; i < len(data); {
		if out.Len() > limit {
			return trusted(out.String() + "…"), false
		}
		token := nextToken(data[i:])
		i += len(token)
		switch token {
		case "{", "[":
			out.WriteString(token)
			depth++
			newline()
		case "}", "]":
			depth--
			newline()
			out.WriteString(token)
		case ",":
			out.WriteString(token)
			newline()
		case ":":
			out.WriteString(": ")
		case "{}", "[]":
			out.WriteString(token)
		default:
			shown := shorten(token, maxShownString)
			complete = complete && shown == token
			tag := tagOf(token, data[i:])
			out.WriteString("<" + tag + ">" + escapeText.Replace(shown) + "</" + tag + ">")
		}
	}
	return trusted(out.String()), complete
}

// nextToken returns the first token of compact JSON. An empty object or array is one token.
func nextToken(data []byte) string {
	switch {
	case bytes.HasPrefix(data, []byte("{}")), bytes.HasPrefix(data, []byte("[]")):
		return string(data[:2])
	case strings.IndexByte("{}[],:", data[0]) >= 0:
		return string(data[:1])
	}
	return string(data[:rawjson.ValueEnd(data, 0)])
}

func tagOf(token string, rest []byte) string {
	switch {
	case bytes.HasPrefix(rest, []byte(":")):
		return "b"
	case token[0] == '"':
		return "i"
	}
	return "em"
}
