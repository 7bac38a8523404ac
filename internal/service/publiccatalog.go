package service

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/operation"
)

// CatalogTypes returns the public event types, for pages that need no login.
// It reads the store at most once in 5 s. The result is shared and must not be changed.
// Its version changes whenever the types do, and has no meaning on another node.
func (s *Service) CatalogTypes(ctx context.Context) (types []*surehook.EventType, version uint64, err error) {
	current, err := s.types.Current(ctx)
	if err != nil {
		return nil, 0, err
	}
	return current.Public, current.Version, nil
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
