package outline

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
)

const (
	// maxIndirection bounds a chain of $ref, allOf and oneOf that describes one value.
	maxIndirection = 48
	// maxWork bounds the fields and values that merging may copy in one document. It is
	// far above the needs of real schemas, and takes a fraction of a second.
	maxWork = 1_000_000
	// maxSchemas bounds the allOf branches that describe one field, and so its Pointers.
	maxSchemas = 8
)

// Shape is what a schema says about one value, with its references and allOf branches
// merged. Shapes are shared, and must not be changed.
type Shape struct {
	Title       string
	Description string
	Format      string
	Deprecated  bool
	Enum        []string // the allowed values as JSON; a const is the only one
	Conditional bool     // it has rules that an outline cannot show, such as if and not
	Incomplete  bool     // a reference could not be followed, or a limit was reached

	types      []string         // empty allows any
	name       string           // of the definition that it refers to
	keywords   map[string]*node // see plainKeywords
	properties []Field
	required   map[string]*node // the name's place in the schema
	extra      []Field          // additionalProperties, patternProperties and the positions of a tuple
	items      []*node
	options    []*node // two or more alternatives
	nullOption bool    // null is a further alternative
}

// plainKeywords are kept as they are, for Constraints and Sample.
var plainKeywords = []string{"default", "example", "examples", "minimum", "exclusiveMinimum", "maximum", "exclusiveMaximum",
	"multipleOf", "minLength", "maxLength", "pattern", "minItems", "maxItems", "uniqueItems"}

var conditionalKeywords = []string{"if", "not", "dependentRequired", "dependentSchemas"}

func (d *Document) shape(n *node, depth int) *Shape {
	if known, ok := d.shapes[n]; ok {
		return known
	}
	if n.Type() != "object" {
		return &Shape{}
	}
	if depth > maxIndirection {
		return &Shape{Incomplete: true}
	}
	d.shapes[n] = &Shape{} // a reference back to n adds nothing
	s := ownShape(n)
	s.Incomplete = d.schema.Incomplete(n)
	if target := d.schema.Target(n); target != nil {
		referenced := *d.shape(target, depth+1)
		referenced.name = cmp.Or(target.Name(), referenced.name)
		if target.Get("allOf").Len() > 1 { // a subtype does not take its parent's title
			referenced.Title = target.Get("title").Text()
		}
		s = d.merge(s, &referenced)
	}
	for _, branch := range n.Get("allOf").All() {
		s = d.merge(s, d.shape(branch, depth+1))
	}
	for _, keyword := range []string{"oneOf", "anyOf"} {
		if options := n.Get(keyword); options != nil {
			s = d.merge(s, d.union(options, depth+1))
		}
	}
	d.shapes[n] = s
	return s
}

// ownShape reads the keywords of n that involve no other schema for the same value.
func ownShape(n *node) *Shape {
	s := &Shape{Title: n.Get("title").Text(), Description: n.Get("description").Text(), Format: n.Get("format").Text(),
		Deprecated: n.Get("deprecated").Text() == "true", keywords: map[string]*node{}, required: map[string]*node{}}
	if name := n.Get("type").Text(); name != "" {
		s.types = []string{name}
	}
	for _, name := range n.Get("type").All() {
		s.types = append(s.types, name.Text())
	}
	for _, value := range n.Get("enum").All() {
		s.Enum = append(s.Enum, value.JSON())
	}
	if value := n.Get("const"); value != nil {
		s.Enum = []string{value.JSON()}
	}
	for _, keyword := range plainKeywords {
		if value := n.Get(keyword); value != nil {
			s.keywords[keyword] = value
		}
	}
	s.Conditional = slices.ContainsFunc(conditionalKeywords, func(keyword string) bool { return n.Get(keyword) != nil })
	for _, name := range n.Get("required").All() {
		s.required[name.Text()] = name
	}
	s.readChildren(n)
	return s
}

func (s *Shape) readChildren(n *node) {
	for name, property := range n.Get("properties").All() {
		if property.Text() != "false" {
			s.properties = append(s.properties, Field{Name: name, schemas: []*node{property}})
		}
	}
	for pattern, property := range n.Get("patternProperties").All() {
		s.extra = append(s.extra, Field{Kind: PatternKey, Name: pattern, schemas: []*node{property}})
	}
	if values := n.Get("additionalProperties"); values.Len() > 0 {
		s.extra = append(s.extra, Field{Kind: OtherKey, schemas: []*node{values}})
	}
	if items := n.Get("items"); items.Type() == "object" {
		s.items = []*node{items}
	}
	for i := range n.Get("prefixItems").Len() {
		position := strconv.Itoa(i)
		s.extra = append(s.extra, Field{Kind: Position, Name: position, schemas: []*node{n.Get("prefixItems").Get(position)}})
	}
}

