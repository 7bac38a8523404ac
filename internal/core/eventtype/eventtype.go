// Package eventtype defines the syntax of event types and of the patterns that
// select them.
package eventtype

import "strings"

// MaxLength is the length limit of a type.
const MaxLength = 128

// Rule describes Valid in error messages.
const Rule = "must be dotted names of letters, digits and - _ / :, at most 128 characters"

// Valid reports whether s is an event type. A lone slash is not: no URL path could
// name it.
func Valid(s string) bool {
	inName := false
	for _, c := range s {
		if !NameChar(c) && (c != '.' || !inName) {
			return false
		}
		inName = c != '.'
	}
	return inName && len(s) <= MaxLength && s != "/"
}

// NameChar reports whether c may appear between the dots of a type.
func NameChar(c rune) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' || c == '_' || c == '/' || c == ':'
}

// Separator reports whether a wildcard may follow c.
func Separator(c rune) bool { return c == '.' || c == '/' || c == ':' }

// Prefix returns the text before the wildcard of a pattern such as "order.*",
// "orders/*" or "repo:*", including the separator.
func Prefix(pattern string) (string, bool) {
	prefix, ok := strings.CutSuffix(pattern, "*")
	return prefix, ok && prefix != "" && Separator(rune(prefix[len(prefix)-1]))
}

// ValidPattern reports whether pattern is a type, optionally followed by a separator
// and a wildcard.
func ValidPattern(pattern string) bool {
	if prefix, ok := Prefix(pattern); ok {
		pattern = prefix[:len(prefix)-1]
	}
	return Valid(pattern)
}
