package ecma

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// dialect is the syntax that a translator writes.
type dialect int

const (
	skeleton     dialect = iota // RE2 with the same structure, but placeholders for whatever RE2 lacks
	linear                      // RE2
	backtracking                // regexp2
)

// Limits that keep the parsers of both engines shallow and their counts within 32 bits.
const (
	maxNesting = 250
	maxCount   = 1 << 30
)

// maxExpansion limits the bytes of a translation to RE2, where one Unicode property can take 15 KB.
const maxExpansion = 1 << 20

// translator reads a pattern from left to right, and writes each token in its dialect.
type translator struct {
	rest    string
	dialect dialect
	outline *translator // the earlier pass, which knows the groups that are still to come
	out     strings.Builder
	err     syntax.ErrorCode

	loose      bool // not valid with the u flag
	foreign    bool // not ECMA-262 at all
	backtracks bool
	dotAll     bool // the s flag
	ignoreCase bool // the i flag has been seen
	foldedSets int

	open       []group
	captures   int
	names      map[string][]int
	references []string     // numbers and names, as they are written
	referenced map[int]bool // the same, resolved
	repeated   map[int]bool // captures that are repeated inside a lookaround
}

// group is a parenthesis that is not closed yet.
type group struct {
	inLookaround bool // includes the lookaround itself
	captures     int  // before it
	dotAll       bool // outside it
}

func translate(expr string, d dialect, outline *translator) *translator {
	t := &translator{rest: expr, dialect: d, outline: outline, names: map[string][]int{}, repeated: map[int]bool{}}
	for t.rest != "" && t.err == "" {
		t.token()
		if d == linear && t.out.Len() > maxExpansion {
			t.fail(syntax.ErrLarge)
		}
	}
	return t
}

func (t *translator) fail(code syntax.ErrorCode) {
	if t.err == "" {
		t.err = code
	}
}

func (t *translator) next() rune {
	r, size := utf8.DecodeRuneInString(t.rest)
	t.rest = t.rest[size:]
	return r
}

func (t *translator) skip(prefix string) (found bool) {
	t.rest, found = strings.CutPrefix(t.rest, prefix)
	return found
}

// take consumes a match of an anchored expression, and returns its groups, or nil.
func (t *translator) take(re *regexp.Regexp) []string {
	match := re.FindStringSubmatch(t.rest)
	if match != nil {
		t.rest = t.rest[len(match[0]):]
	}
	return match
}

func (t *translator) write(parts ...string) {
	for _, part := range parts {
		t.out.WriteString(part)
	}
}

func (t *translator) token() {
	switch r := t.next(); r {
	case '\\':
		t.escape()
	case '[':
		t.class()
	case '(':
		t.openGroup()
	case ')':
		t.closeGroup()
	case '{':
		t.count()
	case '.':
		t.countSet()
		if t.dotAll || t.dialect != linear { // regexp2's dot is that of ECMA-262
			t.write(".")
		} else {
			t.write("[^", t.spans(lineTerminators), "]")
		}
	case '^', '$', '|', '*', '+', '?':
		t.out.WriteRune(r)
	case ']', '}':
		t.loose = true
		t.write(t.literal(r))
	default:
		t.write(t.literal(r))
	}
}

// literal returns a character in a form that has no other meaning, inside or outside a class.
func (t *translator) literal(r rune) string {
	switch {
	case isLetter(r):
		return string(r)
	case t.dialect == backtracking:
		return fmt.Sprintf(`\u{%x}`, r)
	}
	return fmt.Sprintf(`\x{%x}`, r)
}

