package validator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/surehook/surehook/internal/core/schema/validator/format"
)

// Limits of a new schema. The compiler's cost grows faster than each of them.
const (
	maxSchemaDepth   = 128
	maxSchemaObjects = 25_000   // objects and booleans, any of which can be a subschema
	maxSchemaValues  = 150_000  // without the strings and numbers of enums
	maxSchemaPaths   = 16 << 20 // bytes that the compiler needs for the paths of all values
)

// ErrSchemaLimit is wrapped by the errors of a schema that exceeds a limit.
var ErrSchemaLimit = errors.New("it is too complex")

// Schema is a compiled schema. It is safe for concurrent use.
type Schema struct {
	doc      any
	patterns patterns
	idle     chan *evaluator
	clock    func() time.Duration // threadTime, except in tests

	small, large, slow lane
}

type noRemote struct{}

// Load keeps schemas from reading files or fetching URLs.
func (noRemote) Load(string) (any, error) { return nil, errors.New("remote references aren't fetched") }

// Check returns the error that CompileNew would, and is much faster for ordinary schemas.
func Check(ctx context.Context, doc any) error {
	if err := new(schemaSize).add(doc, 0, 0, false); err != nil {
		return err
	}
	if isPlain(doc) {
		return ctx.Err()
	}
	_, err := CompileNew(ctx, doc)
	return err
}

// CompileNew is Compile with the limits for a schema that is being registered.
func CompileNew(ctx context.Context, doc any) (*Schema, error) {
	if err := new(schemaSize).add(doc, 0, 0, false); err != nil {
		return nil, err
	}
	if err := largeQueue.memory.Acquire(ctx, largeMemory); err != nil {
		return nil, err
	}
	defer largeQueue.memory.Release(largeMemory)
	return compile(doc, true)
}

// Compile compiles a stored schema, which may predate the limits. doc is a result of
// jsonschema.UnmarshalJSON, and errors are those of the library.
func Compile(doc any) (*Schema, error) { return compile(doc, false) }

func compile(doc any, limited bool) (*Schema, error) {
	s := &Schema{doc: doc, patterns: patterns{limited: limited}, clock: threadTime}
	e, err := s.newEvaluator()
	if s.patterns.exceeded != nil {
		return nil, s.patterns.exceeded
	}
	if err != nil {
		return nil, err
	}
	s.openLanes(max(min(8000/e.nodes, runtime.GOMAXPROCS(0), concurrency), 2)) // a node takes about 1.5 KB in each evaluator
	s.idle <- e
	return s, nil
}

func (s *Schema) newEvaluator() (*evaluator, error) {
	const name, negation = "schema.json", "negated-schema.json"
	e := &evaluator{}
	c := jsonschema.NewCompiler()
	c.UseLoader(noRemote{})
	registerFormats(c)
	c.UseRegexpEngine(func(expr string) (jsonschema.Regexp, error) {
		re, err := s.patterns.compile(expr)
		return &pattern{program: re, run: &e.run}, err
	})
	err := c.AddResource(name, s.doc)
	if err != nil {
		return nil, err
	}
	if e.root, err = c.Compile(name); err != nil {
		return nil, err
	}
	if err := c.AddResource(negation, map[string]any{"not": map[string]any{"$ref": name}}); err != nil {
		return nil, err
	}
	if e.negated, err = c.Compile(negation); err != nil {
		return nil, err
	}
	nodes := reachable(c, append(dynamicAnchors(s.doc, []string{name + "#"}), name))
	e.nodes, e.reusable = len(nodes), resolvesStatically(nodes, e.root)
	for node := range nodes {
		e.wrap(node)
	}
	return e, nil
}

var errFormat = errors.New("does not have the format")

// registerFormats replaces the library's faulty checks. The library applies formats only in drafts 4, 6 and 7; later drafts make format an annotation.
func registerFormats(c *jsonschema.Compiler) {
	for name, check := range format.Checks {
		c.RegisterFormat(&jsonschema.Format{Name: name, Validate: func(v any) error {
			if s, ok := v.(string); ok && !check(s) {
				return errFormat
			}
			return nil
		}})
	}
}

