package service

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/rawjson"
	"github.com/surehook/surehook/internal/core/svixid"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/validator"
)

const (
	// primaryVersion is the schema version that the catalog shows and validates with.
	primaryVersion = "1"
	maxSchemaBytes = 256 << 10
	pingType       = "svix.ping"
)

// VersionedEventType is a catalog entry with its attributes and all versions of its schema.
type VersionedEventType struct {
	Name, Description    string
	CreatedAt, UpdatedAt Timestamp
	surehook.EventTypeAttributes
}

func attributesOf(t *surehook.EventType) surehook.EventTypeAttributes {
	return *cmp.Or(t.Attributes, new(surehook.EventTypeAttributes))
}

func viewVersioned(t *surehook.EventType) VersionedEventType {
	v := VersionedEventType{t.Name, t.Description, Timestamp(t.CreatedAt), Timestamp(t.UpdatedAt), attributesOf(t)}
	if len(t.Schema) > 0 {
		v.Schemas = map[string]json.RawMessage{primaryVersion: t.Schema}
		maps.Copy(v.Schemas, attributesOf(t).Schemas)
	}
	return v
}

// visibleTypes returns the catalog. Tenants see a flagged type only with one of its flags.
func (s *Service) visibleTypes(ctx context.Context, c *Principal) ([]*surehook.EventType, error) {
	all, err := s.store.EventTypes(ctx)
	return slices.DeleteFunc(all, func(t *surehook.EventType) bool {
		flags := attributesOf(t).FeatureFlags
		return c.tenant() != "" && len(flags) > 0 && !slices.ContainsFunc(flags, func(flag string) bool { return c.may(featureFlagPrefix + flag) })
	}), err
}

func findType(all []*surehook.EventType, name string) *surehook.EventType {
	if i := slices.IndexFunc(all, func(t *surehook.EventType) bool { return t.Name == name }); i >= 0 {
		return all[i]
	}
	return nil
}

// ListVersionedEventTypes lists event types by name, including archived ones.
func (s *Service) ListVersionedEventTypes(ctx context.Context, c *Principal, in NoInput) ([]VersionedEventType, error) {
	if err := s.begin(c, operation.ListVersionedEventTypes, &in); err != nil {
		return nil, err
	}
	all, err := s.visibleTypes(ctx, c)
	views := make([]VersionedEventType, len(all))
	for i, t := range all {
		views[i] = viewVersioned(t)
	}
	return views, err
}

// EventTypeChange is the input of ChangeEventType. Absent fields are kept, and null clears.
type EventTypeChange struct {
	Name         string                               `json:"name"`
	Description  Optional[string]                     `json:"description" maxLength:"65536"`
	Archived     Optional[bool]                       `json:"archived"`
	Deprecated   Optional[bool]                       `json:"deprecated"`
	Group        Optional[string]                     `json:"groupName" maxLength:"256"`
	FeatureFlags Optional[[]string]                   `json:"featureFlags" maxItems:"100" maxLength:"256"`
	Schemas      Optional[map[string]json.RawMessage] `json:"schemas"`

	Replace bool `json:"-"` // create the type if needed, and clear absent fields
	Create  bool `json:"-"` // with Replace, fail if the type exists and is not archived
}

// ChangedEventType is the result of ChangeEventType.
type ChangedEventType struct {
	VersionedEventType
	Created bool
}

// ChangeEventType creates, updates or archives an event type. It keeps validate and requires.
func (s *Service) ChangeEventType(ctx context.Context, c *Principal, in EventTypeChange) (*ChangedEventType, error) {
	if err := s.begin(c, operation.ChangeEventType, &in); err != nil {
		return nil, err
	}
	leave, err := s.flights.enter(ctx, "event type "+in.Name)
	if err != nil {
		return nil, err
	}
	defer leave()
	t, created, err := s.changedType(ctx, &in)
	if err != nil {
		return nil, err
	}
	if err := s.store.PutEventType(ctx, t, s.audit(c, "event_type.put", in.Name, "")); err != nil {
		return nil, err
	}
	s.types.forget()
	return &ChangedEventType{viewVersioned(t), created}, nil
}

