package service

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"unicode/utf8"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/accept"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/catalog/validator"
	"github.com/surehook/surehook/internal/service/operation"
)

// EventTypeInput describes an event type.
type EventTypeInput struct {
	Description     string          `json:"description,omitempty" maxLength:"4000" doc:"A description for people to read, in Markdown. In a response, it is the start of full_description if that is present."`
	FullDescription string          `json:"full_description,omitempty" maxLength:"65536" doc:"The whole description, if it has more than 4,000 characters. In a request, it replaces description."`
	Example         json.RawMessage `json:"example,omitempty" doc:"Example event data, as any JSON value."`
	Schema          json.RawMessage `json:"schema,omitempty" doc:"JSON Schema for the event data. Remote references are not supported."`
	Validate        bool            `json:"validate,omitempty" doc:"Whether to reject events whose data does not match the schema."`
	Requires        string          `json:"requires,omitempty" maxLength:"64" doc:"A custom permission, such as mail:read. An API key needs it to subscribe to, replay or pull this type, and to enable, redirect or widen a subscribed endpoint. Existing subscriptions are not affected."`
	EventTypeLabels
}

// maxShortDescription is the length that the API has promised for description, in characters.
const maxShortDescription = 4000

// Text returns the whole description.
func (in *EventTypeInput) Text() string { return cmp.Or(in.FullDescription, in.Description) }

// SetText sets a description of any length.
func (in *EventTypeInput) SetText(text string) {
	in.Description = text
	in.FullDescription = ""
	if utf8.RuneCountInString(text) > maxShortDescription {
		in.Description = string([]rune(text)[:maxShortDescription])
		in.FullDescription = text
	}
}

// textFor keeps a long description if a client that does not know full_description sends its start back.
func (in *EventTypeInput) textFor(stored *surehook.EventType) string {
	var shown EventTypeInput
	shown.SetText(stored.Description)
	if in.Text() == shown.Description {
		return stored.Description
	}
	return in.Text()
}

// EventTypeView is an entry of the catalogue.
type EventTypeView struct {
	Name string `json:"name" doc:"The event type's name."`
	EventTypeInput
	Managed   bool      `json:"managed,omitempty" doc:"Whether surehook apply created the type, and may prune it."`
	CreatedAt Timestamp `json:"created_at" doc:"When the object was created."`
	UpdatedAt Timestamp `json:"updated_at" doc:"When the object was last changed."`
	Warnings  []string  `json:"warnings,omitempty" doc:"Probable mistakes in this request, such as an example that does not match the schema."`
}

func viewType(t *surehook.EventType) EventTypeView {
	attributes := AttributesOf(t)
	v := EventTypeView{
		Name: t.Name,
		EventTypeInput: EventTypeInput{Example: t.Example, Schema: t.Schema, Validate: t.Validate, Requires: t.Requires,
			EventTypeLabels: viewLabels(attributes)},
		Managed:   attributes.Managed,
		CreatedAt: Timestamp(t.CreatedAt),
		UpdatedAt: Timestamp(t.UpdatedAt),
	}
	v.SetText(t.Description)
	return v
}

// ByName names a thing by its name.
type ByName struct {
	Name string `path:"name" maxLength:"256" doc:"The event type's name. Encode a slash as %2F."`
}

// PutEventTypeRequest is the input of PutEventType.
type PutEventTypeRequest struct {
	ByName
	Body EventTypeInput
}

