package catalog

import (
	"cmp"
	"context"
	"slices"
)

// UnlistedEventType is a stored type that an import neither lists nor removes.
type UnlistedEventType struct {
	Name        string `json:"name" doc:"The event type's name."`
	Managed     bool   `json:"managed,omitempty" doc:"Whether prune would remove the type."`
	Subscribers int    `json:"subscribers" doc:"The number of endpoints, sentinels and MCP subscriptions that subscribe to the type."`
}

// Unlisted returns the stored types that an import would leave alone, with the most subscribed
// first. If there are any, it reads every endpoint, so the caller should not hold Lock.
func (c *Catalog) Unlisted(ctx context.Context, in *ImportEventTypesInput) ([]UnlistedEventType, error) {
	if len(in.EventTypes) == 0 && !in.Managed { // the CLI asks for the default profile this way
		return nil, nil
	}
	all, err := c.All(ctx)
	if err != nil {
		return nil, err
	}
	listed := make(map[string]bool, len(in.EventTypes))
	for _, entry := range in.EventTypes {
		listed[entry.Name] = true
	}
	var removals []*typeChange // to count their subscribers
	for _, t := range all {
		if !listed[t.Name] && !in.prunes(t) {
			removals = append(removals, &typeChange{before: t, PlannedEventType: PlannedEventType{Name: t.Name, Action: actionRemove}})
		}
	}
	if _, err := c.countSubscribers(ctx, removals); err != nil {
		return nil, err
	}
	types := make([]UnlistedEventType, len(removals))
	for i, t := range removals {
		types[i] = UnlistedEventType{Name: t.Name, Managed: AttributesOf(t.before).Managed, Subscribers: *t.Subscribers}
	}
	slices.SortStableFunc(types, func(a, b UnlistedEventType) int { return cmp.Compare(b.Subscribers, a.Subscribers) })
	return types, nil
}
