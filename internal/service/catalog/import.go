package catalog

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// The actions of a plan.
const (
	actionCreate = "create"
	actionUpdate = "update"
	actionRemove = "remove"
	actionNone   = "none"
)

// ImportedEventType is one entry of an import. An omitted field keeps its stored value.
type ImportedEventType struct {
	Name        string          `json:"name" maxLength:"256" doc:"The event type's name."`
	Description *string         `json:"description,omitempty" maxLength:"65536" doc:"A description in Markdown. Kept if omitted."`
	Example     json.RawMessage `json:"example,omitempty" doc:"Example event data. Kept if omitted; null removes it."`
	Schema      json.RawMessage `json:"schema,omitempty" doc:"A self-contained JSON Schema for the event data. Kept if omitted; null removes it."`
	Validate    *bool           `json:"validate,omitempty" doc:"Whether to reject events whose data does not match the schema. Kept if omitted."`
	Requires    *string         `json:"requires,omitempty" maxLength:"64" doc:"The permission that a subscriber needs. Kept if omitted."`
	EventTypeLabels
}

// ImportEventTypesInput is the input of Import.
type ImportEventTypesInput struct {
	EventTypes    []ImportedEventType `json:"event_types" maxItems:"5000" doc:"The event types to create or update."`
	DryRun        bool                `json:"dry_run,omitempty" doc:"Returns the plan, and changes nothing."`
	AllowBreaking bool                `json:"allow_breaking,omitempty" doc:"Makes changes that can break a receiver. Without it, they fail with 409."`
	Managed       bool                `json:"managed,omitempty" doc:"Marks the types that this request creates as managed."`
	Prune         bool                `json:"prune,omitempty" doc:"Removes the managed types that the request does not list."`
}

// EventTypePlan describes what an import changes.
type EventTypePlan struct {
	Items     []PlannedEventType `json:"items" doc:"The listed types in order, followed by the removed ones."`
	Breaking  bool               `json:"breaking" doc:"Whether a change can break a receiver."`
	Endpoints int                `json:"affected_endpoints" doc:"The number of endpoints, sentinels and MCP subscriptions that subscribe to a type with a breaking change."`

	DefaultProfile DefaultProfile      `json:"default_profile" doc:"The profile of new endpoints, which decides the body around the types' data."`
	Unlisted       []UnlistedEventType `json:"unlisted,omitempty" doc:"The stored types that the request neither lists nor removes, with the most subscribed first. Absent for an empty list that is not managed."`
}

// DefaultProfile says how the default profile builds a request's body.
type DefaultProfile struct {
	Name          string                  `json:"name" doc:"The profile's name."`
	Envelope      string                  `json:"envelope" doc:"The format of the body, such as standard or payload."`
	BodyTimestamp *surehook.BodyTimestamp `json:"body_timestamp,omitempty" doc:"A top-level field of the body that gets each attempt's time."`
}

// PlannedEventType describes what an import does to one type.
type PlannedEventType struct {
	Name        string           `json:"name" doc:"The event type's name."`
	Action      string           `json:"action" enum:"create,update,remove,none" doc:"What happens to the type."`
	Changed     []string         `json:"changed,omitempty" doc:"The fields that an update changes."`
	Exposed     bool             `json:"exposed,omitempty" doc:"Whether the update shows a restricted or archived type to everyone."`
	Archived    bool             `json:"archived,omitempty" doc:"Whether the type is archived afterward."`
	Added       []string         `json:"added,omitempty" doc:"The paths of the fields that the schema gains."`
	Breaking    []BreakingChange `json:"breaking,omitempty" doc:"The changes that can break a receiver."`
	TooComplex  []string         `json:"too_complex,omitempty" doc:"The paths at which the schemas differ, but are too complex to compare."`
	Subscribers *int             `json:"subscribers,omitempty" doc:"The number of endpoints, sentinels and MCP subscriptions that subscribe to the type. Present for a removal, a breaking change or an incomplete comparison."`
	Recent      *RecentEvents    `json:"recent_events,omitempty" doc:"Present if validation is turned on or tightened."`
	Warnings    []string         `json:"warnings,omitempty" doc:"Probable mistakes in a new or changed type, such as an example that does not match the schema."`
}

