package catalog

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/schema/typecheck"
	"github.com/surehook/surehook/internal/core/text/rawjson"
	"github.com/surehook/surehook/internal/service/apitypes"
)

const (
	maxSchemaBytes    = 2 << 20
	maxExampleBytes   = 1 << 20
	maxNamedExamples  = 20
	maxExampleNameLen = 256
	maxVersionsBytes  = 256 << 10
)

// PrimaryVersion is the version of a Svix type's schemas that the catalog shows and validates with.
const PrimaryVersion = "1"

// EventTypeLabels are the fields of an event type that keep their stored value when omitted,
// because the Svix API and earlier clients do not know all of them.
type EventTypeLabels struct {
	Group        *string                    `json:"group,omitempty" maxLength:"256" doc:"The heading under which the catalog lists the type. Kept if omitted."`
	Tags         []string                   `json:"tags,omitzero" required:"false" maxItems:"32" minLength:"1" maxLength:"256" doc:"Keywords for the catalog. Kept if omitted."`
	Deprecated   *bool                      `json:"deprecated,omitempty" doc:"Whether the catalog marks the type as deprecated. Kept if omitted."`
	Archived     *bool                      `json:"archived,omitempty" doc:"Whether the type is hidden from tenants, partners and the public catalog. Kept if omitted."`
	FeatureFlags []string                   `json:"feature_flags,omitzero" required:"false" maxItems:"100" minLength:"1" maxLength:"256" doc:"Shows the type only to Svix app tokens with one of these flags. Kept if omitted."`
	Examples     map[string]json.RawMessage `json:"examples,omitzero" required:"false" doc:"Up to 20 further examples of the event data, by name. Kept if omitted."`

	SchemaVersions map[string]json.RawMessage `json:"schema_versions,omitzero" required:"false" doc:"Further versions of the schema, which the Svix API shows. Version 1 is schema. Kept if omitted."`
	ExampleHeaders map[string]string          `json:"example_headers,omitzero" required:"false" doc:"The event headers that a test of this type sends by default. They are as public as the example. Kept if omitted."`
}

// ApplyTo returns the stored attributes with the given labels.
func (l *EventTypeLabels) ApplyTo(a surehook.EventTypeAttributes) *surehook.EventTypeAttributes {
	apitypes.Assign(&a.Group, l.Group)
	apitypes.Assign(&a.Deprecated, l.Deprecated)
	apitypes.Assign(&a.Archived, l.Archived)
	if l.Tags != nil {
		a.Tags = l.Tags
	}
	if l.FeatureFlags != nil {
		a.FeatureFlags = l.FeatureFlags
	}
	if l.Examples != nil {
		a.Examples = l.Examples
	}
	if l.SchemaVersions != nil {
		a.Schemas = l.SchemaVersions
	}
	if l.ExampleHeaders != nil {
		a.ExampleHeaders = l.ExampleHeaders
	}
	return &a
}

// AttributesOf returns an event type's attributes, which are zero if it has none.
func AttributesOf(t *surehook.EventType) surehook.EventTypeAttributes {
	return *cmp.Or(t.Attributes, new(surehook.EventTypeAttributes))
}

// Find returns the event type with a name, or nil.
func Find(all []*surehook.EventType, name string) *surehook.EventType {
	if i := slices.IndexFunc(all, func(t *surehook.EventType) bool { return t.Name == name }); i >= 0 {
		return all[i]
	}
	return nil
}

func isPublic(t *surehook.EventType) bool {
	attributes := AttributesOf(t)
	restricted := t.Requires != "" || len(attributes.FeatureFlags) > 0
	return !restricted && !attributes.Archived && !accept.ReservedType(t.Name)
}

// Check returns an InvalidRequest error unless the type's name, fields and schema are valid.
func (c *Catalog) Check(ctx context.Context, t *surehook.EventType) error {
	if err := cmp.Or(checkTypeName(t.Name), c.checkType(t)); err != nil {
		return err
	}
	return checkTypeSchema(ctx, t.Schema)
}

func checkTypeName(name string) error {
	if !accept.ValidType(name) {
		return surehook.Invalid("name", accept.TypeRule)
	}
	if surehook.IsOperational(name) {
		return surehook.Invalid("name", "is reserved for operational events")
	}
	return nil
}

// checkType validates everything but the name and the content of the schema.
func (c *Catalog) checkType(t *surehook.EventType) error {
	if t.Validate && len(t.Schema) == 0 {
		return surehook.Invalid("validate", "requires a schema")
	}
	if t.Requires != "" {
		if err := c.opt.CheckPermission("requires", t.Requires); err != nil {
			return err
		}
	}
	if len(t.Schema) > maxSchemaBytes {
		return surehook.Invalid("schema", fmt.Sprintf("must be at most %d bytes", maxSchemaBytes))
	}
	if len(t.Example) > maxExampleBytes {
		return surehook.Invalid("example", fmt.Sprintf("must be at most %d bytes", maxExampleBytes))
	}
	if _, ok := AttributesOf(t).Schemas[PrimaryVersion]; ok {
		return surehook.Invalid("schema_versions", "must not have version 1, which is the field schema")
	}
	if err := CheckVersions("schema_versions", AttributesOf(t).Schemas); err != nil {
		return err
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
	return accept.ExampleHeaders(AttributesOf(t).ExampleHeaders)
}

// CheckVersions checks the form and the size of a Svix type's schemas, which need not compile.
func CheckVersions(field string, versions map[string]json.RawMessage) error {
	size := 0
	for version, schema := range versions {
		size += len(version) + len(schema)
		if size > maxVersionsBytes {
			return surehook.Invalid(field, fmt.Sprintf("must total at most %d bytes", maxVersionsBytes))
		}
		parsed := gjson.ParseBytes(schema)
		isSchema := parsed.IsObject() || parsed.IsBool()
		if !isSchema || rawjson.ExceedsDepth(schema, 100) {
			return surehook.Invalid(field, "must map each version to a JSON Schema of at most 100 levels")
		}
	}
	return nil
}

func checkTypeSchema(ctx context.Context, schema []byte) error {
	if len(schema) == 0 {
		return nil
	}
	if err := typecheck.CheckSchema(ctx, schema); err != nil {
		return surehook.Invalid("schema", "is not a valid JSON Schema: "+err.Error())
	}
	return nil
}
