package outline

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Kind says how a field belongs to its parent.
type Kind int

// The kinds of fields.
const (
	Property   Kind = iota // Name is the property's name
	PatternKey             // Name is the pattern that keys match
	OtherKey               // any key that the object does not list
	Position               // Name is an index of a tuple
	Option                 // an alternative of oneOf or anyOf; Name is its number
)

// Field is one row of an outline.
type Field struct {
	Kind     Kind
	Name     string
	Required bool

	schemas  []*node // all of them apply
	neighbor *node   // another option, if the field is one
}

// Pointers returns the JSON pointers of the schemas that describe the field.
func (f Field) Pointers() []string {
	pointers := make([]string, len(f.schemas))
	for i, n := range f.schemas {
		pointers[i] = n.Pointer()
	}
	return pointers
}

// Shape returns the shape of a field's value.
func (d *Document) Shape(f Field) *Shape { return d.shapeOfAll(f.schemas) }

func (d *Document) shapeOfAll(schemas []*node) *Shape {
	s := d.shape(schemas[0], 0)
	for _, n := range schemas[1:] {
		s = d.merge(s, d.shape(n, 0))
	}
	return s
}

// maxContainers bounds the levels in a type such as "array of map of string".
const maxContainers = 4

// Element returns the shape inside any arrays and maps, which is s itself for other values.
func (d *Document) Element(s *Shape) *Shape {
	for range maxContainers {
		_, inner := d.contents(s)
		if inner == nil {
			break
		}
		s = inner
	}
	return s
}

// contents returns the values of an array or a map that has nothing else to show.
func (d *Document) contents(s *Shape) (container string, inner *Shape) {
	switch {
	case len(s.properties)+len(s.options) > 0:
		return "", nil
	case len(s.items) > 0 && len(s.extra) == 0:
		return "array", d.shapeOfAll(s.items)
	case len(s.extra) == 1 && s.extra[0].Kind == OtherKey:
		return "map", d.Shape(s.extra[0])
	}
	return "", nil
}

// Fields returns the fields and the alternatives of a value, or of its elements.
func (d *Document) Fields(s *Shape) []Field {
	s = d.Element(s)
	fields := append(s.namedFields(), s.extra...)
	for i, n := range s.options {
		fields = append(fields, Field{Kind: Option, Name: strconv.Itoa(i + 1), schemas: []*node{n}, neighbor: s.options[(i+1)%len(s.options)]})
	}
	return fields
}

// namedFields returns the properties, and then the required names that the schema does not describe.
func (s *Shape) namedFields() []Field {
	fields := slices.Clone(s.properties)
	undescribed := maps.Clone(s.required)
	for i, f := range fields {
		fields[i].Required = s.required[f.Name] != nil
		delete(undescribed, f.Name)
	}
	if len(s.options) > 0 { // they may describe the rest
		return fields
	}
	for _, name := range slices.Sorted(maps.Keys(undescribed)) {
		fields = append(fields, Field{Name: name, Required: true, schemas: []*node{undescribed[name]}})
	}
	return fields
}

// Distinction says how an option differs from its neighbor, such as `kind is "card"`, or returns "".
func (d *Document) Distinction(option Field) string {
	own := d.Shape(option)
	if len(own.properties) == 0 {
		return ""
	}
	others := map[string]Field{}
	for _, f := range d.shape(option.neighbor, 0).properties {
		others[f.Name] = f
	}
	extra := ""
	for _, f := range own.properties {
		other, shared := others[f.Name]
		if !shared {
			extra = cmp.Or(extra, "with "+f.Name)
			continue
		}
		if values := d.Shape(f).Enum; len(values) == 1 && !slices.Equal(values, d.Shape(other).Enum) {
			return f.Name + " is " + values[0]
		}
	}
	return extra
}

// Identity is equal for lists of fields that come from the same place in a schema.
type Identity struct {
	first, last *node
	count       int
}

// Identify returns the identity of a list that is not empty.
func Identify(fields []Field) Identity {
	return Identity{first: fields[0].schemas[0], last: fields[len(fields)-1].schemas[0], count: len(fields)}
}

// Type describes a value's type, such as "array of string or null".
func (d *Document) Type(s *Shape) string { return strings.Join(d.typeList(s, maxContainers), " or ") }

// maxNamedOptions bounds the alternatives that are read for a type's description.
const maxNamedOptions = 16

func (d *Document) typeList(s *Shape, levels int) []string {
	names := slices.Clone(s.typeNames())
	if len(names) == 0 && levels > 0 {
		for _, n := range s.options[:min(len(s.options), maxNamedOptions)] {
			for _, name := range d.typeList(d.shape(n, 0), levels/2) {
				names = appendNew(names, name)
			}
		}
	}
	if len(names) == 0 {
		return []string{"any"}
	}
	if container, inner := d.contents(s); inner != nil && levels > 0 {
		elements := d.typeList(inner, levels-1)
		of := strings.Join(elements, " or ")
		if len(elements) > 1 {
			of = "(" + of + ")"
		}
		if i := slices.Index(names, strings.Replace(container, "map", "object", 1)); i >= 0 {
			names[i] = container + " of " + of
		}
	}
	if s.nullOption || slices.Contains(names, "null") {
		names = append(slices.DeleteFunc(names, func(name string) bool { return name == "null" }), "null")
	}
	return names
}

// Name returns the schema's title, or the name of the definition that it refers to.
func (s *Shape) Name() string { return cmp.Or(s.Title, s.name) }

// Constraint is a rule about a value, such as "Maximum length" and 64.
type Constraint struct{ Label, Value string }

var constraintLabels = []struct{ keyword, label string }{
	{"default", "Default"}, {"minimum", "Minimum"}, {"exclusiveMinimum", "Greater than"}, {"maximum", "Maximum"},
	{"exclusiveMaximum", "Less than"}, {"multipleOf", "Multiple of"}, {"minLength", "Minimum length"}, {"maxLength", "Maximum length"},
	{"pattern", "Pattern"}, {"minItems", "Minimum items"}, {"maxItems", "Maximum items"}, {"uniqueItems", "Unique items"},
}

// Constraints returns the default and the limits of a value.
func (s *Shape) Constraints() []Constraint {
	var constraints []Constraint
	for _, c := range constraintLabels {
		n := s.keywords[c.keyword]
		if n == nil || c.keyword == "default" && !s.allows(n) { // a subtype may exclude its parent's default
			continue
		}
		value := n.JSON()
		if c.keyword == "pattern" {
			value = n.Text()
		}
		constraints = append(constraints, Constraint{Label: c.label, Value: value})
	}
	return constraints
}
