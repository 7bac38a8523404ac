package svix

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/profile"
)

// EndpointRef names an application and its endpoint, each by ID or uid. An empty App
// selects the platform's operational webhook endpoints.
type EndpointRef struct{ App, Endpoint string }

// AppEndpointView is an endpoint in the Svix API, with the field names of all client versions.
type AppEndpointView struct {
	ID           string              `json:"id"`
	UID          apitypes.NullString `json:"uid"`
	URL          string              `json:"url"`
	Description  string              `json:"description"`
	Disabled     bool                `json:"disabled"`
	EventTypes   []string            `json:"eventTypes"`
	FilterTypes  []string            `json:"filterTypes"`
	Channels     []string            `json:"channels"`
	ThrottleRate apitypes.NullInt    `json:"throttleRate"`
	RateLimit    apitypes.NullInt    `json:"rateLimit"`
	Metadata     map[string]string   `json:"metadata"`
	Version      int                 `json:"version"`
	CreatedAt    apitypes.Timestamp  `json:"createdAt"`
	UpdatedAt    apitypes.Timestamp  `json:"updatedAt"`
	Credentials  bool                `json:"surehookCredentials,omitempty"` // it has credentials that are not shown
	Paused       bool                `json:"surehookPaused,omitempty"`      // its messages are queued and not sent
}

func viewAppEndpoint(c *access.Principal, ep *surehook.Endpoint) *AppEndpointView {
	v := &AppEndpointView{ID: ep.ID, UID: apitypes.NullString(ep.UID), Description: ep.Description, Disabled: !ep.Enabled,
		Channels: append([]string(nil), ep.Subjects...), ThrottleRate: apitypes.NullInt(throttleRate(ep)), Metadata: ep.Metadata, Version: 1,
		CreatedAt: apitypes.Timestamp(ep.CreatedAt), UpdatedAt: apitypes.Timestamp(ep.UpdatedAt), Credentials: ep.Credentials != surehook.Credentials{}}
	v.Paused = ep.Limits.Paused
	v.URL, _ = credential.Display(ep.URL, nil, c.EditsEndpoints())
	if !slices.Equal(ep.EventTypes, allTypes(ep)) {
		for _, name := range ep.EventTypes {
			v.EventTypes = append(v.EventTypes, svixid.TypeName(svixid.OperationalName(name)))
		}
	}
	if v.Metadata == nil {
		v.Metadata = map[string]string{}
	}
	v.FilterTypes, v.RateLimit = v.EventTypes, v.ThrottleRate
	return v
}

// throttleRate is an endpoint's rate as the 16-bit integer that Svix's clients expect.
func throttleRate(ep *surehook.Endpoint) int {
	return int(min(math.Ceil(ep.Limits.Rate), math.MaxUint16))
}

// beginScope is Gate.Begin for the endpoints of an application, or of the platform if app is empty.
func (s *Service) beginScope(ctx context.Context, c *access.Principal, op *operation.Spec, in any, app string) (*surehook.Tenant, error) {
	switch err := s.gate.Begin(c, op, in); {
	case err != nil:
		return nil, err
	case app != "":
		return s.currentApplication(ctx, c, app)
	case !c.IsPlatform():
		return nil, &access.PermissionError{Scope: "platform"}
	}
	return &surehook.Tenant{}, nil
}

func (s *Service) beginEndpointRef(ctx context.Context, c *access.Principal, op *operation.Spec, in any, ref EndpointRef) (*surehook.Endpoint, error) {
	app, err := s.beginScope(ctx, c, op, in, ref.App)
	if err != nil {
		return nil, err
	}
	return s.appEndpoint(ctx, c, app, ref.Endpoint)
}

// ListAppEndpointsRequest is the input of ListAppEndpoints.
type ListAppEndpointsRequest struct {
	App   string
	Range IDRange
}

// ListAppEndpoints lists an application's endpoints.
func (s *Service) ListAppEndpoints(ctx context.Context, c *access.Principal, in ListAppEndpointsRequest) (views []*AppEndpointView, _ error) {
	app, err := s.beginScope(ctx, c, operation.ListAppEndpoints, &in, in.App)
	if err != nil {
		return nil, err
	}
	endpoints, err := s.store.ApplicationEndpoints(ctx, app.ID, in.Range)
	for _, ep := range endpoints {
		views = append(views, viewAppEndpoint(c, ep))
	}
	return views, err
}

