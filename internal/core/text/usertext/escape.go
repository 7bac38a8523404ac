package usertext

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// regionFlag matches an emoji such as the flag of Wales, which is spelled in tag characters.
var regionFlag = regexp.MustCompile(`^\x{1F3F4}[\x{E0030}-\x{E0039}\x{E0061}-\x{E007A}]{3,7}\x{E007F}`)

// Escape replaces each such character with escape(r). It keeps newlines and tabs, and
// the joiners and direction marks that are part of a word or an emoji.
func Escape(s string, escape func(rune) string) string {
	if !strings.ContainsFunc(s, hidden) {
		return s
	}
	var b strings.Builder
	for previous := ' '; s != ""; {
		r, size := utf8.DecodeRuneInString(s)
		if r == '🏴' {
			size = max(size, len(regionFlag.FindString(s)))
		}
		if next, _ := utf8.DecodeRuneInString(s[size:]); hidden(r) && !partOfSpelling(previous, r, next) {
			b.WriteString(escape(r))
		} else {
			b.WriteString(s[:size])
		}
		previous, s = r, s[size:]
	}
	return b.String()
}

// Reveal is Escape for web pages. It writes a control character as its picture, and
// other hidden characters as their code points.
func Reveal(s string) string {
	return Escape(s, func(r rune) string {
		switch {
		case r < 0x20:
			return string('␀' + r)
		case r == 0x7f:
			return "␡"
		}
		return fmt.Sprintf("‹U+%04X›", r)
	})
}

// EscapeJSON writes the hidden characters in JSON text as escapes, which keeps its value.
// The text must have no carriage returns between its tokens.
func EscapeJSON(text string) string {
	return Escape(text, func(r rune) string {
		var escaped strings.Builder
		for _, unit := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&escaped, `\u%04x`, unit)
		}
		return escaped.String()
	})
}

func hidden(r rune) bool {
	switch r {
	case '\n', '\t':
		return false
	case '\u2028', '\u2029', '\u115f', '\u1160', '\u3164', '\uffa0', unicode.ReplacementChar:
		return true
	}
	return unicode.In(r, unicode.Cc, unicode.Cf, unicode.Co)
}

func partOfSpelling(previous, r, next rune) bool {
	if hidden(previous) {
		return false
	}
	switch r {
	case '\u200c', '\u200d':
		return previous > unicode.MaxASCII || unicode.IsLetter(next) && !unicode.IsSpace(previous)
	case '\u200e', '\u200f', '\u061c':
		return unicode.In(previous, unicode.Arabic, unicode.Hebrew) || unicode.In(next, unicode.Arabic, unicode.Hebrew)
	}
	return false
}
