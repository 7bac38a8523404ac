package service

import (
	"encoding/json"
	"fmt"
	"unicode/utf8"

	"github.com/surehook/surehook"
)

const (
	maxSchemaBytes    = 2 << 20
	maxExampleBytes   = 1 << 20
	maxNamedExamples  = 20
	maxExampleNameLen = 256
)

// EventTypeLabels are the fields of an event type that keep their stored value when omitted,
// because the Svix API and earlier clients do not know all of them.
type EventTypeLabels struct {
	Group        *string                    `json:"group,omitempty" maxLength:"256" doc:"The heading under which the catalog lists the type. Kept if omitted."`
	Tags         []string                   `json:"tags,omitzero" required:"false" maxItems:"32" minLength:"1" maxLength:"256" doc:"Keywords for the catalog. Kept if omitted."`
	Deprecated   *bool                      `json:"deprecated,omitempty" doc:"Whether the catalog marks the type as deprecated. Kept if omitted."`
	Archived     *bool                      `json:"archived,omitempty" doc:"Whether the type is hidden from tenants and the public catalog. Kept if omitted."`
	FeatureFlags []string                   `json:"feature_flags,omitzero" required:"false" maxItems:"100" minLength:"1" maxLength:"256" doc:"Shows the type only to Svix app tokens with one of these flags. Kept if omitted."`
	Examples     map[string]json.RawMessage `json:"examples,omitzero" required:"false" doc:"Up to 20 further examples of the event data, by name. Kept if omitted."`
}

func viewLabels(a surehook.EventTypeAttributes) EventTypeLabels {
	var v EventTypeLabels
	if a.Group != "" {
		v.Group = &a.Group
	}
	if len(a.Tags) > 0 {
		v.Tags = a.Tags
	}
	if a.Deprecated {
		v.Deprecated = &a.Deprecated
	}
	if a.Archived {
		v.Archived = &a.Archived
	}
	if len(a.FeatureFlags) > 0 {
		v.FeatureFlags = a.FeatureFlags
	}
	if len(a.Examples) > 0 {
		v.Examples = a.Examples
	}
	return v
}

// applyTo returns the stored attributes with the given labels.
func (l *EventTypeLabels) applyTo(a surehook.EventTypeAttributes) *surehook.EventTypeAttributes {
	assign(&a.Group, l.Group)
	assign(&a.Deprecated, l.Deprecated)
	assign(&a.Archived, l.Archived)
	if l.Tags != nil {
		a.Tags = l.Tags
	}
	if l.FeatureFlags != nil {
		a.FeatureFlags = l.FeatureFlags
	}
	if l.Examples != nil {
		a.Examples = l.Examples
	}
	return &a
}

func assign[T any](to, from *T) {
	if from != nil {
		*to = *from
	}
}

// checkTypeSizes enforces the limits that struct tags cannot express.
func checkTypeSizes(t *surehook.EventType) error {
	if len(t.Schema) > maxSchemaBytes {
		return surehook.Invalid("schema", fmt.Sprintf("must be at most %d bytes", maxSchemaBytes))
	}
	if len(t.Example) > maxExampleBytes {
		return surehook.Invalid("example", fmt.Sprintf("must be at most %d bytes", maxExampleBytes))
	}
	examples := AttributesOf(t).Examples
	if len(examples) > maxNamedExamples {
		return surehook.Invalid("examples", fmt.Sprintf("must have at most %d entries", maxNamedExamples))
	}
	for name, example := range examples {
		if utf8.RuneCountInString(name) > maxExampleNameLen {
			return surehook.Invalid("examples", fmt.Sprintf("must have names of at most %d characters", maxExampleNameLen))
		}
		if len(example) > maxExampleBytes {
			return surehook.Invalid("examples", fmt.Sprintf("must each be at most %d bytes", maxExampleBytes))
		}
	}
	return nil
}
