package catalog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/schema/outline"
	"github.com/surehook/surehook/internal/core/schema/validator"
	"github.com/surehook/surehook/internal/core/text/rawjson"
)

// CheckData returns an InvalidRequest error if the type validates its events and its schema
// rejects data. Numbers are compared exactly. The events of one request share a budget.
// If load prevents a verdict, the error is Unavailable and wraps validator.ErrBusy.
func (c *Catalog) CheckData(ctx context.Context, eventType string, data []byte, budget *validator.Budget) error {
	s, err := c.Current(ctx)
	if err != nil {
		return err
	}
	schema, ok := s.schemas[eventType]
	if !ok || len(data) == 0 {
		return nil
	}
	return checkData(ctx, schema.compiled(), data, budget)
}

// Validates reports whether CheckData can refuse the events of a type.
func (c *Catalog) Validates(ctx context.Context, eventType string) (bool, error) {
	s, err := c.Current(ctx)
	if err != nil {
		return false, err
	}
	_, ok := s.schemas[eventType]
	return ok, nil
}

// checkData returns the error that a publisher gets for data that a schema refuses.
func checkData(ctx context.Context, schema *validator.Schema, data []byte, budget *validator.Budget) error {
	switch {
	case schema == nil:
		return surehook.Errorf(surehook.Internal, "cannot compile the schema of this event type")
	case hugeNumber(data):
		return surehook.Invalid("data", "contains a number that is too large to validate")
	}
	violations, err := schema.Validate(ctx, data, budget)
	switch {
	case err != nil && rawjson.ExceedsDepth(data, rawjson.MaxDepth):
		return surehook.Invalid("data", rawjson.DepthRule)
	case errors.Is(err, validator.ErrNotJSON):
		return surehook.Invalid("data", "must be one JSON value")
	case errors.Is(err, validator.ErrTooCostly):
		return surehook.Invalid("data", "exceeds the work limit of schema validation: send less data in one request, or simplify the event type's schema")
	case errors.Is(err, validator.ErrBusy):
		return surehook.Errorf(surehook.Unavailable, "the server is too busy to validate the event, and has stored nothing; try again").WithCause(err)
	case err != nil:
		return err
	}
	return refusal(violations)
}

// TestData returns the data of a test event that has none, or nil if the engine should take the
// type's example. Only the platform gets private fields. It returns an InvalidRequest error if
// the type has no stored example, and its schema rejects the generated one.
func (c *Catalog) TestData(ctx context.Context, eventType string, forPlatform bool) ([]byte, error) {
	s, err := c.Current(ctx)
	if err != nil {
		return nil, err
	}
	stored := Find(s.Types, eventType)
	if stored == nil {
		return nil, nil
	}
	t := stored
	if !forPlatform {
		t = s.Redacted(stored)
	}
	example, generated := outline.Example(t)
	if generated && len(ExampleWarnings(ctx, &surehook.EventType{Schema: t.Schema, Example: example})) > 0 {
		return nil, surehook.Invalid("data", "is required, because this event type has no example and a valid one cannot be generated from its schema")
	}
	switch {
	case bytes.Equal(t.Schema, stored.Schema):
		return nil, nil
	case example == nil:
		return []byte("{}"), nil
	}
	return example, nil
}

// ExampleWarnings reports the examples that their type's schema rejects, whether or not the
// type validates events. An example that is too costly to validate gives no warning.
func ExampleWarnings(ctx context.Context, t *surehook.EventType) []string {
	named := AttributesOf(t).Examples
	if len(t.Schema) == 0 || len(t.Example)+len(named) == 0 {
		return nil
	}
	schema, err := compileSchema(t.Schema, validator.Compile)
	if err != nil {
		return nil
	}
	var warnings []string
	var budget validator.Budget
	busy := false
	check := func(label string, example []byte) {
		if busy || len(example) == 0 || hugeNumber(example) {
			return
		}
		violations, err := schema.Validate(ctx, example, &budget)
		if err != nil {
			busy = errors.Is(err, validator.ErrBusy) // each further example could wait as long
			return
		}
		if refused, ok := errors.AsType[*surehook.Error](refusal(violations)); ok {
			first := refused.Fields[0]
			warnings = append(warnings, fmt.Sprintf("The %s of %s is invalid: %s %s.", label, t.Name, first.Path, first.Message))
		}
	}
	check("example", t.Example)
	for _, name := range slices.Sorted(maps.Keys(named)) {
		check(fmt.Sprintf("example %q", name), named[name])
	}
	return warnings
}

// refusal returns an error that names the invalid fields, but never their values.
func refusal(violations []validator.Violation) error {
	var d accept.FieldErrors
	for _, v := range violations {
		message := "does not match the event type's schema"
		if v.Keyword == "required" {
			message = "is required by the event type's schema"
		} else if v.Keyword != "" {
			message += " (" + v.Keyword + ")"
		}
		d.Refuse(dataPath(v.Path), message)
	}
	return d.Err()
}

// dataPath formats a JSON pointer's tokens as a field path, such as data.items[0].
func dataPath(tokens []string) string {
	var path strings.Builder
	path.WriteString("data")
	for _, t := range tokens {
		if t != "" && strings.Trim(t, "0123456789") == "" {
			path.WriteString("[" + t + "]")
		} else {
			path.WriteString("." + t)
		}
	}
	return path.String()
}

// Validation computes with exact fractions: 1e999999999 would be a number with a
// billion digits.
const (
	maxDigits   = 1000
	maxExponent = 3 // digits
)

// hugeNumber reports whether JSON text has a number that is too costly to validate.
func hugeNumber(data []byte) bool {
	for i := 0; i < len(data); {
		switch c := data[i]; {
		case c == '"':
			i, _ = rawjson.StringEnd(data, i)
		case c >= '0' && c <= '9':
			end := i
			for end < len(data) && bytes.IndexByte([]byte("0123456789.eE+-"), data[end]) >= 0 {
				end++
			}
			number := data[i:end]
			e := bytes.IndexAny(number, "eE")
			if len(number) > maxDigits || (e >= 0 && len(bytes.TrimLeft(number[e+1:], "+-0")) > maxExponent) {
				return true
			}
			i = end
		default:
			i++
		}
	}
	return false
}
