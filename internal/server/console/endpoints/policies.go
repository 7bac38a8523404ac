package endpoints

import (
	"regexp"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/destination"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/operation"
)

// Policies are what the owner of a destination sets up in AWS.
type Policies struct {
	Permission string

	// These are empty if the server cannot assume roles.
	ExternalID, Trust string
	Scope             string // of the external ID

	Deferred bool   // the external ID is loaded separately, for the scope that is selected then
	Problem  string // why there is no external ID
}

var placeholder = regexp.MustCompile(`[:/](REGION|ACCOUNT|QUEUE|BUCKET|BUS)[:/"]`)

// HasPlaceholders reports that a part of the permission policy's resource is unknown.
func (p Policies) HasPlaceholders() bool { return placeholder.MatchString(p.Permission) }

// ScopeName returns "" in a tenant's session, which has only one external ID.
func ScopeName(v *session.Visit, scope endpoints.DestinationSetupRequest) string {
	switch {
	case v.Key.Tenant != "":
		return ""
	case scope.TenantID != "":
		return "tenant " + scope.TenantID
	case scope.PartnerID != "":
		return "partner " + scope.PartnerID
	case v.Key.Partner != "":
		return "partner " + v.Key.Partner
	}
	return "platform endpoints"
}

// savedPolicies returns nil if the endpoint has no destination, or if the session cannot see
// its whole URL. It returns no error, which would hide the page with a new signing secret.
func savedPolicies(v *session.Visit, e display.Endpoint) *Policies {
	d := e.AWS()
	if !destination.Known(d.Type) || !v.Allowed(operation.UpdateWebhook) {
		return nil
	}
	if !v.Allows(access.FeatureDestinations) {
		return nil
	}
	p := &Policies{Permission: destination.PermissionPolicy(d, e.URL)}
	if d.Auth != surehook.AuthRole {
		return p
	}
	p.ExternalID = d.ExternalID
	p.Scope = ScopeName(v, e.SetupRequest())
	setup, err := session.Call(v, v.Service.Endpoints.DestinationSetup, e.SetupRequest())
	switch {
	case err != nil:
		p.Problem = "The trust policy is not available. " + err.Error()
	case setup.Principal == "":
		p.Problem = "The trust policy is not available, because the server has no usable AWS identity."
	default:
		p.Trust = destination.TrustPolicy(setup.Principal, d.ExternalID)
	}
	return p
}
