package kit

import (
	"regexp"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/core/text/parse"
)

// isStandardKey reports whether text starts with a Standard Webhooks key. White space around
// such a key is never part of it, but every byte of a text secret is.
func isStandardKey(text string) bool { return standardKey.MatchString(parse.Trim(text)) }

// SecretInFile returns the signing secret that is a file's content.
func SecretInFile(text string) string {
	if isStandardKey(text) {
		return parse.Trim(text)
	}
	return strings.TrimSuffix(strings.TrimSuffix(text, "\n"), "\r")
}

// SplitSecrets returns the secrets of a list with one on each line. Commas also separate
// standard keys, and with commas set, text secrets too.
func SplitSecrets(text string, commas bool) []string {
	var list []string
	for line := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
		commaList := commas && strings.Contains(line, ",")
		if !commaList && !isStandardKey(line) {
			list = append(list, line)
			continue
		}
		for secret := range strings.SplitSeq(line, ",") {
			list = append(list, parse.Trim(secret))
		}
	}
	return slices.DeleteFunc(list, IsBlank)
}

// IsBlank reports whether s is empty or only white space.
func IsBlank(s string) bool { return parse.Trim(s) == "" }

var standardKey = regexp.MustCompile(`^wh(sec|sk|pk)_`)
