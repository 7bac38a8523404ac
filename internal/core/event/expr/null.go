package expr

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	"cel.dev/cel-go/interpreter"
)

const (
	defaultFunction = "default"
	defaultHint     = "; write default(value, fallback) for a field that can be missing or null"

	missingPrefix = "no such key: " // of CEL's error for a missing field
	computedField = "(computed)"
)

// nullError is the failure of an operation on null. A filter treats it as a missing field.
type nullError struct {
	field   string
	node    int64
	message string
}

func (e *nullError) Error() string { return e.message }

func isNull(v ref.Val) bool { return v.Type() == types.NullType }

// nullArgument returns the position of the argument whose null made a call fail, or -1.
func nullArgument(function string, args []ref.Val) int {
	if i := slices.IndexFunc(args, isNull); i >= 0 {
		return i
	}
	switch function {
	case "join", "format", "sort", sortByKeys, mathLeast, mathGreatest: // these use each element's value
		return slices.IndexFunc(args, func(arg ref.Val) bool {
			list, ok := arg.(traits.Lister)
			return ok && slices.ContainsFunc(slices.Collect(elements(list)), isNull)
		})
	}
	return -1
}

// fieldName names the field or variable that an expression reads.
func fieldName(e ast.Expr) string {
	switch e.Kind() {
	case ast.SelectKind:
		return e.AsSelect().FieldName()
	case ast.IdentKind:
		return strings.TrimPrefix(e.AsIdent(), "event.")
	case ast.ListKind:
		return firstFieldName(e.AsList().Elements())
	case ast.CallKind:
		operands := callOperands(e)
		switch e.AsCall().FunctionName() {
		case operators.OptSelect, operators.Index, operators.OptIndex:
			return cmp.Or(text(operands[1].AsLiteral()), fieldName(operands[0]))
		}
		return firstFieldName(operands)
	}
	return ""
}

func firstFieldName(candidates []ast.Expr) string {
	for _, e := range candidates {
		if name := fieldName(e); name != "" {
			return name
		}
	}
	return ""
}

// callOperands returns a call's receiver, if it has one, followed by its arguments.
func callOperands(e ast.Expr) []ast.Expr {
	call := e.AsCall()
	if call.IsMemberFunction() {
		return append([]ast.Expr{call.Target()}, call.Args()...)
	}
	return call.Args()
}

// rejectNull returns a check that turns a null value of operand into a nullError.
func rejectNull(operand ast.Expr, message string) resultHook {
	failure := &nullError{field: fieldName(operand), node: operand.ID(), message: message}
	return func(_ *evaluation, v ref.Val) ref.Val {
		if !isNull(v) {
			return v
		}
		return types.WrapErr(failure)
	}
}

// nullResult returns the outcome of an evaluation that failed with err, if null caused it.
func (p *program) nullResult(kind Kind, err error) (Result, bool) {
	cause, ok := errors.AsType[*nullError](err)
	switch {
	case !ok:
		return Result{}, false
	case kind == Filter:
		return Result{MissingField: cmp.Or(cause.field, computedField)}, true
	}
	return Result{Failure: p.errorAt(cause.node, cause.message+defaultHint)}, true
}

// withDefault implements default(value, fallback). Unlike other calls, it accepts the
// error of a missing field as its argument.
func withDefault(call interpreter.InterpretableCall) step {
	value, fallback := call.Args()[0], call.Args()[1]
	return customStep{call.ID(), func(frame *interpreter.ExecutionFrame) ref.Val {
		e := evaluationOf(frame)
		e.charge(1)
		v := value.Exec(frame)
		if optional, ok := v.(*types.Optional); ok {
			if !optional.HasValue() {
				return fallback.Exec(frame)
			}
			v = optional.GetValue()
		}
		if isNull(v) {
			return fallback.Exec(frame)
		}
		failure, failed := v.(*types.Err)
		if !failed {
			return v
		}
		e.charge(10 + len(failure.Error())/copiedPerStep)
		if strings.HasPrefix(failure.Error(), missingPrefix) {
			return fallback.Exec(frame)
		}
		return v
	}}
}
