package ecma

import (
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"
	"sync"
	"unicode"
	"unicode/utf16"

	regexp2 "github.com/dlclark/regexp2/v2/syntax"
)

// span is an inclusive range of characters. Lists of spans are sorted.
type span struct{ first, last rune }

var (
	lineTerminators = []span{{'\n', '\n'}, {'\r', '\r'}, {0x2028, 0x2029}}
	whiteSpace      = []span{{'\t', '\r'}, {' ', ' '}, {0xa0, 0xa0}, {0x1680, 0x1680}, {0x2000, 0x200a}, {0x2028, 0x2029},
		{0x202f, 0x202f}, {0x205f, 0x205f}, {0x3000, 0x3000}, {0xfeff, 0xfeff}}
)

func complement(spans []span) (out []span) {
	next := rune(0)
	for _, s := range spans {
		if next < s.first {
			out = append(out, span{next, s.first - 1})
		}
		next = s.last + 1
	}
	if next <= unicode.MaxRune {
		out = append(out, span{next, unicode.MaxRune})
	}
	return out
}

func (t *translator) span(first, last rune) string { return t.literal(first) + "-" + t.literal(last) }

// spans returns the content of a class.
func (t *translator) spans(spans []span) string {
	if len(spans) == 0 {
		return `\P{Any}`
	}
	var b strings.Builder
	for _, s := range spans {
		b.WriteString(t.span(s.first, s.last))
	}
	return b.String()
}

// class reads what follows an opening bracket.
func (t *translator) class() {
	negated := t.skip("^")
	t.write("[")
	if negated {
		t.countSet()
		t.write("^")
	}
	if t.skip("]") {
		// In RE2 the bracket is a member of the class, as in [][] and [^][()], which is the likelier meaning of those.
		t.loose = t.loose || !negated || strings.HasPrefix(t.rest, "[")
		t.write(t.spans(nil), "]")
		return
	}
	for t.err == "" && !t.skip("]") {
		t.classRange()
	}
	t.write("]")
}

var posixSyntax = regexp.MustCompile(`^\[:\^?[a-z]+:\]`)

func (t *translator) classRange() {
	t.loose = t.loose || posixSyntax.MatchString(t.rest)
	first, firstText := t.classAtom()
	if strings.HasPrefix(t.rest, "-]") || !t.skip("-") {
		t.write(firstText)
		return
	}
	last, lastText := t.classAtom()
	switch {
	case first == noRune || last == noRune: // as in [\w-.]
		t.loose = true
		t.write(firstText, t.literal('-'), lastText)
	case first > last:
		t.fail(syntax.ErrInvalidCharRange)
	default:
		if last > unicode.MaxASCII {
			t.countSet()
		}
		t.write(t.span(first, last))
	}
}

// noRune stands for a set of characters.
const noRune = -1

