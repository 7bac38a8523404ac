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
	anyMap := cel.MapType(cel.DynType, cel.DynType)
	all := []cel.EnvOption{declare("json.encode", cel.StringType), declare("json.decode", cel.DynType),
		declare("xml.escape", cel.StringType), declare("form.escape", cel.StringType),
		cel.Function(defaultFunction, cel.Overload("default_dyn_dyn", []*cel.Type{cel.DynType, cel.DynType}, cel.DynType)),
		cel.Function("merge", cel.MemberOverload("map_merge_map", []*cel.Type{anyMap, anyMap}, anyMap)),
		cel.Function("truncate", cel.MemberOverload("string_truncate_int", []*cel.Type{cel.StringType, cel.IntType}, cel.StringType)),
		cel.Function(logicalOperand, cel.Overload("logical_operand", []*cel.Type{cel.BoolType}, cel.BoolType))}
	for name := range presets {
		all = append(all, declare(name, cel.MapType(cel.StringType, cel.DynType)))
	}
	return all
}

// overloads holds CEL's implementations, by overload ID and by function name.
var overloads = sync.OnceValues(func() (map[string]*functions.Overload, error) {
	env, err := eventEnvironment()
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
	case name == "merge":
		return mergeMaps, nil
	case name == "sort", name == sortByKeys:
		return sortList, nil
	case name == "truncate":
		return truncate, nil
	case name == "xml.escape":
		return escapeXML, nil
	case name == "form.escape":
		return escapeForm, nil
	case name == "json.decode":
		return decodeJSON, nil
	case name == "base64.decode":
		return decodeBase64, nil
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

// truncate implements text.truncate(n), which keeps at most n code points.
func truncate(_ *evaluation, args []ref.Val) ref.Val {
	s, isString := args[0].(types.String)
	limit, isInt := args[1].(types.Int)
	switch {
	case !isString || !isInt:
		return types.NoSuchOverloadErr()
	case limit < 0:
		return types.NewErr("the length is negative")
	}
	for offset := range string(s) {
		if limit == 0 {
			return s[:offset]
		}
		limit--
	}
	return s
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
