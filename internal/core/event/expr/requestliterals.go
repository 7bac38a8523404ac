package expr

import (
	"fmt"
	"slices"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"

	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/event/accept"
)

// checkRequestLiterals finds the mistakes in a request transform that need no event to
// show. root must be as it was parsed, because wrapOperands hides nested literals.
func (p *program) checkRequestLiterals(root ast.Expr) error {
	for _, entry := range root.AsMap().Entries() {
		part, _ := stringLiteral(entry.AsMapEntry().Key())
		var err error
		switch value := entry.AsMapEntry().Value(); part {
		case partPath:
			err = p.checkPathLiterals(value)
		case partQuery:
			err = p.checkMapLiteral(part, value)
		case partHeaders:
			err = p.checkHeaderLiterals(value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *program) checkPathLiterals(path ast.Expr) error {
	if isScalar(path) || path.Kind() == ast.MapKind {
		return p.errorAt(path.ID(), errPathShape.Error()+`, such as ["orders", event.data.id]`)
	}
	elements := path.AsList().Elements()
	if path.Kind() == ast.ListKind && endsWithEmptyLiteral(path) {
		elements = elements[:len(elements)-1]
	}
	for i, element := range elements {
		segment, ok := stringLiteral(element)
		if !ok {
			continue
		}
		if err := checkSegment(fmt.Sprintf("path[%d]", i), segment); err != nil {
			return p.errorAt(element.ID(), err.Error())
		}
	}
	return nil
}

// hasFinalSlash reports whether a request transform writes "" at the end of its path. An empty
// value from the event must not count: it would turn a resource's URL into its collection's.
func hasFinalSlash(root ast.Expr) bool {
	found := false
	ast.PreOrderVisit(root, ast.NewExprVisitor(func(e ast.Expr) {
		for _, entry := range e.AsMap().Entries() {
			part, _ := stringLiteral(entry.AsMapEntry().Key())
			if part == partPath && endsWithEmptyLiteral(entry.AsMapEntry().Value()) {
				found = true
			}
		}
	}))
	return found
}

func endsWithEmptyLiteral(path ast.Expr) bool {
	switch call := path.AsCall(); call.FunctionName() {
	case operators.Add:
		return endsWithEmptyLiteral(call.Args()[1])
	case operators.Conditional:
		return slices.ContainsFunc(call.Args()[1:], endsWithEmptyLiteral)
	}
	elements := path.AsList().Elements()
	if len(elements) == 0 {
		return false
	}
	last, ok := stringLiteral(elements[len(elements)-1])
	return ok && last == ""
}

func (p *program) checkMapLiteral(part string, value ast.Expr) error {
	if isScalar(value) || value.Kind() == ast.ListKind {
		return p.errorAt(value.ID(), part+" must be a map")
	}
	return nil
}

func (p *program) checkHeaderLiterals(headers ast.Expr) error {
	for _, entry := range headers.AsMap().Entries() {
		key := entry.AsMapEntry().Key()
		switch name, ok := stringLiteral(key); {
		case !ok:
		case !egress.ValidHeader(name, ""):
			return p.errorAt(key.ID(), fmt.Sprintf("the header %q is not a valid header name", name))
		case accept.ReservedForEvents(name):
			return p.errorAt(key.ID(), fmt.Sprintf("the header %q is reserved", name))
		}
	}
	return p.checkMapLiteral(partHeaders, headers)
}

// isScalar reports whether e is a literal other than null, or a sum with such a literal,
// as in "/orders/" + event.data.id.
func isScalar(e ast.Expr) bool {
	if call := e.AsCall(); call.FunctionName() == operators.Add {
		return isScalar(call.Args()[0]) || isScalar(call.Args()[1])
	}
	return e.Kind() == ast.LiteralKind && !isNullLiteral(e)
}

func stringLiteral(e ast.Expr) (string, bool) {
	s, ok := e.AsLiteral().(types.String)
	return string(s), ok
}