// PutEventType creates or replaces an event type.
func (s *Service) PutEventType(ctx context.Context, c *Principal, in PutEventTypeRequest) (*EventTypeView, error) {
	if err := s.begin(c, operation.PutEventType, &in); err != nil {
		return nil, err
	}
	unlock, err := s.lockTypes(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	all, err := s.caps.Types.All(ctx)
	if err != nil {
		return nil, err
	}
	b := &in.Body
	stored := cmp.Or(FindType(all, in.Name), &surehook.EventType{})
	t := &surehook.EventType{Name: in.Name, Description: b.textFor(stored), Example: b.Example, Schema: b.Schema, Validate: b.Validate, Requires: b.Requires,
		CreatedAt: s.now(), Attributes: b.applyTo(AttributesOf(stored))}
	if err := cmp.Or(checkTypeName(t.Name), checkType(t)); err != nil {
		return nil, err
	}
	if err := checkTypeSchema(ctx, t.Schema); err != nil {
		return nil, err
	}
	if err := s.saveEventType(ctx, c, t); err != nil {
		return nil, err
	}
	saved, err := s.eventType(ctx, c, in.Name)
	if err != nil {
		return nil, err
	}
	saved.Warnings = exampleWarnings(ctx, t)
	return saved, nil
}

// lockTypes admits one change of the catalog at a time on this node, because a change keeps
// parts of what it has read.
func (s *Service) lockTypes(ctx context.Context) (unlock func(), err error) {
	return s.flights.enter(ctx, "event types")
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
func checkType(t *surehook.EventType) error {
	if t.Validate && len(t.Schema) == 0 {
		return surehook.Invalid("validate", "requires a schema")
	}
	if t.Requires != "" && !permission(t.Requires) {
		return surehook.Invalid("requires", badPermission)
	}
	return checkTypeSizes(t)
}

func checkTypeSchema(ctx context.Context, schema []byte) error {
	if len(schema) == 0 {
		return nil
	}
	if err := CheckSchema(ctx, schema); err != nil {
		return surehook.Invalid("schema", "is not a valid JSON Schema: "+err.Error())
	}
	return nil
}

// CheckSchema returns an error unless schema is a JSON Schema that can validate events.
func CheckSchema(ctx context.Context, schema []byte) error {
	_, err := compileSchema(schema, func(doc any) (*validator.Schema, error) { return nil, validator.Check(ctx, doc) })
	return err
}

func (s *Service) saveEventType(ctx context.Context, c *Principal, t *surehook.EventType) error {
	return s.writeTypes(ctx, s.typeSave(c, t))
}

func (s *Service) typeSave(c *Principal, t *surehook.EventType) storage.EventTypeWrite {
	return storage.EventTypeWrite{Type: t, Audit: s.audit(c, "event_type.put", t.Name, "")}
}

func (s *Service) typeDeletion(c *Principal, name string) storage.EventTypeWrite {
	return storage.EventTypeWrite{Type: &surehook.EventType{Name: name}, Delete: true, Audit: s.audit(c, "event_type.delete", name, "")}
}

func (s *Service) writeTypes(ctx context.Context, writes ...storage.EventTypeWrite) error {
	if err := s.caps.Types.Write(ctx, writes); err != nil {
		return err
	}
	s.types.forget()
	return nil
}

// EventTypeList is the event catalog.
type EventTypeList struct {
	Items []EventTypeView `json:"items" doc:"The results."`
}

// ListEventTypes lists event types.
func (s *Service) ListEventTypes(ctx context.Context, c *Principal, in NoInput) (*EventTypeList, error) {
	if err := s.begin(c, operation.ListEventTypes, &in); err != nil {
		return nil, err
	}
	return s.listEventTypes(ctx, c)
}

func (s *Service) listEventTypes(ctx context.Context, c *Principal) (*EventTypeList, error) {
	rows, err := s.caps.Types.All(ctx)
	if err != nil {
		return nil, err
	}
	rows = slices.DeleteFunc(rows, func(t *surehook.EventType) bool { return !c.listsType(t) })
	out := &EventTypeList{}
	out.Items = make([]EventTypeView, len(rows))
	for i, t := range rows {
		out.Items[i] = viewType(t)
	}
	return out, nil
}

// GetEventType returns an event type.
func (s *Service) GetEventType(ctx context.Context, c *Principal, in ByName) (*EventTypeView, error) {
	if err := s.begin(c, operation.GetEventType, &in); err != nil {
		return nil, err
	}
	return s.eventType(ctx, c, in.Name)
}

func (s *Service) eventType(ctx context.Context, c *Principal, name string) (*EventTypeView, error) {
	rows, err := s.visibleTypes(ctx, c)
	if err != nil {
		return nil, err
	}
	t := FindType(rows, name)
	if t == nil {
		return nil, surehook.Errorf(surehook.NotFound, "no such event type")
	}
	return new(viewType(t)), nil
}

// DeleteEventType deletes an event type.
func (s *Service) DeleteEventType(ctx context.Context, c *Principal, in ByName) error {
	if err := s.begin(c, operation.DeleteEventType, &in); err != nil {
		return err
	}
	return s.writeTypes(ctx, s.typeDeletion(c, in.Name))
}

// CatalogTypes returns all event types, hidden ones included, for pages that need no login.
// It reads the store at most once in 5 s. The result is shared and must not be changed.
// Its version changes whenever the types do, and has no meaning on another node.
func (s *Service) CatalogTypes(ctx context.Context) (types []*surehook.EventType, version uint64, err error) {
	current, err := s.types.current(ctx)
	if err != nil {
		return nil, 0, err
	}
	return current.types, current.version, nil
}

// AttributesOf returns an event type's attributes, which are zero if it has none.
func AttributesOf(t *surehook.EventType) surehook.EventTypeAttributes {
	return *cmp.Or(t.Attributes, new(surehook.EventTypeAttributes))
}

// visibleTypes returns the types that the caller can read by name.
func (s *Service) visibleTypes(ctx context.Context, c *Principal) ([]*surehook.EventType, error) {
	all, err := s.caps.Types.All(ctx)
	return slices.DeleteFunc(all, func(t *surehook.EventType) bool { return !c.seesType(t) }), err
}

// seesType reports whether a type exists for the caller. Tenants see a flagged type only with one of its flags.
func (c *Principal) seesType(t *surehook.EventType) bool {
	flags := AttributesOf(t).FeatureFlags
	return c.Tenant() == "" || len(flags) == 0 || slices.ContainsFunc(flags, func(flag string) bool { return c.May(featureFlagPrefix + flag) })
}

// listsType is seesType for lists, in which tenants do not see archived types.
func (c *Principal) listsType(t *surehook.EventType) bool {
	return c.seesType(t) && (c.Tenant() == "" || !AttributesOf(t).Archived)
}

// FindType returns the event type with a name, or nil.
func FindType(all []*surehook.EventType, name string) *surehook.EventType {
	if i := slices.IndexFunc(all, func(t *surehook.EventType) bool { return t.Name == name }); i >= 0 {
		return all[i]
	}
	return nil
}
