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
	Subscribers int    `json:"subscribers" doc:"The number of endpoints that subscribe to the type."`
}

// unlisted returns the stored types that have no planned change, with the most subscribed first.
func (c *Catalog) unlisted(ctx context.Context, changes []*typeChange) ([]UnlistedEventType, error) {
	all, err := c.All(ctx)
	if err != nil {
		return nil, err
	}
	planned := make(map[string]bool, len(changes))
	for _, change := range changes {
		planned[change.Name] = true
	}
	var removals []*typeChange // to count their subscribers
	for _, t := range all {
		if !planned[t.Name] {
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
