package outline

import (
	"regexp"
	"regexp/syntax"
	"unicode"
)

// Limits on the work for one pattern.
const (
	maxPatternBytes = 512
	maxPatternSteps = 4 * maxRepeats
)

// matching returns text if it matches a pattern, and otherwise tries to build a text that does,
// of at least minLength characters. It returns text for a pattern that it cannot solve.
func matching(pattern, text string, minLength int) string {
	if len(pattern) > maxPatternBytes {
		return text
	}
	tree, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return text
	}
	shortest := patternWriter{}
	shortest.write(tree)
	if shortest.steps > maxPatternSteps {
		return text // compiling it could be expensive
	}
	compiled, err := regexp.Compile(pattern)
	if err != nil || compiled.MatchString(text) {
		return text
	}
	padded := patternWriter{missing: minLength - len(shortest.out)}
	padded.write(tree)
	if built := string(padded.out); compiled.MatchString(built) {
		return built
	}
	return text
}

// patternWriter follows the first alternative of each choice, and ignores assertions.
type patternWriter struct {
	out     []rune
	missing int // characters that optional repetitions should add
	steps   int
}

func (w *patternWriter) write(re *syntax.Regexp) {
	w.steps++
	if w.steps > maxPatternSteps {
		return
	}
	switch re.Op {
	case syntax.OpLiteral:
		w.out = append(w.out, re.Rune...)
		w.steps += len(re.Rune) - 1
	case syntax.OpCharClass:
		w.out = append(w.out, readableMember(re.Rune))
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		w.out = append(w.out, 'a')
	case syntax.OpCapture, syntax.OpAlternate:
		w.write(re.Sub[0])
	case syntax.OpConcat:
		for _, part := range re.Sub {
			w.write(part)
		}
	case syntax.OpStar:
		w.repeat(re.Sub[0], 0, -1)
	case syntax.OpPlus:
		w.repeat(re.Sub[0], 1, -1)
	case syntax.OpRepeat:
		w.repeat(re.Sub[0], re.Min, re.Max)
	default:
	}
}

// repeat writes re at least low and at most high times. A negative high is no limit.
func (w *patternWriter) repeat(re *syntax.Regexp, low, high int) {
	for range low {
		w.write(re)
	}
	for n := low; n != high && w.missing > 0; n++ {
		wanted := w.missing
		start := len(w.out)
		w.missing = 0 // so that nested repetitions add nothing
		w.write(re)
		w.missing = wanted - max(len(w.out)-start, 1)
	}
}

// readableMember picks a character from a class, which is a list of first and last characters.
func readableMember(ranges []rune) rune {
	for _, wanted := range "a1A" {
		for i := 0; i < len(ranges); i += 2 {
			if ranges[i] <= wanted && wanted <= ranges[i+1] {
				return wanted
			}
		}
	}
	for _, r := range ranges {
		if unicode.IsPrint(r) {
			return r
		}
	}
	return 'a'
}
