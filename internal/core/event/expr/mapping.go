package expr

import (
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/event/bodyformat"
)

var messageEnvironment = environment(
	cel.Variable("body", cel.DynType),
	cel.Variable("key", cel.StringType),
	cel.Variable("headers", cel.MapType(cel.StringType, cel.DynType)),
	cel.Variable("query", cel.MapType(cel.StringType, cel.DynType)),
)

// Message is a broker's message.
type Message struct {
	Body    []byte
	Key     []byte
	Headers map[string]string
	Query   func() map[string]string // of a webhook's URL; optional, and called each time the expression reads it
}

// Mapping is an expression that turns a Message into JSON. It is safe for concurrent use.
type Mapping struct{ program *program }

// CompileMapping returns a mapping, or the first error with its line and column.
func CompileMapping(source string) (*Mapping, error) {
	p, err := compile(mapping, source)
	if err != nil {
		return nil, err
	}
	return &Mapping{p}, nil
}

// Source returns the expression's text.
func (m *Mapping) Source() string { return m.program.source }

// Apply evaluates the mapping. Its errors never contain the message's data.
func (m *Mapping) Apply(message Message) ([]byte, error) {
	body := &document{node: node{raw: string(message.Body)}}
	e := &evaluation{message: &message, data: body, budget: accept.MaxExpressionCost}
	result := m.program.evaluate(Transform, bodyformat.Format{}, e)
	return result.Body, result.Failure
}

func (e *evaluation) messageVariable(name string) (any, bool) {
	switch name {
	case "body":
		if e.messageBody == nil {
			e.messageBody = messageBody(e.message.Body)
		}
		return e.messageBody, true
	case "key":
		return types.String(strings.ToValidUTF8(string(e.message.Key), "\uFFFD")), true
	case "headers":
		return e.stringMap(e.message.Headers), true
	case "query":
		if e.message.Query == nil {
			return e.stringMap(nil), true
		}
		return e.stringMap(e.message.Query()), true
	}
	return nil, false
}

func (e *evaluation) stringMap(texts map[string]string) *orderedMap {
	e.charge(3 * len(texts))
	values := make(map[string]any, len(texts))
	for name, value := range texts {
		values[strings.ToValidUTF8(name, "\uFFFD")] = types.String(strings.ToValidUTF8(value, "\uFFFD"))
	}
	names := types.NewStringList(nodeAdapter{}, slices.Sorted(maps.Keys(values)))
	return &orderedMap{Mapper: types.NewStringInterfaceMap(nodeAdapter{}, values), keys: names}
}

// messageBody returns null for an empty body, the value of a JSON body, and otherwise
// a string or bytes.
func messageBody(body []byte) ref.Val {
	if value, ok := parseJSON(body); ok {
		return value
	}
	switch {
	case len(body) == 0:
		return types.NullValue
	case !utf8.Valid(body):
		return types.Bytes(body)
	}
	return types.String(body)
}
