package eventtypes

import (
	"cmp"
	"context"
	"encoding/json"
	"unicode/utf8"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/operation"
)

// The catalog's inputs and results, for transports, which must not import it.
type (
	// EventTypeLabels organize an event type in the catalog.
	EventTypeLabels = catalog.EventTypeLabels
	// ImportEventTypesInput is the input of ImportEventTypes.
	ImportEventTypesInput = catalog.ImportEventTypesInput
	// EventTypePlan is the result of ImportEventTypes.
	EventTypePlan = catalog.EventTypePlan
)

// EventTypeFields describe an event type.
type EventTypeFields struct {
	Description     string          `json:"description,omitempty" maxLength:"4000" doc:"A description for people to read, in Markdown. It is the start of full_description if that is present."`
	FullDescription string          `json:"full_description,omitempty" maxLength:"65536" doc:"The whole description, if it has more than 4,000 characters."`
	Example         json.RawMessage `json:"example,omitempty" doc:"Example event data, as any JSON value."`
	Schema          json.RawMessage `json:"schema,omitempty" doc:"JSON Schema for the event data. Remote references are not supported."`
	Validate        bool            `json:"validate,omitempty" doc:"Whether to reject events whose data does not match the schema."`
	Requires        string          `json:"requires,omitempty" maxLength:"64" doc:"A custom permission, such as mail:read. An API key needs it to subscribe to, replay or pull this type, and to enable, redirect or widen a subscribed endpoint. Existing endpoints are not affected, but MCP subscriptions without the permission end."`
	EventTypeLabels
}

// maxShortDescription is the length that the API has promised for description, in characters.
const maxShortDescription = 4000

// Text returns the whole description.
func (in *EventTypeFields) Text() string { return cmp.Or(in.FullDescription, in.Description) }

// SetText sets a description of any length.
func (in *EventTypeFields) SetText(text string) {
	in.Description = text
	in.FullDescription = ""
	if utf8.RuneCountInString(text) > maxShortDescription {
		in.Description = string([]rune(text)[:maxShortDescription])
		in.FullDescription = text
	}
}

// EventTypeView is an entry of the catalog.
type EventTypeView struct {
	Name string `json:"name" doc:"The event type's name."`
	EventTypeFields
	Managed   bool               `json:"managed,omitempty" doc:"Whether surehook apply created the type, and may prune it."`
	CreatedAt apitypes.Timestamp `json:"created_at" doc:"When the object was created."`
	UpdatedAt apitypes.Timestamp `json:"updated_at" doc:"When the object was last changed."`
	Warnings  []string           `json:"warnings,omitempty" doc:"Probable mistakes in this request, such as a change that can break receivers, or an example that does not match the schema."`
}

func viewType(t *surehook.EventType) EventTypeView {
	attributes := catalog.AttributesOf(t)
	v := EventTypeView{
		Name: t.Name,
		EventTypeFields: EventTypeFields{Example: t.Example, Schema: t.Schema, Validate: t.Validate, Requires: t.Requires,
			EventTypeLabels: viewLabels(attributes)},
		Managed:   attributes.Managed,
		CreatedAt: apitypes.Timestamp(t.CreatedAt),
		UpdatedAt: apitypes.Timestamp(t.UpdatedAt),
	}
	v.SetText(t.Description)
	return v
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
	if len(a.ExampleHeaders) > 0 {
		v.ExampleHeaders = a.ExampleHeaders
	}
	if len(a.Schemas) > 0 {
		v.SchemaVersions = a.Schemas
	}
	return v
}

// ViewEventTypes returns the views of event types, in the same order.
func ViewEventTypes(types []*surehook.EventType) []EventTypeView {
	return apitypes.MapSlice(types, viewType)
}

// ImportEventTypes creates and updates many event types in one transaction.
func (s *Service) ImportEventTypes(ctx context.Context, c *access.Principal, in ImportEventTypesInput) (*EventTypePlan, error) {
	if err := s.gate.Begin(c, operation.ImportEventTypes, &in); err != nil {
		return nil, err
	}
	p, err := s.parts.Profiles.Resolve(ctx, "")
	if err != nil {
		return nil, err
	}
	unlisted, err := s.types.Unlisted(ctx, &in)
	if err != nil {
		return nil, err
	}
	plan, err := s.types.Import(ctx, &in, c.MayReadData, c.Auditor(s.now))
	if err != nil {
		return nil, err
	}
	plan.Unlisted = unlisted
	plan.DefaultProfile = catalog.DefaultProfile{Name: p.Name, Envelope: string(cmp.Or(p.Envelope, surehook.EnvelopeStandard))}
	if p.Definition != nil {
		plan.DefaultProfile.BodyTimestamp = p.Definition.BodyTimestamp
	}
	return plan, nil
}

// EventTypeList is the event catalog.
type EventTypeList struct {
	Items []EventTypeView `json:"items" doc:"The results."`
}

// ListEventTypes lists event types.
func (s *Service) ListEventTypes(ctx context.Context, c *access.Principal, in apitypes.NoInput) (*EventTypeList, error) {
	if err := s.gate.Begin(c, operation.ListEventTypes, &in); err != nil {
		return nil, err
	}
	return s.listEventTypes(ctx, c)
}

func (s *Service) listEventTypes(ctx context.Context, c *access.Principal) (*EventTypeList, error) {
	rows, err := s.policy.VisibleTypes(ctx, c)
	if err != nil {
		return nil, err
	}
	return &EventTypeList{Items: ViewEventTypes(rows)}, nil
}

// CatalogTypes returns the public event types, for pages that need no login.
// It reads the store at most once in 5 s. The result is shared and must not be changed.
// Its version changes whenever the types do, and has no meaning on another node.
func (s *Service) CatalogTypes(ctx context.Context) (types []*surehook.EventType, version uint64, err error) {
	current, err := s.types.Current(ctx)
	if err != nil {
		return nil, 0, err
	}
	return current.Public(), current.Version, nil
}

// DescribeCatalog is ListEventTypes for a transport that writes the types as an API
// description, which costs as much as an export.
func (s *Service) DescribeCatalog(ctx context.Context, c *access.Principal, in apitypes.NoInput) (*EventTypeList, error) {
	if err := s.gate.Begin(c, operation.DescribeCatalog, &in); err != nil {
		return nil, err
	}
	return s.listEventTypes(ctx, c)
}

// GetEventType returns an event type.
func (s *Service) GetEventType(ctx context.Context, c *access.Principal, in apitypes.ByName) (*EventTypeView, error) {
	if err := s.gate.Begin(c, operation.GetEventType, &in); err != nil {
		return nil, err
	}
	return s.eventType(ctx, c, in.Name)
}

func (s *Service) eventType(ctx context.Context, c *access.Principal, name string) (*EventTypeView, error) {
	t, err := s.policy.EventType(ctx, c, name)
	if err != nil {
		return nil, err
	}
	return new(viewType(t)), nil
}

// DeletedEventType is the result of DeleteEventType.
type DeletedEventType struct{ Warnings []string }

// DeleteEventType deletes an event type, and warns if it has subscribers.
func (s *Service) DeleteEventType(ctx context.Context, c *access.Principal, in apitypes.ByName) (*DeletedEventType, error) {
	if err := s.gate.Begin(c, operation.DeleteEventType, &in); err != nil {
		return nil, err
	}
	warnings, err := s.types.Delete(ctx, in.Name, c.Auditor(s.now))
	if err != nil {
		return nil, err
	}
	return &DeletedEventType{Warnings: warnings}, nil
}
