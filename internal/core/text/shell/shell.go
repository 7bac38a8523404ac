// Package shell quotes text for the commands that pages and hints offer to copy.
package shell

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// textChunk keeps each escaped line of a command under 1,024 bytes, the smallest
// line limit of common terminals.
const textChunk = 192

// PrintCommand returns an indented command that writes any bytes.
func PrintCommand(text string) string {
	if text == "" {
		return "  printf %b ''\n"
	}
	var arguments []string
	for chunk := range slices.Chunk([]byte(text), textChunk) {
		arguments = append(arguments, printfArgument(string(chunk)))
	}
	return "  printf %b " + strings.Join(arguments, " \\\n    ") + "\n"
}

// OptionalWord is Word for a part of an argument, which may be empty.
func OptionalWord(s string) string {
	if s == "" {
		return ""
	}
	return Word(s)
}

func unprintable(r rune) bool { return r < ' ' || r > '~' }

func singleQuote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }

// plain matches text that no shell interprets, in any alphabet.
var plain = regexp.MustCompile(`^[\pL\pN_.:/@-]+$`)

// Arg is Word for a command that people read. It quotes only what needs it.
func Arg(s string) string {
	if plain.MatchString(s) {
		return s
	}
	return Word(s)
}

// Word quotes a URL or header as one argument.
func Word(s string) string {
	if strings.ContainsFunc(s, unprintable) {
		// Interactive shells may expand history within the double quotes.
		return `"$(printf %b ` + strings.ReplaceAll(printfArgument(s), "!", `\0041`) + `)"`
	}
	return singleQuote(s)
}

// printfArgument quotes any bytes for printf's %b in printable ASCII. A terminal acts
// on pasted control characters even within quotes.
func printfArgument(s string) string {
	var b strings.Builder
	for _, c := range []byte(s) {
		switch {
		case c == '\\':
			b.WriteString(`\\`)
		case c == '\n':
			b.WriteString(`\n`)
		case unprintable(rune(c)):
			fmt.Fprintf(&b, `\0%03o`, c)
		default:
			b.WriteByte(c)
		}
	}
	return singleQuote(b.String())
}