// GetAppEndpoint returns an application's endpoint.
func (s *Service) GetAppEndpoint(ctx context.Context, c *access.Principal, in EndpointRef) (*AppEndpointView, error) {
	ep, err := s.beginEndpointRef(ctx, c, operation.GetAppEndpoint, &in, in)
	if err != nil {
		return nil, err
	}
	return viewAppEndpoint(c, ep), nil
}

// DeleteAppEndpoint deletes an application's endpoint.
func (s *Service) DeleteAppEndpoint(ctx context.Context, c *access.Principal, in EndpointRef) error {
	ep, err := s.beginEndpointRef(ctx, c, operation.DeleteAppEndpoint, &in, in)
	if err != nil {
		return err
	}
	return s.e.DeleteWebhook(ctx, ep.ID, c.Actor())
}

// SaveAppEndpointRequest is the input of CreateAppEndpoint and UpdateAppEndpoint.
type SaveAppEndpointRequest struct {
	EndpointRef
	Replace bool // the update resets omitted fields, and creates a missing endpoint
	Body    AppEndpointInput
}

// resumes reports whether the request patches disabled to false. A replacement does not
// count, because clients send that field with every edit.
func (in *SaveAppEndpointRequest) resumes() bool {
	return !in.Replace && in.Body.Disabled == apitypes.Optional[bool]{Set: true}
}

// CreateAppEndpoint creates an endpoint with the svix profile.
func (s *Service) CreateAppEndpoint(ctx context.Context, c *access.Principal, in SaveAppEndpointRequest) (*AppEndpointView, error) {
	app, err := s.beginScope(ctx, c, operation.CreateAppEndpoint, &in, in.App)
	if err != nil {
		return nil, err
	}
	return s.createAppEndpoint(ctx, c, app, &in.Body)
}

// newSvixWebhook validates and translates a new endpoint.
func (s *Service) newSvixWebhook(ctx context.Context, c *access.Principal, app *surehook.Tenant, in *AppEndpointInput) (*engine.SvixWebhook, error) {
	identity, err := in.Import.identity(c, svixid.Endpoint)
	if err := cmp.Or(err, checkSvixHeaders(in.Headers, nil)); err != nil {
		return nil, err
	}
	p, err := s.endpointPatch(ctx, &surehook.Endpoint{Tenant: app.ID}, in, true)
	if err != nil {
		return nil, err
	}
	if err := s.policy.PermitTypes(ctx, c, *p.EventTypes); err != nil {
		return nil, err
	}
	w := engine.Webhook{Tenant: app.ID, URL: *p.URL, Description: *p.Description, EventTypes: *p.EventTypes, Subjects: *p.Subjects,
		Headers: in.Headers, Secret: in.Secret.Value, Disabled: in.Disabled.Value, Metadata: *p.Metadata, Envelope: surehook.EnvelopePayload,
		Limits: surehook.Limits{Rate: *p.Rate, Paused: identity.Paused}, Credentials: surehook.Credentials{BasicAuth: p.BasicAuth}}
	if app.ID == "" {
		w.Platform = true
		w.Envelope = surehook.EnvelopeSvixOperational
	}
	return &engine.SvixWebhook{Webhook: w, ID: identity.ID, UID: *p.UID, CreatedAt: identity.CreatedAt}, nil
}

func (s *Service) createAppEndpoint(ctx context.Context, c *access.Principal, app *surehook.Tenant, in *AppEndpointInput) (*AppEndpointView, error) {
	w, err := s.newSvixWebhook(ctx, c, app, in)
	if err != nil {
		return nil, err
	}
	ep, err := s.e.CreateSvixWebhook(ctx, *w, c.Actor())
	if err != nil {
		return nil, renameField(err, "basic_auth", "url")
	}
	return viewAppEndpoint(c, ep), nil
}

