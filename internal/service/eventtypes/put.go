package eventtypes

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/operation"
)

// EventTypeInput holds the fields of an event type to set. An omitted field keeps its value.
type EventTypeInput struct {
	Description     *string         `json:"description,omitempty" maxLength:"65536" doc:"A description for people to read, in Markdown. Kept if omitted."`
	FullDescription string          `json:"full_description,omitempty" maxLength:"65536" doc:"The whole description, as a response has it if it is long. It replaces description."`
	Example         json.RawMessage `json:"example,omitempty" doc:"Example event data, as any JSON value. Kept if omitted. Null removes it."`
	Schema          json.RawMessage `json:"schema,omitempty" doc:"JSON Schema for the event data. Remote references are not supported. Kept if omitted. Null removes it."`
	Validate        *bool           `json:"validate,omitempty" doc:"Whether to reject events whose data does not match the schema. Kept if omitted."`
	Requires        *string         `json:"requires,omitempty" maxLength:"64" doc:"A custom permission, such as mail:read, that restricts the type. Kept if omitted or null. An empty string lifts the restriction."`
	EventTypeLabels
}

// over returns the stored type with the given fields.
func (in *EventTypeInput) over(stored *surehook.EventType) *surehook.EventType {
	t := &surehook.EventType{Description: in.textOver(stored.Description), Example: jsonOver(in.Example, stored.Example), Schema: jsonOver(in.Schema, stored.Schema),
		Validate: stored.Validate, Requires: stored.Requires, Attributes: in.ApplyTo(catalog.AttributesOf(stored))}
	apitypes.Assign(&t.Validate, in.Validate)
	apitypes.Assign(&t.Requires, in.Requires)
	return t
}

// textOver also keeps a long description if a client that does not know full_description sends its start back.
func (in *EventTypeInput) textOver(stored string) string {
	var shown EventTypeFields
	shown.SetText(stored)
	switch {
	case in.FullDescription != "":
		return in.FullDescription
	case in.Description == nil, *in.Description == shown.Description:
		return stored
	}
	return *in.Description
}

func jsonOver(given, stored json.RawMessage) json.RawMessage {
	switch string(given) {
	case "":
		return stored
	case "null":
		return nil
	}
	return given
}

// PutEventTypeRequest is the input of PutEventType.
type PutEventTypeRequest struct {
	apitypes.ByName
	Body   EventTypeInput
	Create bool // fail if the type exists
}

// PutEventType creates or updates an event type.
func (s *Service) PutEventType(ctx context.Context, c *access.Principal, in PutEventTypeRequest) (*EventTypeView, error) {
	if err := s.gate.Begin(c, operation.PutEventType, &in); err != nil {
		return nil, err
	}
	unlock, err := s.types.Lock(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	all, err := s.types.All(ctx)
	if err != nil {
		return nil, err
	}
	stored := catalog.Find(all, in.Name)
	if in.Create && stored != nil {
		return nil, surehook.Invalid("name", "already exists; open that event type to change it")
	}
	t := in.Body.over(cmp.Or(stored, &surehook.EventType{}))
	t.Name, t.CreatedAt = in.Name, s.now()
	if err := s.types.Check(ctx, t); err != nil {
		return nil, err
	}
	warnings, err := s.types.Save(ctx, t, c.Auditor(s.now))
	if err != nil {
		return nil, err
	}
	saved, err := s.eventType(ctx, c, in.Name)
	if err != nil {
		return nil, err
	}
	saved.Warnings = slices.Concat(warnings, catalog.ExampleWarnings(ctx, t))
	return saved, nil
}
