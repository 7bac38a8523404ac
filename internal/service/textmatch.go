package service

import (
	"bytes"
	"encoding/hex"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// textMatcher finds a substring in any letter case. No character has a special meaning.
type textMatcher struct{ folded []byte }

func newTextMatcher(text string) textMatcher { return textMatcher{foldCase([]byte(text))} }

// foldCase goes through upper case, because some letters have two lower-case forms, such as σ and ς.
func foldCase(text []byte) []byte { return bytes.ToLower(bytes.ToUpper(text)) }

func (m textMatcher) inText(text []byte) bool { return bytes.Contains(foldCase(text), m.folded) }

// inJSON searches data as it is written, and with its escape sequences decoded.
func (m textMatcher) inJSON(data []byte) bool {
	if m.inText(data) {
		return true
	}
	return bytes.IndexByte(data, '\\') >= 0 && m.inText(unescapeJSON(data))
}

// unescapeJSON decodes the escape sequences in data, and keeps malformed ones.
func unescapeJSON(data []byte) []byte {
	out := make([]byte, 0, len(data))
	for {
		at := bytes.IndexByte(data, '\\')
		if at < 0 {
			return append(out, data...)
		}
		char, size := decodeEscape(data[at:])
		out = append(out, data[:at]...)
		out = utf8.AppendRune(out, char)
		data = data[at+size:]
	}
}

// unicodeEscapeLen is the length of \uXXXX.
const unicodeEscapeLen = 6

// decodeEscape decodes the start of data, which is a backslash.
func decodeEscape(data []byte) (char rune, size int) {
	if first, ok := unicodeEscape(data); ok {
		second, _ := unicodeEscape(data[unicodeEscapeLen:])
		if pair := utf16.DecodeRune(first, second); pair != utf8.RuneError {
			return pair, 2 * unicodeEscapeLen
		}
		return first, unicodeEscapeLen
	}
	if len(data) > 1 {
		if i := strings.IndexByte(`"\/bfnrt`, data[1]); i >= 0 {
			return rune("\"\\/\b\f\n\r\t"[i]), 2
		}
	}
	return '\\', 1
}

// unicodeEscape returns the UTF-16 code unit that data starts with, if any.
func unicodeEscape(data []byte) (rune, bool) {
	if len(data) < unicodeEscapeLen || !bytes.HasPrefix(data, []byte(`\u`)) {
		return 0, false
	}
	var unit [2]byte
	if _, err := hex.Decode(unit[:], data[2:unicodeEscapeLen]); err != nil {
		return 0, false
	}
	return rune(unit[0])<<8 | rune(unit[1]), true
}