// UpdateAppEndpoint changes the settings that the Svix API shows, and keeps all others.
func (s *Service) UpdateAppEndpoint(ctx context.Context, c *access.Principal, in SaveAppEndpointRequest) (_ *AppEndpointView, created bool, _ error) {
	app, err := s.beginScope(ctx, c, operation.UpdateAppEndpoint, &in, in.App)
	if err != nil {
		return nil, false, err
	}
	imported := in.Body.Import
	in.Body.Import = nil
	ep, err := s.appEndpoint(ctx, c, app, in.Endpoint)
	if in.Replace && surehook.CodeOf(err) == surehook.NotFound {
		view, failed := s.createAppEndpoint(ctx, c, app, &in.Body)
		if surehook.CodeOf(failed) != surehook.Conflict {
			return view, true, failed
		}
		if ep, err = s.appEndpoint(ctx, c, app, in.Endpoint); err != nil { // unless a concurrent request created it
			err = failed
		}
	}
	if err != nil {
		return nil, false, err
	}
	if in.Body.Secret.Value != "" && !in.Replace {
		return nil, false, surehook.Invalid("secret", "cannot be patched; rotate the secret instead")
	}
	if _, denied := imported.identity(c, svixid.Endpoint); denied == nil {
		in.Body.Import = imported // an import may filter by archived event types
	}
	p, err := s.endpointPatch(ctx, ep, &in.Body, in.Replace)
	if err != nil {
		return nil, false, err
	}
	enabled := !*cmp.Or(in.Body.Disabled.Assigned(in.Replace), new(!ep.Enabled))
	// Enabling resets the failure count, so it is requested only for a change, or to
	// lift the hold that other profiles put on a new URL.
	if enabled != ep.Enabled || p.URL != nil && ep.Profile != profile.Svix.Name {
		p.Enabled = &enabled
	}
	p.KeepHold = !in.resumes()
	if in.resumes() {
		p.Paused = new(false)
	}
	if endpointsettings.Redirects(&p) || enabled && !ep.Enabled {
		if err := s.policy.PermitTypes(ctx, c, *cmp.Or(p.EventTypes, &ep.EventTypes)); err != nil {
			return nil, false, err
		}
	}
	p.RequireSecrets = c.IsEndUser()
	if svixid.Valid(svixid.Endpoint, ep.ID) { // Svix keeps its endpoints' headers, and this request cannot give them
		p.MayFollow = []string{"headers"}
	}
	if ep, err = s.e.UpdateWebhook(ctx, ep.ID, p, c.Actor()); err != nil {
		return nil, false, renameField(err, "basic_auth", "url")
	}
	return viewAppEndpoint(c, ep), false, nil
}

// AppSecret is an endpoint's signing secret, or its public key.
type AppSecret struct {
	Key string `json:"key"`
}

// GetAppSecret reads back a signing secret, and records that in the audit log.
func (s *Service) GetAppSecret(ctx context.Context, c *access.Principal, in EndpointRef) (out AppSecret, err error) {
	ep, err := s.beginEndpointRef(ctx, c, operation.GetAppSecret, &in, in)
	if err == nil {
		out.Key, err = s.policy.ReadSecret(ctx, c, ep)
	}
	return out, err
}

// RotateAppSecretRequest is the input of RotateAppSecret.
type RotateAppSecretRequest struct {
	EndpointRef
	DiscardsResult bool // the client will not see the new secret
	Body           struct {
		Key   apitypes.Optional[string] `json:"key" maxLength:"200"`
		Grace *int                      `json:"gracePeriodSeconds" minimum:"0" maximum:"604800"`
	}
}

// RotateAppSecret replaces a secret by the rules of the endpoint's profile.
func (s *Service) RotateAppSecret(ctx context.Context, c *access.Principal, in RotateAppSecretRequest) (out AppSecret, err error) {
	ep, err := s.beginEndpointRef(ctx, c, operation.RotateAppSecret, &in, in.EndpointRef)
	if err != nil {
		return out, err
	}
	rotate := s.e.RotateSvixSecret
	if ep.Profile != profile.Svix.Name {
		if rotate = s.e.RotateSecretTo; in.DiscardsResult && in.Body.Key.Value == "" {
			return out, surehook.Invalid("key", "is required: a generated secret of the "+ep.Profile+" profile could not be read back")
		}
	}
	seconds := *cmp.Or(in.Body.Grace, new(int(profiles.Of(ep).OverlapDefault.Seconds())))
	_, out.Key, err = rotate(ctx, ep.ID, in.Body.Key.Value, time.Duration(seconds)*time.Second, c.Actor())
	return out, renameField(err, "secret", "key")
}

