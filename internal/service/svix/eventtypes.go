package svix

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"strconv"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/schema/typecheck"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/operation"
)

const pingType = "svix.ping"

// VersionedEventType is a catalog entry with its attributes and all versions of its schema.
type VersionedEventType struct {
	Name, Description    string
	CreatedAt, UpdatedAt apitypes.Timestamp
	surehook.EventTypeAttributes
}

func viewVersioned(t *surehook.EventType) VersionedEventType {
	v := VersionedEventType{t.Name, t.Description, apitypes.Timestamp(t.CreatedAt), apitypes.Timestamp(t.UpdatedAt), catalog.AttributesOf(t)}
	if len(t.Schema) > 0 {
		v.Schemas = map[string]json.RawMessage{catalog.PrimaryVersion: t.Schema}
		maps.Copy(v.Schemas, catalog.AttributesOf(t).Schemas)
	}
	return v
}

// ListVersionedEventTypes lists event types by name. Only the platform gets the archived ones.
func (s *Service) ListVersionedEventTypes(ctx context.Context, c *access.Principal, in apitypes.NoInput) ([]VersionedEventType, error) {
	if err := s.gate.Begin(c, operation.ListVersionedEventTypes, &in); err != nil {
		return nil, err
	}
	all, err := s.policy.VisibleTypes(ctx, c)
	views := make([]VersionedEventType, len(all))
	for i, t := range all {
		views[i] = viewVersioned(t)
	}
	return views, err
}

// EventTypeChange is the input of ChangeEventType. Absent fields are kept, and null clears.
type EventTypeChange struct {
	Name         string                                        `json:"name"`
	Description  apitypes.Optional[string]                     `json:"description" maxLength:"65536"`
	Archived     apitypes.Optional[bool]                       `json:"archived"`
	Deprecated   apitypes.Optional[bool]                       `json:"deprecated"`
	Group        apitypes.Optional[string]                     `json:"groupName" maxLength:"256"`
	FeatureFlags apitypes.Optional[[]string]                   `json:"featureFlags" maxItems:"100" maxLength:"256"`
	Schemas      apitypes.Optional[map[string]json.RawMessage] `json:"schemas"`

	FeatureFlagsQuery *json.RawMessage `json:"featureFlagsQuery"` // hosted Svix hides the type by it, so it must not be ignored

	Replace bool `json:"-"` // create the type if needed, and clear absent fields
	Create  bool `json:"-"` // with Replace, fail if the type exists and is not archived
}

// ChangedEventType is the result of ChangeEventType.
type ChangedEventType struct {
	VersionedEventType
	Created  bool
	Warnings []string // about changes that can break a receiver
}

// ChangeEventType creates, updates or archives an event type. It keeps validate and requires.
func (s *Service) ChangeEventType(ctx context.Context, c *access.Principal, in EventTypeChange) (*ChangedEventType, error) {
	if err := s.gate.Begin(c, operation.ChangeEventType, &in); err != nil {
		return nil, err
	}
	leave, err := s.types.Lock(ctx)
	if err != nil {
		return nil, err
	}
	defer leave()
	t, created, err := s.changedType(ctx, &in)
	if err != nil {
		return nil, err
	}
	warnings, err := s.types.Save(ctx, t, c.Auditor(s.now))
	if err != nil {
		return nil, err
	}
	return &ChangedEventType{viewVersioned(t), created, warnings}, nil
}

// changedType returns an event type as a change would leave it, and whether it is new.
func (s *Service) changedType(ctx context.Context, in *EventTypeChange) (*surehook.EventType, bool, error) {
	all, err := s.types.All(ctx)
	if err != nil {
		return nil, false, err
	}
	t := catalog.Find(all, in.Name)
	created := t == nil
	switch {
	case created && !in.Replace:
		return nil, false, surehook.Errorf(surehook.NotFound, "no such event type")
	case created:
		t, err = &surehook.EventType{Name: in.Name}, svixid.CheckName("name", in.Name)
	case in.Create && !catalog.AttributesOf(t).Archived:
		return nil, false, surehook.Errorf(surehook.Conflict, "an event type with this name already exists")
	default:
		t = new(*t) // the stored type is shared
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
	if in.FeatureFlagsQuery != nil {
		return surehook.Invalid("featureFlagsQuery", "is not supported; list the flags in featureFlags, of which a token needs one")
	}
	t.Attributes = new(catalog.AttributesOf(t))
	in.Description.AssignTo(&t.Description, in.Replace)
	in.Archived.AssignTo(&t.Attributes.Archived, in.Replace)
	in.Deprecated.AssignTo(&t.Attributes.Deprecated, in.Replace)
	in.Group.AssignTo(&t.Attributes.Group, in.Replace)
	in.FeatureFlags.AssignTo(&t.Attributes.FeatureFlags, in.Replace)
	if !in.Replace && !in.Schemas.Set {
		return nil
	}
	return setSchemas(ctx, t, in.Schemas.Value)
}

func setSchemas(ctx context.Context, t *surehook.EventType, versions map[string]json.RawMessage) error {
	if err := catalog.CheckVersions("schemas", versions); err != nil {
		return err
	}
	if example := schemaExample(versions[catalog.PrimaryVersion], 0); example != nil || schemaExample(t.Schema, 0) != nil {
		t.Example = example
	}
	t.Schema, t.Attributes.Schemas = versions[catalog.PrimaryVersion], maps.Clone(versions)
	delete(t.Attributes.Schemas, catalog.PrimaryVersion)
	if len(versions) > 0 && len(t.Attributes.Schemas) == 0 {
		t.Attributes.Schemas = nil // an empty map stands for schemas: {}
	}
	if !t.Validate {
		return nil
	}
	if err := typecheck.CheckSchema(ctx, t.Schema); err != nil {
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
	all, err := s.types.All(ctx)
	if err != nil {
		return err
	}
	registered := make(map[string]bool, len(all))
	for _, t := range all {
		registered[t.Name] = !catalog.AttributesOf(t).Archived
	}
	for _, name := range names {
		if !registered[name] {
			return surehook.Invalid(field, "has an event type that is not registered or is archived: "+accept.ClipPath(name))
		}
	}
	return nil
}

// exampleOf returns one of an event type's example payloads.
func (s *Service) exampleOf(ctx context.Context, c *access.Principal, name string, index int) ([]byte, error) {
	if name == pingType {
		return []byte(`{"success":true}`), nil
	}
	all, err := s.policy.VisibleTypes(ctx, c)
	t := catalog.Find(all, name)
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
