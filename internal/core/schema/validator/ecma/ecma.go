// Package ecma reads the regular expressions of JSON Schema, and writes them for an engine that can run them.
//
// A pattern is read in the first of these ways that makes it valid:
//
//  1. As ECMA-262 with the u flag, as JSON Schema recommends.
//  2. As RE2, which was the only syntax of earlier releases.
//  3. As ECMA-262 with the additions that are harmless: needless escapes and bare brackets, as
//     browsers allow them, and the anchors, flags and named groups of other languages.
//
// The result is for Go's regexp, which takes linear time, unless the pattern has lookaround,
// backreferences or larger counts than RE2 allows. Those need regexp2, which backtracks.
package ecma

import (
	"errors"
	"fmt"
	"regexp/syntax"
)

// Pattern is a regular expression in the syntax of the engine that can run it.
type Pattern struct {
	Source string
	// Tree is the parsed form of a Source for Go's regexp. If it is nil, Source is for regexp2 with its ECMAScript and Unicode options.
	Tree *syntax.Regexp
	// FoldedSets counts the large sets of characters that ignore case. Each takes milliseconds to compile.
	FoldedSets int
}

const (
	maxReferencedGroups = 16
	maxFoldedSets       = 50
)

var (
	// regexp2 keeps every capture of a lookaround, and its limit on the stack does not count them.
	errCaptures  = fmt.Errorf("a pattern has backreferences to more than %d groups, or to a group that is repeated inside a lookaround", maxReferencedGroups)
	errExpansion = errors.New("a pattern is too large when its Unicode properties are expanded")
	errFolding   = fmt.Errorf("a pattern ignores case in more than %d large sets of characters", maxFoldedSets)
)

// Translate reads a pattern. The error is a *syntax.Error, unless the pattern is valid and exceeds a limit.
func Translate(expr string) (Pattern, error) {
	outline, err := check(expr)
	if err != nil {
		return asRE2(expr, err)
	}
	if outline.loose || outline.foreign {
		if tree, err := syntax.Parse(expr, syntax.Perl); err == nil {
			return Pattern{Source: expr, Tree: tree}, nil
		}
	}
	if outline.foldedSets > maxFoldedSets {
		return Pattern{}, errFolding
	}
	if !outline.backtracks {
		t := translate(expr, linear, nil)
		if t.err != "" {
			return asRE2(expr, errExpansion)
		}
		source := t.out.String()
		if tree, err := syntax.Parse(source, syntax.Perl); err == nil { // otherwise its counts are too large
			return Pattern{Source: source, Tree: tree, FoldedSets: outline.foldedSets}, nil
		}
	}
	if len(outline.referenced) > maxReferencedGroups {
		return Pattern{}, errCaptures
	}
	for group := range outline.referenced {
		if outline.repeated[group] {
			return Pattern{}, errCaptures
		}
	}
	return Pattern{Source: translate(expr, backtracking, outline).out.String(), FoldedSets: outline.foldedSets}, nil
}

// asRE2 returns expr as it is if RE2 can read it, and otherwise the reason why it was not translated.
func asRE2(expr string, reason error) (Pattern, error) {
	tree, err := syntax.Parse(expr, syntax.Perl)
	if err != nil {
		return Pattern{}, reason
	}
	return Pattern{Source: expr, Tree: tree}, nil
}

// Check returns an error unless expr is an ECMA-262 regular expression. It compiles nothing.
func Check(expr string) error {
	outline, err := check(expr)
	if err != nil {
		return err
	}
	if outline.foreign {
		return &syntax.Error{Code: syntax.ErrInvalidPerlOp}
	}
	return nil
}

// check reads expr once. The translator checks the tokens, and Go's parser checks how they are nested and repeated.
func check(expr string) (*translator, error) {
	t := translate(expr, skeleton, nil)
	if t.err != "" {
		return nil, &syntax.Error{Code: t.err}
	}
	if _, err := syntax.Parse(t.out.String(), syntax.Perl); err != nil {
		return nil, err
	}
	if !t.resolveReferences() {
		return nil, &syntax.Error{Code: "backreference to a group that does not exist"}
	}
	return t, nil
}