func isLetter(r rune) bool { return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' }

var countSyntax = regexp.MustCompile(`^(\d+)(,(\d*))?\}`)

func (t *translator) count() {
	match := t.take(countSyntax)
	if match == nil {
		t.loose = true
		t.write(t.literal('{'))
		return
	}
	number := func(digits string) int {
		n, _ := strconv.Atoi(digits) // the largest int if it overflows
		return min(n, maxCount)
	}
	low, high := number(match[1]), number(match[3])
	switch {
	case match[3] != "" && high < low:
		t.fail(syntax.ErrInvalidRepeatSize)
	case t.dialect == skeleton:
		t.write("{1}")
	case match[2] == "":
		fmt.Fprintf(&t.out, "{%d}", low)
	case match[3] == "":
		fmt.Fprintf(&t.out, "{%d,}", low)
	default:
		fmt.Fprintf(&t.out, "{%d,%d}", low, high)
	}
}

const groupName = `([\pL\p{Nl}_$][\pL\pM\p{Nd}\p{Nl}\p{Pc}$]*)`

var (
	lookaroundSyntax = regexp.MustCompile(`^\?<?[=!]`)
	namedGroupSyntax = regexp.MustCompile(`^\?(P?)<` + groupName + `>`)
	repetitionSyntax = regexp.MustCompile(`^[*+{]`)
	flagsSyntax      = regexp.MustCompile(`^\?([ims]*)(?:-([ims]+))?([:)])`)
)

func (t *translator) openGroup() {
	if len(t.open) >= maxNesting {
		t.fail(syntax.ErrNestingDepth)
		return
	}
	g := group{inLookaround: t.inLookaround(), captures: t.captures, dotAll: t.dotAll}
	if !strings.HasPrefix(t.rest, "?") {
		t.capture()
	} else if match := t.take(lookaroundSyntax); match != nil {
		g.inLookaround = true
		t.backtracks = true
		if t.dialect == backtracking {
			t.write("(", match[0])
		} else {
			t.write("(?:")
		}
	} else if match := t.take(namedGroupSyntax); match != nil {
		t.foreign = t.foreign || match[1] != ""
		t.capture()
		t.names[match[2]] = append(t.names[match[2]], t.captures)
	} else if !t.flags() {
		return
	}
	t.open = append(t.open, g)
}

func (t *translator) inLookaround() bool {
	return len(t.open) > 0 && t.open[len(t.open)-1].inLookaround
}

// flags reads (?:, (?i: or (?i), and reports whether that opens a group.
func (t *translator) flags() bool {
	match := t.take(flagsSyntax)
	if match == nil {
		t.fail(syntax.ErrInvalidPerlOp)
		return false
	}
	on, off, opens := match[1], match[2], match[3] == ":"
	t.dotAll = (t.dotAll || strings.Contains(on, "s")) && !strings.Contains(off, "s")
	t.loose = t.loose || on+off != "" // ECMA-262 has had (?i: only since 2025, and RE2 for longer
	t.foreign = t.foreign || !opens
	t.ignoreCase = t.ignoreCase || strings.Contains(on, "i")
	if t.dialect != skeleton {
		t.write("(", match[0])
	} else if opens {
		t.write("(?:")
	}
	return opens
}

// countSet counts a set or range of characters if the engine must add the other case of each.
func (t *translator) countSet() {
	if t.ignoreCase {
		t.foldedSets++
	}
}

// capture opens a numbered group. It captures only if a backreference needs it.
func (t *translator) capture() {
	t.captures++
	if t.dialect == backtracking && t.outline.referenced[t.captures] {
		fmt.Fprintf(&t.out, "(?<g%d>", t.captures)
	} else {
		t.write("(?:")
	}
}

func (t *translator) closeGroup() {
	if len(t.open) == 0 {
		t.fail(syntax.ErrUnexpectedParen)
		return
	}
	g := t.open[len(t.open)-1]
	t.open = t.open[:len(t.open)-1]
	t.dotAll = g.dotAll
	t.write(")")
	if t.inLookaround() && repetitionSyntax.MatchString(t.rest) {
		for capture := g.captures + 1; capture <= t.captures; capture++ {
			t.repeated[capture] = true
		}
	}
}

var referenceSyntax = regexp.MustCompile(`^(?:([1-9]\d*)|k<` + groupName + `>)`)

// escape reads what follows a backslash outside a class.
func (t *translator) escape() {
	if match := t.take(referenceSyntax); match != nil {
		t.reference(match[1] + match[2])
		return
	}
	switch {
	case t.skip("b"):
		t.write(`\b`)
	case t.skip("B"):
		t.write(`\B`)
	case t.skip("A"):
		t.foreign = true
		t.write(`\A`)
	case t.skip("z"), t.skip("Z"): // Python's \Z is the \z of others
		t.foreign = true
		t.write(`\z`)
	default:
		t.loose = t.loose || strings.HasPrefix(t.rest, "-")
		if r, set := t.escapedCharacters(); r == noRune {
			t.write("[", set, "]")
		} else {
			t.write(t.literal(r))
		}
	}
}

func (t *translator) reference(target string) {
	t.backtracks = true
	t.references = append(t.references, target)
	t.write("(?:")
	if t.dialect == backtracking {
		for _, capture := range t.outline.groups(target) { // of those with one name, only one has matched
			fmt.Fprintf(&t.out, `\k<g%d>`, capture)
		}
	}
	t.write(")")
}

// groups returns the captures with a number or name.
func (t *translator) groups(target string) []int {
	n, err := strconv.Atoi(target)
	if err != nil {
		return t.names[target]
	}
	if n > t.captures {
		return nil
	}
	return []int{n}
}

// resolveReferences fills referenced, and reports whether all targets exist.
func (t *translator) resolveReferences() bool {
	t.referenced = map[int]bool{}
	slices.Sort(t.references)
	for _, target := range slices.Compact(t.references) {
		captures := t.groups(target)
		if len(captures) == 0 {
			return false
		}
		for _, capture := range captures {
			t.referenced[capture] = true
		}
	}
	return true
}
