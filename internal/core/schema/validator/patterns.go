package validator

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
	"sync"
	"time"

	"github.com/dlclark/regexp2/v2"

	"github.com/surehook/surehook/internal/core/schema/validator/ecma"
)

// Pattern sizes are estimates of the number of compiled instructions.
const (
	maxPatternSize   = 300_000 // of all patterns of a schema
	unicodeClassSize = 100
	foldedSetSize    = 2000 // for the time that it takes to compile
	smallPatternSize = 1000 // matches a short string in a few milliseconds at worst
)

// matchTimeLimit is processor time, like the limits below, and applies per document.
// The cost of a match cannot be told in advance.
const matchTimeLimit = 3 * time.Second

// Limits of the patterns that need backtracking, whose time can be exponential.
const (
	maxBacktrackingPatterns = 100     // of a schema; each keeps its stack until the next garbage collections
	maxBacktrackingLength   = 4096    // bytes of a pattern; regexp2 analyzes some in quadratic time
	backtrackingSlots       = 1 << 17 // of the stack, 8 bytes each
	backtrackingTimeout     = time.Second

	requestBacktracking = 3 * time.Second  // shared by the documents of one request
	backtrackingPerByte = time.Microsecond // added for each document; ordinary patterns need a twentieth

	timeoutPrecision = 4 * time.Millisecond // regexp2's default is far longer than a first attempt
)

var setTimeoutPrecision = sync.OnceFunc(func() { regexp2.SetTimeoutCheckPeriod(timeoutPrecision) })

// timeoutFactors are the timeouts of the tries of one match, relative to its limit. regexp2 measures
// elapsed time, so a busy machine needs a longer timeout to give the match its processor time.
var timeoutFactors = []float64{1.25, 3, 8}

var (
	errPatternSize  = fmt.Errorf("%w: its patterns are too large when their repetitions are expanded", ErrSchemaLimit)
	errBacktracking = fmt.Errorf("%w: it can have %d patterns with lookaround, backreferences or counts over 1000, of %d bytes each",
		ErrSchemaLimit, maxBacktrackingPatterns, maxBacktrackingLength)
)

// program is a compiled pattern. Without linear, it needs backtracking.
type program struct {
	source       string
	size         int
	linear       *regexp.Regexp
	backtracking string // in regexp2's syntax
}

// patterns compiles each regular expression of a schema once.
type patterns struct {
	limited bool

	mu           sync.Mutex
	size         int
	backtracking int
	exceeded     error // the first limit; the library would report it as a bad pattern
	compiled     map[string]*program
}

func (p *patterns) compile(expr string) (*program, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if compiled := p.compiled[expr]; compiled != nil {
		return compiled, nil
	}
	if p.exceeded != nil {
		return nil, p.exceeded
	}
	compiled, err := p.build(expr)
	if errors.Is(err, ErrSchemaLimit) {
		p.exceeded = err
	}
	if p.compiled == nil {
		p.compiled = map[string]*program{}
	}
	p.compiled[expr] = compiled
	return compiled, err
}

// grow adds to the size of the patterns, and reports whether it is within the limit.
func (p *patterns) grow(size int) bool {
	p.size += size
	return !p.limited || p.size <= maxPatternSize
}

func (p *patterns) build(expr string) (*program, error) {
	if !p.grow(parsedSize(expr)) {
		return nil, errPatternSize
	}
	translated, err := ecma.Translate(expr)
	if _, invalid := errors.AsType[*syntax.Error](err); invalid {
		return nil, err
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSchemaLimit, err)
	}
	if !p.grow(foldedSetSize * translated.FoldedSets) {
		return nil, errPatternSize
	}
	if translated.Tree == nil {
		return p.buildBacktracking(expr, translated.Source)
	}
	size := expandedSize(translated.Tree)
	if !p.grow(size) {
		return nil, errPatternSize
	}
	re, err := regexp.Compile(translated.Source)
	if err != nil {
		return nil, err
	}
	return &program{source: expr, size: size, linear: re}, nil
}

