package eventtypes

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/operation"
)

const (
	// unknownTypeSample is the number of events that ListUnknownTypes reads. Types have no
	// index, because publishing would pay for it.
	unknownTypeSample = 5000
	maxUnknownTypes   = 20
)

// UnknownTypes is the result of ListUnknownTypes.
type UnknownTypes struct {
	Items  []UnknownType // the most recently published first
	More   int           // the types that Items leaves out
	Sample int           // how many of the newest events were read at most
}

// UnknownType is a published type that the catalog lacks.
type UnknownType struct {
	Name   string
	Events int64 // within the sample
	LastAt apitypes.Timestamp
}

// ListUnknownTypes lists the types of the caller's newest events that are not in the catalog, or
// none if the catalog is empty. A type that is hidden from the caller counts as missing.
func (s *Service) ListUnknownTypes(ctx context.Context, c *access.Principal, in apitypes.NoInput) (*UnknownTypes, error) {
	if err := s.gate.Begin(c, operation.ListUnknownTypes, &in); err != nil {
		return nil, err
	}
	known, err := s.policy.VisibleTypes(ctx, c)
	if err != nil {
		return nil, err
	}
	out := &UnknownTypes{Sample: unknownTypeSample}
	if len(known) == 0 {
		return out, nil
	}
	uses, err := s.store.RecentTypes(ctx, c.Viewer(), unknownTypeSample)
	if err != nil {
		return nil, err
	}
	for _, t := range known {
		delete(uses, t.Name)
	}
	names := slices.DeleteFunc(slices.Collect(maps.Keys(uses)), catalog.IsBuiltIn)
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(uses[b].LastAt.Compare(uses[a].LastAt), cmp.Compare(a, b)) })
	for _, name := range names[:min(len(names), maxUnknownTypes)] {
		out.Items = append(out.Items, UnknownType{Name: name, Events: uses[name].Events, LastAt: apitypes.Timestamp(uses[name].LastAt)})
	}
	out.More = len(names) - len(out.Items)
	return out, nil
}
