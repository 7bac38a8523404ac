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

	"github.com/surehook/surehook/internal/service/catalog/validator/ecma"
)

// Pattern sizes are estimates of the number of compiled instructions.
const (
	maxPatternSize   = 300_000 // of all patterns of a schema
	unicodeClassSize = 100
	foldedSetSize    = 2000 // for the time that it takes to compile
	smallPatternSize = 1000 // matches a short string in a few milliseconds at worst
)

// matchTimeLimit applies per document. The cost of a match cannot be told in advance.
const matchTimeLimit = 3 * time.Second

// Limits of the patterns that need backtracking, whose time can be exponential.
const (
	maxBacktrackingPatterns = 100     // of a schema; each keeps its stack until the next garbage collections
	maxBacktrackingLength   = 4096    // bytes of a pattern; regexp2 analyzes some in quadratic time
	backtrackingSlots       = 1 << 17 // of the stack, 8 bytes each
	backtrackingTimeout     = time.Second

	requestBacktracking = 3 * time.Second  // shared by the documents of one request
	backtrackingPerByte = time.Microsecond // added for each document; ordinary patterns need a twentieth
)

var (
	errPatternSize  = fmt.Errorf("%w: its patterns are too large when their repetitions are expanded", ErrSchemaLimit)
	errBacktracking = fmt.Errorf("%w: it can have %d patterns with lookaround, backreferences or counts over 1000, of %d bytes each",
		ErrSchemaLimit, maxBacktrackingPatterns, maxBacktrackingLength)
)

// program is a compiled pattern. One of its engines is set.
type program struct {
	source       string
	size         int
	linear       *regexp.Regexp
	backtracking *regexp2.Regexp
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
	re, err := regexp2.Compile(translated, regexp2.ECMAScript|regexp2.Unicode, regexp2.OptionMaxBacktrackingStackSize(backtrackingSlots))
	if err != nil {
		return nil, err
	}
	re.MatchTimeout = backtrackingTimeout
	return &program{source: expr, backtracking: re}, nil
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
}

// String implements jsonschema.Regexp.
func (p *pattern) String() string { return p.source }

// MatchString implements jsonschema.Regexp.
func (p *pattern) MatchString(s string) bool {
	p.run.spend(1 + len(s)/16)
	if p.backtracking != nil {
		return p.backtrack(s)
	}
	if len(s) < 256 && p.size <= smallPatternSize {
		return p.linear.MatchString(s)
	}
	p.run.require(p.run.matching < matchTimeLimit)
	start := time.Now()
	defer func() { p.run.matching += time.Since(start) }()
	return p.linear.MatchReader(&interruptibleReader{text: strings.NewReader(s), run: p.run, start: start})
}

// backtrack matches with regexp2. A match cannot be interrupted, so none starts once the time is used up.
func (p *pattern) backtrack(s string) bool {
	p.run.require(p.run.matching < matchTimeLimit && p.run.backtracking > 0)
	start := time.Now()
	matched, err := p.backtracking.MatchString(s)
	elapsed := time.Since(start)
	p.run.matching += elapsed
	p.run.backtracking -= elapsed
	p.run.require(err == nil) // out of time or stack
	return matched
}

type interruptibleReader struct {
	text  *strings.Reader
	run   *run
	start time.Time
	runes int
}

// ReadRune implements io.RuneReader.
func (r *interruptibleReader) ReadRune() (rune, int, error) {
	if r.runes++; r.runes%64 == 0 {
		r.run.require(r.run.matching+time.Since(r.start) < matchTimeLimit)
	}
	return r.text.ReadRune()
}
