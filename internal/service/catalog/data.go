package catalog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/schema/outline"
	"github.com/surehook/surehook/internal/core/schema/typecheck"
	"github.com/surehook/surehook/internal/core/schema/validator"
)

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
	schema, err := typecheck.Compile(t.Schema)
	if err != nil {
		return nil
	}
	var warnings []string
	var budget validator.Budget
	busy := false
	check := func(label string, example []byte) {
		if busy || len(example) == 0 || typecheck.HugeNumber(example) {
			return
		}
		violations, err := schema.Validate(ctx, example, &budget)
		if err != nil {
			busy = errors.Is(err, validator.ErrBusy) // each further example could wait as long
			return
		}
		if refused, ok := errors.AsType[*surehook.Error](typecheck.Refusal(violations)); ok {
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
