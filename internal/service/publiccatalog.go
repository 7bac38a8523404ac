package service

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/accept"
	"github.com/surehook/surehook/internal/service/operation"
)

// PublicTypes returns the types of CatalogTypes that anyone may see.
func PublicTypes(all []*surehook.EventType) []EventTypeView {
	var public []EventTypeView
	for _, t := range all {
		if isPublic(t) {
			public = append(public, viewType(t))
		}
	}
	return public
}

func isPublic(t *surehook.EventType) bool {
	attributes := AttributesOf(t)
	restricted := t.Requires != "" || len(attributes.FeatureFlags) > 0
	return !restricted && !attributes.Archived && !accept.ReservedType(t.Name)
}

// DescribeCatalog is ListEventTypes for a transport that writes the types as an API
// description, which costs as much as an export.
func (s *Service) DescribeCatalog(ctx context.Context, c *Principal, in NoInput) (*EventTypeList, error) {
	if err := s.begin(c, operation.DescribeCatalog, &in); err != nil {
		return nil, err
	}
	return s.listEventTypes(ctx, c)
}

// ExampleRequest returns a request for documentation, and the fake secret that signed it.
// It needs no permission, and does not use the store.
func (s *Service) ExampleRequest(profile, eventType string, data []byte) (*surehook.SentRequest, string, error) {
	return s.e.ExampleRequest(profile, eventType, data)
}
