package schemadiff

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// node is a subschema without its annotations, in a form that is the same for all drafts.
type node struct {
	types  typeSet
	values map[string]typeSet // of enum and const, as canonical JSON; nil allows any value
	limits []limit

	properties map[string]*node
	patterns   map[string]*node
	additional *node
	required   map[string]bool

	prefix []*node
	items  *node // after prefix

	all    []*node // allOf and $ref
	unions []*union
	opaque []*opaque

	hash  uint64 // equal for equal subschemas, once fingerprint has run
	state visitState
}

// union is an anyOf or a oneOf.
type union struct {
	branches  []*node
	exclusive bool
}

// limit is a keyword with a plain value, such as minimum or pattern.
type limit struct {
	keyword string
	text    string
	number  float64
}

// opaque is a keyword that is only compared for equality.
type opaque struct {
	role role
	text string
	subs []*node
}

// role is what an opaque keyword can mean for a receiver.
type role int

const (
	restricts  role = iota // only limits values, like propertyNames
	describes              // can give fields a type or require them, like if and then
	references             // stands for a schema that is not known
)

// hasOwnKeywords reports whether n constrains a value other than through all and unions.
func (n *node) hasOwnKeywords() bool {
	if n.types != anyType || n.values != nil {
		return true
	}
	return n.describesObject() || n.describesArray() || len(n.limits)+len(n.opaque) > 0
}

func (n *node) describesObject() bool {
	return n.additional != nil || len(n.properties)+len(n.patterns)+len(n.required) > 0
}

func (n *node) describesArray() bool { return n.items != nil || len(n.prefix) > 0 }

func (n *node) acceptsAnything() bool { return !n.hasOwnKeywords() && len(n.all)+len(n.unions) == 0 }

// item returns the schema of an array's item, or nil.
func (n *node) item(index int) *node {
	if index < len(n.prefix) {
		return n.prefix[index]
	}
	return n.items
}

// replaceChildren replaces each direct subschema with the result of f.
func (n *node) replaceChildren(f func(*node) *node) {
	for _, named := range []map[string]*node{n.properties, n.patterns} {
		for name, child := range named {
			if replacement := f(child); replacement != child {
				named[name] = replacement
			}
		}
	}
	for _, child := range []**node{&n.additional, &n.items} {
		if *child != nil {
			*child = f(*child)
		}
	}
	each := func(list []*node) {
		for i, child := range list {
			list[i] = f(child)
		}
	}
	each(n.prefix)
	each(n.all)
	for _, u := range n.unions {
		each(u.branches)
	}
	for _, o := range n.opaque {
		each(o.subs)
	}
}

// typeSet is a set of JSON types. JSON Schema's "number" is integerType and fractionType.
type typeSet uint8

const (
	objectType typeSet = 1 << iota
	arrayType
	stringType
	integerType
	fractionType
	booleanType
	nullType

	numberType = integerType | fractionType
	anyType    = nullType<<1 - 1
)

// typeNames is in the order of messages, and has number before integer, which it includes.
var typeNames = []struct {
	name  string
	types typeSet
}{
	{"object", objectType}, {"array", arrayType}, {"string", stringType}, {"number", numberType},
	{"integer", integerType}, {"boolean", booleanType}, {"null", nullType},
}

func typeNamed(name string) typeSet {
	for _, t := range typeNames {
		if t.name == name {
			return t.types
		}
	}
	return 0
}

func (s typeSet) String() string {
	if s == anyType {
		return "of any type"
	}
	if s&fractionType != 0 {
		s |= integerType
	}
	var names []string
	for _, t := range typeNames {
		if s&t.types == t.types {
			names = append(names, t.name)
			s &^= t.types
		}
	}
	return strings.Join(names, " or ")
}

func typeOf(v *value) typeSet {
	switch {
	case v.Type() != "number":
		return typeNamed(v.Type())
	case number(v) == math.Trunc(number(v)):
		return integerType
	}
	return fractionType
}

// number returns 0 for other values.
func number(v *value) float64 {
	if v.Type() != "number" {
		return 0
	}
	n, _ := strconv.ParseFloat(v.Text(), 64) // infinite if out of range
	return n
}

// exactDigits is the number of decimal digits that a float64 always keeps.
const exactDigits = 15

// canonical returns the same text for different spellings of a value, and never for different values.
func canonical(v *value) string { return string(appendCanonical(nil, v)) }

func appendCanonical(b []byte, v *value) []byte {
	switch v.Type() {
	case "string":
		return strconv.AppendQuote(b, v.Text())
	case "number":
		if len(v.Text()) <= exactDigits && !strings.ContainsAny(v.Text(), "eE") {
			return strconv.AppendFloat(b, number(v), 'f', -1, 64)
		}
	case "array":
		b = append(b, '[')
		for _, item := range v.All() {
			b = append(appendCanonical(b, item), ',')
		}
		return append(b, ']')
	case "object":
		b = append(b, '{')
		for _, name := range slices.Sorted(maps.Keys(maps.Collect(v.All()))) {
			b = append(strconv.AppendQuote(b, name), ':')
			b = append(appendCanonical(b, v.Get(name)), ',')
		}
		return append(b, '}')
	}
	return append(b, v.JSON()...)
}
