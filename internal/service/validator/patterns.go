package validator

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
	"sync"
	"time"
)

// Pattern sizes are estimates of the number of compiled instructions.
const (
	maxPatternSize   = 300_000 // of all patterns of a schema
	unicodeClassSize = 100
)

// matchTimeLimit applies per document. The cost of a match cannot be told in advance.
const matchTimeLimit = 3 * time.Second

var errPatternSize = fmt.Errorf("%w: its patterns are too large when their repetitions are expanded", ErrSchemaLimit)

// patterns compiles each regular expression of a schema once.
type patterns struct {
	limited bool

	mu       sync.Mutex
	size     int
	compiled map[string]*regexp.Regexp
}

func (p *patterns) compile(expr string) (*regexp.Regexp, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if re := p.compiled[expr]; re != nil {
		return re, nil
	}
	if p.limited {
		if p.size += parsedSize(expr); p.size > maxPatternSize {
			return nil, errPatternSize
		}
		tree, err := syntax.Parse(expr, syntax.Perl)
		if err != nil {
			return nil, err
		}
		if p.size += expandedSize(tree); p.size > maxPatternSize {
			return nil, errPatternSize
		}
	}
	re, err := regexp.Compile(expr)
	if p.compiled == nil {
		p.compiled = map[string]*regexp.Regexp{}
	}
	p.compiled[expr] = re
	return re, err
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
	_, err := syntax.Parse(expr, syntax.Perl)
	return err
}

// pattern is a regular expression whose matches count as work and can be interrupted.
type pattern struct {
	*regexp.Regexp
	run *run
}

// MatchString implements jsonschema.Regexp.
func (p *pattern) MatchString(s string) bool {
	p.run.spend(1 + len(s)/16)
	if len(s) < 256 {
		return p.Regexp.MatchString(s)
	}
	start := time.Now()
	defer func() { p.run.matching += time.Since(start) }()
	return p.MatchReader(&interruptibleReader{text: strings.NewReader(s), run: p.run, start: start})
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