// merge returns the shape of a value that has both shapes. The text of a wins.
func (d *Document) merge(a, b *Shape) *Shape {
	s := *a
	d.work += 1 + a.size() + b.size()
	if d.work > maxWork {
		s.Incomplete = true
		return &s
	}
	s.Title = cmp.Or(a.Title, b.Title)
	s.Description = cmp.Or(a.Description, b.Description)
	s.Format = cmp.Or(a.Format, b.Format)
	s.name = cmp.Or(a.name, b.name)
	s.Deprecated = a.Deprecated || b.Deprecated
	s.Conditional = a.Conditional || b.Conditional
	s.Incomplete = a.Incomplete || b.Incomplete
	s.types = intersect(a.types, b.types)
	s.Enum = intersect(a.Enum, b.Enum)
	s.keywords = overlay(b.keywords, a.keywords)
	s.required = overlay(b.required, a.required)
	s.properties = mergeFields(a.properties, b.properties)
	s.extra = mergeFields(a.extra, b.extra)
	s.items = mergeSchemas(a.items, b.items)
	if len(a.options) == 0 {
		s.options = b.options
		s.nullOption = b.nullOption
	} else if len(b.options) > 0 {
		s.Conditional = true
	}
	return &s
}

func (s *Shape) size() int {
	return len(s.properties) + len(s.required) + len(s.extra) + len(s.Enum) + len(s.types)
}

// intersect treats an empty list as everything. Lists with nothing in common, such as
// number and integer, yield the second.
func intersect(a, b []string) []string {
	if len(b) == 0 {
		return a
	}
	inA := map[string]bool{}
	for _, item := range a {
		inA[item] = true
	}
	common := slices.DeleteFunc(slices.Clone(b), func(item string) bool { return !inA[item] })
	if len(common) == 0 {
		return b
	}
	return common
}

func overlay(under, over map[string]*node) map[string]*node {
	both := make(map[string]*node, len(under)+len(over))
	maps.Copy(both, under)
	maps.Copy(both, over)
	return both
}

func mergeFields(a, b []Field) []Field {
	if len(a) == 0 {
		return b
	}
	merged := slices.Clone(a)
	type key struct {
		kind Kind
		name string
	}
	index := make(map[key]int, len(a))
	for i, f := range a {
		index[key{f.Kind, f.Name}] = i
	}
	for _, f := range b {
		if i, ok := index[key{f.Kind, f.Name}]; ok {
			merged[i].schemas = mergeSchemas(merged[i].schemas, f.schemas)
		} else {
			merged = append(merged, f)
		}
	}
	return merged
}

func mergeSchemas(a, b []*node) []*node {
	merged := a
	for _, n := range b {
		merged = appendNew(merged, n)
	}
	return merged[:min(len(merged), maxSchemas)]
}

// appendNew adds an item unless the list has it. It never writes to the list's array.
func appendNew[T comparable](list []T, item T) []T {
	if slices.Contains(list, item) {
		return list
	}
	return append(slices.Clip(list), item)
}

// union returns the shape of oneOf or anyOf. An option that is only null makes the
// others nullable, and options that are only undescribed values become one enum.
func (d *Document) union(all *node, depth int) *Shape {
	s := &Shape{}
	var values []string
	nullable := false
	onlyValues := true
	onlyRules := true
	for _, n := range all.All() {
		option := d.shape(n, depth)
		if option.isNull() {
			nullable = true
			continue
		}
		s.options = append(s.options, n)
		onlyRules = onlyRules && option.isUntyped()
		onlyValues = onlyValues && len(option.Enum) > 0 && option.Description == "" && option.Title == ""
		d.work += len(option.Enum)
		if d.work > maxWork {
			return &Shape{Incomplete: true}
		}
		values = append(values, option.Enum...)
	}
	switch {
	case len(s.options) == 0:
		return &Shape{types: []string{"null"}}
	case len(s.options) == 1:
		s = d.shape(s.options[0], depth)
	case onlyValues:
		s = &Shape{Enum: values}
	case onlyRules:
		s = &Shape{Conditional: true}
	}
	if nullable {
		return s.orNull()
	}
	return s
}

func (s *Shape) isNull() bool { return slices.Equal(s.typeNames(), []string{"null"}) }

func (s *Shape) isUntyped() bool { return len(s.typeNames()) == 0 && len(s.options) == 0 }

func (s *Shape) orNull() *Shape {
	if s.isUntyped() {
		return s
	}
	nullable := *s
	if len(s.options) > 0 {
		nullable.nullOption = true
	} else {
		nullable.types = appendNew(s.typeNames(), "null")
	}
	return &nullable
}

// typeNames returns the declared types, or else those that the other keywords imply.
func (s *Shape) typeNames() []string {
	if len(s.types) > 0 {
		return s.types
	}
	var names []string
	for _, value := range s.Enum {
		names = appendNew(names, typeOfValue(value))
	}
	switch {
	case len(names) > 0:
		return names
	case len(s.items) > 0:
		return []string{"array"}
	case len(s.extra) > 0 && s.extra[0].Kind == Position:
		return []string{"array"}
	case len(s.properties)+len(s.extra) > 0:
		return []string{"object"}
	}
	return nil
}

func typeOfValue(value string) string {
	switch value[0] {
	case '"':
		return "string"
	case '{':
		return "object"
	case '[':
		return "array"
	case 't', 'f':
		return "boolean"
	case 'n':
		return "null"
	}
	if strings.ContainsAny(value, ".eE") {
		return "number"
	}
	return "integer"
}
