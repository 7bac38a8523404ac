// Package validator checks JSON against a JSON Schema with bounded memory and work.
//
// The jsonschema library evaluates the keywords, but has no limits of its own. This
// package wraps each compiled subschema in a library extension that counts work,
// reuses results and discards surplus errors.
package validator

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"golang.org/x/sync/semaphore"
)

// A step is roughly the work of applying one subschema to one value.
const (
	requestSteps     = 1_000_000  // shared by the documents of one request
	largeSchemaSteps = 30_000_000 // the same, for work that is only proportional to schema size times document size
	stepsPerByte     = 10         // added for each document

	timeLimit = 30 * time.Second // per document, for work that steps underestimate
)

// Errors of Validate.
var (
	ErrTooCostly = errors.New("validation exceeds its work limit")
	ErrNotJSON   = errors.New("not one JSON value")
)

// Budget tracks the work of one request. The zero value is unspent.
type Budget struct {
	spent       int // steps
	backtracked time.Duration
}

// Violation is one reason why a document is invalid. It holds none of the values.
type Violation struct {
	Path    []string // in the document
	Keyword string   // empty if unknown; for "required", Path ends with the missing name
}

// Validations wait for memory in two queues, so that small documents never wait
// behind large ones.
const (
	concurrency = 8 // of each queue
	smallMemory = 256 << 10
	largeMemory = 32 << 20
)

var (
	smallQueue = semaphore.NewWeighted(concurrency)
	largeQueue = semaphore.NewWeighted(largeMemory)
	deepQueue  = semaphore.NewWeighted(1) // for validations that need more than one stack
)

// admit waits until the decoded form of data fits into memory.
func admit(ctx context.Context, data []byte) (release func(), err error) {
	count := func(c byte) int { return bytes.Count(data, []byte{c}) }
	queue, n := smallQueue, int64(1)
	if estimate := 4*len(data) + 64*count(',') + 400*count('{') + 64*count('['); estimate > smallMemory {
		queue, n = largeQueue, int64(min(max(estimate, largeMemory/concurrency), largeMemory))
	}
	return func() { queue.Release(n) }, queue.Acquire(ctx, n)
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
	release, err := admit(ctx, data)
	if err != nil {
		return nil, err
	}
	defer release()
	e, err := s.acquire(ctx)
	if err != nil {
		return nil, err
	}
	defer func() {
		if e.deep {
			deepQueue.Release(1)
		}
		e.run = run{}
		s.idle <- e
	}()
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(data))
	if err != nil {
		return nil, ErrNotJSON
	}
	limited, cancel := context.WithTimeout(ctx, timeLimit)
	defer cancel()
	own := stepsPerByte * len(data)
	proportional := min(e.cost*countValues(doc), largeSchemaSteps-budget.spent)
	allowed := own + max(requestSteps-budget.spent, proportional, 0)
	e.run = run{ctx: limited, steps: allowed}
	if budget.backtracked < requestBacktracking {
		e.backtracking = requestBacktracking - budget.backtracked + backtrackingPerByte*time.Duration(len(data))
	}
	violations, err := e.evaluate(doc)
	budget.backtracked = max(budget.backtracked, requestBacktracking-e.backtracking)
	budget.spent += max(allowed-e.steps-own, 0)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return violations, err
}
