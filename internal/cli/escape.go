package cli

import (
	"fmt"
	"strings"
	"unicode/utf16"

	"github.com/surehook/surehook/internal/core/text/usertext"
)

// verbatim is text that output.line writes unchanged, because it is already escaped.
type verbatim string

// printable replaces the characters that could control a terminal. It keeps lines and tabs.
func printable(s string) string {
	return usertext.Escape(strings.ReplaceAll(s, "\r\n", "\n"), func(rune) string { return "�" })
}

var lineEscapes = strings.NewReplacer("\n", `\n`, "\t", `\t`)

// oneLine is printable for text that must stay within one row.
func oneLine(s string) string { return lineEscapes.Replace(printable(s)) }

// indentLines is printable with every line after the first indented by width spaces.
func indentLines(s string, width int) verbatim {
	return verbatim(strings.ReplaceAll(strings.TrimRight(printable(s), "\n"), "\n", "\n"+strings.Repeat(" ", width)))
}

// printableJSON is printable for JSON text. It uses \u escapes, so the value is the same.
func printableJSON(text []byte) string {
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
