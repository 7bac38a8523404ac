package access

import (
	"cmp"
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/operation"
)

// VisibleTypes returns the types that exist for the caller. Only the platform sees their private fields.
func (p *Policy) VisibleTypes(ctx context.Context, c *Principal) ([]*surehook.EventType, error) {
	all, err := p.types.All(ctx)
	if err != nil {
		return nil, err
	}
	if c.IsPlatform() {
		return all, nil
	}
	current, err := p.types.Current(ctx)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(apitypes.MapSlice(all, current.Redacted), func(t *surehook.EventType) bool { return !c.SeesType(t) }), nil
}

// EventType returns the named one of VisibleTypes.
func (p *Policy) EventType(ctx context.Context, c *Principal, name string) (*surehook.EventType, error) {
	visible, err := p.VisibleTypes(ctx, c)
	if err != nil {
		return nil, err
	}
	t := catalog.Find(visible, name)
	if t == nil {
		return nil, surehook.Errorf(surehook.NotFound, "no such event type")
	}
	return t, nil
}

// HidesType reports whether the catalog has a type that the caller may not see.
func (p *Policy) HidesType(ctx context.Context, c *Principal, name string) (bool, error) {
	all, err := p.types.All(ctx)
	if err != nil {
		return false, err
	}
	t := catalog.Find(all, name)
	if t == nil {
		return false, nil
	}
	current, err := p.types.Current(ctx)
	if err != nil {
		return false, err
	}
	return !c.SeesType(current.Redacted(t)), nil
}

// SeesType reports whether a type exists for the caller. Only the platform sees an archived type, and a
// tenant sees a flagged one only with one of its flags. Pass the redacted type, because a wholly private one counts as archived.
func (c *Principal) SeesType(t *surehook.EventType) bool {
	a := catalog.AttributesOf(t)
	switch {
	case a.Archived:
		return c.IsPlatform()
	case c.Tenant() == "" || len(a.FeatureFlags) == 0:
		return true
	}
	return slices.ContainsFunc(a.FeatureFlags, func(flag string) bool { return c.May(featureFlagPrefix + flag) })
}

// MayReadData reports whether the caller may read the data of a type's events in its scope.
func (c *Principal) MayReadData(t *surehook.EventType) bool {
	return c.May(surehook.PermRead) && c.MayReceive(t)
}

// MayReceive reports whether the caller has the permission that a type requires of its subscribers.
func (c *Principal) MayReceive(t *surehook.EventType) bool {
	return t.Requires == "" || c.May(t.Requires) || c.May(surehook.PermAdmin)
}

// PermitTypes fails if a pattern matches a type that requires a permission which the caller
// lacks. An admin passes, because it could create a key with any permission.
func (p *Policy) PermitTypes(ctx context.Context, c *Principal, patterns []string) error {
	if c.May(surehook.PermAdmin) {
		return nil
	}
	current, err := p.types.Current(ctx)
	if err != nil {
		return err
	}
	var refused *PermissionError
	for _, t := range current.Restricted {
		if c.MayReceive(t) || !accept.MatchesGlobs(patterns, t.Name) {
			continue
		}
		refused = cmp.Or(refused, &PermissionError{Required: t.Requires})
		if !c.endUser { // an end user has no API key, and is told the types instead
			break
		}
		refused.Types = append(refused.Types, t.Name)
	}
	if refused == nil {
		return nil
	}
	return refused
}

// PermissionWarnings reports the permissions that are not built in and that no event type requires.
func (p *Policy) PermissionWarnings(ctx context.Context, c *Principal, given, builtIn []string) []string {
	builtIn = append(slices.Clone(builtIn), operation.PermReveal) // both keys and links can have it
	custom := slices.DeleteFunc(slices.Clone(given), func(name string) bool { return slices.Contains(builtIn, name) })
	if len(custom) == 0 {
		return nil
	}
	current, err := p.types.Current(ctx)
	if err != nil {
		return nil
	}
	required := apitypes.MapSlice(current.Restricted, func(t *surehook.EventType) string { return t.Requires })
	candidates := builtIn
	if c.Allowed(operation.ListEventTypes) {
		candidates = slices.Concat(builtIn, required)
	}
	var warnings []string
	for _, name := range custom {
		if slices.Contains(required, name) {
			continue
		}
		warning := "The permission " + name + " has no effect: it is not built in, and no event type requires it."
		if nearest := parse.Closest(name, candidates); nearest != "" {
			warning += apitypes.DidYouMean(nearest)
		}
		warnings = append(warnings, warning)
	}
	return warnings
}
