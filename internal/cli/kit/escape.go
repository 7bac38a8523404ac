package kit

import (
	"fmt"
	"strings"
	"unicode/utf16"

	"github.com/surehook/surehook/internal/core/text/usertext"
)

// Verbatim is text that Output.Line writes unchanged, because it is already escaped.
type Verbatim string

// Printable replaces the characters that could control a terminal. It keeps lines and tabs.
func Printable(s string) string {
	return usertext.Escape(strings.ReplaceAll(s, "\r\n", "\n"), func(rune) string { return "�" })
}

var lineEscapes = strings.NewReplacer("\n", `\n`, "\t", `\t`)

// OneLine is Printable for text that must stay within one row.
func OneLine(s string) string { return lineEscapes.Replace(Printable(s)) }

// IndentLines is Printable with every line after the first indented by width spaces.
func IndentLines(s string, width int) Verbatim {
	return Verbatim(strings.ReplaceAll(strings.TrimRight(Printable(s), "\n"), "\n", "\n"+strings.Repeat(" ", width)))
}

// PrintableJSON is Printable for JSON text. It uses \u escapes, so the value is the same.
func PrintableJSON(text []byte) string {
	return usertext.Escape(string(text), func(r rune) string {
		switch {
		case r == '\r': // valid only as white space between tokens
			return ""
		case r > 0xffff:
			high, low := utf16.EncodeRune(r)
			return fmt.Sprintf(`\u%04x\u%04x`, high, low)
		}
		return fmt.Sprintf(`\u%04x`, r)
	})
}