// classAtom reads a character or a set, and also returns it as the content of a class.
func (t *translator) classAtom() (r rune, text string) {
	switch {
	case t.rest == "":
		t.fail(syntax.ErrMissingBracket)
	case t.skip(`\b`):
		r = '\b'
	case t.skip(`\`):
		r, text = t.escapedCharacters()
	default:
		r = t.next()
	}
	if r == noRune {
		return r, text
	}
	return r, t.literal(r)
}

var (
	controlEscapes = map[rune]rune{'f': '\f', 'n': '\n', 'r': '\r', 't': '\t', 'v': '\v'}
	hexSyntax      = regexp.MustCompile(`^(?:x([[:xdigit:]]{2})|u([[:xdigit:]]{4})|u\{([[:xdigit:]]+)\})`)
	lowSurrogate   = regexp.MustCompile(`^\\u([dD][c-fC-F][[:xdigit:]]{2})`)
	controlSyntax  = regexp.MustCompile(`^c([a-zA-Z])`)
	octalSyntax    = regexp.MustCompile(`^(?:[0-3][0-7]{0,2}|[4-7][0-7]?)`)
	propertySyntax = regexp.MustCompile(`^([pP])\{([\w=]+)\}`)
)

// escapedCharacters reads what follows a backslash: a character, or noRune and the content of a class.
func (t *translator) escapedCharacters() (r rune, set string) {
	if t.rest == "" {
		t.fail(syntax.ErrTrailingBackslash)
		return 0, ""
	}
	if match := t.take(propertySyntax); match != nil {
		t.countSet()
		return noRune, t.property(match[2], match[1] == "P")
	}
	if r, ok := t.characterCode(); ok {
		return r, ""
	}
	r = t.next()
	if strings.ContainsRune("DWS", r) {
		t.countSet()
	}
	switch {
	case strings.ContainsRune("dDwW", r), t.dialect != linear && strings.ContainsRune("sS", r):
		return noRune, `\` + string(r)
	case r == 's':
		return noRune, t.spans(whiteSpace)
	case r == 'S':
		return noRune, t.spans(complement(whiteSpace))
	case controlEscapes[r] != 0:
		return controlEscapes[r], ""
	case isLetter(r) || r == '8' || r == '9':
		t.fail(syntax.ErrInvalidEscape) // browsers take the letter itself, which is never what the author meant
	case !strings.ContainsRune(`^$\.*+?()[]{}|/-`, r):
		t.loose = true
	}
	return r, ""
}

// characterCode reads an escape that gives a character by its number.
func (t *translator) characterCode() (rune, bool) {
	parse := func(digits string, base int) rune {
		n, _ := strconv.ParseInt(digits, base, 32) // the largest rune if it overflows
		return rune(n)
	}
	if match := t.take(controlSyntax); match != nil {
		return rune(match[1][0] % 32), true
	}
	if match := t.take(octalSyntax); match != nil {
		t.loose = t.loose || match[0] != "0"
		return parse(match[0], 8), true
	}
	match := t.take(hexSyntax)
	if match == nil {
		return 0, false
	}
	r := parse(match[1]+match[2]+match[3], 16)
	if r > unicode.MaxRune {
		t.fail(syntax.ErrInvalidEscape)
	}
	if isHigh := 0xd800 <= r && r < 0xdc00; isHigh && match[2] != "" {
		if low := t.take(lowSurrogate); low != nil {
			r = utf16.DecodeRune(r, parse(low[1], 16))
		}
	}
	return r, true
}

// property returns \p{name} or \P{name} as the content of a class.
func (t *translator) property(name string, negated bool) string {
	escape := `\p{`
	if negated {
		escape = `\P{`
	}
	p := findProperty(name)
	switch {
	case p == nil:
		t.fail("unknown Unicode property")
		return ""
	case t.dialect == skeleton:
		return `\d`
	case t.dialect == backtracking:
		return escape + name + "}"
	case p.goName != "":
		return escape + p.goName + "}"
	case negated:
		return t.spans(complement(p.spans()))
	}
	return t.spans(p.spans())
}

// property is a Unicode property that ECMA-262 knows.
type property struct {
	goName string // if RE2 knows it too
	spans  func() []span
}

// properties caches the valid names, of which there are a few thousand, and the sets that they stand for.
var propertiesByName, propertiesBySet sync.Map

// findProperty returns nil for an unknown name. The names, and the characters of properties that RE2 lacks, come from regexp2.
func findProperty(name string) *property {
	if p, ok := propertiesByName.Load(name); ok {
		return p.(*property)
	}
	tree, err := regexp2.Parse(`\p{`+name+`}`, regexp2.ParseOptions{RegexOptions: regexp2.ECMAScript | regexp2.Unicode})
	if err != nil {
		return nil
	}
	node := tree.Root.Children[0]
	spans, _ := propertiesBySet.LoadOrStore(tree.Dump(), sync.OnceValue(func() []span { return enumerate(node) }))
	p := &property{goName: goName(name), spans: spans.(func() []span)}
	propertiesByName.Store(name, p)
	return p
}

func goName(name string) string {
	key, value, hasKey := strings.Cut(name, "=")
	if !hasKey {
		key, value = "gc", name
	}
	switch key {
	case "gc", "General_Category":
		if unicode.Categories[value] != nil {
			return value
		}
		return unicode.CategoryAliases[value]
	case "sc", "Script":
		if unicode.Scripts[value] != nil {
			return value
		}
	}
	return ""
}

// enumerate lists the characters that a parsed class matches. regexp2 has no other way to give them.
func enumerate(node *regexp2.RegexNode) (spans []span) {
	switch {
	case node.T == regexp2.NtOne:
		return []span{{node.Ch, node.Ch}}
	case node.Set == nil:
		return nil
	}
	for r := rune(0); r <= unicode.MaxRune; r++ {
		if !node.Set.Contains(r) {
			continue
		}
		if last := len(spans) - 1; last >= 0 && spans[last].last == r-1 {
			spans[last].last = r
		} else {
			spans = append(spans, span{r, r})
		}
	}
	return spans
}
