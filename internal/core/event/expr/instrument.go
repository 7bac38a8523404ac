package expr

import (
	"cmp"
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
	loops       map[int64]int          // a loop condition's ID → the cost of one iteration
	hooks       map[int64][]resultHook // by the ID of the expression
	operands    map[int64][]ast.Expr   // by the ID of the call
	indexes     map[int64]bool         // a[computed] expressions whose index is not planned yet
	patternSize int                    // of all regular expressions so far
}

// resultHook inspects or replaces the value of an expression.
type resultHook func(*evaluation, ref.Val) ref.Val

const nullCondition = "a condition must be true or false, not null"

func newInstrumenter(p *program, kind Kind, tree *ast.AST) *instrumenter {
	in := &instrumenter{program: p, loops: map[int64]int{}, hooks: map[int64][]resultHook{}, operands: map[int64][]ast.Expr{}, indexes: map[int64]bool{}}
	ast.PostOrderVisit(tree.Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		switch e.Kind() {
		case ast.ComprehensionKind:
			in.noteLoop(e)
		case ast.CallKind:
			in.noteCall(e)
		}
	}))
	if kind == Filter {
		in.addHook(tree.Expr(), rejectNull(tree.Expr(), nullCondition))
	}
	return in
}

func (in *instrumenter) addHook(e ast.Expr, hook resultHook) {
	in.hooks[e.ID()] = append(in.hooks[e.ID()], hook)
}

func (in *instrumenter) noteLoop(e ast.Expr) {
	loop := e.AsComprehension()
	ast.PostOrderVisit(loop.LoopStep(), ast.NewExprVisitor(func(ast.Expr) { in.loops[loop.LoopCondition().ID()]++ }))
	in.addHook(loop.IterRange(), rejectNull(loop.IterRange(), "cannot loop over null"))
	if !loop.HasIterVar2() {
		return
	}
	in.addHook(loop.IterRange(), chargeLookups)
	if loop.AccuInit().Kind() == ast.MapKind {
		in.addHook(e, orderComputedMap)
	}
}

func (in *instrumenter) noteCall(e ast.Expr) {
	operands := callOperands(e)
	in.operands[e.ID()] = operands
	switch e.AsCall().FunctionName() {
	case operators.Conditional, logicalOperand:
		in.addHook(operands[0], rejectNull(operands[0], nullCondition))
	case operators.Index, operators.OptIndex:
		if operands[1].Kind() != ast.LiteralKind {
			in.indexes[e.ID()] = true
			in.addHook(operands[1], rejectNull(operands[1], "an index cannot be null"))
		}
	}
}

func (in *instrumenter) decorate(original step) (step, error) {
	metered, err := in.meter(original)
	if err != nil {
		return nil, err
	}
	if in.indexes[original.ID()] { // the planner gives the index the ID of the whole expression
		delete(in.indexes, original.ID())
		return metered, nil
	}
	hooks := in.hooks[original.ID()]
	if len(hooks) == 0 {
		return metered, nil
	}
	// The planner may wrap the step in an attribute with the same ID, which must stay one.
	delete(in.hooks, original.ID())
	return customStep{original.ID(), func(frame *interpreter.ExecutionFrame) ref.Val {
		v := metered.Exec(frame)
		if _, ok := v.(types.Bool); ok { // the usual value, which no hook changes
			return v
		}
		for _, hook := range hooks {
			v = hook(evaluationOf(frame), v)
		}
		return v
	}}, nil
}

func (in *instrumenter) meter(original step) (step, error) {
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
		if s.Function() == defaultFunction {
			return withDefault(s), nil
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
	var fields []string
	for _, operand := range in.operands[call.ID()] {
		fields = append(fields, fieldName(operand))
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
		failure, failed := result.(*types.Err)
		if !failed {
			return result
		}
		e.charge(errorCost)
		message := describeFailure(name, args, failure.Error())
		if i := nullArgument(name, args); i >= 0 {
			return types.WrapErr(&nullError{field: fields[i], node: call.ID(), message: message})
		}
		e.failure = in.program.errorAt(call.ID(), message)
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
	function = cmp.Or(macroNames[function], function)
	names := make([]string, len(args))
	for i, arg := range args {
		names[i] = typeName(arg)
	}
	if strings.HasPrefix(message, "no such overload") {
		return fmt.Sprintf("cannot apply %s to %s", function, strings.Join(names, " and ")) + callHint(function, names)
	}
	switch message {
	case "division by zero", "modulus by zero", "integer overflow", "unsigned integer overflow", "timestamp overflow":
		return message
	}
	return fmt.Sprintf("%s(%s) has an invalid argument", function, strings.Join(names, ", ")) + callHint(function, names)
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
