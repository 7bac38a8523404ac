package svix

import (
	"context"
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/operation"
)

// ImportCheck is the input of CheckImport. It has one of the three items.
type ImportCheck struct {
	EventType   *EventTypeChange
	Application *ApplicationInput
	Endpoint    *AppEndpointInput
	App         string // the ID of the endpoint's application, which need not exist yet
}

// ImportVerdict is the result of CheckImport. Its fields are about an endpoint.
type ImportVerdict struct {
	URL          string `json:"url,omitempty"`          // in its canonical form
	MaxEndpoints int    `json:"maxEndpoints,omitempty"` // of its application
}

// CheckImport returns the error that saving an item's fields would return, and changes nothing.
// Conflicts between applications or endpoints are left to the caller, which may be about to resolve them.
func (s *Service) CheckImport(ctx context.Context, c *access.Principal, in ImportCheck) (*ImportVerdict, error) {
	if err := s.gate.Begin(c, operation.CheckImport, &in); err != nil {
		return nil, err
	}
	switch {
	case in.EventType != nil:
		in.EventType.Replace = true
		_, _, err := s.changedType(ctx, in.EventType)
		return &ImportVerdict{}, err
	case in.Application != nil:
		return &ImportVerdict{}, s.checkApplication(ctx, c, in.Application)
	case in.Endpoint != nil:
		return s.checkAppEndpoint(ctx, c, in.App, in.Endpoint)
	}
	return nil, surehook.Invalid("body", "is required")
}

func (s *Service) checkApplication(ctx context.Context, c *access.Principal, in *ApplicationInput) error {
	if _, err := in.Import.identity(c, svixid.App); err != nil {
		return err
	}
	p, err := in.patch(true)
	if err != nil {
		return err
	}
	if err := p.Check(); err != nil {
		return err
	}
	return s.checkUnregisteredHolder(ctx, *p.UID)
}

// checkUnregisteredHolder refuses a uid that is the ID of an unregistered tenant with endpoints.
func (s *Service) checkUnregisteredHolder(ctx context.Context, uid string) error {
	if uid == "" {
		return nil
	}
	if _, err := s.store.FindApplication(ctx, uid); surehook.CodeOf(err) != surehook.NotFound {
		return err
	}
	endpoints, err := s.store.ApplicationEndpoints(ctx, uid, IDRange{Limit: 1})
	if err != nil {
		return fmt.Errorf("listing a tenant's endpoints: %w", err)
	}
	if len(endpoints) > 0 {
		return surehook.Errorf(surehook.Conflict, "a tenant with endpoints has this uid as its ID")
	}
	return nil
}

func (s *Service) checkAppEndpoint(ctx context.Context, c *access.Principal, app string, in *AppEndpointInput) (*ImportVerdict, error) {
	w, err := s.newSvixWebhook(ctx, c, &surehook.Tenant{ID: app}, in)
	if err != nil {
		return nil, err
	}
	url, limit, err := s.e.CheckSvixWebhook(ctx, *w)
	if err != nil {
		return nil, renameField(err, "basic_auth", "url")
	}
	return &ImportVerdict{URL: url, MaxEndpoints: limit}, nil
}
