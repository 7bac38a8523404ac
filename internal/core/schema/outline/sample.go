package outline

import (
	"cmp"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/rawjson"
)

const (
	optionalDepth  = 2        // levels of objects whose optional fields a sample includes
	optionalBytes  = 8 << 10  // size from which a sample omits optional fields
	maxSampleBytes = 64 << 10 // size from which it omits all fields
	maxSampleDepth = 16
	maxRepeats     = 256 // of an array's item for minItems, and of a character for minLength
	maxPatterns    = 64  // that one sample tries to match
)

var formatSamples = map[string]string{
	"date-time": "2026-01-15T09:30:00Z", "date": "2026-01-15", "time": "09:30:00Z", "duration": "PT1H",
	"email": "user@example.com", "idn-email": "user@example.com", "hostname": "example.com", "idn-hostname": "example.com",
	"uri": "https://example.com/", "url": "https://example.com/", "iri": "https://example.com/",
	"uri-reference": "/example", "uri-template": "https://example.com/{id}", "json-pointer": "/example",
	"ipv4": "192.0.2.1", "ipv6": "2001:db8::1", "uuid": "3f2b8c1e-5a47-4d09-9b6e-7c1d2e3f4a5b",
	"byte": "ZXhhbXBsZQ==", "decimal": "12.50",
}

// nameSamples are for strings without a format, by the last word of the field's name.
var nameSamples = map[string]string{
	"id": "a1b2c3d4", "ids": "a1b2c3d4", "name": "Example", "title": "Example", "description": "An example.",
	"email": formatSamples["email"], "url": formatSamples["uri"], "uri": formatSamples["uri"], "at": formatSamples["date-time"],
	"currency": "USD", "country": "US", "phone": "+12025550123",
}

// Sample returns a plausible value as JSON. It prefers the schema's own examples. The value
// may still be invalid: Sample does not solve conditions, or patterns that Go cannot parse.
// Wherever an enum allows the name of the event type, the sample has that name.
func (d *Document) Sample(eventType string) []byte {
	w := sampler{doc: d, named: map[*Shape]bool{}, name: string(rawjson.AppendReadableString(nil, eventType))}
	w.value(d.Root(), 0)
	return w.out
}

// Example returns the data that the catalog shows first for a type: its example, its first
// named one, or a sample that is generated from its schema. It is nil if the type has none of these.
func Example(t *surehook.EventType) (data []byte, generated bool) {
	if len(t.Example) > 0 {
		return t.Example, false
	}
	if a := t.Attributes; a != nil && len(a.Examples) > 0 {
		return a.Examples[slices.Min(slices.Collect(maps.Keys(a.Examples)))], false
	}
	if len(t.Schema) == 0 {
		return nil, false
	}
	return Parse(t.Schema).Sample(t.Name), true
}

type sampler struct {
	doc   *Document
	name  string // of the event type, as JSON
	out   []byte
	open  []Identity // of the objects that are being written
	field string     // the name of the latest property

	patterns int             // how many were tried
	named    map[*Shape]bool // see allowsName
}

func (w *sampler) write(text string) { w.out = append(w.out, text...) }

func (w *sampler) value(s *Shape, depth int) {
	given := s.givenValue()
	if listed := w.listedValue(s, given); listed != "" {
		w.write(listed)
		return
	}
	if given != nil && w.fits(given, s) {
		w.given(given, s)
		return
	}
	if depth > maxSampleDepth {
		w.write("null")
		return
	}
	if len(s.options) > 0 {
		common := *s
		common.options = nil
		common.keywords = overlay(s.keywords, map[string]*node{"examples": nil, "example": nil, "default": nil}) // they did not fit
		w.value(w.doc.merge(&common, w.option(s)), depth+1)
		return
	}
	types := s.typeNames()
	first := slices.IndexFunc(types, func(name string) bool { return name != "null" })
	switch {
	case len(types) == 0:
		w.object(s, depth)
	case first < 0:
		w.write("null")
	case w.isOpen(s) && slices.Contains(types, "null"):
		w.write("null")
	default:
		w.typed(s, types[first], depth)
	}
}

