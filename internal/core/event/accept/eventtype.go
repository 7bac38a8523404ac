package accept

import (
	"strings"

	"github.com/surehook/surehook"
)

// MaxTypeLength is the length limit of a type.
const MaxTypeLength = 128

// TypeRule describes ValidType in error messages.
const TypeRule = "must be dotted names of letters, digits and - _ / :, at most 128 characters"

// ValidType reports whether s is an event type. A lone slash is not: no URL path could
// name it.
func ValidType(s string) bool {
	inName := false
	for _, c := range s {
		if !TypeNameChar(c) && (c != '.' || !inName) {
			return false
		}
		inName = c != '.'
	}
	return inName && len(s) <= MaxTypeLength && s != "/"
}

// ReservedType reports whether only Surehook itself may publish events of a type.
func ReservedType(s string) bool {
	return s == surehook.TypeTest || s == surehook.TypeDisabled || surehook.IsOperational(s)
}

// TypeNameChar reports whether c may appear between the dots of a type.
func TypeNameChar(c rune) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' || c == '_' || c == '/' || c == ':'
}

// TypeSeparator reports whether a wildcard may follow c.
func TypeSeparator(c rune) bool { return c == '.' || c == '/' || c == ':' }

// TypePrefix returns the text before the wildcard of a pattern such as "order.*",
// "orders/*" or "repo:*", including the separator.
func TypePrefix(pattern string) (string, bool) {
	prefix, ok := strings.CutSuffix(pattern, "*")
	return prefix, ok && prefix != "" && TypeSeparator(rune(prefix[len(prefix)-1]))
}

// ValidTypePattern reports whether pattern is a type, optionally followed by a separator
// and a wildcard.
func ValidTypePattern(pattern string) bool {
	if prefix, ok := TypePrefix(pattern); ok {
		pattern = prefix[:len(prefix)-1]
	}
	return ValidType(pattern)
}

// DefaultTestData is the data of a test event whose type has no example.
const DefaultTestData = `{"message":"hello"}`
