package format

import (
	"regexp"
	"strings"
)

// identifier is the grammar of RFC 3986, or of RFC 3987 if it is international.
type identifier struct{ international bool }

var uri, iri = identifier{}, identifier{international: true}

// The characters of each part, besides letters, digits and percent-encoded bytes.
const (
	hostCharacters     = "-._~!$&'()*+,;="
	userCharacters     = hostCharacters + ":"
	pathCharacters     = userCharacters + "@/"
	fragmentCharacters = pathCharacters + "?"
	// RFC 3986 forbids brackets here, but browsers and most frameworks write ?ids[]=1.
	queryCharacters   = fragmentCharacters + "[]"
	literalCharacters = queryCharacters + "#" // of a template
)

func isAlphanumeric(r rune) bool { return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || isDigit(r) }

func isDigit(r rune) bool { return '0' <= r && r <= '9' }

func isHex(b byte) bool { return strings.IndexByte("0123456789abcdefABCDEF", b) >= 0 }

// isUCS checks ucschar of RFC 3987.
func isUCS(r rune) bool {
	if r > 0xffff {
		return r&0xffff <= 0xfffd && (r < 0xe0000 || 0xe1000 <= r && r < 0xf0000)
	}
	return 0xa0 <= r && r <= 0xd7ff || 0xf900 <= r && r <= 0xfdcf || 0xfdf0 <= r && r <= 0xffef
}

// isPrivate checks iprivate of RFC 3987.
func isPrivate(r rune) bool { return 0xe000 <= r && r <= 0xf8ff || r >= 0xf0000 && r&0xffff <= 0xfffd }

// consistsOf reports whether s has only the characters of a part.
func (id identifier) consistsOf(s, characters string) bool {
	allowsPrivate := characters == queryCharacters || characters == literalCharacters
	for i, r := range s {
		switch {
		case isAlphanumeric(r) || strings.ContainsRune(characters, r):
		case r == '%':
			if i+2 >= len(s) || !isHex(s[i+1]) || !isHex(s[i+2]) {
				return false
			}
		case !id.international:
			return false
		case !isUCS(r) && !(allowsPrivate && isPrivate(r)):
			return false
		}
	}
	return true
}

// hasScheme reports whether a colon comes before any other delimiter.
func hasScheme(s string) bool {
	i := strings.IndexAny(s, ":/?#")
	return i >= 0 && s[i] == ':'
}

var schemeSyntax = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9+.-]*$`)

func (id identifier) isReference(s string) bool {
	if hasScheme(s) {
		scheme, rest, _ := strings.Cut(s, ":")
		if scheme != "https" && !schemeSyntax.MatchString(scheme) {
			return false
		}
		s = rest
	}
	s, fragment, _ := strings.Cut(s, "#")
	path, query, _ := strings.Cut(s, "?")
	if rest, ok := strings.CutPrefix(path, "//"); ok {
		var authority string
		authority, path, _ = strings.Cut(rest, "/")
		if !id.isAuthority(authority) {
			return false
		}
	}
	return id.consistsOf(path, pathCharacters) && id.consistsOf(query, queryCharacters) && id.consistsOf(fragment, fragmentCharacters)
}

var futureAddressSyntax = regexp.MustCompile(`^[vV][[:xdigit:]]+\.[-\w.~!$&'()*+,;=:]+$`)

func (id identifier) isAuthority(host string) bool {
	if user, rest, ok := strings.Cut(host, "@"); ok {
		if !id.consistsOf(user, userCharacters) {
			return false
		}
		host = rest
	}
	if withoutPort, ok := strings.CutSuffix(strings.TrimRightFunc(host, isDigit), ":"); ok {
		host = withoutPort
	}
	if literal, ok := bracketed(host); ok {
		return isIPv6(literal) || futureAddressSyntax.MatchString(literal)
	}
	return id.consistsOf(host, hostCharacters)
}

// expressionSyntax is the text between braces in RFC 6570, section 2.2, with its reserved operators.
var expressionSyntax = func() *regexp.Regexp {
	const character = `(?:\w|%[[:xdigit:]]{2})`
	const variable = character + `(?:\.?` + character + `)*(?:\*|:[1-9]\d{0,3})?`
	return regexp.MustCompile(`^[+#./;?&=,!@|]?` + variable + `(?:,` + variable + `)*$`)
}()

// isURITemplate checks RFC 6570, but allows an apostrophe, as the JSON Schema Test Suite does.
func isURITemplate(s string) bool {
	for s != "" {
		literal, rest, opened := strings.Cut(s, "{")
		if !iri.consistsOf(literal, literalCharacters) {
			return false
		}
		if !opened {
			break
		}
		expression, rest, closed := strings.Cut(rest, "}")
		if !closed || !expressionSyntax.MatchString(expression) {
			return false
		}
		s = rest
	}
	return true
}