func (w *sampler) typed(s *Shape, typeName string, depth int) {
	switch typeName {
	case "object":
		w.object(s, depth)
	case "array":
		w.array(s, depth)
	case "string":
		w.out = rawjson.AppendReadableString(w.out, w.text(s))
	case "boolean":
		w.write("true")
	default:
		w.write(s.sampleNumber())
	}
}

func (w *sampler) text(s *Shape) string {
	text := s.sampleString(w.field)
	pattern := s.keywords["pattern"]
	if pattern == nil || w.patterns == maxPatterns {
		return text
	}
	w.patterns++
	return matching(pattern.Text(), text, int(min(max(s.number("minLength", 0), 0), maxRepeats)))
}

// option returns the alternative for the event type's name, or else the first that does not recurse.
func (w *sampler) option(s *Shape) *Shape {
	var first *Shape
	for _, n := range s.options {
		switch option := w.doc.shape(n, 0); {
		case w.isOpen(option):
		case w.allowsName(option):
			return option
		case first == nil:
			first = option
		}
	}
	return cmp.Or(first, w.doc.shape(s.options[0], 0))
}

// allowsName reports whether the enum of a value, of one of its properties or of one of its
// options has the event type's name.
func (w *sampler) allowsName(s *Shape) bool {
	if allows, known := w.named[s]; known {
		return allows
	}
	w.named[s] = false // ends a cycle
	w.named[s] = slices.Contains(s.Enum, w.name) ||
		slices.ContainsFunc(s.properties, func(f Field) bool { return slices.Contains(w.doc.Shape(f).Enum, w.name) }) ||
		slices.ContainsFunc(s.options, func(n *node) bool { return w.allowsName(w.doc.shape(n, 0)) })
	return w.named[s]
}

func (w *sampler) isOpen(s *Shape) bool {
	return len(s.properties) > 0 && slices.Contains(w.open, Identify(s.namedFields()))
}

func (w *sampler) object(s *Shape, depth int) {
	fields := s.namedFields()
	if len(fields) == 0 || w.isOpen(s) {
		w.write("{}")
		return
	}
	w.open = append(w.open, Identify(fields))
	w.write("{")
	separator := ""
	for _, f := range fields {
		if len(w.out) > maxSampleBytes {
			break
		}
		if !f.Required && !w.wantsOptional(f) {
			continue
		}
		w.write(separator)
		w.out = append(rawjson.AppendReadableString(w.out, f.Name), ':')
		w.field = f.Name
		w.value(w.doc.Shape(f), depth+1)
		separator = ","
	}
	w.write("}")
	w.open = w.open[:len(w.open)-1]
}

func (w *sampler) wantsOptional(f Field) bool {
	if len(w.open) > optionalDepth || len(w.out) > optionalBytes {
		return false
	}
	s := w.doc.Shape(f)
	return !s.Deprecated && !w.isOpen(s)
}

func (w *sampler) array(s *Shape, depth int) {
	var elements []*Shape
	for _, f := range s.extra {
		if f.Kind == Position {
			elements = append(elements, w.doc.Shape(f))
		}
	}
	if len(elements) == 0 && len(s.items) > 0 {
		if item := w.doc.shapeOfAll(s.items); !w.isOpen(item) {
			count := min(max(s.number("minItems", 1), 1), s.number("maxItems", 1e9), maxRepeats)
			elements = slices.Repeat([]*Shape{item}, max(int(count), 0))
		}
	}
	w.write("[")
	for i, element := range elements {
		if len(w.out) > maxSampleBytes {
			break
		}
		if i > 0 {
			w.write(",")
		}
		w.value(element, depth+1)
	}
	w.write("]")
}

