package expr

import (
	"bytes"
	"fmt"
	"hash/maphash"
	"sync"
	"sync/atomic"
	"weak"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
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
		return parseObject(n, parsed)
	case parsed.IsArray():
		return &jsonArray{source: n}
	case parsed.Type == gjson.String:
		return types.String(parsed.Str)
	case parsed.Type == gjson.Number:
		return parseNumber(parsed.Raw)
	case parsed.IsBool():
		return types.Bool(parsed.Bool())
	}
	return types.NullValue
}

// nodeAdapter parses the members of CEL's containers when they are read.
type nodeAdapter struct{}

func (nodeAdapter) NativeToValue(v any) ref.Val {
	if n, ok := v.(*node); ok {
		return n.get()
	}
	return types.DefaultTypeAdapter.NativeToValue(v)
}

// document is an event's data.
type document struct {
	node
	lastMatch atomic.Pointer[match] // saves Prepare from repeating the work of Select
}

type match struct {
	filter *program
	event  *surehook.Event
}

// dataCache shares an event's parsed data between its endpoints, which may each have
// read the event from the store. Entries are weak, so queued and erased events keep no
// parsed copy alive.
type dataCache [4096]struct {
	mu   sync.Mutex
	data weak.Pointer[document]
}

var cacheSeed = maphash.MakeSeed()

func (c *dataCache) get(ev *surehook.Event) *document {
	content := bytes.TrimSpace(ev.Content())
	slot := &c[maphash.String(cacheSeed, ev.ID)%uint64(len(c))]
	slot.mu.Lock()
	defer slot.mu.Unlock()
	data := slot.data.Value()
	if data == nil || data.raw != string(content) {
		data = &document{node: node{raw: string(content)}}
		slot.data = weak.Make(data)
	}
	return data
}
