package expr

import (
	"fmt"
	"strings"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	"cel.dev/cel-go/interpreter"
)

type step = interpreter.InterpretableV2

// instrumenter replaces steps of a plan with metered and deterministic ones.
//
// CEL's own cost limit is not enough: it charges for a call after the call returns,
// and one replace or matches on a large string can take gigabytes or seconds.
type instrumenter struct {
	program     *program
	loops       map[int64]int // a loop condition's ID → the cost of one iteration
	patternSize int           // of all regular expressions so far
}

func newInstrumenter(p *program, tree *ast.AST) *instrumenter {
	in := &instrumenter{program: p, loops: map[int64]int{}}
	ast.PostOrderVisit(tree.Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		if e.Kind() == ast.ComprehensionKind {
			loop := e.AsComprehension()
			ast.PostOrderVisit(loop.LoopStep(), ast.NewExprVisitor(func(ast.Expr) { in.loops[loop.LoopCondition().ID()]++ }))
		}
	}))
	return in
}

func (in *instrumenter) decorate(original step) (step, error) {
	if cost, ok := in.loops[original.ID()]; ok {
		return customStep{original.ID(), func(frame *interpreter.ExecutionFrame) ref.Val {
			evaluationOf(frame).charge(cost)
			return original.Exec(frame)
		}}, nil
	}
	switch s := original.(type) {
	case interpreter.InterpretableCall:
		if s.Function() == logicalOperand {
			return in.recordFailure(s.ID(), s.Args()[0]), nil
		}
		return in.meterCall(s)
	case interpreter.InterpretableConstructor:
		if s.Type() == types.ListType {
			break
		}
		if s.Type() != types.MapType {
			return nil, in.program.errorAt(s.ID(), "protobuf messages are not supported")
		}
		return customStep{s.ID(), func(frame *interpreter.ExecutionFrame) ref.Val {
			v := s.Exec(frame)
			evaluationOf(frame).charge(mapCost)
			if m, ok := v.(traits.Mapper); ok {
				return sortKeys(m)
			}
			return v
		}}, nil
	}
	return original, nil
}

func (in *instrumenter) meterCall(call interpreter.InterpretableCall) (step, error) {
	name, operands := call.Function(), call.Args()
	apply, err := in.implementation(call)
	if err != nil {
		return nil, in.program.errorAt(call.ID(), err.Error())
	}
	return customStep{call.ID(), func(frame *interpreter.ExecutionFrame) ref.Val {
		args := make([]ref.Val, len(operands))
		for i, operand := range operands {
			if args[i] = operand.Exec(frame); types.IsError(args[i]) {
				return args[i]
			}
		}
		e := evaluationOf(frame)
		e.chargeCall(name, args)
		result := apply(e, args)
		if failure, failed := result.(*types.Err); failed {
			e.charge(errorCost)
			e.failure = in.program.errorAt(call.ID(), describeFailure(name, args, failure.Error()))
		}
		return result
	}}, nil
}

// logicalOperand is an internal function, named for the type errors that mention it.
const logicalOperand = "&& or ||"

// recordFailure notes the error of a logical operand. CEL reports only the first error
// of a || b, and a missing field must not hide another error.
func (in *instrumenter) recordFailure(id int64, operand step) step {
	return customStep{id, func(frame *interpreter.ExecutionFrame) ref.Val {
		v := operand.Exec(frame)
		if _, ok := v.(types.Bool); ok {
			return v
		}
		e := evaluationOf(frame)
		if err, failed := v.(*types.Err); failed {
			e.charge(10 + len(err.Error())/copiedPerStep)
			e.failure = in.program.failed(Filter, e, err).Failure
		} else {
			e.charge(errorCost)
			e.failure = in.program.errorAt(id, "a condition must be true or false, not "+typeName(v))
		}
		return v
	}}
}

// describeFailure replaces CEL's message, which may quote the arguments.
func describeFailure(function string, args []ref.Val, message string) string {
	if symbol, ok := operators.FindReverse(function); ok {
		function = symbol
	}
	names := make([]string, len(args))
	for i, arg := range args {
		names[i] = typeName(arg)
	}
	if strings.HasPrefix(message, "no such overload") {
		return fmt.Sprintf("cannot apply %s to %s", function, strings.Join(names, " and "))
	}
	switch message {
	case "division by zero", "modulus by zero", "integer overflow", "unsigned integer overflow", "timestamp overflow":
		return message
	}
	return fmt.Sprintf("%s(%s) has an invalid argument", function, strings.Join(names, ", "))
}

func typeName(v ref.Val) string {
	return strings.ToLower(strings.TrimSuffix(strings.TrimPrefix(v.Type().TypeName(), "google.protobuf."), "_type"))
}

// customStep adapts a function to a step.
type customStep struct {
	id   int64
	exec func(*interpreter.ExecutionFrame) ref.Val
}

func (s customStep) ID() int64                                      { return s.id }
func (s customStep) Exec(frame *interpreter.ExecutionFrame) ref.Val { return s.exec(frame) }
func (s customStep) Eval(vars interpreter.Activation) ref.Val {
	return interpreter.EvalActivation(vars, s.exec)
}
