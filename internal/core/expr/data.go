package expr

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/maphash"
	"iter"
	"slices"
	"sync"
	"weak"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	"cel.dev/cel-go/interpreter"
	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
)

// maxDataDepth bounds how deep expressions read, because each level rescans its text.
const maxDataDepth = 32

// node is a JSON value that is parsed one level at a time, on first use.
type node struct {
	raw   string
	depth int32
	once  sync.Once
	value ref.Val
}

func (n *node) get() ref.Val {
	if n.depth > maxDataDepth {
		panic(interpreter.EvalCancelledError{Message: fmt.Sprintf("the expression reads data more than %d levels deep", maxDataDepth)})
	}
	n.once.Do(func() { n.value = n.parse() })
	return n.value
}

func (n *node) parse() ref.Val {
	switch parsed := gjson.Parse(n.raw); {
	case parsed.IsObject():
		members, keys := map[string]any{}, []string(nil)
		parsed.ForEach(func(key, value gjson.Result) bool {
			if members[key.Str] = n.child(value); len(members) > len(keys) { // the last duplicate wins
				keys = append(keys, key.Str)
			}
			return true
		})
		return &object{Mapper: types.NewStringInterfaceMap(nodeAdapter{}, members), keys: types.NewStringList(nodeAdapter{}, keys), raw: n.raw}
	case parsed.IsArray():
		var members []any
		parsed.ForEach(func(_, value gjson.Result) bool {
			members = append(members, n.child(value))
			return true
		})
		return &array{types.NewDynamicList(nodeAdapter{}, members), n.raw}
	case parsed.Type == gjson.String:
		return types.String(parsed.Str)
	case parsed.Type == gjson.Number:
		return parseNumber(parsed.Raw)
	case parsed.IsBool():
		return types.Bool(parsed.Bool())
	}
	return types.NullValue
}

func (n *node) child(value gjson.Result) *node { return &node{raw: value.Raw, depth: n.depth + 1} }

// nodeAdapter parses the members of CEL's containers when they are read.
type nodeAdapter struct{}

func (nodeAdapter) NativeToValue(v any) ref.Val {
	if n, ok := v.(*node); ok {
		return n.get()
	}
	return types.DefaultTypeAdapter.NativeToValue(v)
}

// object is a map with a fixed iteration order. That of CEL's maps is random.
type object struct {
	traits.Mapper
	keys    traits.Lister
	raw     string // empty unless it was parsed from JSON
	isEvent bool
}

func (o *object) Iterator() traits.Iterator { return o.keys.Iterator() }
func (o *object) IsZeroValue() bool         { return o.Size() == types.IntZero }

// array is a list that was parsed from JSON.
type array struct {
	traits.Lister
	raw string
}

func (a *array) IsZeroValue() bool { return a.Size() == types.IntZero }

// rawJSON returns the original text of a parsed object or array, or "".
func rawJSON(v ref.Val) string {
	switch v := v.(type) {
	case *object:
		return v.raw
	case *array:
		return v.raw
	}
	return ""
}

// sortKeys orders a map literal.
func sortKeys(m traits.Mapper) ref.Val {
	keys := slices.Collect(elements(m))
	for _, key := range keys {
		switch key.(type) {
		case types.String, types.Int, types.Uint, types.Bool:
		default:
			panic(interpreter.EvalCancelledError{Message: "map keys must be strings, integers or booleans"})
		}
	}
	slices.SortFunc(keys, func(a, b ref.Val) int {
		return cmp.Or(cmp.Compare(keyText(a), keyText(b)), cmp.Compare(a.Type().TypeName(), b.Type().TypeName()))
	})
	return &object{Mapper: m, keys: types.NewRefValList(nodeAdapter{}, keys)}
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

// dataCache shares an event's parsed data between its endpoints, which may each have
// read the event from the store. Entries are weak, so queued and erased events keep no
// parsed copy alive.
type dataCache [4096]struct {
	mu   sync.Mutex
	data weak.Pointer[node]
}

var cacheSeed = maphash.MakeSeed()

func (c *dataCache) get(ev *surehook.Event) *node {
	content := bytes.TrimSpace(ev.Content())
	slot := &c[maphash.String(cacheSeed, ev.ID)%uint64(len(c))]
	slot.mu.Lock()
	defer slot.mu.Unlock()
	data := slot.data.Value()
	if data == nil || data.raw != string(content) {
		data = &node{raw: string(content)}
		slot.data = weak.Make(data)
	}
	return data
}
