// Package validator checks JSON against a JSON Schema with bounded memory and work.
//
// The jsonschema library evaluates the keywords, but has no limits of its own. This
// package wraps each compiled subschema in a library extension that counts work,
// reuses results and discards surplus errors.
//
// Every document first gets a short attempt. If that is not enough, it starts again in a
// queue for slow documents, so it never keeps a fast one waiting.
package validator

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// A step is roughly the work of applying one subschema to one value.
const (
	requestSteps     = 1_000_000  // shared by the documents of one request
	largeSchemaSteps = 30_000_000 // the same, for work that is only proportional to schema size times document size
	stepsPerByte     = 10         // added for each document

	stepsPerCheck = 256 // between readings of the stopwatch
)

// Limits of one document, in processor time.
const (
	quickTime        = 10 * time.Millisecond // for the first attempt
	quickTimePerByte = 250 * time.Nanosecond // added to it

	timeLimit = 30 * time.Second // for work that steps underestimate
)

// Errors of Validate.
var (
	ErrTooCostly = errors.New("validation exceeds its work limit")
	ErrNotJSON   = errors.New("not one JSON value")
	// ErrBusy says nothing about the document, which may be valid.
	ErrBusy = errors.New("validation did not get enough processor time")
	// ErrSlow ends a first attempt without a verdict. Only a Quick budget returns it.
	ErrSlow = errors.New("validation needs the slow queue")
)

// Budget tracks the work of one request. The zero value is unspent.
type Budget struct {
	Quick bool // allows only the first attempt

	spent       int // steps
	backtracked time.Duration
}

// Violation is one reason why a document is invalid. It holds none of the values.
type Violation struct {
	Path    []string // in the document
	Keyword string   // empty if unknown; for "required", Path ends with the missing name
}

func countValues(v any) int {
	n := 1
	switch v := v.(type) {
	case map[string]any:
		for _, child := range v {
			n += countValues(child)
		}
	case []any:
		for _, child := range v {
			n += countValues(child)
		}
	}
	return n
}

// Validate returns up to 20 violations, or none if data is valid.
func (s *Schema) Validate(ctx context.Context, data []byte, budget *Budget) ([]Violation, error) {
	memory := estimateMemory(data)
	first := &s.small
	if memory > smallMemory {
		first = &s.large
	}
	violations, err := s.attempt(ctx, first, memory, data, budget)
	if errors.Is(err, ErrSlow) && !budget.Quick {
		return s.attempt(ctx, &s.slow, memory, data, budget)
	}
	return violations, err
}

// attempt validates in one lane. It charges the budget only if it reaches a verdict.
func (s *Schema) attempt(ctx context.Context, l *lane, memory int, data []byte, budget *Budget) ([]Violation, error) {
	e, leave, err := s.enter(ctx, l, memory)
	if err != nil {
		return nil, err
	}
	defer leave()
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(data))
	if err != nil {
		return nil, ErrNotJSON
	}
	own := stepsPerByte * len(data)
	proportional := min(e.cost*countValues(doc), largeSchemaSteps-budget.spent)
	allowed := own + max(requestSteps-budget.spent, proportional, 0)
	e.run = run{ctx: ctx, steps: allowed, nextCheck: allowed - stepsPerCheck, watch: stopwatch{clock: s.clock, started: wallTime()}, allowance: timeLimit}
	if l != &s.slow {
		e.quick = true
		e.allowance = quickTime + quickTimePerByte*time.Duration(len(data))
	}
	if budget.backtracked < requestBacktracking {
		e.backtracking = requestBacktracking - budget.backtracked + backtrackingPerByte*time.Duration(len(data))
	}
	violations, err := e.evaluate(doc)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if err == nil || errors.Is(err, ErrTooCostly) {
		budget.backtracked = max(budget.backtracked, requestBacktracking-e.backtracking)
		budget.spent += max(allowed-e.steps-own, 0)
	}
	return violations, err
}
