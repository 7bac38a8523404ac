package kit

import (
	"regexp"
	"strings"

	"github.com/rivo/uniseg"
)

// DefaultWidth is the width of the help in a pipe, and of a terminal that reports no size.
const DefaultWidth = 100

// Wrap breaks text into lines of at most width columns. It breaks at spaces, and within a word
// only if the word is longer than a line.
func Wrap(text string, width int) []string {
	var lines []string
	for word := range strings.FieldsSeq(text) {
		last := len(lines) - 1
		if last >= 0 && uniseg.StringWidth(lines[last]+" "+word) <= width {
			lines[last] += " " + word
			continue
		}
		for word != "" {
			start := prefix(word, width)
			if comma := strings.LastIndexByte(start, ','); start != word && comma >= 0 {
				start = start[:comma+1]
			}
			lines = append(lines, start)
			word = word[len(start):]
		}
	}
	return lines
}

// unbreakable matches a word, including any text in double quotes, such as a command.
var unbreakable = regexp.MustCompile(`(?:"[^"]*"|\S)+`)

// Prose wraps sentences that start at column indent to the terminal's width. It never breaks a
// word or text in double quotes. Text of several lines, and all text in a pipe, stays unchanged.
func (o *Output) Prose(text string, indent int) string {
	if !o.terminal || strings.Contains(text, "\n") {
		return text
	}
	var lines []string
	for _, word := range unbreakable.FindAllString(text, -1) {
		last := len(lines) - 1
		if last >= 0 && indent+uniseg.StringWidth(lines[last]+" "+word) <= o.width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return strings.Join(lines, "\n")
}

// shorten cuts text to width columns, the last of which is then an ellipsis.
func shorten(text string, width int) string {
	if uniseg.StringWidth(text) <= width {
		return text
	}
	return prefix(text, width-1) + "…"
}

// prefix returns the characters of text that fit in width columns, and at least one.
func prefix(text string, width int) string {
	end, used := 0, 0
	for characters := uniseg.NewGraphemes(text); characters.Next(); {
		used += characters.Width()
		if used > width && end > 0 {
			break
		}
		_, end = characters.Positions()
	}
	return text[:end]
}