// changedType returns an event type as a change would leave it, and whether it is new.
func (s *Service) changedType(ctx context.Context, in *EventTypeChange) (*surehook.EventType, bool, error) {
	all, err := s.store.EventTypes(ctx)
	if err != nil {
		return nil, false, err
	}
	t := findType(all, in.Name)
	created := t == nil
	switch {
	case created && !in.Replace:
		return nil, false, surehook.Errorf(surehook.NotFound, "no such event type")
	case created:
		t, err = &surehook.EventType{Name: in.Name}, svixid.CheckName("name", in.Name)
	case in.Create && !attributesOf(t).Archived:
		return nil, false, surehook.Errorf(surehook.Conflict, "an event type with this name already exists")
	}
	if err := cmp.Or(err, in.apply(ctx, t)); err != nil {
		return nil, false, err
	}
	return t, created, nil
}

func (in *EventTypeChange) apply(ctx context.Context, t *surehook.EventType) error {
	if in.Description.Null || in.Replace && !in.Description.Set {
		return surehook.Invalid("description", "is required")
	}
	t.Attributes = new(attributesOf(t))
	in.Description.assignTo(&t.Description, in.Replace)
	in.Archived.assignTo(&t.Attributes.Archived, in.Replace)
	in.Deprecated.assignTo(&t.Attributes.Deprecated, in.Replace)
	in.Group.assignTo(&t.Attributes.Group, in.Replace)
	in.FeatureFlags.assignTo(&t.Attributes.FeatureFlags, in.Replace)
	if !in.Replace && !in.Schemas.Set {
		return nil
	}
	return setSchemas(ctx, t, in.Schemas.Value)
}

func (o Optional[T]) assignTo(field *T, evenIfAbsent bool) {
	if o.Set || evenIfAbsent {
		*field = o.Value
	}
}

func setSchemas(ctx context.Context, t *surehook.EventType, versions map[string]json.RawMessage) error {
	size := 0
	for version, schema := range versions {
		if size += len(version) + len(schema); size > maxSchemaBytes {
			return surehook.Invalid("schemas", fmt.Sprintf("must total at most %d bytes", maxSchemaBytes))
		}
		if parsed := gjson.ParseBytes(schema); !parsed.IsObject() && !parsed.IsBool() || rawjson.ExceedsDepth(schema, 100) {
			return surehook.Invalid("schemas", "must map each version to a JSON Schema of at most 100 levels")
		}
	}
	if example := schemaExample(versions[primaryVersion], 0); example != nil || schemaExample(t.Schema, 0) != nil {
		t.Example = example
	}
	t.Schema, t.Attributes.Schemas = versions[primaryVersion], maps.Clone(versions)
	delete(t.Attributes.Schemas, primaryVersion)
	if len(versions) > 0 && len(t.Attributes.Schemas) == 0 {
		t.Attributes.Schemas = nil // an empty map stands for schemas: {}
	}
	if !t.Validate {
		return nil
	}
	if _, err := compileSchema(t.Schema, func(doc any) (*validator.Schema, error) { return validator.CompileNew(ctx, doc) }); err != nil {
		return surehook.Invalid("schemas", "must have a valid version 1, because this type validates its events: "+err.Error())
	}
	return nil
}

func schemaExample(schema []byte, index int) []byte {
	if example := gjson.GetBytes(schema, "examples."+strconv.Itoa(index)); example.Exists() {
		return []byte(example.Raw)
	}
	return nil
}

// checkRegistered rejects event types that are not in the catalog, or are archived.
func (s *Service) checkRegistered(ctx context.Context, field string, names []string) error {
	all, err := s.store.EventTypes(ctx)
	if err != nil {
		return err
	}
	registered := make(map[string]bool, len(all))
	for _, t := range all {
		registered[t.Name] = !attributesOf(t).Archived
	}
	for _, name := range names {
		if !registered[name] {
			return surehook.Invalid(field, "has an event type that is not registered or is archived: "+ClipPath(name))
		}
	}
	return nil
}

// exampleOf returns one of an event type's example payloads.
func (s *Service) exampleOf(ctx context.Context, name string, index int) ([]byte, error) {
	if name == pingType {
		return []byte(`{"success":true}`), nil
	}
	all, err := s.store.EventTypes(ctx)
	t := findType(all, name)
	switch {
	case err != nil:
		return nil, err
	case t == nil:
		return nil, surehook.Errorf(surehook.NotFound, "no such event type")
	case index == 0 && len(t.Example) > 0:
		return t.Example, nil
	}
	if example := schemaExample(t.Schema, index); example != nil {
		return example, nil
	}
	return nil, surehook.Invalid("eventType", "has no such example; add one to the examples of its schema's version 1")
}
