package expr

import (
	"cmp"
	"errors"
	"iter"
	"reflect"
	"slices"
	"sync"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	"cel.dev/cel-go/interpreter"
	"github.com/tidwall/gjson"
)

// maxLinearSearch is the number of members up to which an index costs more than it saves.
const maxLinearSearch = 48

// jsonObject is a CEL map over a JSON object. Building a Go map for every event instead
// would double the cost of a typical filter.
type jsonObject struct {
	raw     string
	keys    []string       // in their original order
	members []node         // by position in keys
	index   map[string]int // nil for a small object
}

func parseObject(n *node, parsed gjson.Result) *jsonObject {
	estimate := min(len(n.raw)/32+2, maxLinearSearch)
	o := &jsonObject{raw: n.raw, keys: make([]string, 0, estimate), members: make([]node, 0, estimate)}
	parsed.ForEach(func(key, value gjson.Result) bool {
		if i, duplicate := o.position(key.Str); duplicate {
			o.members[i].raw = value.Raw // the last one wins, as in most parsers
			return true
		}
		o.keys, o.members = append(o.keys, key.Str), append(o.members, node{raw: value.Raw, depth: n.depth + 1})
		if len(o.keys) == maxLinearSearch {
			o.index = map[string]int{}
		}
		for i := len(o.index); o.index != nil && i < len(o.keys); i++ {
			o.index[o.keys[i]] = i
		}
		return true
	})
	return o
}

func (o *jsonObject) position(key string) (int, bool) {
	if o.index != nil {
		i, found := o.index[key]
		return i, found
	}
	i := slices.Index(o.keys, key)
	return i, i >= 0
}

func (o *jsonObject) Find(key ref.Val) (ref.Val, bool) {
	if i, found := o.position(text(key)); found && key.Type() == types.StringType {
		return o.members[i].get(), true
	}
	return nil, false
}

func (o *jsonObject) Get(key ref.Val) ref.Val {
	if v, found := o.Find(key); found {
		return v
	}
	return types.NewErr("no such key: %v", key)
}

func (o *jsonObject) Contains(key ref.Val) ref.Val {
	_, found := o.Find(key)
	return types.Bool(found)
}

func (o *jsonObject) Equal(v ref.Val) ref.Val {
	other, ok := v.(traits.Mapper)
	if !ok || other.Size() != o.Size() {
		return types.False
	}
	for i, key := range o.keys {
		if theirs, found := other.Find(types.String(key)); !found || types.Equal(o.members[i].get(), theirs) != types.True {
			return types.False
		}
	}
	return types.True
}

func (*jsonObject) ConvertToType(to ref.Type) ref.Val         { return typeOnly(types.MapType, to) }
func (*jsonObject) ConvertToNative(reflect.Type) (any, error) { return nil, errors.ErrUnsupported }
func (*jsonObject) Type() ref.Type                            { return types.MapType }
func (o *jsonObject) Value() any                              { return o }
func (o *jsonObject) Size() ref.Val                           { return types.Int(len(o.keys)) }
func (o *jsonObject) IsZeroValue() bool                       { return len(o.keys) == 0 }

func (o *jsonObject) Iterator() traits.Iterator {
	return types.NewStringList(nodeAdapter{}, o.keys).Iterator()
}

// typeOnly is ConvertToType for a value that supports only type(value).
func typeOnly(own *types.Type, to ref.Type) ref.Val {
	if to == types.TypeType {
		return own
	}
	return types.NoSuchOverloadErr()
}

// jsonArray is a CEL list over a JSON array, which is not parsed if it is only copied.
type jsonArray struct {
	source *node
	once   sync.Once
	parsed traits.Lister
}

func (a *jsonArray) list() traits.Lister {
	a.once.Do(func() {
		var members []any
		gjson.Parse(a.source.raw).ForEach(func(_, value gjson.Result) bool {
			members = append(members, &node{raw: value.Raw, depth: a.source.depth + 1})
			return true
		})
		a.parsed = types.NewDynamicList(nodeAdapter{}, members)
	})
	return a.parsed
}

func (*jsonArray) ConvertToType(to ref.Type) ref.Val             { return typeOnly(types.ListType, to) }
func (a *jsonArray) ConvertToNative(t reflect.Type) (any, error) { return a.list().ConvertToNative(t) }
func (*jsonArray) Type() ref.Type                                { return types.ListType }
func (a *jsonArray) Value() any                                  { return a }
func (a *jsonArray) Size() ref.Val                               { return a.list().Size() }
func (a *jsonArray) IsZeroValue() bool                           { return a.Size() == types.IntZero }
func (a *jsonArray) Iterator() traits.Iterator                   { return a.list().Iterator() }
func (a *jsonArray) Get(i ref.Val) ref.Val                       { return a.list().Get(i) }
func (a *jsonArray) Add(v ref.Val) ref.Val                       { return a.list().Add(v) }
func (a *jsonArray) Contains(v ref.Val) ref.Val                  { return a.list().Contains(v) }
func (a *jsonArray) Equal(v ref.Val) ref.Val                     { return a.list().Equal(v) }

// orderedMap is a map with a fixed iteration order. That of CEL's maps is random.
type orderedMap struct {
	traits.Mapper
	keys    traits.Lister
	isEvent bool
}

func (o *orderedMap) Iterator() traits.Iterator { return o.keys.Iterator() }
func (o *orderedMap) IsZeroValue() bool         { return o.Size() == types.IntZero }

// rawJSON returns the original text of a parsed object or array, or "".
func rawJSON(v ref.Val) string {
	switch v := v.(type) {
	case *jsonObject:
		return v.raw
	case *jsonArray:
		return v.source.raw
	}
	return ""
}

// sortKeys gives a map a fixed order.
func sortKeys(m traits.Mapper) ref.Val {
	keys := slices.Collect(elements(m))
	for _, key := range keys {
		switch key.(type) {
		case types.String, types.Int, types.Uint, types.Bool:
		default:
			panic(interpreter.EvalCancelledError{Message: "map keys must be strings, integers or booleans" + quotedKeyHint})
		}
	}
	slices.SortFunc(keys, func(a, b ref.Val) int {
		return cmp.Or(cmp.Compare(keyText(a), keyText(b)), cmp.Compare(a.Type().TypeName(), b.Type().TypeName()))
	})
	return &orderedMap{Mapper: m, keys: types.NewRefValList(nodeAdapter{}, keys)}
}

func keyText(key ref.Val) string {
	if s, ok := key.(types.String); ok {
		return string(s)
	}
	return text(key.ConvertToType(types.StringType))
}

// elements iterates over a list's elements or a map's keys.
func elements(container traits.Iterable) iter.Seq[ref.Val] {
	return func(yield func(ref.Val) bool) {
		for it := container.Iterator(); it.HasNext() == types.True; {
			if !yield(it.Next()) {
				return
			}
		}
	}
}
