package expr

import (
	"errors"
	"regexp"
	"regexp/syntax"
	"strings"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/interpreter"
)

// maxPatternSize bounds the regular expressions of one expression, in instructions.
const maxPatternSize = 2000

var (
	errPatternSize = errors.New("the regular expressions are too complex; use fewer repetitions and Unicode classes")

	ignoresCase = regexp.MustCompile(`\(\?[msU]*i`)
	wideRange   = regexp.MustCompile(`-(\\x\{|[^\x00-\x{7ff}])`)
)

// matcher compiles the pattern of a call to matches.
func (in *instrumenter) matcher(operand step) (function, error) {
	constant, ok := operand.(interpreter.InterpretableConst)
	if !ok {
		return nil, errors.New("the pattern of matches must be a string literal")
	}
	pattern := text(constant.Value())
	if in.patternSize += parseCost(pattern); in.patternSize > maxPatternSize {
		return nil, errPatternSize
	}
	tree, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil, err
	}
	size := instructions(tree)
	if in.patternSize += size; in.patternSize > maxPatternSize {
		return nil, errPatternSize
	}
	compiled, err := regexp.Compile(pattern)
	return func(e *evaluation, args []ref.Val) ref.Val {
		s, ok := args[0].(types.String)
		if !ok {
			return types.NoSuchOverloadErr()
		}
		e.charge(len(s) * size / 8)
		return types.Bool(compiled.MatchString(string(s)))
	}, err
}

// parseCost accounts for the constructs that are slow even to parse.
func parseCost(pattern string) int {
	cost := 100 * strings.Count(strings.ToLower(pattern), `\p`)
	if ignoresCase.MatchString(pattern) {
		cost += 900 * len(wideRange.FindAllString(pattern, -1))
	}
	return cost
}

// instructions estimates the size of a compiled pattern.
func instructions(tree *syntax.Regexp) int {
	if tree.Op == syntax.OpLiteral {
		return len(tree.Rune)
	}
	n := 1
	for _, sub := range tree.Sub {
		n += instructions(sub)
	}
	return n * max(tree.Min, tree.Max, 1)
}
