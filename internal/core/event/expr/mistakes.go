package expr

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
)

const (
	mergeHint     = "; write a.merge(b) to combine maps"
	quotedKeyHint = `; put a key in quotes, as in {"text": value}`
)

// plainMessages rewords CEL's errors for common mistakes.
var plainMessages = []struct {
	pattern     *regexp.Regexp
	replacement string
}{
	{regexp.MustCompile(` \(in container ''\)| expecting \{.*`), ""},
	{regexp.MustCompile(`mismatched input '<EOF>'`), "the expression is incomplete"},
	{regexp.MustCompile(`(?s)token recognition error at: '=.*`), "use == to compare"},
	{regexp.MustCompile(`invalid int literal`), "an integer literal must fit in 64 bits"},
	{regexp.MustCompile(`found no matching overload for '[_@]?(.+?)_?' applied to '(.*)'`), "cannot apply $1 to $2"},
	{regexp.MustCompile(`^cannot apply \+ to \((map\(.*|dyn, map\(.*)`), "$0" + mergeHint},
	{regexp.MustCompile(`.*recursion (depth|limit) exceeded.*`),
		fmt.Sprintf(`the expression exceeds the recursion limit of %d levels, and each + is a level; build long text with "%%s: %%s".format([a, b]) or [a, b].join("")`, maxNesting)},
}

func firstIssue(issues *cel.Issues, hint func(message string) string) error {
	issue := issues.Errors()[0]
	message := issue.Message
	for _, m := range plainMessages {
		message = m.pattern.ReplaceAllString(message, m.replacement)
	}
	return positioned(issue.Location.Line(), issue.Location.Column(), message+hint(message))
}

// otherSpellings maps words and operators of other languages to CEL's.
var otherSpellings = map[string]string{
	"and": "&&", "&": "&&", "or": "||", "|": "||", "not": "!", "<>": "!=", "!==": "!=", "===": "==",
	"true": "true", "false": "false", "null": "null", "none": "null", "nil": "null", "undefined": "null",
	"??": "default(value, fallback)", "?.": ".?",
}

// sourceToken matches a string literal, a comment, a field, a word, an operator or one character.
var sourceToken = regexp.MustCompile(`(?s)""".*?"""|'''.*?'''|[rR]"[^"]*"|[rR]'[^']*'|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|//[^\n]*|\.\??\w+|\w+|&&|\|\||<>|[!=]==|\?[?.]|.`)

// syntaxError explains why source does not parse. The parser often reports the token
// after a mistake, so the source is searched for common mistakes first.
func syntaxError(source string, issues *cel.Issues) error {
	for _, span := range sourceToken.FindAllStringIndex(source, -1) {
		if advice := tokenAdvice(source[span[0]:span[1]]); advice != "" {
			before := source[:span[0]]
			line := before[strings.LastIndexByte(before, '\n')+1:]
			return positioned(1+strings.Count(before, "\n"), utf8.RuneCountInString(line), advice)
		}
	}
	return firstIssue(issues, func(string) string { return "" })
}

func tokenAdvice(token string) string {
	if spelling := otherSpellings[strings.ToLower(token)]; spelling != "" && spelling != token {
		return fmt.Sprintf("use %s instead of %s", spelling, token)
	}
	switch r, _ := utf8.DecodeRuneInString(token); {
	case r < utf8.RuneSelf:
	case unicode.Is(unicode.Quotation_Mark, r):
		return fmt.Sprintf(`use straight quotes (") instead of %c`, r)
	case unicode.IsSpace(r):
		return fmt.Sprintf("use an ordinary space instead of the no-break or special space %U", r)
	case unicode.Is(unicode.Cf, r):
		return fmt.Sprintf("remove the invisible character %U", r)
	case unicode.Is(unicode.Dash, r):
		return fmt.Sprintf("use - instead of %c", r)
	}
	return ""
}

var undeclared = regexp.MustCompile(`^undeclared reference to '([\w.]+)'`)

// nameUses records how an expression uses its names, to explain an undeclared one.
type nameUses struct {
	functions, keys map[string]bool
	variablesHint   string // follows the error about an unknown variable
}

func findNameUses(tree *ast.AST) nameUses {
	uses := nameUses{functions: map[string]bool{}, keys: map[string]bool{}}
	ast.PostOrderVisit(tree.Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		uses.functions[e.AsCall().FunctionName()] = true
		for _, entry := range e.AsMap().Entries() {
			uses.keys[entry.AsMapEntry().Key().AsIdent()] = true
		}
	}))
	return uses
}

// typeError explains why an expression fails the type check. An unknown function comes
// first, because it also leaves its namespace or its loop variables undeclared.
func (u nameUses) typeError(issues *cel.Issues) error {
	for _, issue := range issues.Errors() {
		match := undeclared.FindStringSubmatch(issue.Message)
		if match != nil && u.functions[match[1]] {
			return positioned(issue.Location.Line(), issue.Location.Column(), match[0]+u.hint(match[0]))
		}
	}
	return firstIssue(issues, u.hint)
}

func (u nameUses) hint(message string) string {
	match := undeclared.FindStringSubmatch(message)
	if match == nil {
		return ""
	}
	switch name := match[1]; {
	case u.keys[name]:
		return quotedKeyHint
	case presets[name] != nil:
		return "; write " + name + "(event)"
	case tokenAdvice(name) != "":
		return "; " + tokenAdvice(name)
	case u.functions[name]:
		return "; no function has this name and these arguments"
	}
	return u.variablesHint
}

// callHint says what to write instead of a call that failed at run time.
func callHint(function string, argumentTypes []string) string {
	switch {
	case function == "+" && argumentTypes[0] == "map":
		return mergeHint
	case function == "json.decode":
		return "; it needs a string or bytes with one JSON value in UTF-8"
	case function == "base64.decode":
		return "; it needs a string in base64"
	case function == "substring" && argumentTypes[0] == "string":
		return "; write text.truncate(n) to shorten text of any length"
	}
	return ""
}
