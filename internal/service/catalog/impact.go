package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/schema/apidoc"
	"github.com/surehook/surehook/internal/core/schema/typecheck"
	"github.com/surehook/surehook/internal/core/schema/validator"
	"github.com/surehook/surehook/internal/service/catalog/schemadiff"
)

// Limits of the events that an import validates. Event types have no index, so one pass
// over the newest events serves all types.
const (
	recentScanned  = 100_000
	recentPerType  = 200
	recentBytes    = 64 << 20
	recentExamples = 3
	scanPage       = 1000
)

const typeRemoved = "type_removed"

// BreakingChange is a change that can break a receiver.
type BreakingChange struct {
	Path   string `json:"path,omitempty" doc:"The field, such as data.items[].price. Absent if the type is removed."`
	Kind   string `json:"kind" doc:"The kind of change."`
	Detail string `json:"detail,omitempty" doc:"The change, for people to read."`
}

// RecentEvents reports how a schema treats events that were already accepted.
type RecentEvents struct {
	Checked int      `json:"checked" doc:"The number of events that were validated: up to 200 of this type, among the newest 100,000."`
	Refused int      `json:"refused" doc:"How many of them the schema refuses."`
	Reasons []string `json:"reasons,omitempty" doc:"The errors of up to three refused events, each with the event's ID."`

	Forbidden bool `json:"forbidden,omitempty" doc:"Set if no event was validated because the key lacks the read permission, or the one that the type requires."`
}

// assessTypes finds the effect of the changes on receivers and publishers.
func (c *Catalog) assessTypes(ctx context.Context, changes []*typeChange, mayReadData func(*surehook.EventType) bool) (*EventTypePlan, error) {
	affected, err := c.findBreaking(ctx, &c.memo, changes)
	if err != nil {
		return nil, err
	}
	if err := c.validateRecent(ctx, changes, mayReadData); err != nil {
		return nil, err
	}
	plan := &EventTypePlan{Items: make([]PlannedEventType, len(changes)), Endpoints: affected}
	for i, change := range changes {
		plan.Items[i] = change.PlannedEventType
		if len(change.Breaking) > 0 {
			plan.Breaking = true
		}
	}
	return plan, nil
}

// findBreaking decides for every interface which changes can break a receiver. It returns
// the number of endpoints that get such a change.
func (c *Catalog) findBreaking(ctx context.Context, memo *importMemo, changes []*typeChange) (int, error) {
	for _, change := range changes {
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		change.compareSchemas(memo)
	}
	return c.countSubscribers(ctx, changes)
}

func (t *typeChange) compareSchemas(memo *importMemo) {
	if t.after == nil {
		return
	}
	if t.before == nil {
		t.tightened = t.after.Validate
		return
	}
	var diff schemadiff.Result
	if t.changes("schema") {
		diff = memo.compare(t.before.Schema, t.after.Schema)
		for _, reverse := range memo.compare(t.after.Schema, t.before.Schema).Breaking {
			if reverse.Kind == schemadiff.Removed && len(t.before.Schema) > 0 {
				t.Added = append(t.Added, reverse.Path)
			}
		}
	}
	for _, b := range diff.Breaking {
		t.Breaking = append(t.Breaking, BreakingChange{Path: b.Path, Kind: string(b.Kind), Detail: b.Detail})
	}
	if len(diff.Breaking) > 0 {
		public := memo.compare(apidoc.Redact(t.before.Schema).Schema, apidoc.Redact(t.after.Schema).Schema)
		t.breaksPublic = len(public.Breaking) > 0
	}
	t.TooComplex = diff.TooComplex
	if t.after.Validate {
		t.tightened = diff.Tightened || !t.before.Validate
	}
}