// givenValue returns the first example or default that the schema's enum allows, or nil.
func (s *Shape) givenValue() *node {
	for _, n := range []*node{s.keywords["examples"].Get("0"), s.keywords["example"], s.keywords["default"]} {
		if n != nil && n.Type() != "null" && s.allows(n) { // generators write null where they have no example
			return n
		}
	}
	return nil
}

// allows reports whether a value is in the enum, if there is one.
func (s *Shape) allows(value *node) bool {
	return len(s.Enum) == 0 || slices.Contains(s.Enum, value.JSON())
}

// listedValue returns the best value of an enum as JSON, or "" if there is none. given may be nil.
func (w *sampler) listedValue(s *Shape, given *node) string {
	switch {
	case len(s.Enum) == 0:
		return ""
	case slices.Contains(s.Enum, w.name):
		return w.name
	case given != nil && s.allows(given):
		return given.JSON()
	}
	return s.Enum[max(slices.IndexFunc(s.Enum, func(value string) bool { return value != "null" }), 0)]
}

// fits reports whether an example can stand for a value. The example of a parent may lack the
// required fields of a subtype, and that of a union may show the option for another event type.
func (w *sampler) fits(example *node, s *Shape) bool {
	if len(s.options) > 0 && w.allowsName(s) {
		return strings.Contains(example.JSON(), w.name)
	}
	for name := range s.required {
		if example.Type() == "object" && example.Get(name) == nil {
			return false
		}
	}
	return true
}

// given writes an example of the schema, and corrects the fields that have an enum.
func (w *sampler) given(example *node, s *Shape) {
	if listed := w.listedValue(s, example); listed != "" {
		w.write(listed)
		return
	}
	if example.Type() != "object" || len(s.properties) == 0 {
		w.write(example.JSON())
		return
	}
	fields := map[string]Field{}
	for _, f := range s.properties {
		fields[f.Name] = f
	}
	w.write("{")
	separator := ""
	for name, value := range example.All() {
		w.write(separator)
		w.out = append(rawjson.AppendReadableString(w.out, name), ':')
		if f, ok := fields[name]; ok && len(w.out) <= maxSampleBytes {
			w.given(value, w.doc.Shape(f))
		} else {
			w.write(value.JSON())
		}
		separator = ","
	}
	w.write("}")
}

func (s *Shape) number(keyword string, absent float64) float64 {
	value, err := strconv.ParseFloat(s.keywords[keyword].Text(), 64)
	if err != nil {
		return absent
	}
	return value
}

var lastWord = regexp.MustCompile(`[A-Z]?[a-z]+$|[A-Z]+$`)

func (s *Shape) sampleString(field string) string {
	if sample, ok := formatSamples[s.Format]; ok {
		return sample
	}
	word := cmp.Or(nameSamples[strings.ToLower(lastWord.FindString(field))], "string")
	length := min(max(s.number("minLength", 0), float64(len(word))), s.number("maxLength", maxRepeats), maxRepeats)
	return (word + strings.Repeat("x", maxRepeats))[:max(int(length), 0)]
}

func (s *Shape) sampleNumber() string {
	if s.Format == "unix-time" {
		return "1768469400"
	}
	above := s.number("exclusiveMinimum", math.Inf(-1))
	below := s.number("exclusiveMaximum", math.Inf(1))
	value := max(1, s.number("minimum", math.Inf(-1)), math.Floor(above)+1)
	value = min(value, s.number("maximum", math.Inf(1)), math.Ceil(below)-1)
	if value <= above { // no whole number is between the limits
		value = above/2 + min(below, s.number("maximum", below))/2
	}
	if step := s.number("multipleOf", 0); step >= 1 {
		value = math.Ceil(value/step) * step
	}
	if math.IsInf(value, 0) {
		return "0"
	}
	return strconv.FormatFloat(value, 'f', -1, 64)
}