const maxSvixHeaderValue = 4096

var (
	// The engine reserves the connection and signature headers.
	svixReservedHeader = regexp.MustCompile(`(?i)^((x-)?svix-.*|x-(amzn?-|google|goog-|gfe|azure-|fd-).*|user-agent|content-type|` +
		`age|cache-control|clear-site-data|expires|pragma|warning|content-(language|location))$`)
	svixSensitiveHeader = regexp.MustCompile(`(?i)^(authorization|x-api-key|x-auth-token|www-authenticate|proxy-auth.*)$`)
)

// checkSvixHeaders applies Svix's rules to the headers that differ from the stored ones.
func checkSvixHeaders(headers, stored map[string]string) error {
	var errs accept.FieldErrors
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		switch old, ok := stored[name]; {
		case ok && old == headers[name]:
		case svixReservedHeader.MatchString(name):
			errs.Refuse("headers."+name, "is a reserved header; remove it")
		case len(headers[name]) > maxSvixHeaderValue:
			errs.Refuse("headers."+name, fmt.Sprintf("must be at most %d bytes", maxSvixHeaderValue))
		}
	}
	return errs.Err()
}

// HeadersView is an endpoint's custom headers.
type HeadersView struct {
	Headers   map[string]string `json:"headers"`
	Sensitive []string          `json:"sensitive"` // names whose values are withheld
}

// GetAppHeaders returns an endpoint's headers. All are sensitive for a caller who may only read.
func (s *Service) GetAppHeaders(ctx context.Context, c *access.Principal, in EndpointRef) (*HeadersView, error) {
	ep, err := s.beginEndpointRef(ctx, c, operation.GetAppHeaders, &in, in)
	if err != nil {
		return nil, err
	}
	v := &HeadersView{map[string]string{}, []string{}}
	_, shown := credential.Display(ep.URL, ep.Headers, c.EditsEndpoints())
	for _, name := range slices.Sorted(maps.Keys(shown)) {
		if shown[name] == credential.Hidden || svixSensitiveHeader.MatchString(name) {
			v.Sensitive = append(v.Sensitive, name)
		} else {
			v.Headers[name] = shown[name]
		}
	}
	return v, nil
}

// HeadersInput sets and removes headers.
type HeadersInput struct {
	Headers map[string]*string `json:"headers"` // null removes a header
	Delete  []string           `json:"deleteHeaders"`
}

// SetAppHeadersRequest is the input of SetAppHeaders.
type SetAppHeadersRequest struct {
	EndpointRef
	Replace bool // remove all other headers
	Body    HeadersInput
}

// SetAppHeaders replaces or merges an endpoint's headers atomically.
func (s *Service) SetAppHeaders(ctx context.Context, c *access.Principal, in SetAppHeadersRequest) error {
	ep, err := s.beginEndpointRef(ctx, c, operation.SetAppHeaders, &in.EndpointRef, in.EndpointRef) // empty values are valid in the body
	if err != nil {
		return err
	}
	if in.Body.Headers == nil && (in.Replace || in.Body.Delete == nil) {
		return surehook.Invalid("headers", "is required")
	}
	changes, values := map[string]*string{}, map[string]string{}
	for _, name := range in.Body.Delete {
		changes[name] = nil
	}
	for name, value := range in.Body.Headers {
		if changes[name] = value; value != nil {
			values[name] = *value
		}
	}
	if err := checkSvixHeaders(values, ep.Headers); err != nil {
		return err
	}
	p := engine.Patch{MergeHeaders: &changes}
	if in.Replace {
		p = engine.Patch{Headers: &values}
	}
	_, err = s.e.UpdateWebhook(ctx, ep.ID, p, c.Actor())
	return renameField(err, "basic_auth", "headers")
}
