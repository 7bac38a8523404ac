package endpoints

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
)

// WebhookCheck says whether the server can connect to an endpoint.
type WebhookCheck struct {
	WebhookID string         `json:"webhook_id" doc:"The endpoint's ID."`
	Status    string         `json:"status" enum:"passed,partial,failed" doc:"Whether all, some or none of the addresses passed. A network to which the server has no route, such as IPv6, does not make it partial."`
	Addresses []AddressCheck `json:"addresses" doc:"The result for each address, or one result without an address."`
	Unchecked int            `json:"unchecked,omitempty" doc:"The number of addresses beyond the first 32."`
}

// AddressCheck is the result for one address.
type AddressCheck struct {
	Address    string `json:"address,omitempty" doc:"The IP address. Absent if the check failed before connecting, or an HTTP proxy chose the address."`
	TLSVersion string `json:"tls_version,omitempty" doc:"The version of a completed handshake, such as TLS 1.3."`
	Error      string `json:"error,omitempty" doc:"The error code that an attempt would have, such as dns, connect or tls."`
	Message    string `json:"message,omitempty" doc:"The cause of the error."`
}

// CheckWebhook connects to each of an endpoint's addresses. It sends no request and stores nothing.
func (s *Service) CheckWebhook(ctx context.Context, c *access.Principal, in apitypes.ByWebhook) (*WebhookCheck, error) {
	ep, err := s.gate.BeginWebhook(ctx, c, operation.CheckWebhook, &in, in.ID)
	if err != nil {
		return nil, err
	}
	checks, unchecked, err := engineparts.Of(s.e).CheckConnections(ctx, ep)
	if err != nil {
		return nil, err
	}
	return &WebhookCheck{WebhookID: ep.ID, Status: checkStatus(checks), Addresses: apitypes.MapSlice(checks, viewAddressCheck), Unchecked: unchecked}, nil
}

func checkStatus(checks []egress.ConnectionCheck) string {
	switch {
	case !slices.ContainsFunc(checks, func(c egress.ConnectionCheck) bool { return c.Code == surehook.OK }):
		return "failed"
	case slices.ContainsFunc(checks, func(c egress.ConnectionCheck) bool { return c.Code != surehook.OK && !c.NoRoute }):
		return "partial"
	}
	return "passed"
}

func viewAddressCheck(c egress.ConnectionCheck) AddressCheck {
	view := AddressCheck{TLSVersion: c.TLSVersion, Error: string(c.Code), Message: c.Err}
	if c.Address.IsValid() {
		view.Address = c.Address.String()
	}
	return view
}

// URLRules are the exceptions to the rule that an endpoint needs HTTPS and a public host name.
type URLRules struct {
	HTTP     bool           // public hosts may use plain HTTP
	Networks []netip.Prefix // the allowed private networks, which only the operator may see
}

// URLRules returns this node's settings for endpoint URLs.
func (s *Service) URLRules() URLRules {
	parts := engineparts.Of(s.e)
	return URLRules{HTTP: parts.AllowHTTP, Networks: parts.AllowNetworks}
}

// CheckURLInput is a URL to check.
type CheckURLInput struct {
	URL string `json:"url" maxLength:"2048" doc:"The URL to check."`
}

// URLCheck reports whether an endpoint can use a URL.
type URLCheck struct {
	URL     string `json:"url,omitempty" doc:"The URL in normalized form."`
	Allowed bool   `json:"allowed" doc:"Whether an endpoint can use the URL."`
	Reason  string `json:"reason,omitempty" doc:"Why the URL is not allowed."`
}

// CheckURL checks an endpoint URL.
func (s *Service) CheckURL(ctx context.Context, c *access.Principal, in CheckURLInput) (*URLCheck, error) {
	if err := s.gate.Begin(c, operation.CheckURL, &in); err != nil {
		return nil, err
	}
	out := &URLCheck{}
	canonical, err := s.e.CheckURL(ctx, in.URL)
	if e, ok := errors.AsType[*surehook.Error](err); ok && e.Code == surehook.InvalidRequest {
		out.Reason = e.Message
		if len(e.Fields) > 0 {
			out.Reason = e.Fields[0].Message
		}
		return out, nil
	}
	out.URL, out.Allowed = canonical, err == nil
	return out, err
}
