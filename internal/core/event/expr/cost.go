package expr

import (
	"fmt"
	"strings"

	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"

	"github.com/surehook/surehook/internal/core/event/accept"
)

// Costs are in steps. One step is about one comparison or field access.
const (
	// InlineCost bounds the evaluations that run without throttling. It takes about as
	// much CPU time as one delivery.
	InlineCost = 1000

	mapCost      = 10
	errorCost    = 30
	timeZoneCost = 500 // reads the time zone database

	copiedPerStep  = 64 // bytes that are copied, hashed or compared
	decodedPerStep = 16 // bytes that are processed one character at a time
	parsedPerStep  = 2  // bytes of JSON
)

var errCost = fmt.Errorf("the expression exceeds the cost limit of %d steps", accept.MaxExpressionCost)

func (e *evaluation) charge(steps int) {
	if e.budget -= steps; e.budget < 0 {
		e.abort(errCost)
	}
}

// chargeCall charges for a call before it runs.
func (e *evaluation) chargeCall(name string, args []ref.Val) {
	size := 0
	for _, arg := range args {
		size += byteLength(arg)
	}
	e.charge(1 + size/copiedPerStep)
	switch name {
	case "dyn", "type", "contains", "startsWith", "endsWith":
	case operators.Equals, operators.NotEquals:
		if args[0].Type() == args[1].Type() {
			e.chargeContents(args[0])
		}
	case operators.In:
		if list, ok := args[1].(traits.Lister); ok {
			for range count(list) {
				e.chargeContents(args[0])
			}
		}
	case operators.Add:
		if e.charge(count(args[1])); !isAccumulator(args[0]) {
			e.charge(count(args[0]))
		}
	default:
		e.charge(size / decodedPerStep)
		if len(args) > 0 {
			e.chargeTextFunction(name, args)
			e.chargeCollectionFunction(name, args)
		}
	}
}

// chargeTextFunction adds the work that is not proportional to the arguments' length.
func (e *evaluation) chargeTextFunction(name string, args []ref.Val) {
	switch name {
	case "indexOf", "lastIndexOf":
		e.charge(byteLength(args[0]) * byteLength(args[1]) / copiedPerStep)
	case "split":
		e.charge(strings.Count(text(args[0]), text(args[1])))
	case "replace":
		e.charge(strings.Count(text(args[0]), text(args[1])) * (1 + byteLength(args[2])/decodedPerStep))
	case "join":
		e.chargeContents(args[0])
		e.charge(count(args[0]) * byteLength(args[len(args)-1]) / decodedPerStep)
	case "format":
		e.charge(byteLength(args[0]))
		e.chargeContents(args[1])
	default:
		if len(args) == 2 && strings.HasPrefix(name, "get") {
			e.charge(timeZoneCost)
		}
	}
}

// chargeContents charges for visiting everything that v contains.
func (e *evaluation) chargeContents(v ref.Val) {
	if raw := rawJSON(v); raw != "" {
		e.charge(len(raw) / parsedPerStep)
		return
	}
	e.charge(1 + byteLength(v)/decodedPerStep)
	switch v := v.(type) {
	case *types.Optional:
		if v.HasValue() {
			e.chargeContents(v.GetValue())
		}
	case traits.Mapper:
		for key := range elements(v) {
			e.chargeContents(key)
			e.chargeContents(v.Get(key))
		}
	case traits.Lister:
		for element := range elements(v) {
			e.chargeContents(element)
		}
	}
}

func byteLength(v ref.Val) int {
	switch v := v.(type) {
	case types.Bytes:
		return len(v)
	case bigInt:
		return len(v)
	}
	return len(text(v))
}

// text returns the value of a string, or "" for other types.
func text(v ref.Val) string {
	s, _ := v.(types.String)
	return string(s)
}

// count returns the length of a list, or 0 for other types.
func count(v ref.Val) int {
	if list, ok := v.(traits.Lister); ok {
		n, _ := list.Size().(types.Int)
		return int(n)
	}
	return 0
}
