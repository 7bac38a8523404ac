package expr

import (
	"math/bits"
	"slices"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
)

// The calls that CEL's macros expand to.
const (
	mapInsert    = "cel.@mapInsert"
	sortByKeys   = "@sortByAssociatedKeys"
	mathLeast    = "math.@min"
	mathGreatest = "math.@max"
)

// macroNames has the names by which users know those calls.
var macroNames = map[string]string{mapInsert: "transformMapEntry", sortByKeys: "sortBy", mathLeast: "math.least", mathGreatest: "math.greatest"}

// mapEntryCost is the cost of adding an entry to a computed map.
const mapEntryCost = 4

// chargeCollectionFunction charges for the work of the list, set and map functions.
func (e *evaluation) chargeCollectionFunction(name string, args []ref.Val) {
	last := args[len(args)-1]
	switch name {
	case "reverse", "optional.unwrap", "unwrapOpt":
		e.charge(count(args[0]))
	case mathLeast, mathGreatest:
		e.chargeElements(args[0], 1)
	case "slice":
		e.charge(min(count(args[0]), max(stepsOf(args[2])-stepsOf(args[1]), 0)))
	case "lists.range":
		e.charge(stepsOf(args[0]))
	case "flatten":
		depth := 1
		if len(args) == 2 {
			depth = stepsOf(last)
		}
		e.chargeFlatten(args[0], depth)
	case "distinct":
		e.chargeElements(args[0], 1+count(args[0])/2)
	case "sort", sortByKeys:
		e.chargeElements(last, 2*bits.Len(uint(count(last))))
	case "sets.contains", "sets.intersects", "sets.equivalent", "hasAny", "hasAll", "hasOnly", "hasExactly":
		e.chargeElements(args[0], 1+count(args[1]))
		e.chargeElements(args[1], 1+count(args[0]))
	case mapInsert:
		e.charge(mapEntryCost)
		if len(args) == 2 {
			e.chargeKeys(last, mapEntryCost)
		}
	case "merge":
		e.chargeKeys(args[0], mapEntryCost)
		e.chargeKeys(args[1], mapEntryCost)
	}
}

// stepsOf converts an integer argument to a cost that cannot overflow.
func stepsOf(v ref.Val) int {
	n, _ := v.(types.Int)
	return int(min(max(n, 0), 1<<30))
}

// chargeElements charges for comparing each element of a list the given number of times.
func (e *evaluation) chargeElements(v ref.Val, times int) {
	list, ok := v.(traits.Lister)
	if !ok {
		return
	}
	before := e.budget
	for element := range elements(list) {
		e.chargeContents(element)
	}
	e.charge((before - e.budget) * (times - 1))
}

// chargeKeys charges for hashing or comparing each key of a map the given number of times.
func (e *evaluation) chargeKeys(v ref.Val, times int) {
	if m, ok := v.(traits.Mapper); ok {
		for key := range elements(m) {
			e.charge(times * (1 + byteLength(key)/copiedPerStep))
		}
	}
}

func (e *evaluation) chargeFlatten(v ref.Val, depth int) {
	list, ok := v.(traits.Lister)
	if !ok {
		return
	}
	e.charge(1 + count(list))
	if depth > 0 {
		for element := range elements(list) {
			e.chargeFlatten(element, depth-1)
		}
	}
}

// chargeLookups charges a loop with two variables for looking up each value of a map.
func chargeLookups(e *evaluation, v ref.Val) ref.Val {
	e.chargeKeys(v, 1)
	return v
}

// orderComputedMap gives a map that was built from data a fixed order.
func orderComputedMap(e *evaluation, v ref.Val) ref.Val {
	m, ok := v.(traits.Mapper)
	if !ok {
		return v
	}
	size, _ := m.Size().(types.Int)
	e.chargeKeys(m, 1+bits.Len(uint(size)))
	return sortKeys(m)
}

// mergeMaps implements a.merge(b), in which the values of b win.
func mergeMaps(e *evaluation, args []ref.Val) ref.Val {
	merged := map[ref.Val]ref.Val{}
	for _, arg := range args {
		m, ok := arg.(traits.Mapper)
		if !ok {
			return types.NoSuchOverloadErr()
		}
		for key := range elements(m) {
			merged[key] = m.Get(key)
		}
	}
	return orderComputedMap(e, types.NewRefValMap(nodeAdapter{}, merged))
}

// sortList implements sort and sortBy, whose last argument holds the keys. Unlike CEL's
// version, it is stable and accepts a mix of integers and doubles, as JSON has.
func sortList(_ *evaluation, args []ref.Val) ref.Val {
	list, isList := args[0].(traits.Lister)
	keys, hasKeys := args[len(args)-1].(traits.Lister)
	if !isList || !hasKeys {
		return types.NoSuchOverloadErr()
	}
	type item struct {
		value, key ref.Val
		position   types.Int
	}
	items := make([]item, count(list))
	for i := range items {
		position := types.Int(i)
		items[i] = item{value: list.Get(position), key: keys.Get(position), position: position}
	}
	ordered := true
	slices.SortFunc(items, func(a, b item) int {
		order, ok := compareValues(a.key, b.key)
		ordered = ordered && ok
		if order == 0 {
			return int(a.position - b.position)
		}
		return order
	})
	if !ordered {
		return types.NewErr("the elements cannot be compared")
	}
	sorted := make([]ref.Val, len(items))
	for i, item := range items {
		sorted[i] = item.value
	}
	return types.NewRefValList(nodeAdapter{}, sorted)
}

func compareValues(a, b ref.Val) (order int, ok bool) {
	if n, isBig := a.(bigInt); isBig {
		return n.compare(b)
	}
	if n, isBig := b.(bigInt); isBig {
		order, ok = n.compare(a)
		return -order, ok
	}
	comparer, ok := a.(traits.Comparer)
	if !ok {
		return 0, false
	}
	result, ok := comparer.Compare(b).(types.Int)
	return int(result), ok
}