// countSubscribers sets Subscribers where it matters, and marks the removal of a subscribed
// type as breaking. It returns the number of endpoints that get a breaking change.
func (c *Catalog) countSubscribers(ctx context.Context, changes []*typeChange) (int, error) {
	var watched []*typeChange
	for _, t := range changes {
		if t.breaksSubscribers() || len(t.TooComplex) > 0 || t.archives() {
			t.Subscribers = new(0)
			watched = append(watched, t)
		}
	}
	if len(watched) == 0 {
		return 0, nil
	}
	subscriptions := map[string]int{} // endpoints by their patterns, which contain no spaces
	err := c.opt.EachEndpoint(ctx, func(ep *surehook.Endpoint) { subscriptions[strings.Join(accept.SubscribedTypes(ep), " ")]++ })
	if err != nil {
		return 0, err
	}
	affected := 0
	for joined, endpoints := range subscriptions {
		patterns := strings.Fields(joined)
		broken := false
		for _, t := range watched {
			if accept.MatchesGlobs(patterns, t.Name) {
				*t.Subscribers += endpoints
				broken = broken || t.breaksSubscribers()
			}
		}
		if broken {
			affected += endpoints
		}
	}
	for _, t := range watched {
		if *t.Subscribers == 0 {
			continue
		}
		if t.Action == actionRemove {
			t.Breaking = []BreakingChange{{Kind: typeRemoved, Detail: "the type is removed"}}
		}
		if t.archives() { // Svix's way to delete; its events are still delivered, so an import need not stop
			t.Warnings = append(slices.Clip(t.Warnings), fmt.Sprintf("Archiving %s can break receivers (%s).", t.Name, t.subscribers()))
		}
	}
	return affected, nil
}

func (t *typeChange) archives() bool { return t.changes("archived") && AttributesOf(t.after).Archived }

func (t *typeChange) breaksSubscribers() bool { return t.Action == actionRemove || len(t.Breaking) > 0 }

// validateRecent sets Recent for the types whose validation is tightened.
func (c *Catalog) validateRecent(ctx context.Context, changes []*typeChange, mayReadData func(*surehook.EventType) bool) error {
	samples := map[string][]*surehook.Event{}
	for _, t := range changes {
		if !t.tightened {
			continue
		}
		if mayReadData(cmp.Or(t.before, t.after)) {
			samples[t.Name] = nil
		} else { // a schema can test any value in the data
			t.Recent = &RecentEvents{Forbidden: true}
		}
	}
	if len(samples) == 0 {
		return nil
	}
	withEvents, err := c.sampleEvents(ctx, samples)
	if err != nil {
		return err
	}
	for _, t := range changes {
		if _, sampled := samples[t.Name]; !sampled {
			continue
		}
		t.Recent, err = c.validateEvents(ctx, t.after.Schema, samples[t.Name], recentBytes/max(withEvents, 1))
		if err != nil {
			return err
		}
	}
	return nil
}

// sampleEvents adds the newest events to each entry of samples, and returns how many entries have some.
func (c *Catalog) sampleEvents(ctx context.Context, samples map[string][]*surehook.Event) (withEvents int, err error) {
	page := surehook.Page{Limit: scanPage}
	full := 0
	for scanned := 0; scanned < recentScanned && full < len(samples); scanned += scanPage {
		events, err := c.opt.Store.ListEvents(ctx, surehook.EventFilter{}, page)
		if err != nil {
			return 0, err
		}
		for _, ev := range events {
			page.Cursor = ev.Key
			sample, wanted := samples[ev.Type]
			if !wanted || len(sample) == recentPerType {
				continue
			}
			samples[ev.Type] = append(sample, ev)
			switch len(sample) + 1 {
			case 1:
				withEvents++
			case recentPerType:
				full++
			}
		}
		if len(events) < page.Limit {
			break
		}
	}
	return withEvents, nil
}

// validateEvents checks events as a publish would. It stops after about maxBytes of data.
func (c *Catalog) validateEvents(ctx context.Context, schemaText []byte, events []*surehook.Event, maxBytes int) (*RecentEvents, error) {
	recent := &RecentEvents{}
	if len(events) == 0 {
		return recent, nil
	}
	schema, err := typecheck.Compile(schemaText)
	if err != nil {
		return nil, err
	}
	keys := make([]int64, len(events))
	for i, ev := range events {
		keys[i] = ev.Key
	}
	data, err := c.opt.Payloads.Payloads(ctx, keys, maxBytes)
	if err != nil {
		return nil, err
	}
	for _, ev := range slices.DeleteFunc(events, func(ev *surehook.Event) bool { return len(data[ev.Key]) == 0 }) {
		recent.Checked++
		err := typecheck.Data(ctx, schema, data[ev.Key], &validator.Budget{})
		if err == nil {
			continue
		}
		refused, ok := errors.AsType[*surehook.Error](err)
		if !ok || refused.Code == surehook.Unavailable {
			return nil, err
		}
		recent.Refused++
		if len(recent.Reasons) < recentExamples && len(refused.Fields) > 0 {
			recent.Reasons = append(recent.Reasons, ev.ID+": "+refused.Fields[0].Path+" "+refused.Fields[0].Message)
		}
	}
	return recent, nil
}
