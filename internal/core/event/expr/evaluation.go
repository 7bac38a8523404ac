package expr

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/interpreter"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/bodyformat"
)

var eventFields = []string{"id", "type", "tenant_id", "subjects", "timestamp", "data"}

// stateVariable resolves to the evaluation. Expressions cannot spell this name.
const stateVariable = "#state"

// Result is the outcome of an expression for one event.
type Result struct {
	Matched      bool          // the filter is true
	MissingField string        // the absent or null field that made the filter false, if any
	Body         []byte        // the transform's value
	Request      *RequestParts // the request transform's value
	Failure      error         // why the expression has no value

	cost int
}

// evaluation is the state of one run of a program, and provides its variables.
type evaluation struct {
	event       *surehook.Event
	message     *Message // instead of event, for a Mapping
	messageBody ref.Val  // parsed on first use
	data        *document
	budget      int
	failure     error // of the last call that failed, or the reason for aborting
}

func evaluationOf(frame *interpreter.ExecutionFrame) *evaluation {
	state, _ := frame.ResolveName(stateVariable)
	e, _ := state.(*evaluation)
	return e
}

// abort ends the evaluation. An error value would not: || and && can discard it.
func (e *evaluation) abort(reason error) {
	e.failure = reason
	panic(interpreter.EvalCancelledError{Message: reason.Error()})
}

func (*evaluation) Parent() interpreter.Activation { return nil }

func (e *evaluation) ResolveName(name string) (any, bool) {
	if name == stateVariable {
		return e, true
	}
	if e.message != nil {
		return e.messageVariable(name)
	}
	switch name {
	case "event.id":
		return types.String(e.event.ID), true
	case "event.type":
		return types.String(e.event.Type), true
	case "event.tenant_id":
		return types.String(e.event.Tenant), true
	case "event.subjects":
		return types.NewStringList(nodeAdapter{}, e.event.Subjects), true
	case "event.timestamp":
		return types.Timestamp{Time: e.event.OccurredAt.UTC().Truncate(time.Millisecond)}, true // as it is stored
	case "event.data":
		return e.data.get(), true
	case "event":
		e.charge(3 * len(eventFields))
		fields := make(map[string]any, len(eventFields))
		for _, field := range eventFields {
			fields[field], _ = e.ResolveName("event." + field)
		}
		return &orderedMap{Mapper: types.NewStringInterfaceMap(nodeAdapter{}, fields), keys: types.NewStringList(nodeAdapter{}, eventFields), isEvent: true}, true
	}
	return nil, false
}

// run evaluates the program. If the budget is too small, the failure is errCost.
func (p *program) run(kind Kind, format bodyformat.Format, ev *surehook.Event, data *document, budget int) Result {
	return p.evaluate(kind, format, &evaluation{event: ev, data: data, budget: budget})
}

func (p *program) evaluate(kind Kind, format bodyformat.Format, e *evaluation) (result Result) {
	budget := e.budget
	defer func() { result.cost = budget - e.budget }()
	value, _, err := p.plan.Eval(e)
	if err != nil {
		return p.failed(kind, e, err)
	}
	if kind == Transform {
		return e.body(format, value)
	}
	if kind == RequestTransform {
		return e.request(value, p.finalSlash)
	}
	if matched, ok := value.(types.Bool); ok {
		return Result{Matched: bool(matched)}
	}
	return Result{Failure: fmt.Errorf("a filter must be true or false, not %s", typeName(value))}
}

func (e *evaluation) body(format bodyformat.Format, value ref.Val) (result Result) {
	defer e.catchAbort(&result)
	e.failure = nil
	return Result{Body: e.encodeBody(format, value)}
}

// catchAbort, when deferred, turns an abort into the result's failure.
func (e *evaluation) catchAbort(result *Result) {
	if recover() != nil {
		result.Failure = cmp.Or(e.failure, errInternal)
	}
}

var errInternal = errors.New("the expression uses a value in an unsupported way")

func (p *program) failed(kind Kind, e *evaluation, err error) Result {
	if e.failure != nil {
		return Result{Failure: e.failure}
	}
	if aborted, ok := errors.AsType[interpreter.EvalCancelledError](err); ok {
		return Result{Failure: aborted}
	}
	if result, ok := p.nullResult(kind, err); ok {
		return result
	}
	cause, ok := errors.AsType[*types.Err](err)
	if !ok {
		return Result{Failure: errInternal}
	}
	message := "a value has the wrong type"
	if field, missing := strings.CutPrefix(err.Error(), missingPrefix); missing {
		if !strings.Contains(p.source, field) {
			field = computedField // the name came from event data
		}
		if kind == Filter {
			return Result{MissingField: field}
		}
		message = fmt.Sprintf("the field %q is missing", field) + defaultHint
	} else if strings.HasPrefix(err.Error(), "unsupported index") {
		message = "a list has no fields; its index must be an integer"
	} else if strings.HasPrefix(err.Error(), "index out of bounds") {
		message = "a list index is out of range"
	}
	return Result{Failure: p.errorAt(cause.NodeID(), message)}
}
