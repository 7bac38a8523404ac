// Package expr evaluates endpoints' CEL filters and transforms.
//
// Expressions are untrusted. The result of an evaluation, including whether it exceeds
// the cost limit, depends only on the expression and the event. Errors never contain
// event data, because they outlive its erasure.
package expr

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/ext"
)

// Limits of an expression.
const (
	MaxBytes   = 4096
	maxNesting = 32
)

// Kind is the purpose of an expression.
type Kind int

// The kinds of expressions.
const (
	Filter Kind = iota
	Transform
	RequestTransform
	mapping // see Mapping
)

var eventEnvironment = environment(
	cel.Variable("event", cel.MapType(cel.StringType, cel.DynType)),
	cel.Variable("event.id", cel.StringType),
	cel.Variable("event.type", cel.StringType),
	cel.Variable("event.tenant_id", cel.StringType),
	cel.Variable("event.subjects", cel.ListType(cel.StringType)),
	cel.Variable("event.timestamp", cel.TimestampType),
	cel.Variable("event.data", cel.DynType),
)

func environment(variables ...cel.EnvOption) func() (*cel.Env, error) {
	return sync.OnceValues(func() (*cel.Env, error) {
		return cel.NewEnv(slices.Concat(functionDeclarations(), variables, libraries())...)
	})
}

// Library versions are pinned so that an upgrade cannot add functions without a cost.
func libraries() []cel.EnvOption {
	return []cel.EnvOption{
		cel.CrossTypeNumericComparisons(true),
		cel.ParserRecursionLimit(maxNesting),
		cel.ParserErrorRecoveryLimit(1),
		cel.ASTValidators(cel.ValidateDurationLiterals(), cel.ValidateTimestampLiterals()),
		cel.OptionalTypes(cel.OptionalTypesVersion(2)),
		ext.Strings(ext.StringsVersion(4), ext.StringsMaxPrecision(20)),
		ext.Encoders(ext.EncodersVersion(0)),
		ext.Bindings(ext.BindingsVersion(0)),
		ext.TwoVarComprehensions(ext.TwoVarComprehensionsVersion(0)),
		ext.Lists(ext.ListsVersion(5)),
		ext.Sets(ext.SetsVersion(0)),
		ext.Math(ext.MathVersion(2)),
	}
}

// program is a compiled expression. It is safe for concurrent use.
type program struct {
	source    string
	positions *ast.SourceInfo
	plan      cel.Program
	result    cel.Kind // of the value, as far as the type checker knows it
	mistake   error    // would fail every evaluation, so the expression must not be saved

	finalSlash bool // a request transform's path can end with the literal ""
}

// compile returns a program, or the first error with its line and column.
func compile(kind Kind, source string) (*program, error) {
	switch {
	case len(source) > MaxBytes:
		return nil, fmt.Errorf("must be at most %d bytes", MaxBytes)
	case !utf8.ValidString(source) || strings.ContainsRune(source, 0):
		return nil, errors.New("must be valid UTF-8 without U+0000")
	}
	newEnv := eventEnvironment
	variablesHint := "; the published data is in event.data"
	if kind == mapping {
		newEnv = messageEnvironment
		variablesHint = "; the variables are body, key, headers and query"
	}
	env, err := newEnv()
	if err != nil {
		return nil, err
	}
	tree, issues := env.Parse(source)
	if len(issues.Errors()) > 0 {
		return nil, syntaxError(source, issues)
	}
	p := &program{source: source, positions: tree.NativeRep().SourceInfo()}
	if kind != mapping { // there, event can only be a name that the expression binds
		if err := p.checkEventFields(tree.NativeRep()); err != nil {
			return nil, err
		}
	}
	if kind == RequestTransform {
		p.finalSlash = hasFinalSlash(tree.NativeRep().Expr())
		p.mistake = p.checkRequestLiterals(tree.NativeRep().Expr())
	}
	uses := findNameUses(tree.NativeRep())
	uses.variablesHint = variablesHint
	wrapOperands(tree.NativeRep())
	if tree, issues = env.Check(tree); len(issues.Errors()) > 0 {
		return nil, uses.typeError(issues)
	}
	if result := tree.OutputType(); kind == Filter && !result.IsAssignableType(cel.BoolType) {
		return nil, p.errorAt(tree.NativeRep().Expr().ID(), "a filter must be true or false, not "+result.String())
	}
	p.result = tree.OutputType().Kind()
	if kind == RequestTransform {
		if err := p.checkRequestShape(tree.NativeRep().Expr()); err != nil {
			return nil, err
		}
	}
	p.plan, err = env.Program(tree, cel.CustomDecoratorV2(newInstrumenter(p, kind, tree.NativeRep()).decorate))
	if err != nil {
		return nil, err
	}
	return p, nil
}

