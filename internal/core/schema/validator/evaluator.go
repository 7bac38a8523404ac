package validator

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"strings"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// Memory limits of one validation.
const (
	maxNesting      = 32_000    // subschemas being applied at once, each with about 3 KB of stack
	stackNesting    = 150       // the same, on one goroutine: just under 512 KiB
	maxTracked      = 1_100_000 // items and properties that the library tracks at once
	maxResults      = 50_000    // cached results
	minCachedSteps  = 32        // cheaper results are not cached
	maxExplainDepth = 256       // each of the library's errors copies its path
	maxRetained     = 10 * maxViolations
)

// evaluator is a compiled copy of a schema that validates one document at a time.
type evaluator struct {
	root     *jsonschema.Schema
	negated  *jsonschema.Schema // {"not": root}, which the library evaluates without building errors
	nodes    int
	cost     int  // steps to apply every subschema once
	reusable bool // results do not depend on the dynamic scope
	run
}

// run is the state of one validation.
type run struct {
	ctx          context.Context
	steps        int  // remaining
	nextCheck    int  // the value of steps at which to read the stopwatch
	quick        bool // this is the first attempt
	watch        stopwatch
	allowance    time.Duration // for the whole attempt
	deep         bool          // holds deepQueue
	matching     time.Duration // spent on patterns and long strings
	backtracking time.Duration // remaining
	explaining   bool
	retained     int // violations that enclosing subschemas hold
	results      map[resultKey]bool
	frame        frame
}

// frame describes the subschema that is being applied.
type frame struct {
	schema      *jsonschema.Schema
	nesting     int
	depth       int  // of the value in the document
	unevaluated bool // an unevaluatedItems or unevaluatedProperties applies to the value
	tracked     int
	badElements int
}

type resultKey struct {
	schema    *guard
	container uintptr
}

// aborted is the panic that ends a validation, as the library cannot be cancelled.
type aborted struct{ err error }

func (r *run) require(ok bool) {
	if !ok {
		panic(aborted{ErrTooCostly})
	}
}

// interrupt ends the attempt. A first attempt is repeated in the slow queue, and the second fails with err.
func (r *run) interrupt(err error) {
	if r.quick {
		err = ErrSlow
	}
	panic(aborted{err})
}

func (r *run) spend(steps int) {
	r.steps -= steps
	r.require(r.steps >= 0)
	if r.steps <= r.nextCheck {
		r.nextCheck = r.steps - stepsPerCheck
		r.checkTime()
	}
}

// checkTime ends an attempt that is canceled or out of time. It returns the time since the previous check.
func (r *run) checkTime() time.Duration {
	if err := r.ctx.Err(); err != nil {
		panic(aborted{err})
	}
	spent := r.watch.lap()
	if r.watch.exceeds(r.allowance) {
		r.interrupt(ErrTooCostly)
	}
	return spent
}

// evaluate decides first, and collects violations in a second pass if doc is invalid.
func (e *evaluator) evaluate(doc any) (violations []Violation, err error) {
	defer func() {
		p := recover()
		if stop, ok := p.(aborted); ok {
			err = stop.err
		} else if p != nil {
			panic(p)
		}
		if errors.Is(err, ErrSlow) {
			return
		}
		if e.explaining && len(violations) == 0 {
			violations = []Violation{{}}
			err = nil
		}
	}()
	e.watch.measure(func() {
		if invalid := e.negated.Validate(doc) == nil; invalid {
			e.explaining = true
			maps.DeleteFunc(e.results, func(_ resultKey, valid bool) bool { return !valid })
			if tree, ok := errors.AsType[*jsonschema.ValidationError](e.root.Validate(doc)); ok {
				violations = appendViolations(nil, tree)
			}
		}
	})
	return violations, nil
}

// guard is the extension that applies a subschema's keywords within the limits.
type guard struct {
	*evaluator
	outer, keywords *jsonschema.Schema
	cost            int // steps for the keywords' own size
}

// wrap moves the keywords of s behind a guard. s keeps its address and its unexported
// fields, which references and the unevaluated keywords depend on.
func (e *evaluator) wrap(s *jsonschema.Schema) {
	k := *s
	for field, value := range reflect.ValueOf(s).Elem().Fields() {
		if field.IsExported() {
			value.SetZero()
		}
	}
	s.DraftVersion, s.Location, s.RecursiveAnchor, s.DynamicAnchor = k.DraftVersion, k.Location, k.RecursiveAnchor, k.DynamicAnchor
	if each, ok := k.Items.(*jsonschema.Schema); ok {
		k.Items, k.Extensions = nil, append(k.Extensions, items{each, 0})
	} else if k.Items2020 != nil {
		k.Items2020, k.Extensions = nil, append(k.Extensions, items{k.Items2020, len(k.PrefixItems)})
	}
	if k.UniqueItems {
		k.UniqueItems, k.Extensions = false, append(k.Extensions, uniqueItems{&e.run})
	}
	if k.Format != nil && k.Format.Name == "regex" {
		k.Format = &jsonschema.Format{Name: "regex", Validate: e.checkRegex}
	}
	comparisons := len(k.Required) + len(k.Dependencies) + len(k.DependentRequired) + len(k.DependentSchemas)
	if k.Enum != nil {
		comparisons += compareCost(k.Enum.Values)
	}
	if k.Const != nil {
		comparisons += compareCost(*k.Const)
	}
	cost := 1 + comparisons/comparisonsPerStep
	e.cost += cost
	s.Extensions = []jsonschema.SchemaExt{&guard{evaluator: e, outer: s, keywords: &k, cost: cost}}
}

