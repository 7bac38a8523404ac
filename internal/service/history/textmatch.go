package history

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

// excerptContext is how many characters an excerpt has on each side of the match. It is
// enough for a field's name, and fits on one line of a table.
const excerptContext = 30

// TextMatch shows where a search found its text. It is plain text, which a page must escape.
type TextMatch struct {
	In                  string // "data", "owner" or "identity"
	Before, Text, After string // Text is the match as the event spells it
	Whole               bool   // the match is a whole value, not a part of one
}

// excerpt returns the first match that is a whole value, or else the first match, or nil.
func (m textMatcher) excerpt(owner, identity string, data []byte) *TextMatch {
	isAll := func(before, after []byte) bool { return len(before)+len(after) == 0 }
	matches := []*TextMatch{
		m.find("data", unescapeJSON(data), isJSONValue),
		m.find("owner", []byte(owner), isAll),
		m.find("identity", []byte(identity), isAll),
	}
	var first *TextMatch
	for _, match := range matches {
		switch {
		case match == nil:
		case match.Whole:
			return match
		case first == nil:
			first = match
		}
	}
	if first == nil {
		return m.find("data", data, isJSONValue) // the text may be part of an escape sequence
	}
	return first
}

// find is excerpt for one text. isWhole judges a match by the text around it.
func (m textMatcher) find(in string, text []byte, isWhole func(before, after []byte) bool) *TextMatch {
	folded := foldCase(text)
	start := bytes.Index(folded, m.folded)
	if start < 0 {
		return nil
	}
	match := &TextMatch{In: in}
	for at := start; ; {
		if isWhole(folded[:at], folded[at+len(m.folded):]) {
			start = at
			match.Whole = true
			break
		}
		at += len(m.folded)
		next := bytes.Index(folded[at:], m.folded)
		if next < 0 {
			break
		}
		at += next
	}
	// Folding keeps the number of characters, but not of bytes.
	position := utf8.RuneCount(folded[:start])
	skipped, rest := cutRunes(text, position-excerptContext)
	before, rest := cutRunes(rest, min(position, excerptContext))
	found, rest := cutRunes(rest, utf8.RuneCount(m.folded))
	after, rest := cutRunes(rest, excerptContext)
	match.Before = ellipsisFor(skipped) + validText(before)
	match.Text = validText(found)
	match.After = validText(after) + ellipsisFor(rest)
	return match
}

// isJSONValue reports whether a match is a whole string or number, and not a field's name.
func isJSONValue(before, after []byte) bool {
	const space = " \t\r\n"
	if bytes.HasSuffix(before, []byte(`"`)) && bytes.HasPrefix(after, []byte(`"`)) {
		before = before[:len(before)-1]
		after = after[1:]
	}
	before = bytes.TrimRight(before, space)
	after = bytes.TrimLeft(after, space)
	opens := len(before) == 0 || bytes.ContainsAny(before[len(before)-1:], ":,[")
	closes := len(after) == 0 || bytes.ContainsAny(after[:1], ",}]")
	return opens && closes
}

// cutRunes splits text after at most n characters.
func cutRunes(text []byte, n int) (head, tail []byte) {
	end := 0
	for ; n > 0 && end < len(text); n-- {
		_, size := utf8.DecodeRune(text[end:])
		end += size
	}
	return text[:end], text[end:]
}

func ellipsisFor(omitted []byte) string {
	if len(omitted) == 0 {
		return ""
	}
	return "…"
}

func validText(text []byte) string { return string(bytes.ToValidUTF8(text, []byte("\uFFFD"))) }
