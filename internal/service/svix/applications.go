package svix

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/validation"
)

var errNoApplication = surehook.Errorf(surehook.NotFound, "no such application")

// ApplicationInput is a tenant as the Svix API writes it.
type ApplicationInput struct {
	Name         apitypes.Optional[string]            `json:"name" minLength:"1" maxLength:"1000"`
	UID          apitypes.Optional[string]            `json:"uid" minLength:"1"`
	ThrottleRate apitypes.Optional[int]               `json:"throttleRate" minimum:"1" maximum:"65535"`
	RateLimit    apitypes.Optional[int]               `json:"rateLimit" minimum:"1" maximum:"65535"` // the older name
	Metadata     apitypes.Optional[map[string]string] `json:"metadata"`
	Import       *ImportedResource                    `json:"surehookImport"`
}

// ImportedResource keeps the identity that an application or endpoint had in Svix.
type ImportedResource struct {
	ID        string     `json:"id"`
	CreatedAt *time.Time `json:"createdAt"`
	Paused    bool       `json:"paused"` // endpoints only
}

// identity returns the identity of a new resource. in is nil unless it is imported.
func (in *ImportedResource) identity(c *access.Principal, prefix string) (ImportedResource, error) {
	switch {
	case in == nil:
		return ImportedResource{ID: svixid.NewOrdered(prefix)}, nil
	case !c.IsPlatform():
		return *in, &access.PermissionError{Scope: "platform"}
	case !c.May(surehook.PermAdmin):
		return *in, &access.PermissionError{Required: surehook.PermAdmin}
	case !svixid.Valid(prefix, in.ID):
		return *in, surehook.Invalid("surehookImport.id", "must be "+prefix+" followed by 27 letters and digits")
	case in.CreatedAt != nil && (in.CreatedAt.Unix() <= 0 || time.Until(*in.CreatedAt) > 24*time.Hour):
		return *in, surehook.Invalid("surehookImport.createdAt", "must be between 1970 and now")
	}
	return *in, nil
}

func (in *ApplicationInput) patch(replace bool) (engine.ApplicationPatch, error) {
	p := engine.ApplicationPatch{Name: in.Name.Assigned(replace), UID: in.UID.Assigned(replace),
		ThrottleRate: in.ThrottleRate.Or(in.RateLimit).Assigned(replace), Metadata: in.Metadata.Assigned(replace)}
	if p.Name != nil && *p.Name == "" {
		return p, surehook.Invalid("name", "is required")
	}
	return p, nil
}

// application finds a tenant that the caller may see. The result is cached and shared.
func (s *Service) application(ctx context.Context, c *access.Principal, idOrUID string) (*surehook.Tenant, error) {
	app, err := s.e.Application(ctx, idOrUID)
	if err == nil && !c.Sees(app.ID) {
		return nil, errNoApplication
	}
	return app, err
}

// ensureApplication is application, but creates a missing one from in unless that is
// nil. A platform key that publishes may do so, as it may publish for an unregistered tenant.
func (s *Service) ensureApplication(ctx context.Context, c *access.Principal, idOrUID string, in *ApplicationInput) (*surehook.Tenant, error) {
	app, err := s.application(ctx, c, idOrUID)
	if in == nil || surehook.CodeOf(err) != surehook.NotFound || !c.IsPlatform() {
		return app, err
	}
	if !c.May(surehook.PermAdmin) && !c.May(surehook.PermEventsWrite) {
		return nil, &access.PermissionError{Required: surehook.PermAdmin}
	}
	if in.UID.Value != idOrUID {
		return nil, surehook.Invalid("application.uid", "must equal the application in the path")
	}
	if err := validation.Check(operation.CreateApplication, in, "application"); err != nil {
		return nil, err
	}
	app, _, err = s.createApplication(ctx, c, in, true)
	return app, err
}

// appEndpoint finds an endpoint of an application that the caller may see.
func (s *Service) appEndpoint(ctx context.Context, c *access.Principal, app *surehook.Tenant, idOrUID string) (*surehook.Endpoint, error) {
	if !c.Sees(app.ID) {
		return nil, errNoApplication
	}
	return s.store.ApplicationEndpoint(ctx, app.ID, idOrUID)
}