// Validate implements jsonschema.SchemaExt.
func (g *guard) Validate(ctx *jsonschema.ValidatorContext, v any) {
	g.spend(1)
	element := appliesToElements(g.frame.schema, g.outer)
	if element && g.frame.badElements >= maxViolations {
		return // the container is already invalid
	}
	depth := len(ctx.ValueLocation())
	// Only the first subschema on a value is cached, because the others also report
	// which items and properties they evaluated.
	var key resultKey
	if g.reusable && depth > g.frame.depth && length(v) > 0 {
		key = resultKey{g, reflect.ValueOf(v).Pointer()}
	}
	valid, cached := g.results[key]
	failure := errUnexplained
	if !cached {
		parent, steps, retained := g.frame, g.steps, g.retained
		g.enter(v, depth)
		var err error
		if g.frame.nesting%stackNesting == 0 {
			err = g.applyOnNewStack(ctx, v)
		} else {
			err = ctx.Validate(g.keywords, v, nil)
		}
		g.frame, g.retained = parent, retained
		if valid = err == nil; !valid && g.explaining && retained < maxRetained {
			failure = g.summarize(err)
		}
		if key.schema != nil && steps-g.steps >= minCachedSteps {
			g.remember(key, valid)
		}
	}
	if !valid {
		ctx.AddErr(failure)
		if element {
			g.frame.badElements++
		}
	}
}

// applyOnNewStack continues on another goroutine. A single stack grows by copying,
// which would triple the memory of a deep validation.
func (g *guard) applyOnNewStack(ctx *jsonschema.ValidatorContext, v any) (err error) {
	if !g.deep {
		g.enterDeepQueue()
	}
	g.checkTime()
	done := make(chan any)
	go g.watch.measure(func() {
		defer func() { done <- recover() }()
		err = ctx.Validate(g.keywords, v, nil)
		g.checkTime()
	})
	if p := <-done; p != nil {
		panic(p)
	}
	g.watch.resume()
	return err
}

// enterDeepQueue never waits in a first attempt, because the holder may be slow.
func (r *run) enterDeepQueue() {
	if r.quick {
		r.deep = deepQueue.TryAcquire(1)
	} else {
		ctx, cancel := context.WithTimeout(r.ctx, maxSlowWait)
		defer cancel()
		r.deep = deepQueue.Acquire(ctx, 1) == nil
	}
	if !r.deep {
		r.interrupt(ErrBusy)
	}
}

// enter makes the guard's subschema the current frame and charges for it.
func (g *guard) enter(v any, depth int) {
	f, k := &g.frame, g.keywords
	f.unevaluated = f.unevaluated && depth == f.depth || k.UnevaluatedItems != nil || k.UnevaluatedProperties != nil
	f.schema, f.nesting, f.depth, f.badElements = k, f.nesting+1, depth, 0
	if _, object := v.(map[string]any); f.unevaluated || object && g.explaining {
		f.tracked += length(v)
		g.spend(length(v) / 4)
	}
	g.require(f.nesting <= maxNesting && f.tracked <= maxTracked && (!g.explaining || depth <= maxExplainDepth))
	if _, number := v.(json.Number); number { // it is parsed again for each comparison
		g.spend(g.cost*valueSteps(v) - 1)
	} else {
		g.spend(g.cost + valueSteps(v) - 2)
	}
}

func (r *run) summarize(err error) *jsonschema.ValidationError {
	s := &summary{}
	if tree, ok := errors.AsType[*jsonschema.ValidationError](err); ok {
		s.violations = appendViolations(nil, tree)
	}
	if len(s.violations) == 0 {
		return errUnexplained
	}
	r.retained += len(s.violations)
	r.spend(len(s.violations))
	return &jsonschema.ValidationError{ErrorKind: s}
}

func (r *run) remember(key resultKey, valid bool) {
	if r.results == nil || len(r.results) >= maxResults {
		r.results = map[resultKey]bool{}
	}
	r.results[key] = valid
}

// appliesToElements reports whether parent fails as soon as one element fails child.
func appliesToElements(parent, child *jsonschema.Schema) bool {
	return parent != nil && (parent.AdditionalItems == child || parent.UnevaluatedItems == child || parent.UnevaluatedProperties == child ||
		parent.AdditionalProperties == child || parent.PropertyNames == child)
}

// length returns the number of items or properties.
func length(v any) int {
	switch v := v.(type) {
	case map[string]any:
		return len(v)
	case []any:
		return len(v)
	}
	return 0
}

// valueSteps estimates the work of reading a value without its elements.
func valueSteps(v any) int {
	switch v := v.(type) {
	case map[string]any:
		return 1 + len(v)/16
	case string:
		return 1 + len(v)/256
	case json.Number:
		if i := strings.IndexAny(string(v), "eE"); i >= 0 && len(v)-i > 3 {
			return 8 + len(v)/16
		}
		return 1 + len(v)/16
	}
	return 1
}

const comparisonsPerStep = 64

// compareCost estimates the work of comparing with v, in comparisons of short strings.
func compareCost(v any) int {
	n := 1
	switch v := v.(type) {
	case map[string]any:
		for _, child := range v {
			n += compareCost(child)
		}
	case []any:
		for _, child := range v {
			n += compareCost(child)
		}
	case json.Number:
		n = valueSteps(v) * comparisonsPerStep / 2
	}
	return n
}
