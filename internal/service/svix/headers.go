package svix

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/accept"
	"github.com/surehook/surehook/internal/core/credential"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/operation"
)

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
func (s *Service) GetAppHeaders(ctx context.Context, c *service.Principal, in EndpointRef) (*HeadersView, error) {
	ep, err := s.beginEndpointRef(ctx, c, operation.GetAppHeaders, &in, in)
	if err != nil {
		return nil, err
	}
	v := &HeadersView{map[string]string{}, []string{}}
	_, shown := credential.Display(ep.URL, ep.Headers, c.May(surehook.PermWebhooksManage))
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
func (s *Service) SetAppHeaders(ctx context.Context, c *service.Principal, in SetAppHeadersRequest) error {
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