func (s *Service) createApplication(ctx context.Context, c *access.Principal, in *ApplicationInput, getIfExists bool) (_ *surehook.Tenant, created bool, _ error) {
	identity, denied := in.Import.identity(c, svixid.App)
	p, invalid := in.patch(true)
	if err := cmp.Or(denied, invalid); err != nil {
		return nil, false, err
	}
	p.Create, p.CreatedAt = true, identity.CreatedAt
	app, err := s.e.SaveApplication(ctx, identity.ID, p, c.Actor())
	if errors.Is(err, storage.ErrUnregisteredHolder) && in.Import == nil {
		app, err = s.e.SaveApplication(ctx, *p.UID, p, c.Actor()) // the tenant becomes the application
	}
	if getIfExists && surehook.CodeOf(err) == surehook.Conflict {
		if holder, err := s.currentApplication(ctx, c, *p.UID); err == nil {
			return holder, false, nil
		}
	}
	return app, err == nil, err
}

// currentApplication is application without the cache.
func (s *Service) currentApplication(ctx context.Context, c *access.Principal, idOrUID string) (*surehook.Tenant, error) {
	app, err := s.store.FindApplication(ctx, idOrUID)
	if err == nil && !c.Sees(app.ID) {
		return nil, errNoApplication
	}
	return app, err
}

// IDRange selects a page of applications or endpoints.
type IDRange = storage.IDRange

// ListApplications lists the registered tenants that the caller may see.
func (s *Service) ListApplications(ctx context.Context, c *access.Principal, in IDRange) ([]*surehook.Tenant, error) {
	if err := s.gate.Begin(c, operation.ListApplications, &in); err != nil {
		return nil, err
	}
	return s.store.ListApplications(ctx, c.Partner(), in)
}

// GetApplication finds a tenant by ID or uid.
func (s *Service) GetApplication(ctx context.Context, c *access.Principal, in apitypes.ByID) (*surehook.Tenant, error) {
	if err := s.gate.Begin(c, operation.GetApplication, &apitypes.NoInput{}); err != nil {
		return nil, err
	}
	return s.currentApplication(ctx, c, in.ID)
}

// SaveApplicationRequest is the input of CreateApplication and UpdateApplication.
type SaveApplicationRequest struct {
	App         string // for an update
	Replace     bool   // the update resets omitted fields, and creates a missing application
	GetIfExists bool   // a creation returns the holder of the uid instead of a conflict
	Body        ApplicationInput
}

// CreateApplication registers a tenant under a new ID.
func (s *Service) CreateApplication(ctx context.Context, c *access.Principal, in SaveApplicationRequest) (_ *surehook.Tenant, created bool, _ error) {
	if err := s.gate.Begin(c, operation.CreateApplication, &in); err != nil {
		return nil, false, err
	}
	return s.createApplication(ctx, c, &in.Body, in.GetIfExists)
}

// UpdateApplication changes a tenant, and keeps its partner and retention.
func (s *Service) UpdateApplication(ctx context.Context, c *access.Principal, in SaveApplicationRequest) (_ *surehook.Tenant, created bool, _ error) {
	p, invalid := in.Body.patch(in.Replace)
	if err := cmp.Or(s.gate.Begin(c, operation.UpdateApplication, &in), invalid); err != nil {
		return nil, false, err
	}
	app, err := s.currentApplication(ctx, c, in.App)
	if in.Replace && surehook.CodeOf(err) == surehook.NotFound {
		app, created, err = s.createApplication(ctx, c, &in.Body, *p.UID == in.App)
	}
	if err == nil && !created {
		app, err = s.e.SaveApplication(ctx, app.ID, p, c.Actor())
	}
	return app, created, err
}

// DeleteApplication deletes a tenant with its endpoints and messages, and ends its API keys, tokens and sessions.
func (s *Service) DeleteApplication(ctx context.Context, c *access.Principal, in apitypes.ByID) error {
	if err := s.gate.Begin(c, operation.DeleteApplication, &apitypes.NoInput{}); err != nil {
		return err
	}
	app, err := s.currentApplication(ctx, c, in.ID)
	if err != nil {
		return err
	}
	if err := s.auth.RefuseRuleOfTenant(app); err != nil {
		return err
	}
	if err := s.issuer.EndJWTs(ctx, app.ID); err != nil {
		return err
	}
	defer s.auth.ForgetKeys()
	return s.e.DeleteApplication(context.WithoutCancel(ctx), app.ID, c.Actor()) // a long history may outlast the client's timeout
}
