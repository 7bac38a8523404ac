package expr

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/functions"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	"cel.dev/cel-go/interpreter"
)

// function implements a CEL function or operator. No argument is an error.
type function func(e *evaluation, args []ref.Val) ref.Val

// functionDeclarations declares the functions that Surehook adds to CEL.
func functionDeclarations() []cel.EnvOption {
	declare := func(name string, result *cel.Type) cel.EnvOption {
		return cel.Function(name, cel.Overload(name+"_dyn", []*cel.Type{cel.DynType}, result))
	}
	all := []cel.EnvOption{declare("json.encode", cel.StringType),
		cel.Function(logicalOperand, cel.Overload("logical_operand", []*cel.Type{cel.BoolType}, cel.BoolType))}
	for name := range presets {
		all = append(all, declare(name, cel.MapType(cel.StringType, cel.DynType)))
	}
	return all
}

// overloads holds CEL's implementations, by overload ID and by function name.
var overloads = sync.OnceValues(func() (map[string]*functions.Overload, error) {
	env, err := environment()
	if err != nil {
		return nil, err
	}
	all := map[string]*functions.Overload{
		operators.Equals:    {Binary: types.Equal},
		operators.NotEquals: {Binary: func(a, b ref.Val) ref.Val { return types.Bool(types.Equal(a, b) != types.True) }},
	}
	for _, declaration := range env.Functions() {
		bindings, err := declaration.Bindings()
		if err != nil {
			return nil, err
		}
		for _, b := range bindings {
			all[b.Operator] = cmp.Or(all[b.Operator], b)
		}
	}
	return all, nil
})

func (in *instrumenter) implementation(call interpreter.InterpretableCall) (function, error) {
	name := call.Function()
	switch {
	case presets[name] != nil:
		return presets[name].apply, nil
	case name == "dyn":
		return func(_ *evaluation, args []ref.Val) ref.Val { return args[0] }, nil
	case name == "matches":
		return in.matcher(call.Args()[1])
	case name == "json.encode":
		return func(e *evaluation, args []ref.Val) ref.Val { return types.String(e.encode(nil, args[0])) }, nil
	}
	all, err := overloads()
	if err != nil {
		return nil, err
	}
	// The name dispatches on the actual types, which promotion to double may change.
	overload := all[name]
	if overload == nil {
		return nil, fmt.Errorf("%s is not supported", name)
	}
	return func(_ *evaluation, args []ref.Val) ref.Val {
		if result := cmp.Or(adaptNumbers(name, args), concatLists(name, args)); result != nil {
			return result
		}
		return invoke(overload, args)
	}, nil
}

func invoke(o *functions.Overload, args []ref.Val) ref.Val {
	switch {
	case o.OperandTrait != 0 && !args[0].Type().HasTrait(o.OperandTrait):
	case len(args) == 1 && o.Unary != nil:
		return o.Unary(args[0])
	case len(args) == 2 && o.Binary != nil:
		return o.Binary(args[0], args[1])
	case o.Function != nil:
		return o.Function(args...)
	}
	return types.NoSuchOverloadErr()
}

// concatLists copies the operands of list + list, and returns nil for other calls.
// CEL would return a view, in which the cost of reading an element is not constant.
func concatLists(name string, args []ref.Val) ref.Val {
	if name != operators.Add || isAccumulator(args[0]) {
		return nil
	}
	left, leftIsList := args[0].(traits.Lister)
	right, rightIsList := args[1].(traits.Lister)
	if !leftIsList || !rightIsList {
		return nil
	}
	return types.NewRefValList(types.DefaultTypeAdapter, slices.AppendSeq(slices.Collect(elements(left)), elements(right)))
}

// isAccumulator reports whether v is the list that a map or filter macro appends to.
func isAccumulator(v ref.Val) bool {
	_, mutable := v.(traits.MutableLister)
	return mutable
}
