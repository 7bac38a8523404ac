// Package outline reads a JSON Schema as documentation: the type and the fields of each
// value, in the schema's own order. It does not validate, and it ignores keywords that
// it cannot read. Its work is bounded on any input, including recursive references.
package outline

import "github.com/surehook/surehook/internal/core/schema/apidoc"

type node = apidoc.Node

// Document is a schema whose shapes are made on demand. It is not safe for concurrent use.
type Document struct {
	schema *apidoc.Normalized
	shapes map[*node]*Shape
	work   int // see maxWork
}

// Parse returns the document of a stored schema. The parts that cannot be read are Incomplete.
func Parse(schema []byte) *Document {
	return &Document{schema: apidoc.Normalize(schema), shapes: map[*node]*Shape{}}
}

// Root returns the shape of the whole document.
func (d *Document) Root() *Shape { return d.shape(d.schema.Root, 0) }

// At returns the field whose Pointers are given, or false if one of them leads nowhere.
func (d *Document) At(pointers []string) (Field, bool) {
	var field Field
	for _, pointer := range pointers {
		n := d.schema.At(pointer)
		if n == nil {
			return Field{}, false
		}
		field.schemas = append(field.schemas, n)
		field.Name = n.Name()
	}
	return field, len(pointers) > 0
}
