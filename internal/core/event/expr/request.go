package expr

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"

	"github.com/surehook/surehook/internal/core/event/accept"
)

// RequestParts is the value of a request transform. Its texts are not encoded, and only
// query values can have control characters. They are event data, so they must not be stored or logged.
type RequestParts struct {
	Path    []string // an empty last segment is a final slash
	Query   []Pair
	Headers []Pair
}

// Pair is a query parameter or a header.
type Pair struct{ Name, Value string }

const (
	partPath    = "path"
	partQuery   = "query"
	partHeaders = "headers"
)

var errRequestShape = errors.New("the value must be a map with any of the keys path, query and headers")

var errPathShape = errors.New("path must be a list of segments")

// checkRequestShape rejects, when it is saved, a request transform that would fail for every event.
func (p *program) checkRequestShape(root ast.Expr) error {
	if !slices.Contains([]types.Kind{types.MapKind, types.DynKind, types.OpaqueKind}, p.result) {
		return p.errorAt(root.ID(), errRequestShape.Error())
	}
	for _, entry := range root.AsMap().Entries() {
		key := entry.AsMapEntry().Key()
		if key.Kind() == ast.LiteralKind && !slices.Contains([]string{partPath, partQuery, partHeaders}, text(key.AsLiteral())) {
			return p.errorAt(key.ID(), errRequestShape.Error())
		}
	}
	return nil
}

func (e *evaluation) request(value ref.Val, finalSlash bool) (result Result) {
	defer e.catchAbort(&result)
	e.failure = nil
	members, ok := unwrapOptional(value).(traits.Mapper)
	if !ok {
		e.abort(errRequestShape)
	}
	parts := new(RequestParts)
	for key := range elements(members) {
		member := unwrapOptional(members.Get(key))
		switch text(key) {
		case partPath:
			parts.Path = e.pathSegments(member, finalSlash)
		case partQuery:
			parts.Query = e.pairs(partQuery, member, accept.MaxComputedParameters)
		case partHeaders:
			parts.Headers = e.pairs(partHeaders, member, accept.MaxComputedHeaders)
		default:
			e.abort(errRequestShape)
		}
	}
	return Result{Request: parts}
}

func (e *evaluation) pathSegments(v ref.Val, finalSlash bool) (segments []string) {
	if isNull(v) {
		return nil
	}
	list, ok := v.(traits.Lister)
	if !ok {
		e.abort(errPathShape)
	}
	for element := range elements(list) {
		if len(segments) == accept.MaxComputedSegments {
			e.abort(fmt.Errorf("path has more than %d segments", accept.MaxComputedSegments))
		}
		last := list.Size() == types.Int(len(segments)+1)
		if finalSlash && last && unwrapOptional(element) == types.String("") {
			return append(segments, "")
		}
		where := fmt.Sprintf("path[%d]", len(segments))
		segment := e.requestText(where, element)
		if err := checkSegment(where, segment); err != nil {
			e.abort(err)
		}
		segments = append(segments, segment)
	}
	return segments
}

func checkSegment(where, segment string) error {
	if segment == "" {
		return errors.New(where + " is empty or null")
	}
	if hasDotSegment(segment) {
		return errors.New(where + " is or contains a dot segment (. or ..)")
	}
	return nil
}

// hasDotSegment also looks between slashes. They are sent encoded, but some proxies
// decode them before they resolve the path.
func hasDotSegment(segment string) bool {
	for piece := range strings.FieldsFuncSeq(segment, func(r rune) bool { return r == '/' || r == '\\' }) {
		piece, _, _ = strings.Cut(piece, ";") // servlet containers ignore the rest
		if piece == "." || piece == ".." {
			return true
		}
	}
	return false
}

// pairs omits null values. In a query, a list repeats its name.
func (e *evaluation) pairs(part string, v ref.Val, limit int) (pairs []Pair) {
	if isNull(v) {
		return nil
	}
	members, ok := v.(traits.Mapper)
	if !ok {
		e.abort(errors.New(part + " must be a map"))
	}
	valueText := e.requestText
	if part == partQuery {
		valueText = e.scalarText // it is percent-encoded, and may be free text
	}
	add := func(name string, value ref.Val) {
		e.charge(1)
		if isNull(unwrapOptional(value)) {
			return
		}
		if len(pairs) == limit {
			e.abort(fmt.Errorf("%s has more than %d values", part, limit))
		}
		pairs = append(pairs, Pair{name, valueText("a value in "+part, value)})
	}
	for key := range elements(members) {
		if text(key) == "" {
			e.abort(errors.New("the names in " + part + " must be strings that are not empty"))
		}
		name := e.requestText("a name in "+part, key)
		value := unwrapOptional(members.Get(key))
		if list, ok := value.(traits.Lister); ok && part == partQuery {
			for element := range elements(list) {
				add(name, element)
			}
		} else {
			add(name, value)
		}
	}
	return pairs
}

// scalarText returns a single value as text. where names it in an error.
func (e *evaluation) scalarText(where string, v ref.Val) string {
	if kind := kindOf(unwrapOptional(v)); kind == types.MapKind || kind == types.ListKind {
		e.abort(errors.New(where + " must be a string, a number or a boolean"))
	}
	s := e.plainText(v)
	e.charge(1 + len(s)/decodedPerStep)
	return s
}

// requestText is scalarText without control characters.
func (e *evaluation) requestText(where string, v ref.Val) string {
	s := e.scalarText(where, v)
	if strings.ContainsFunc(s, unicode.IsControl) {
		e.abort(errors.New(where + " contains a control character"))
	}
	return s
}
