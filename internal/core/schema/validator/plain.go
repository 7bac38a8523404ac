package validator

import (
	"encoding/json"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// plainCheck recognizes ordinary valid schemas without compiling them, which takes ten times
// as long. An import has thousands. It accepts only what is valid in every draft from 6 on,
// and leaves everything else, including the wording of errors, to the compiler.
type plainCheck struct {
	root     map[string]any
	patterns patterns
}

var (
	plainDraft     = regexp.MustCompile(`^https?://json-schema\.org/(draft-0[67]|draft/2019-09|draft/2020-12)/schema#?$`)
	plainReference = regexp.MustCompile(`^#/(\$defs|definitions)/((?:[-\w.$:@+]|%[2-7][[:xdigit:]])+)$`)
	plainID        = regexp.MustCompile(`^(https?://[a-z][-a-z0-9.]*/)?\w[-\w.$/]*$`)
	plainNumber    = regexp.MustCompile(`^-?\d+(\.\d*[1-9])?$`)

	typeNames = []any{"object", "array", "string", "number", "integer", "boolean", "null"}
)

// isPlain reports whether doc is certain to compile.
func isPlain(doc any) bool {
	root, ok := doc.(map[string]any)
	if !ok {
		return false
	}
	c := plainCheck{root: root, patterns: patterns{limited: true}}
	for name, v := range root {
		switch name {
		case "$schema":
			ok = matches(plainDraft, v)
		case "$id":
			ok = matches(plainID, v)
		default:
			ok = c.keyword(name, v)
		}
		if !ok {
			return false
		}
	}
	return true
}

func (c *plainCheck) schema(v any) bool {
	keywords, ok := v.(map[string]any)
	if !ok {
		return is[bool](v)
	}
	for name, value := range keywords {
		if !c.keyword(name, value) {
			return false
		}
	}
	return true
}

func (c *plainCheck) keyword(name string, v any) bool {
	switch name {
	case "title", "description", "$comment", "format", "contentMediaType", "contentEncoding":
		return is[string](v)
	case "readOnly", "writeOnly", "deprecated", "uniqueItems":
		return is[bool](v)
	case "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum":
		return is[json.Number](v)
	case "minLength", "maxLength", "minItems", "maxItems", "minProperties", "maxProperties", "minContains", "maxContains":
		return isCount(v)
	case "multipleOf":
		n, _ := v.(json.Number)
		f, _ := n.Float64() // 0 for other values
		return f > 0
	case "examples":
		return is[[]any](v)
	case "type":
		isName := func(v any) bool { return is[string](v) && slices.Contains(typeNames, v) }
		return isName(v) || length(v) > 0 && isSet(v, isName)
	case "required":
		return isSet(v, is[string])
	case "enum":
		return length(v) > 0 && isSet(v, isPlainValue)
	case "pattern":
		expr, ok := v.(string)
		return ok && c.pattern(expr)
	case "$ref":
		return c.reference(v)
	case "items", "additionalItems", "additionalProperties", "unevaluatedItems", "unevaluatedProperties", "contains", "propertyNames",
		"not", "if", "then", "else", "contentSchema":
		return c.schema(v)
	case "allOf", "anyOf", "oneOf", "prefixItems":
		list, _ := v.([]any)
		return len(list) > 0 && !slices.ContainsFunc(list, func(v any) bool { return !c.schema(v) })
	case "properties", "patternProperties", "dependentSchemas", "$defs", "definitions":
		return c.named(v, name == "patternProperties")
	case "dependencies", "dependentRequired":
		fields, ok := v.(map[string]any)
		return ok && !slices.ContainsFunc(slices.Collect(maps.Values(fields)), func(v any) bool { return !isSet(v, is[string]) })
	}
	return !strings.HasPrefix(name, "$") // const, default and unknown keywords can have any value
}

func (c *plainCheck) named(v any, byPattern bool) bool {
	schemas, ok := v.(map[string]any)
	for name, schema := range schemas {
		if byPattern && !c.pattern(name) {
			return false
		}
		if !c.schema(schema) {
			return false
		}
	}
	return ok
}

func (c *plainCheck) pattern(expr string) bool {
	_, err := c.patterns.compile(expr)
	return err == nil
}

// reference accepts the root and its definitions.
func (c *plainCheck) reference(v any) bool {
	ref, _ := v.(string)
	match := plainReference.FindStringSubmatch(ref)
	if match == nil {
		return ref == "#"
	}
	name, _ := url.PathUnescape(match[2]) // the expression allows only valid escapes
	definitions, _ := c.root[match[1]].(map[string]any)
	return definitions[name] != nil && !strings.ContainsAny(name, "/~")
}

func is[T any](v any) bool {
	_, ok := v.(T)
	return ok
}

func matches(re *regexp.Regexp, v any) bool {
	s, _ := v.(string)
	return re.MatchString(s)
}

// isPlainValue accepts the values that are equal only if their texts are.
func isPlainValue(v any) bool {
	if n, ok := v.(json.Number); ok {
		return n != "-0" && plainNumber.MatchString(string(n))
	}
	return v == nil || is[string](v) || is[bool](v)
}

func isCount(v any) bool {
	n, _ := v.(json.Number)
	_, err := strconv.ParseUint(string(n), 10, 63)
	return err == nil
}

// isSet reports whether v is an array of distinct items. allowed must refuse objects and arrays.
func isSet(v any, allowed func(any) bool) bool {
	items, ok := v.([]any)
	seen := make(map[any]bool, len(items))
	for _, item := range items {
		if !allowed(item) || seen[item] {
			return false
		}
		seen[item] = true
	}
	return ok
}