func (p *patterns) buildBacktracking(expr, translated string) (*program, error) {
	p.backtracking++
	if p.backtracking > maxBacktrackingPatterns || len(expr) > maxBacktrackingLength {
		return nil, errBacktracking
	}
	if _, err := compileBacktracking(translated); err != nil {
		return nil, err
	}
	return &program{source: expr, backtracking: translated}, nil
}

func compileBacktracking(translated string) (*regexp2.Regexp, error) {
	setTimeoutPrecision()
	return regexp2.Compile(translated, regexp2.ECMAScript|regexp2.Unicode, regexp2.OptionMaxBacktrackingStackSize(backtrackingSlots))
}

func parsedSize(expr string) int {
	return len(expr) + unicodeClassSize*(strings.Count(expr, `\p`)+strings.Count(expr, `\P`))
}

func expandedSize(re *syntax.Regexp) int {
	n := 1 + len(re.Rune)/32
	if re.Op == syntax.OpLiteral {
		n = len(re.Rune)
	}
	for _, sub := range re.Sub {
		n += expandedSize(sub)
	}
	if re.Op == syntax.OpRepeat {
		n *= max(re.Min, re.Max, 1)
	}
	return n
}

// checkRegex implements the format "regex" without compiling the document's strings.
func (r *run) checkRegex(v any) error {
	expr, _ := v.(string)
	size := parsedSize(expr)
	r.require(size <= maxPatternSize/concurrency)
	r.spend(size)
	return ecma.Check(expr)
}

// pattern is a regular expression whose matches count as work and can be interrupted.
type pattern struct {
	*program
	run *run
	own *regexp2.Regexp // compiled for the first match; not shared, because it holds the timeout
}

// String implements jsonschema.Regexp.
func (p *pattern) String() string { return p.source }

// MatchString implements jsonschema.Regexp.
func (p *pattern) MatchString(s string) bool {
	p.run.spend(1 + len(s)/16)
	if p.linear == nil {
		return p.backtrack(s)
	}
	if len(s) < 256 && p.size <= smallPatternSize {
		return p.linear.MatchString(s)
	}
	p.run.checkTime()
	matched := p.linear.MatchReader(&interruptibleReader{text: strings.NewReader(s), run: p.run})
	p.run.checkMatchTime()
	return matched
}

func (r *run) checkMatchTime() {
	r.matching += r.checkTime()
	r.require(r.matching < matchTimeLimit)
}

// backtrack matches with regexp2. A match cannot be interrupted, so none starts once the time is used up.
func (p *pattern) backtrack(s string) bool {
	r := p.run
	r.require(r.matching < matchTimeLimit && r.backtracking > 0)
	if p.own == nil {
		p.own, _ = compileBacktracking(p.backtracking) // it compiled with the schema
		r.watch.resume()                               // that is not the document's cost
	}
	limit := min(backtrackingTimeout, r.allowance)
	for _, factor := range timeoutFactors {
		r.checkTime()
		p.own.MatchTimeout = time.Duration(factor * float64(limit))
		matched, err := p.own.MatchString(s)
		spent := r.watch.lap()
		timedOut := errors.Is(err, regexp2.ErrMatchTimeout)
		if timedOut && spent < limit {
			continue
		}
		r.matching += spent
		r.backtracking -= spent
		if timedOut {
			r.interrupt(ErrTooCostly)
		}
		r.require(err == nil) // out of stack
		return matched
	}
	r.interrupt(ErrBusy)
	return false
}

const runesPerCheck = 64

type interruptibleReader struct {
	text    *strings.Reader
	run     *run
	runes   int
	checked time.Duration // by wallTime, which is cheaper to read than the stopwatch
}

// ReadRune implements io.RuneReader.
func (r *interruptibleReader) ReadRune() (rune, int, error) {
	r.runes++
	if r.runes%runesPerCheck == 0 && wallTime()-r.checked > time.Millisecond {
		r.checked = wallTime()
		r.run.checkMatchTime()
	}
	return r.text.ReadRune()
}