// typeChange is the plan for one type. before is nil for a new type, and after for a removed one.
type typeChange struct {
	before, after *surehook.EventType
	tightened     bool // validation may refuse events that it accepted before
	breaksPublic  bool // a breaking change shows in the public schema
	PlannedEventType
}

// Import validates and plans all entries, and then applies them in one transaction unless it
// is a dry run. It validates recent events against tightened schemas only where mayReadData allows it.
func (c *Catalog) Import(ctx context.Context, in *ImportEventTypesInput, mayReadData func(*surehook.EventType) bool, audit Auditor) (*EventTypePlan, error) {
	unlock, err := c.Lock(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	c.memo.begin()
	changes, err := c.planTypes(ctx, in)
	if err != nil {
		return nil, err
	}
	for _, change := range changes {
		if change.Action == actionCreate || change.Action == actionUpdate {
			change.Warnings = c.memo.exampleWarnings(ctx, change.after)
		}
	}
	plan, err := c.assessTypes(ctx, changes, mayReadData)
	if err != nil {
		return nil, err
	}
	if in.DryRun {
		return plan, nil
	}
	if plan.Breaking && !in.AllowBreaking {
		return nil, breakingError(plan)
	}
	var writes []storage.EventTypeWrite
	for _, change := range changes {
		switch change.Action {
		case actionCreate, actionUpdate:
			writes = append(writes, storage.EventTypeWrite{Type: change.after, NewSchemaRevision: change.breaksPublic})
		case actionRemove:
			writes = append(writes, storage.EventTypeWrite{Type: &surehook.EventType{Name: change.Name}, Delete: true})
		}
	}
	if len(writes) == 0 {
		return plan, nil
	}
	return plan, c.write(ctx, audit, writes...)
}

func breakingError(plan *EventTypePlan) error {
	first := slices.IndexFunc(plan.Items, func(t PlannedEventType) bool { return len(t.Breaking) > 0 })
	return surehook.Errorf(surehook.Conflict, "the change to %s can break receivers; list all such changes with dry_run, or set allow_breaking", plan.Items[first].Name)
}

// planTypes validates the whole input, and compares it with the stored types.
func (c *Catalog) planTypes(ctx context.Context, in *ImportEventTypesInput) ([]*typeChange, error) {
	all, err := c.All(ctx)
	if err != nil {
		return nil, err
	}
	stored := ByName(all)
	var changes []*typeChange
	var invalid accept.FieldErrors
	listed := map[string]bool{}
	for i, entry := range in.EventTypes {
		path := fmt.Sprintf("event_types[%d]", i)
		if listed[entry.Name] {
			invalid.Refuse(path+".name", "is listed twice")
		}
		listed[entry.Name] = true
		change := entry.plan(stored[entry.Name], in.Managed)
		if err := invalid.Collect(path, c.checkChange(ctx, change)); err != nil {
			return nil, err
		}
		changes = append(changes, change)
	}
	for _, t := range all {
		if in.prunes(t) && !listed[t.Name] {
			if err := checkRemoval(t); err != nil {
				return nil, err
			}
			changes = append(changes, &typeChange{before: t, PlannedEventType: PlannedEventType{Name: t.Name, Action: actionRemove}})
		}
	}
	return changes, invalid.Err()
}

// checkRemoval refuses a restricted type, because its events would lose their restriction.
func checkRemoval(t *surehook.EventType) error {
	if t.Requires == "" {
		return nil
	}
	return surehook.Errorf(surehook.Conflict, `deleting %s would show its events' data to keys without %s; archive the type instead, or first set its requires to ""`, t.Name, t.Requires)
}

// prunes reports whether the import removes a stored type unless it lists it.
func (in *ImportEventTypesInput) prunes(t *surehook.EventType) bool {
	return in.Prune && AttributesOf(t).Managed
}

// plan applies the entry to the stored type, which is nil if there is none.
func (in *ImportedEventType) plan(stored *surehook.EventType, managed bool) *typeChange {
	t := *cmp.Or(stored, &surehook.EventType{Name: in.Name, Attributes: &surehook.EventTypeAttributes{Managed: managed}})
	apitypes.Assign(&t.Description, in.Description)
	apitypes.Assign(&t.Validate, in.Validate)
	apitypes.Assign(&t.Requires, in.Requires)
	assignJSON(&t.Example, in.Example)
	assignJSON(&t.Schema, in.Schema)
	t.Attributes = in.ApplyTo(AttributesOf(&t))

	change := &typeChange{before: stored, after: &t, PlannedEventType: PlannedEventType{Name: in.Name, Action: actionCreate}}
	change.Archived = t.Attributes.Archived
	if stored == nil {
		return change
	}
	change.Exposed = isPublic(&t) && !isPublic(stored)
	change.Changed = changedTypeFields(stored, &t)
	change.Action = actionUpdate
	if len(change.Changed) == 0 {
		change.Action = actionNone
	}
	return change
}

func assignJSON(to *[]byte, from json.RawMessage) {
	if string(from) == "null" {
		*to = nil
	} else if len(from) > 0 {
		*to = from
	}
}

// checkChange is Check for the parts of a type that an import changes.
func (c *Catalog) checkChange(ctx context.Context, t *typeChange) error {
	if t.Action == actionNone {
		return nil
	}
	if t.before == nil { // the Svix API accepts more names
		if err := checkTypeName(t.Name); err != nil {
			return err
		}
	}
	if err := c.checkType(t.after); err != nil {
		return err
	}
	if t.before != nil && !t.changes("schema") && !t.changes("validate") {
		return nil
	}
	return c.memo.checkSchema(ctx, t.after.Schema)
}

func (t *typeChange) changes(field string) bool { return slices.Contains(t.Changed, field) }

func changedTypeFields(before, after *surehook.EventType) []string {
	a, b := AttributesOf(before), AttributesOf(after)
	var changed []string
	for _, field := range []struct {
		name string
		same bool
	}{
		{"description", before.Description == after.Description},
		{"example", sameJSON(before.Example, after.Example)},
		{"examples", maps.EqualFunc(a.Examples, b.Examples, sameJSON)},
		{"example_headers", maps.Equal(a.ExampleHeaders, b.ExampleHeaders)},
		{"schema", sameJSON(before.Schema, after.Schema)},
		{"schema_versions", maps.EqualFunc(a.Schemas, b.Schemas, sameJSON)},
		{"validate", before.Validate == after.Validate},
		{"requires", before.Requires == after.Requires},
		{"group", a.Group == b.Group},
		{"tags", slices.Equal(a.Tags, b.Tags)},
		{"deprecated", a.Deprecated == b.Deprecated},
		{"archived", a.Archived == b.Archived},
		{"feature_flags", slices.Equal(a.FeatureFlags, b.FeatureFlags)},
	} {
		if !field.same {
			changed = append(changed, field.name)
		}
	}
	return changed
}

// sameJSON ignores white space, escapes and the order of members. Empty text equals null.
func sameJSON(a, b json.RawMessage) bool {
	if bytes.Equal(a, b) {
		return true
	}
	var values [2]any
	for i, text := range []json.RawMessage{a, b} {
		if len(text) == 0 {
			continue
		}
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.UseNumber()
		if decoder.Decode(&values[i]) != nil {
			return false
		}
	}
	return reflect.DeepEqual(values[0], values[1])
}
