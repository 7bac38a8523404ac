package parse

import (
	"errors"
	"strings"
	"unicode"
)

// Command splits a command line into a program and its arguments. Single and double
// quotes group words. A backslash escapes only a quote or a space, and nothing is
// expanded, so Windows paths, URLs with & and words with # need no quoting.
func Command(s string) ([]string, error) {
	var words []string
	var word strings.Builder
	var quote rune
	inWord := false
	for runes := []rune(s); len(runes) > 0; runes = runes[1:] {
		switch r := runes[0]; {
		case r == '\\' && len(runes) > 1 && escapable(runes[1], quote):
			runes = runes[1:]
			word.WriteRune(runes[0])
		case quote != 0 && r == quote:
			quote = 0
		case quote == 0 && (r == '"' || r == '\''):
			quote = r
		case quote == 0 && unicode.IsSpace(r):
			if inWord {
				words = append(words, word.String())
			}
			word.Reset()
			inWord = false
			continue
		default:
			word.WriteRune(r)
		}
		inWord = true
	}
	if quote != 0 {
		return nil, errors.New("has an unclosed quote: close it, or put a backslash before it")
	}
	if inWord {
		words = append(words, word.String())
	}
	return words, nil
}

func escapable(r, quote rune) bool {
	return quote == 0 && strings.ContainsRune(`"' `, r) || quote == '"' && r == '"'
}