func (p *program) errorAt(node int64, message string) error {
	at := p.positions.GetStartLocation(node)
	return positioned(at.Line(), at.Column(), message)
}

func positioned(line, offset int, message string) error {
	return fmt.Errorf("line %d, column %d: %.300s", max(line, 1), max(offset, 0)+1, message)
}

// checkEventFields rejects a misspelled field of event, which would never match.
func (p *program) checkEventFields(tree *ast.AST) (err error) {
	ast.PostOrderVisit(tree.Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		if err != nil || e.Kind() != ast.SelectKind || e.AsSelect().Operand().AsIdent() != "event" {
			return
		}
		if name := e.AsSelect().FieldName(); !slices.Contains(eventFields, name) {
			err = p.errorAt(e.ID(), fmt.Sprintf("event has no field %q; its fields are %s", name, strings.Join(eventFields, ", ")))
		}
	}))
	return err
}

// wrapOperands puts computed indexes and the computed members of literals in dyn().
// This charges for hashing long keys. It also keeps types flat: nested map types can
// double in size with each step, and take the type checker exponential time.
// It wraps the operands of && and || in logicalOperand.
func wrapOperands(tree *ast.AST) {
	factory, next := ast.NewExprFactory(), ast.MaxID(tree)
	wrap := func(function string, operands ...ast.Expr) {
		for _, e := range operands {
			if e.Kind() == ast.LiteralKind {
				continue
			}
			next++
			inner := factory.NewUnspecifiedExpr(next)
			inner.SetKindCase(e)
			if position, ok := tree.SourceInfo().GetOffsetRange(e.ID()); ok {
				tree.SourceInfo().SetOffsetRange(next, position)
			}
			e.SetKindCase(factory.NewCall(e.ID(), function, inner))
		}
	}
	ast.PostOrderVisit(tree.Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		wrap("dyn", e.AsList().Elements()...)
		for _, entry := range e.AsMap().Entries() {
			wrap("dyn", entry.AsMapEntry().Key(), entry.AsMapEntry().Value())
		}
		switch call := e.AsCall(); call.FunctionName() {
		case operators.Index, operators.OptIndex:
			wrap("dyn", call.Args()[1])
		case "type", "of", "ofNonZeroValue":
			wrap("dyn", call.Args()...)
		case operators.Conditional:
			if branches := call.Args()[1:]; slices.ContainsFunc(branches, isNullLiteral) {
				wrap("dyn", branches...) // the checker has no type for a map or null
			}
		case operators.LogicalAnd, operators.LogicalOr:
			wrap(logicalOperand, call.Args()...)
		case operators.Add, operators.Subtract, operators.Multiply, operators.Divide:
			if slices.ContainsFunc(call.Args(), isIntLiteral) && slices.ContainsFunc(call.Args(), mayBeJSON) {
				wrap("dyn", e) // the checker would call it an integer, but the field may be a double
			}
		case "ceil", "floor", "round", "trunc": // so that the double can be combined with an integer
			wrap("dyn", e)
		}
	}))
}

func isNullLiteral(e ast.Expr) bool {
	return e.Kind() == ast.LiteralKind && e.AsLiteral().Type() == cel.NullType
}

func isIntLiteral(e ast.Expr) bool {
	return e.Kind() == ast.LiteralKind && e.AsLiteral().Type() == cel.IntType
}

// mayBeJSON reports whether an operand can be a value from the event's data, or was computed from one.
func mayBeJSON(e ast.Expr) bool {
	switch e.Kind() {
	case ast.SelectKind:
		return true
	case ast.IdentKind:
		return !strings.HasPrefix(e.AsIdent(), "@") // a macro's accumulator
	case ast.CallKind:
		return e.AsCall().FunctionName() != "size" && e.AsCall().FunctionName() != "int"
	}
	return false
}