// reachable returns the subschemas at the locations and all those they can apply.
func reachable(c *jsonschema.Compiler, locations []string) map[*jsonschema.Schema]bool {
	nodes, documents := map[*jsonschema.Schema]bool{}, map[string]bool{}
	var visit func(*jsonschema.Schema)
	visit = func(s *jsonschema.Schema) {
		if s == nil || nodes[s] {
			return
		}
		nodes[s] = true
		if document, _, _ := strings.Cut(s.Location, "#"); !documents[document] {
			documents[document] = true
			locations = append(locations, document) // the root of a metaschema is a dynamic anchor
		}
		for _, sub := range subschemas(s) {
			visit(sub)
		}
	}
	for len(locations) > 0 {
		s, err := c.Compile(locations[0])
		if locations = locations[1:]; err == nil { // otherwise it only looks like a schema
			visit(s)
		}
	}
	return nodes
}

func subschemas(s *jsonschema.Schema) []*jsonschema.Schema {
	out := slices.Concat(s.AllOf, s.AnyOf, s.OneOf, s.PrefixItems, []*jsonschema.Schema{s.Ref, s.RecursiveRef, s.Not, s.If, s.Then, s.Else,
		s.PropertyNames, s.UnevaluatedProperties, s.Contains, s.Items2020, s.UnevaluatedItems, s.ContentSchema})
	out = slices.AppendSeq(out, maps.Values(s.Properties))
	out = slices.AppendSeq(out, maps.Values(s.PatternProperties))
	out = slices.AppendSeq(out, maps.Values(s.DependentSchemas))
	if s.DynamicRef != nil {
		out = append(out, s.DynamicRef.Ref)
	}
	for _, v := range slices.AppendSeq([]any{s.AdditionalProperties, s.Items, s.AdditionalItems}, maps.Values(s.Dependencies)) {
		switch v := v.(type) {
		case *jsonschema.Schema:
			out = append(out, v)
		case []*jsonschema.Schema:
			out = append(out, v...)
		}
	}
	return out
}

var pointerEscaper = strings.NewReplacer("~", "~0", "/", "~1")

// dynamicAnchors returns the locations that a $dynamicRef can reach without any
// subschema pointing to them.
func dynamicAnchors(v any, path []string) (locations []string) {
	switch v := v.(type) {
	case map[string]any:
		if _, ok := v["$dynamicAnchor"].(string); ok {
			locations = append(locations, strings.Join(path, "/"))
		}
		for name, child := range v {
			locations = append(locations, dynamicAnchors(child, append(path, url.PathEscape(pointerEscaper.Replace(name))))...)
		}
	case []any:
		for i, child := range v {
			locations = append(locations, dynamicAnchors(child, append(path, strconv.Itoa(i)))...)
		}
	}
	return locations
}

// resolvesStatically reports whether each dynamic reference has only one possible target.
func resolvesStatically(nodes map[*jsonschema.Schema]bool, root *jsonschema.Schema) bool {
	anchors := map[string]bool{}
	for s := range nodes {
		if s.RecursiveAnchor && !root.RecursiveAnchor || s.DynamicAnchor != "" && s.DynamicAnchor != root.DynamicAnchor && anchors[s.DynamicAnchor] {
			return false
		}
		anchors[s.DynamicAnchor] = true
	}
	return true
}

type schemaSize struct{ objects, values, paths int }

func (n *schemaSize) add(v any, depth, path int, enum bool) error {
	const levelBytes = 16
	n.values++
	if is[map[string]any](v) || is[bool](v) {
		n.objects++
	}
	switch n.paths += path; {
	case depth > maxSchemaDepth:
		return fmt.Errorf("%w: nested more than %d levels deep", ErrSchemaLimit, maxSchemaDepth)
	case n.objects > maxSchemaObjects:
		return fmt.Errorf("%w: more than %d objects and booleans", ErrSchemaLimit, maxSchemaObjects)
	case n.values > maxSchemaValues:
		return fmt.Errorf("%w: more than %d JSON values", ErrSchemaLimit, maxSchemaValues)
	case n.paths > maxSchemaPaths:
		return fmt.Errorf("%w: too many values under long or deep paths; move them to $defs", ErrSchemaLimit)
	}
	switch v := v.(type) {
	case map[string]any:
		for name, child := range v {
			if err := n.add(child, depth+1, path+len(name)+levelBytes, name == "enum"); err != nil {
				return err
			}
		}
	case []any:
		for _, child := range v {
			if enum && length(child) == 0 {
				continue
			}
			if err := n.add(child, depth+1, path+levelBytes, false); err != nil {
				return err
			}
		}
	}
	return nil
}
